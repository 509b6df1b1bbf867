package repair

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// Limits of mergeAllOf. Nested allOf can double the size of a schema at each level.
const maxMerges, maxPointerLength = 100_000, 600

// merger merges the schemas of each allOf.
type merger struct {
	*repairer
	extends map[*document.Node][]*document.Node // the schemas in each allOf, before the first change
	merges  int
	lastAt  map[string]document.Pointer // where each allOf was last merged, by its JSON
	named   map[string]string           // the component for each allOf that recurs in its own result, by its JSON
}

// mergeAllOf replaces each allOf by one schema with the fields of all its members. oapi-codegen also merges
// them, but it drops a property that two members describe. Where members contradict each other, the schema becomes raw JSON.
func (r *repairer) mergeAllOf() {
	r.breakAllOfCycles()
	m := &merger{
		repairer: r,
		extends:  map[*document.Node][]*document.Node{},
		lastAt:   map[string]document.Pointer{},
		named:    map[string]string{},
	}
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) { m.extends[n] = r.allOfMembers(n) })
	r.WalkSchemas(m.replaceAllOf)
}

// replaceAllOf merges the allOf of a schema, if it has one. The result may have further allOf in its properties.
func (m *merger) replaceAllOf(p document.Pointer, n *document.Node) {
	if !n.Has("allOf") {
		return
	}
	switch text := string(n.JSON()); {
	case isWrappedRef(n):
		n.Delete("type")
	case m.named[text] != "" && p != p.Component():
		n.Fields = document.NewObject("$ref", document.SchemaPointer(m.named[text]).Ref()).Fields
	case m.lastAt[text] != "" && strings.HasPrefix(string(p), string(m.lastAt[text])+"/"): // a subtype narrows a property to itself
		component := m.nameRecursiveSchema(p, n)
		m.named[text] = component.Name
		component.Value.WalkSchemas(document.SchemaPointer(component.Name), m.replaceAllOf)
	default:
		m.lastAt[text] = p
		merged := document.NewObject()
		if err := m.merge(merged, n, p); err != nil {
			m.keepRaw(p, n, err.Error())
			return
		}
		n.Fields = merged.Fields
	}
}

// merge adds the fields of the schema n, and of all schemas in its allOf, to the schema into. The error is the reason
// why no Go type fits both.
func (m *merger) merge(into, n *document.Node, p document.Pointer) error {
	m.merges++
	if m.isUnsimplified && m.merges > maxMerges {
		m.err = spelling.ErrTooManyCopies
		return m.err
	}
	if m.merges > maxMerges || len(p) > maxPointerLength {
		return errors.New("the spec has too many nested allOf")
	}
	if n.IsRawJSON() {
		return errors.New("it extends a schema that is raw JSON")
	}

	for _, member := range m.allOfMembers(n) {
		if err := m.merge(into, member, p); err != nil {
			return err
		}
		into.Delete(spelling.Annotations...)
	}

	for keyword, value := range n.Members() {
		switch old := into.Get(keyword); {
		case keyword == "allOf":
		case old == nil || slices.Contains(spelling.Annotations, keyword):
			into.Set(keyword, value.Clone())
		case !bytes.Equal(old.JSON(), value.JSON()):
			if err := m.mergeKeyword(into, keyword, value, p.To(keyword)); err != nil {
				return err
			}
		}
	}
	return nil
}

// mergeKeyword combines a keyword of the schema into with another value. It ignores keywords without an effect on the Go
// type, such as maxLength.
func (m *merger) mergeKeyword(into *document.Node, keyword string, value *document.Node, p document.Pointer) error {
	old := into.Get(keyword)
	switch keyword {
	case "const", "enum", "readOnly", "writeOnly":
		into.Set(keyword, value.Clone())
	case "type":
		types := commonTypes(old.Strings(), value.Strings())
		if len(types) == 0 {
			return typeConflict(old, value)
		}
		into.Set(keyword, newTypeNode(types))
	case "format":
		into.Delete(keyword) // without a format, a number has the widest Go type
	case "required":
		for _, item := range value.Items {
			if !slices.Contains(old.Strings(), item.Text) {
				old.Items = append(old.Items, item)
			}
		}
	case "properties":
		for name, schema := range value.Members() {
			if old.Has(name) {
				m.narrow(old.Get(name), schema, p.To(name))
			} else {
				old.Set(name, schema.Clone())
			}
		}
	case "items", "additionalProperties":
		allowsValues := value.Kind == document.Object || value.True()
		if old.Kind == document.Object && value.Kind == document.Object {
			m.narrow(old, value, p)
		} else if old.Kind == document.Bool && allowsValues {
			into.Set(keyword, value.Clone())
		}
	case "oneOf", "anyOf", "discriminator":
		return errors.New("an allOf combines several unions")
	}
	return nil
}

// typeConflict returns the error for two values of the keyword type that have no type in common.
func typeConflict(first, second *document.Node) error {
	return fmt.Errorf("the schemas of an allOf require the types %s and %s at once",
		strings.Join(first.Strings(), " or "), strings.Join(second.Strings(), " or "))
}

// commonTypes returns the types that a base schema and its subtype both allow. The subtype alone decides about null, because
// specs use subtypes to make a property nullable.
func commonTypes(base, subtype []string) []string {
	var types []string
	for _, name := range subtype {
		switch {
		case name == "null":
		case slices.Contains(base, name), name == "integer" && slices.Contains(base, "number"):
			types = append(types, name)
		case name == "number" && slices.Contains(base, "integer"):
			types = append(types, "integer")
		}
	}
	hasCommonValues := len(types) > 0 || slices.Contains(base, "null")
	if slices.Contains(subtype, "null") && hasCommonValues {
		types = append(types, "null")
	}
	return types
}

// narrow combines the schema of a property or an element with the schema that a subtype has for the same value.
func (m *merger) narrow(into, other *document.Node, p document.Pointer) {
	if into.IsRawJSON() || bytes.Equal(into.JSON(), other.JSON()) {
		return
	}
	var err error
	first, _ := unwrap(into)
	second, nullable := unwrap(other)
	hasDirectRef := into.Has("$ref") || other.Has("$ref")
	bothLeadToRefs := first.Has("$ref") && second.Has("$ref")
	changesType := second.Has("$ref") || describesValues(second) || nullable
	switch {
	case !hasDirectRef && !bothLeadToRefs:
		err = m.merge(into, other, p)
	case !changesType: // such as a description
	default:
		var chosen *document.Node
		if chosen, err = m.narrowRef(first, second); err == nil {
			into.Fields = chosen.Clone().Fields
			needsNull := nullable || spelling.DeclaresNull(second)
			if needsNull && !m.allowsNull(into) {
				addNull(into)
			}
		}
	}
	if err != nil {
		into.SetPosition(other) // for the warning
		m.keepRaw(p, into, err.Error())
	}
}

// describesValues reports whether a schema has a type, or keywords for the parts of a value.
func describesValues(n *document.Node) bool { return n.Has("type") || n.HasStructure() }

// unwrap returns the only schema in an allOf or in a union with null. It returns other schemas as they are.
func unwrap(n *document.Node) (schema *document.Node, nullable bool) {
	if list := variants(n); len(list) == 1 && spelling.DeclaresNull(n) && !n.Has("properties") {
		n = list[0]
		nullable = true
	}
	if isWrappedRef(n) {
		n = n.Get("allOf").Items[0]
	}
	return n, nullable
}

// narrowRef returns a schema for the values that match two schemas, of which at least one is a $ref. If possible it returns the
// $ref, because its Go type has a name.
func (m *merger) narrowRef(first, second *document.Node) (*document.Node, error) {
	a := m.Resolve(first)
	b := m.Resolve(second)
	switch {
	case a == b || a.IsRawJSON():
		return first, nil
	case b.IsRawJSON() || m.isSubtype(b, a):
		return second, nil
	case a.Has("type") && b.Has("type") && len(commonTypes(a.Get("type").Strings(), b.Get("type").Strings())) == 0:
		return nil, typeConflict(a.Get("type"), b.Get("type"))
	case second.Has("$ref") && !a.HasStructure() && describesValues(b):
		return second, nil
	case !b.HasStructure() && describesValues(a):
		return first, nil
	case m.isSubtype(a, b), isUnion(a): // a union keeps all data
		return first, nil
	case isUnion(b):
		return second, nil
	case m.isRecursive(a) && m.isRecursive(b): // the merged schema would never end
		return nil, errors.New("an allOf combines two schemas that contain themselves")
	}
	return document.NewObject("allOf", document.NewArray(first, second)), nil
}

// isSubtype reports whether a schema extends another one, or is a variant of it.
func (m *merger) isSubtype(schema, base *document.Node) bool {
	return slices.ContainsFunc(variants(base), func(variant *document.Node) bool { return m.Resolve(variant) == schema }) ||
		reachable(schema, func(n *document.Node) []*document.Node { return m.extends[n] })[base]
}

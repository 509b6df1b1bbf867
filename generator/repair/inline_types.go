package repair

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/oapi"
)

// typeNamer mimics how oapi-codegen names inline schemas, in order to catch collisions before it
// does. For example, an enum in Order's status property gets the same name as an OrderStatus
// component.
type typeNamer struct {
	*repairer
	owners  map[string]*document.Node // the schema of each Go type and constant
	pending []document.Field          // components still to be searched
	enums   []field                   // each with the name of its Go type
}

// nameConflictingTypes resolves Go name collisions. Components take precedence over inline schemas,
// and those over constants.
func (r *repairer) nameConflictingTypes() {
	t := &typeNamer{repairer: r, owners: map[string]*document.Node{}}
	for _, name := range declaredNames {
		t.owners[name] = document.NewObject()
	}
	for _, op := range r.Operations() {
		id := oapi.TypeName(op.Get("operationId").Str())
		t.owners["Operation"+id] = op
		t.owners[id+"Input"] = op
	}

	// Parameter schemas are inlined and get no named type, unless they are JSON.
	used := r.UsedComponents(func(p document.Pointer) bool { return hasNoGoType(p) || spelling.IsInTextParameter(p) })
	for _, schema := range r.listSchemas() {
		if used[document.SchemaPointer(schema.Name)] {
			t.owners[oapi.TypeName(schema.Name)] = schema.Value
			t.pending = append(t.pending, schema)
		}
	}

	for i := 0; i < len(t.pending); i++ { // claim adds components
		name := t.pending[i].Name
		schema := t.pending[i].Value
		if isEnum(schema) {
			t.enums = append(t.enums, field{oapi.TypeName(name), schema, document.SchemaPointer(name)})
		}
		t.searchParts(document.SchemaPointer(name), schema, []string{name}, false)
	}
	for _, enum := range t.enums {
		t.nameConstants(enum)
	}
}

func isEnum(n *document.Node) bool { return typeOf(n) == "string" && len(enumValues(n)) > 0 }

func enumValues(n *document.Node) []string {
	if values := n.Get("enum").Strings(); len(values) > 0 {
		return values
	}
	return n.Get("const").Strings()
}

// isNullableVariant reports whether a schema is a union of null and one variant, in which case it
// has that variant's Go type.
func isNullableVariant(n *document.Node) bool {
	return len(variants(n)) == 1 && len(n.Get("oneOf").Elements())+len(n.Get("anyOf").Elements()) > 1 && !n.Has("discriminator")
}

// searchParts claims the names of n's inline subschemas. path holds the words of n's name, and
// inVariant is true if that name belongs to a union variant.
func (t *typeNamer) searchParts(p document.Pointer, n *document.Node, path []string, inVariant bool) {
	with := func(word string) []string { return slices.Concat(path, []string{word}) }
	for name, property := range n.Get("properties").Members() {
		t.search(p.To("properties", name), property, with(name), with(name), false)
	}
	t.search(p.To("items"), n.Get("items"), path, with("Item"), inVariant)
	t.search(p.To("additionalProperties"), n.Get("additionalProperties"), path, with("AdditionalProperties"), inVariant)
	for _, keyword := range []string{"oneOf", "anyOf"} {
		for i, variant := range n.Get(keyword).Elements() {
			at := p.To(keyword).Index(i)
			numbered := with(strconv.Itoa(i))
			switch {
			case variant.Has("$ref") || isNull(variant):
			case isNullableVariant(n):
				t.search(at, variant, path, path, false)
			case t.claim(at, variant, oapi.TypeName(oapi.PathName(numbered))):
				t.searchParts(at, variant, numbered, true)
			}
		}
	}
}

// search claims the names of an inline schema and its subschemas. Elements share path with their
// array, but have a longer ownPath.
func (t *typeNamer) search(p document.Pointer, n *document.Node, path, ownPath []string, inVariant bool) {
	hasUnionMethods := isUnion(n) && !isNullableVariant(n)
	hasJSONMethods := hasProperties(n) && allowsAdditionalProperties(n)
	hasMethods := hasUnionMethods || hasJSONMethods
	switch {
	case n == nil:
	case isEnum(n) && inVariant:
		t.claim(p, n, oapi.TypeName(oapi.PathName(ownPath)))
	case isEnum(n) && len(path) > 1:
		t.claim(p, n, oapi.TypeName(oapi.PathName(path)))
	case !hasMethods || t.claim(p, n, oapi.PathName(ownPath)):
		t.searchParts(p, n, path, inVariant)
	}
}

// claim reserves a Go name for an inline schema. If the name is taken, it moves the schema to a
// component with another name and returns false.
func (t *typeNamer) claim(p document.Pointer, n *document.Node, name string) bool {
	owner := t.owners[name]
	if owner == nil {
		t.owners[name] = n
		if isEnum(n) {
			t.enums = append(t.enums, field{name, n, p})
		}
		return true
	}
	if bytes.Equal(owner.JSON(), n.JSON()) { // oapi-codegen declares one type for both
		return true
	}
	component := t.moveToComponent(n, uniqueName(oapi.TypeName(name)+"Inline", t.isTaken))
	t.owners[component.Name] = component.Value
	t.pending = append(t.pending, component)
	t.report("name", p, "the Go name %s is taken; its Go name is %s", name, component.Name)
	return false
}

func (t *typeNamer) isTaken(name string) bool { return t.owners[name] != nil }

// nameConstants applies x-go-name to an enum's constants, and adds a Value suffix to those whose
// names are taken.
func (t *typeNamer) nameConstants(enum field) {
	names := document.NewArray()
	changed := false
	stated := map[string]string{}
	for _, value := range spelling.ListedValues(enum.node) {
		stated[value.Text] = t.goNameOf(value)
	}

	values := enumValues(enum.node)
	for i, value := range values {
		word := cmp.Or(stated[value], value)
		name := enum.name + oapi.TypeName(word)
		changed = changed || word != value
		if !slices.Contains(values[:i], value) {
			t.claimConstant(enum, value, name, !t.isTaken(name))
		}
		// oapi-codegen itself numbers duplicates within one enum.
		if t.isTaken(name) && t.owners[name] != enum.node {
			unique := uniqueName(name+"Value", t.isTaken)
			t.report("name", enum.at, "the Go name %s is taken; the constant for %q is %s", name, value, unique)
			name = unique
			word = unique[len(enum.name):]
			changed = true
		}
		t.owners[name] = enum.node
		names.Items = append(names.Items, document.NewString(word))
	}
	if changed {
		enum.node.Set("x-enum-varnames", names)
	}
}

package repair

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/origin"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/internal/tags"
)

// inheritValues maps a variant that its union leaves unmapped to the values in its parent's
// mapping. If the variant's name, OpenAPI's default, is a valid value, clients may already send it,
// so the union only gets a warning.
func (m tagMapper) inheritValues(union, variant *document.Node) {
	discriminator := union.Get("discriminator")
	property := discriminator.Get("propertyName").Str()
	at, _ := variant.Ref()
	mapping := cmp.Or(discriminator.Get("mapping"), document.NewObject())
	var inferred []string // from the variant's enum while loading, which copies the variant's $ref
	for value, target := range mapping.Members() {
		if document.SchemaName(target.Str()) != at.Last() {
			continue
		}
		if origin.Of(target) != origin.Of(variant.Get("$ref")) {
			return
		}
		inferred = append(inferred, value)
	}

	schemas := m.withParents(m.original.Lookup(at), m.originals[origin.Of(union)])
	values, others := m.parentValues(union, variant, schemas)
	values = slices.DeleteFunc(values, func(value string) bool {
		isTaken := mapping.Has(value) && !slices.Contains(inferred, value)
		return isTaken || value == at.Last() || !m.allowsValue(schemas, property, value)
	})
	// An enum identifies the variant unless it also lists the values of other subtypes.
	isOther := func(value string) bool { return slices.Contains(others, value) }
	hasOwnEnum := len(inferred) > 0 && !slices.ContainsFunc(inferred, isOther)
	if len(values) == 0 || hasOwnEnum {
		return
	}

	isLiteral := union.Has(extension.Literals)
	if !isLiteral && m.allowsValue(schemas, property, at.Last()) {
		m.ignoredMappings[origin.Of(discriminator)] = fmt.Sprintf("the discriminator %s doesn't repeat the parent schema's mapping, "+
			"so handlers expect schema names such as %q and reject %q; add the values that clients send to this discriminator's mapping",
			property, at.Last(), values[0])
		return
	}
	mapping.Delete(inferred...)
	for _, value := range values {
		if literal, ok := tags.Literal(value); ok && isLiteral {
			value = literal
			union.Get(extension.Literals).Set(value, document.NewBool(true))
		}
		mapping.Set(value, document.NewString(at.Ref()))
	}
	discriminator.Set("mapping", mapping)
}

// parentValues splits the values in the mappings of parents into those that select a variant of
// union and the rest. A variant also stands for its own subtypes, unless the union lists them.
func (m tagMapper) parentValues(union, variant *document.Node, parents []*document.Node) (values, others []string) {
	var ofSubtypes []string
	own := union.Get("discriminator")
	schema := m.original.Resolve(variant)
	for _, parent := range parents {
		discriminator := parent.Get("discriminator")
		if discriminator.Get("propertyName").Str() != own.Get("propertyName").Str() || origin.Of(discriminator) == origin.Of(own) {
			continue
		}
		for value, name := range discriminator.Get("mapping").Members() {
			target := m.original.Resolve(m.original.Lookup(document.SchemaPointer(document.SchemaName(name.Str()))))
			isTarget := func(n *document.Node) bool { return m.original.Resolve(n) == target }
			isUnlistedSubtype := slices.Contains(m.withParents(target), schema) && !slices.ContainsFunc(variants(union), isTarget)
			switch {
			case target == schema:
				values = append(values, value)
			case isUnlistedSubtype && value != document.SchemaName(name.Str()): // not just a default
				ofSubtypes = append(ofSubtypes, value)
			default:
				others = append(others, value)
			}
		}
	}
	return append(values, ofSubtypes...), others // FromX writes the first value
}

// allowsValue reports whether value is in every const and enum that schemas declare for property.
func (m tagMapper) allowsValue(schemas []*document.Node, property, value string) bool {
	isValue := func(n *document.Node) bool { return n.Text == value }
	for _, schema := range schemas {
		for _, part := range m.withParents(schema.At("properties", property)) {
			if listed := spelling.ListedValues(part); len(listed) > 0 && !slices.ContainsFunc(listed, isValue) {
				return false
			}
		}
	}
	return true
}

// withParents returns schemas of the original spec, followed by those that they include through
// $ref and allOf, nearest first.
func (m tagMapper) withParents(schemas ...*document.Node) (all []*document.Node) {
	for queue := schemas; len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; n != nil && !slices.Contains(all, n) {
			all = append(all, n)
			queue = append(queue, m.original.Resolve(n))
			queue = append(queue, n.Get("allOf").Elements()...)
		}
	}
	return all
}

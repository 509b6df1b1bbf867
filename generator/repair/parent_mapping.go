package repair

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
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
	inferred := inferredEntries(mapping, variant)
	if len(inferred) == 0 && slices.ContainsFunc(mapping.Fields, literalVariant{at: at}.isTargetOf) {
		return
	}

	schema := m.original.Lookup(at)
	schemas := m.withParents(schema, m.originals[union.Origin()])
	parents := m.withParents(slices.Concat(schemas, variants(schema))...)
	values, others := m.parentValues(union, variant, parents)
	values = slices.DeleteFunc(values, func(value string) bool {
		return isTaken(union, value) || value == at.Last() || !m.allowsValue(schemas, property, value)
	})
	// An enum identifies the variant unless it also lists the values of other subtypes.
	isOther := func(entry document.Field) bool { return slices.Contains(others, entry.Name) }
	hasOwnEnum := len(inferred) > 0 && !slices.ContainsFunc(inferred, isOther)
	if len(values) == 0 || hasOwnEnum {
		return
	}

	isLiteral := union.Has(extension.Literals)
	if !isLiteral && m.allowsValue(parents, property, at.Last()) {
		m.ignoredMappings[discriminator.Origin()] = fmt.Sprintf("the discriminator %s doesn't repeat the parent schema's mapping, "+
			"so handlers expect schema names such as %q and reject %q; add the values that clients send to this discriminator's mapping",
			property, at.Last(), values[0])
		return
	}
	// The inferred values stay valid, but come last, because FromX writes the first value.
	mapping.Fields = slices.DeleteFunc(mapping.Fields, func(entry document.Field) bool { return slices.Contains(inferred, entry) })
	for _, value := range values {
		if literal, ok := tags.Literal(value); ok && isLiteral {
			value = literal
			union.Get(extension.Literals).Set(value, document.NewBool(true))
		}
		mapping.Set(value, document.NewString(at.Ref()))
	}
	for _, entry := range inferred {
		if !mapping.Has(entry.Name) {
			mapping.Set(entry.Name, entry.Value)
		}
	}
	discriminator.Set("mapping", mapping)
}

// inferredEntries returns the entries that were derived from a variant's enum while loading, which
// copies the variant's $ref.
func inferredEntries(mapping, variant *document.Node) []document.Field {
	return slices.DeleteFunc(slices.Clone(mapping.Fields), func(entry document.Field) bool {
		return !variant.Has("$ref") || entry.Value.Line == 0 || entry.Value.Origin() != variant.Get("$ref").Origin()
	})
}

// isTaken reports whether a union maps value, other than as one of several in a variant's enum.
func isTaken(union *document.Node, value string) bool {
	mapping := union.At("discriminator", "mapping")
	if !mapping.Has(value) {
		return false
	}
	return !slices.ContainsFunc(variants(union), func(variant *document.Node) bool {
		inferred := inferredEntries(mapping, variant)
		return len(inferred) > 1 && slices.ContainsFunc(inferred, func(entry document.Field) bool { return entry.Name == value })
	})
}

// parentValues splits the values in the mappings of parents into those that select a variant of
// union and the rest. A variant also stands for its own subtypes, unless the union lists them.
// Failing that, it stands for the subtypes that it alone extends or has as variants.
func (m tagMapper) parentValues(union, variant *document.Node, parents []*document.Node) (values, others []string) {
	var ofSubtypes, ofParts []string
	own := union.Get("discriminator")
	schema := m.original.Resolve(variant)
	for _, parent := range parents {
		discriminator := parent.Get("discriminator")
		if discriminator.Get("propertyName").Str() != own.Get("propertyName").Str() || discriminator.Origin() == own.Origin() {
			continue
		}
		for value, name := range discriminator.Get("mapping").Members() {
			target := m.mappedSchema(name)
			isTarget := func(n *document.Node) bool { return m.original.Resolve(n) == target }
			isUnlistedSubtype := slices.Contains(m.withParents(target), schema) && !slices.ContainsFunc(variants(union), isTarget)
			isDefault := value == document.SchemaName(name.Str())
			isPart := target != parent && m.includes(variant, target)
			isRival := func(n *document.Node) bool { return n != variant && m.includes(n, target) }
			switch {
			case target == schema:
				values = append(values, value)
			case isUnlistedSubtype && !isDefault:
				ofSubtypes = append(ofSubtypes, value)
			case isPart && !isDefault && !slices.ContainsFunc(variants(union), isRival):
				ofParts = append(ofParts, value)
				others = append(others, value)
			default:
				others = append(others, value)
			}
		}
	}
	if values = append(values, ofSubtypes...); len(values) == 0 {
		return ofParts, others
	}
	return values, others
}

// includes reports whether a variant, or one of its own variants, is target or extends it.
func (m tagMapper) includes(variant, target *document.Node) bool {
	nested := variants(m.original.Resolve(variant))
	return slices.Contains(m.withParents(append(nested, variant)...), target)
}

// allowsValue reports whether value is in every const and enum that schemas declare for property.
func (m tagMapper) allowsValue(schemas []*document.Node, property, value string) bool {
	isValue := func(n *document.Node) bool { return n.Text == value }
	excludes := func(n *document.Node) bool {
		listed := spelling.ListedValues(n)
		return len(listed) > 0 && !slices.ContainsFunc(listed, isValue)
	}
	allows := func(n *document.Node) bool { return !slices.ContainsFunc(m.withParents(n), excludes) }
	for _, schema := range schemas {
		for _, part := range m.withParents(schema.At("properties", property)) {
			if choices := variants(part); excludes(part) || len(choices) > 0 && !slices.ContainsFunc(choices, allows) {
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

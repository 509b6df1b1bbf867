package repair

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/tags"
)

// tagMapper completes the mappings of discriminators for which OpenAPI's default value, the
// variant's name, is invalid: numbers, booleans, and enums that a parent schema maps.
type tagMapper struct {
	*repairer
	original  *document.Document // has the constants that the repairs remove
	originals map[document.Origin]*document.Node
	done      map[*document.Node]bool
}

// completeTags runs a tagMapper. It must run after the repairs that read mappings, or it would
// change the Go types they produce.
func (r *repairer) completeTags(original *document.Document) {
	m := tagMapper{r, original, map[document.Origin]*document.Node{}, map[*document.Node]bool{}}
	original.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		if n.Line > 0 {
			m.originals[n.Origin()] = n
		}
	})
	isInRequest := findUsedSchemas(r.Document, isOutsideRequests)
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		if !n.Has("discriminator") {
			return
		}
		m.complete(n)
		before := n.At("discriminator", "mapping").Clone()
		for _, variant := range variants(n) {
			m.inheritValues(n, variant)
			if isInRequest(p) { // a request's shape can't map one value to two variants
				m.reclaimName(n, variant)
			}
		}
		m.markListedParents(n, before)
	})
}

// tagOf describes a property of a repaired schema.
func (m tagMapper) tagOf(n *document.Node, property string) tags.Tag {
	if original := m.originals[n.Origin()]; original != nil {
		return tags.Of(m.original, original, property)
	}
	return tags.Of(m.Document, n, property)
}

// complete fills in one union's mapping and sets extension.Literals.
func (m tagMapper) complete(union *document.Node) {
	if !union.Has("discriminator") || m.done[union] {
		return
	}
	m.done[union] = true
	discriminator := union.Get("discriminator")
	found := m.literalVariants(union)
	if len(found) == 0 {
		return
	}

	mapping := cmp.Or(discriminator.Get("mapping"), document.NewObject())
	literals := document.NewObject()
	for _, variant := range found {
		values := variant.mappedLiterals(mapping)
		if len(values) == 0 {
			values = variant.freeLiterals(mapping, found)
		}
		if len(values) > 0 {
			mapping.Fields = slices.DeleteFunc(mapping.Fields, variant.isTargetOf)
		}
		for _, value := range values {
			mapping.Set(value, document.NewString(variant.at.Ref()))
			literals.Set(value, document.NewBool(true))
		}
	}
	discriminator.Set("mapping", mapping)
	union.Set(extension.Literals, literals)
}

// literalVariant is a variant whose discriminator is a number or a boolean.
type literalVariant struct {
	at     document.Pointer
	values []string // those that its schema lists
}

// literalVariants returns the variants of a union that have a literal discriminator.
func (m tagMapper) literalVariants(union *document.Node) (found []literalVariant) {
	property := union.At("discriminator", "propertyName").Str()
	shared := m.tagOf(union, property)
	for _, variant := range variants(union) {
		at, _ := variant.Ref()
		schema := m.Resolve(variant)
		tag := m.tagOf(schema, property)
		if len(tag.Types) == 0 {
			tag.Types = shared.Types
		}
		if !tag.IsLiteral() {
			continue
		}
		// A nested union takes its values from its own mapping.
		if schema.At("discriminator", "propertyName").Str() == property {
			m.complete(schema)
			tag.Values = nil
			for value := range schema.Get(extension.Literals).Members() {
				tag.Values = append(tag.Values, value)
			}
		}
		found = append(found, literalVariant{at, tag.Values})
	}
	return found
}

func (v literalVariant) isTargetOf(entry document.Field) bool {
	return document.SchemaName(entry.Value.Str()) == v.at.Last()
}

// mappedLiterals returns the literals that mapping assigns to v.
func (v literalVariant) mappedLiterals(mapping *document.Node) (values []string) {
	for _, entry := range mapping.Fields {
		if value, ok := tags.Literal(entry.Name); ok && v.isTargetOf(entry) {
			values = append(values, value)
		}
	}
	return values
}

// freeLiterals returns v's values that belong to no other variant. A base schema also lists its
// subtypes' values, so a shared value goes to the variant with the shortest list.
func (v literalVariant) freeLiterals(mapping *document.Node, all []literalVariant) []string {
	values := slices.Clone(v.values)
	for _, other := range all {
		taken := other.mappedLiterals(mapping)
		if len(taken) == 0 && other.at != v.at && len(other.values) <= len(v.values) {
			taken = other.values
		}
		values = slices.DeleteFunc(values, func(value string) bool { return slices.Contains(taken, value) })
	}
	return values
}

// warnAboutUnmappedVariants warns about each variant that no number or boolean selects, and about
// each union that ignores a parent's mapping.
func (r *repairer) warnAboutUnmappedVariants() {
	WalkTyped(r.Document, func(p document.Pointer, union *document.Node) {
		if own := union.Get("discriminator"); own != nil && r.ignoredMappings[own.Origin()] != "" {
			r.warn(document.Warning{Pointer: p, Problem: r.ignoredMappings[own.Origin()]})
		}
		if !union.Has(extension.Literals) {
			return
		}
		property := union.At("discriminator", "propertyName").Str()
		for _, variant := range variants(union) {
			at, _ := variant.Ref()
			isBase := r.Resolve(variant).Origin() == union.Origin()
			isString := slices.Contains(tags.Of(r.Document, variant, property).Types, "string")
			values := literalVariant{at: at}.mappedLiterals(union.At("discriminator", "mapping"))
			if len(values) == 0 && !isBase && !isString {
				problem := fmt.Sprintf("no value of the discriminator %s selects %s, so handlers reject that variant; "+
					"add its number or boolean to the mapping", property, at.Last())
				r.warn(document.Warning{Pointer: p, Problem: problem})
			}
		}
	})
}

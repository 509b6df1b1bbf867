package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// isExclusive reports whether a schema's oneOf only chooses between properties, as in "card or
// account". Apart from those of eitherOr, other variants often overlap by accident, so a value may
// match several.
func (f *flattener) isExclusive(schema *document.Node) bool {
	variants := schema.Get("oneOf").Elements()
	if len(variants) < 2 || schema.Has("discriminator") || slices.ContainsFunc(variants, func(n *document.Node) bool { return f.checksValues(n, maxDepth) }) {
		return false
	}
	for i, variant := range variants {
		variant = f.doc.Resolve(variant)
		for j, other := range variants {
			otherLacks := func(name string) bool { return !slices.Contains(f.doc.Resolve(other).Get("required").Strings(), name) }
			isPlain := !slices.ContainsFunc(combiningKeywords, variant.Has)
			if i != j && isPlain && !slices.ContainsFunc(variant.Get("required").Strings(), otherLacks) {
				return false // no value could match only the other variant
			}
		}
	}
	return true
}

// eitherOr returns the value of s.EitherOr: for a oneOf whose object variants each require a property
// that no other declares, that property and the variant's shape.
func (b *shapeBuilder) eitherOr(s Shape, schema flatSchema) (own []Member) {
	u := schema.unions[0]
	validatesRequests := b.opts.Validate && !b.isExact
	isTypedOneOf := u.keyword == "oneOf" && !u.owner.Has("discriminator") && !b.isExclusive(u.owner.Node)
	isColumn := componentName(u.owner.at) == "Reference" && b.doc.IsIceberg() // it may have an ID and a name
	if !validatesRequests || !isTypedOneOf || isColumn {
		return nil
	}
	variants := make([]flatSchema, len(u.variants))
	declarations := map[string]int{}
	for i, at := range u.variants {
		variants[i] = b.flatten(at)
		if variants[i].unchecked || len(variants[i].unions) > 0 || variants[i].has("discriminator") {
			return nil
		}
		names := slices.Concat(variants[i].propertyNames(), b.required(variants[i]))
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			declarations[name]++
		}
	}
	sharesTag := slices.ContainsFunc(slices.Collect(maps.Values(s.Tagged)), func(shapes []string) bool { return len(shapes) > 1 })
	for i, variant := range variants {
		chosen := b.choose(schema, u.variants[i]) // the union may declare a property as readOnly
		required := b.required(chosen)
		isOwn := func(name string) bool { return declarations[name] == 1 && slices.Contains(b.required(variant), name) }
		j := slices.IndexFunc(required, isOwn)
		hasOwnTag := s.Tag != "" && !sharesTag && slices.Contains(required, s.Tag)
		switch {
		case !allows(b.types(variant), "object"), hasOwnTag, variant.isClosed(), variant.has("unevaluatedProperties"):
			// It can't match together with another variant.
		case j < 0:
			return nil
		default:
			own = append(own, Member{required[j], b.addShape(chosen)})
		}
	}
	if len(own) < 2 {
		return nil
	}
	return own
}

var combiningKeywords = []string{"not", "allOf", "anyOf", "oneOf"}

// checksValues reports whether a schema does anything but say which properties must be present.
func (f *flattener) checksValues(n *document.Node, depth int) bool {
	n = f.doc.Resolve(n)
	if depth == 0 || !n.Has("required") && !slices.ContainsFunc(combiningKeywords, n.Has) {
		return true
	}
	inner := func(member *document.Node) bool { return f.checksValues(member, depth-1) }
	restricts := func(property document.Field) bool { return !f.allowsAll(property.Value, maxDepth) }
	return slices.ContainsFunc(n.Fields, func(field document.Field) bool {
		switch field.Name {
		case "required":
			return false
		case "type":
			return field.Value.Text != "object"
		case "properties": // linters ask for a declaration of each required property
			return slices.ContainsFunc(field.Value.Fields, restricts)
		case "not":
			return inner(field.Value)
		case "allOf", "anyOf", "oneOf":
			return slices.ContainsFunc(field.Value.Items, inner)
		}
		return !slices.Contains(spelling.Annotations, field.Name) && !strings.HasPrefix(field.Name, "x-")
	})
}

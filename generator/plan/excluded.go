package plan

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// Exclusion is a property of one variant of a union that another variant forbids.
type Exclusion struct {
	Property string
	// Unless has the required properties of each inner variant that allows Property. It is empty if
	// the forbidding variant is not a union itself.
	Unless [][]string
}

// excludedProperties returns the value of Plan.Excluded.
func (b *shapeBuilder) excludedProperties() map[document.Pointer][][]Exclusion {
	excluded := map[document.Pointer][][]Exclusion{}
	b.repaired.doc.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if !n.Has("properties") {
			return
		}
		var variants [][]leaf
		for _, variant := range typedVariants(schemaAt{n, at}) {
			var leaves []leaf
			// Use the original, because the repairs may have removed additionalProperties.
			if original, ok := b.originalOf(variant); ok {
				leaves = b.leaves(b.flatten(original))
			}
			variants = append(variants, leaves)
		}

		all := slices.Concat(variants...)
		exclusions := make([][]Exclusion, len(variants))
		for i, leaves := range variants {
			if exclusions[i] = b.exclusions(leaves, all); exclusions[i] != nil {
				excluded[at] = exclusions
			}
		}
	})
	return excluded
}

// leaf is a variant that is not a union itself.
type leaf struct {
	flatSchema
	// alternatives are the other variants of each inner oneOf that it belongs to.
	alternatives []flatSchema
}

// leaves returns a schema itself or, if it is a union, its innermost variants.
func (f *flattener) leaves(s flatSchema) []leaf {
	if s.unchecked {
		return []leaf{{}} // allows everything
	}
	if len(s.unions) == 0 {
		return []leaf{{flatSchema: s}}
	}
	s.unions = s.unions[:1]
	var chosen []flatSchema
	for _, variant := range s.unions[0].variants {
		chosen = append(chosen, f.choose(s, variant))
	}
	var leaves []leaf
	for i := range chosen {
		for _, inner := range f.leaves(chosen[i]) {
			if s.unions[0].keyword == "oneOf" && s.unions[0].discriminator == "" {
				inner.alternatives = slices.Concat(inner.alternatives, chosen[:i], chosen[i+1:])
			}
			leaves = append(leaves, inner)
		}
	}
	return leaves
}

// exclusions returns the properties that at least one of a variant's leaves forbids, sorted by
// name.
func (f *flattener) exclusions(leaves, others []leaf) (exclusions []Exclusion) {
	forbidden := make([][]string, len(leaves))
	for i, own := range leaves {
		forbidden[i] = append(f.forbiddenProperties(own.flatSchema, others), f.selectingProperties(own)...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(forbidden...)))) {
		exclusion := Exclusion{Property: name}
		for i, own := range leaves {
			if slices.Contains(forbidden[i], name) {
				continue
			}
			// A value that lacks the property isn't of a leaf that requires it.
			if required := f.required(own.flatSchema); !slices.Contains(required, name) {
				exclusion.Unless = append(exclusion.Unless, required)
			}
		}
		exclusions = append(exclusions, exclusion)
	}
	return exclusions
}

// selectingProperties returns the properties that would make a leaf's value match a second variant
// of its oneOf: the only required property of an open variant that shares none with the leaf.
func (f *flattener) selectingProperties(own leaf) (names []string) {
	if own.parts == nil {
		return nil
	}
	declared := append(own.propertyNames(), f.required(own.flatSchema)...)
	isDeclared := func(name string) bool { return slices.Contains(declared, name) }
	for _, other := range own.alternatives {
		required := f.required(other)
		if len(required) != 1 || len(other.unions) > 0 || other.has("additionalProperties", "not") {
			continue
		}
		if !slices.ContainsFunc(append(other.propertyNames(), required...), isDeclared) {
			names = append(names, required...)
		}
	}
	return names
}

// forbiddenProperties returns the properties of other variants that a variant's
// additionalProperties rules out, by being false or by requiring another JSON type.
func (f *flattener) forbiddenProperties(variant flatSchema, others []leaf) []string {
	if !variant.has("additionalProperties") || variant.has("patternProperties") {
		return nil
	}
	declared := variant.propertyNames()
	isClosed := variant.isClosed()
	allowed := f.types(f.child(variant, "additionalProperties"))

	var names []string
	for _, other := range others {
		for _, name := range other.propertyNames() {
			if slices.Contains(declared, name) {
				continue
			}
			if isClosed || areDisjoint(allowed, f.types(f.child(other.flatSchema, "properties", name))) {
				names = append(names, name)
			}
		}
	}
	return names
}

// areDisjoint reports whether two lists of JSON types share no value other than null.
func areDisjoint(a, b []string) bool {
	return !slices.ContainsFunc(jsonTypes, func(name string) bool {
		return name != "null" && allows(a, name) && allows(b, name)
	})
}

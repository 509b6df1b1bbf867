package plan

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// excludedProperties returns the value of Plan.Excluded.
func (b *shapeBuilder) excludedProperties() map[document.Pointer][][]string {
	excluded := map[document.Pointer][][]string{}
	b.repaired.doc.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if !n.Has("properties") {
			return
		}
		var variants [][]flatSchema
		for _, variant := range typedVariants(schemaAt{n, at}) {
			var leaves []flatSchema
			if original, ok := b.originalOf(variant); ok { // the repairs may have removed additionalProperties
				leaves = b.leaves(b.flatten(original))
			}
			variants = append(variants, leaves)
		}

		all := slices.Concat(variants...)
		names := make([][]string, len(variants))
		for i, leaves := range variants {
			for _, leaf := range leaves {
				names[i] = append(names[i], b.forbiddenProperties(leaf, all)...)
			}
			slices.Sort(names[i])
			names[i] = slices.Compact(names[i])
			if names[i] != nil {
				excluded[at] = names
			}
		}
	})
	return excluded
}

// leaves returns a schema itself or, if it is a union, its innermost variants.
func (f *flattener) leaves(s flatSchema) []flatSchema {
	if s.unchecked {
		return nil
	}
	if len(s.unions) == 0 {
		return []flatSchema{s}
	}
	s.unions = s.unions[:1]
	var leaves []flatSchema
	for _, variant := range s.unions[0].variants {
		leaves = append(leaves, f.leaves(f.choose(s, variant))...)
	}
	return leaves
}

// forbiddenProperties returns the properties of other variants that a variant's
// additionalProperties rules out, by being false or by requiring another JSON type.
func (f *flattener) forbiddenProperties(variant flatSchema, others []flatSchema) []string {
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
			if isClosed || areDisjoint(allowed, f.types(f.child(other, "properties", name))) {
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

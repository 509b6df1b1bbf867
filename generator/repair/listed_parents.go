package repair

import (
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
)

// reclaimName maps an unmapped variant's name, its default value, back to it if the union infers
// that value for the variant's parent.
func (m tagMapper) reclaimName(union, variant *document.Node) {
	at, _ := variant.Ref()
	mapping := union.At("discriminator", "mapping")
	if !mapping.Has(at.Last()) || slices.ContainsFunc(mapping.Fields, literalVariant{at: at}.isTargetOf) {
		return
	}
	if m.includes(variant, m.mappedSchema(mapping.Get(at.Last()))) {
		mapping.Set(at.Last(), document.NewString(at.Ref()))
	}
}

// markListedParents sets extension.Parents if a subtype took a value from a parent that the union
// also lists. Code written for release 0.11 reads and writes that value through the parent. before
// is the mapping without the inherited values.
func (m tagMapper) markListedParents(union, before *document.Node) {
	var listed []*document.Node
	for _, variant := range variants(union) {
		listed = append(listed, m.original.Resolve(variant))
	}
	parents := document.NewObject()
	for value, target := range union.At("discriminator", "mapping").Members() {
		subtype := m.mappedSchema(target)
		previous := m.mappedSchema(before.Get(value))
		indexes := document.NewArray()
		for _, parent := range m.withParents(append(variants(subtype), subtype)...) {
			i := slices.Index(listed, parent)
			if i < 0 || parent == subtype {
				continue
			}
			hasValue := parent == previous || parent.At("discriminator", "mapping").Has(value)
			// In a nested union, the value may belong to a variant with another parent.
			if hasValue || slices.Contains(m.withParents(subtype), parent) {
				indexes.Items = append(indexes.Items, &document.Node{Kind: document.Number, Text: strconv.Itoa(i)})
			}
			if hasValue && subtype != previous {
				union.Set(extension.Parents, parents)
			}
		}
		parents.Set(value, indexes)
	}
}

// mappedSchema returns the schema in the original spec that a mapping's target names, or nil.
func (m tagMapper) mappedSchema(target *document.Node) *document.Node {
	return m.original.Resolve(m.original.Lookup(document.SchemaPointer(document.SchemaName(target.Str()))))
}

package plan

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// addNumberShape adds an entry with a key of package finite to op.Shapes, if the schema contains a number.
func (b *builder) addNumberShape(op *Operation, key string, schema document.Pointer) {
	if b.shapes.flatten(schema).unchecked {
		return
	}
	name := b.exact.addShape(b.exact.flatten(schema))
	if slices.ContainsFunc(b.exact.reachable(name), func(s Shape) bool { return slices.Contains(s.Types, "number") }) {
		op.Shapes[key] = name
		b.exact.roots = append(b.exact.roots, name)
	}
}

// isPassedAsText reports whether the function gets a parameter unparsed. That includes a parameter with several types.
func (b *builder) isPassedAsText(parameter schemaAt, goType ParameterType) bool {
	hasSeveralTypes := func(s flatSchema) bool { return s.has("oneOf", "anyOf") || len(s.declaredTypes()) > 1 }
	schema := b.shapes.flatten(parameter.at.To("schema"))
	return goType != AsSchema || hasSeveralTypes(schema) || hasSeveralTypes(b.shapes.child(schema, "items"))
}

package plan

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// addNumberShape adds the exact shape of a schema that contains a number, and returns its name. It
// returns "" if there is no number to check.
func (b *builder) addNumberShape(schema document.Pointer) string {
	if b.shapes.flatten(schema).unchecked {
		return ""
	}
	name := b.exact.addShape(b.exact.flatten(schema))
	allowsNumber := func(s Shape) bool { return slices.Contains(s.Types, "number") }
	if !slices.ContainsFunc(b.exact.reachable(name), allowsNumber) {
		return ""
	}
	b.exact.roots = append(b.exact.roots, name)
	return name
}

// isPassedAsText reports whether a parameter reaches the application unparsed, which includes
// parameters with several types.
func (b *builder) isPassedAsText(parameter schemaAt, goType ParameterType) bool {
	hasSeveralTypes := func(s flatSchema) bool { return s.has("oneOf", "anyOf") || len(s.declaredTypes()) > 1 }
	schema := b.shapes.flatten(parameter.at.To("schema"))
	return goType != AsSchema || hasSeveralTypes(schema) || hasSeveralTypes(b.shapes.child(schema, "items"))
}

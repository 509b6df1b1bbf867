package plan

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// readOnlyValues returns the value of Shape.ReadOnly.
func (b *shapeBuilder) readOnlyValues(schema flatSchema) map[string]string {
	names := b.requiredIf(schema, true)
	if names == nil {
		return nil
	}
	values := map[string]string{}
	for _, name := range names {
		property := b.child(schema, "properties", name)
		switch types := b.types(property); {
		case slices.Contains(types, "null"):
			values[name] = "null"
		case slices.Equal(types, []string{"array"}):
			values[name] = "[]"
		case slices.Equal(types, []string{"object"}) && property.unions == nil && property.propertyNames() == nil:
			values[name] = "{}"
		default:
			values[name] = b.values(property).Const
		}
	}
	return values
}

// readOnlyUnions returns the value of Plan.ReadOnlyUnions.
func (e *exactBuilder) readOnlyUnions() map[document.Pointer]string {
	if !e.hasReadOnly {
		return nil
	}
	inResponses := e.repaired.doc.UsedComponents(func(p document.Pointer) bool {
		tokens := p.Tokens()
		return tokens[0] == "paths" && (len(tokens) < 4 || tokens[3] != "responses")
	})
	shapes := map[document.Pointer]string{}
	e.repaired.doc.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if !inResponses[at.Component()] || typedVariants(schemaAt{n, at}) == nil {
			return
		}
		original, ok := e.originalOf(at)
		if !ok {
			return
		}
		name := e.addShape(e.flatten(original))
		if slices.ContainsFunc(e.reachable(name), func(s Shape) bool { return s.ReadOnly != nil }) {
			shapes[at] = name
			e.roots = append(e.roots, name)
		}
	})
	return shapes
}

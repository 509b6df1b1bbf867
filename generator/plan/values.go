package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// Values holds a property's constant and default as JSON. Either may be empty.
type Values struct {
	// Const is the only valid value of a required property.
	Const string
	// Default applies if the property is absent.
	Default string
}

// propertyValues returns the value of Plan.Values. It also consults the original schemas, because
// the repairs remove $ref siblings and non-string constants.
func (b *shapeBuilder) propertyValues() map[document.Pointer]Values {
	all := map[document.Pointer]Values{}
	b.repaired.doc.WalkSchemas(func(at document.Pointer, n *document.Node) {
		var original flatSchema
		if from, ok := b.originalOf(at); ok && n.Has("properties") {
			original = b.flatten(from)
		}
		for name := range n.Get("properties").Members() {
			repaired := b.repaired.flatten(at.To("properties", name))
			before := b.values(b.child(original, "properties", name))
			after := b.repaired.values(repaired)
			v := Values{Default: cmp.Or(before.Default, after.Default)}
			if slices.Contains(n.Get("required").Strings(), name) && !repaired.null {
				v.Const = cmp.Or(after.Const, before.Const)
			}
			if v != (Values{}) {
				all[at.To("properties", name)] = v
			}
		}
	})
	return all
}

// values returns the constant and the default of a schema.
func (f *flattener) values(s flatSchema) Values {
	var v Values
	var defaultAt document.Pointer
	for _, part := range s.parts {
		if allowed := allowedValues(part.Node); len(allowed) == 1 && !s.null {
			v.Const = cmp.Or(v.Const, f.valueJSON(s, allowed[0]))
		}
		// In an allOf, the subtype's member comes after its base and overrides the base's default.
		overrides := strings.Contains(string(part.at), "/allOf/") && strings.Contains(string(part.at), "/properties/")
		maySetDefault := defaultAt == "" || overrides
		if part.Has("default") && maySetDefault {
			v.Default = f.valueJSON(s, part.Get("default"))
			defaultAt = part.at
		}
	}
	return v
}

// valueJSON returns the JSON for a value of s, adding or removing quotes to match its type. It
// returns "" for null or a value of the wrong type.
func (f *flattener) valueJSON(s flatSchema, value *document.Node) string {
	types := f.types(s)
	text := s.asDeclared(value).JSON()
	if value.Kind == document.String && !allows(types, "string") {
		text = []byte(strings.TrimSpace(value.Text))
	}
	if !json.Valid(text) {
		return ""
	}
	name := map[byte]string{'"': "string", '[': "array", '{': "object", 't': "boolean", 'f': "boolean", 'n': "null"}[text[0]]
	if name == "" {
		text = []byte(strings.TrimSuffix(string(text), ".0"))
		name = "integer"
		if strings.ContainsAny(string(text), ".eE") {
			name = "number"
		}
	}
	if name == "null" || !allows(types, name) {
		return ""
	}
	return string(text)
}

package emit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/oapi"
)

// places says where in the spec each Go type comes from, in phrases such as "the Order schema" and
// "the request body of createOrder".
type places struct {
	components map[string]string           // by Go name
	inline     map[*openapi3.Schema]string // for the types that oapi-codegen names itself
}

// findPlaces locates the schemas of a repaired spec. converted is its form for oapi-codegen.
func findPlaces(original, repaired *document.Document, converted *openapi3.T) *places {
	p := &places{components: map[string]string{}, inline: map[*openapi3.Schema]string{}}
	originals := original.Root.At("components", "schemas")
	oldNames := map[document.Origin]string{}
	for name, schema := range originals.Members() {
		oldNames[schema.Origin()] = name
	}
	homes := findHomes(repaired)
	for name, schema := range repaired.Root.At("components", "schemas").Members() {
		var place string
		switch oldName := oldNames[schema.Origin()]; {
		case originals.Has(name):
			place = "the " + name + " schema"
		case oldName != "" && strings.HasPrefix(name, oldName+"Base"):
			place = "the properties that the subtypes of the " + oldName + " schema share"
		case oldName != "":
			place = "the " + oldName + " schema"
		default:
			place = describePointer(repaired, homes[name])
		}
		p.components[oapi.TypeName(name)] = place
	}
	if converted.Components != nil {
		for name, schema := range converted.Components.Schemas {
			p.addInline(schema, oapi.TypeName(name))
		}
	}
	return p
}

func (p *places) ofType(t codegen.TypeDefinition) string {
	if place := p.components[t.TypeName]; place != "" {
		return place
	}
	if place := p.inline[t.Schema.OAPISchema]; place != "" {
		return place
	}
	return unknownPlace
}

const unknownPlace = "an inline schema"

// findHomes returns the pointer of a reference to each component schema. For an inline schema that
// a repair moved to the components, that is the reference left in its place.
func findHomes(d *document.Document) map[string]document.Pointer {
	homes := map[string]document.Pointer{}
	d.WalkSchemas(func(at document.Pointer, n *document.Node) {
		ref, isRef := n.Ref()
		if isRef && (homes[ref.Last()] == "" || n.Origin() == d.Lookup(ref).Origin()) {
			homes[ref.Last()] = at
		}
	})
	return homes
}

// addInline records the place of an inline schema and its subschemas.
func (p *places) addInline(ref *openapi3.SchemaRef, place string) {
	if ref == nil || ref.Ref != "" {
		return
	}
	schema := ref.Value
	p.inline[schema] = place
	for name, property := range schema.Properties {
		p.addInline(property, partOf(place, "properties", name))
	}
	p.addInline(schema.Items, partOf(place, "items", ""))
	p.addInline(schema.AdditionalProperties.Schema, partOf(place, "additionalProperties", ""))
	for _, variants := range []openapi3.SchemaRefs{schema.OneOf, schema.AnyOf} {
		for _, variant := range variants {
			p.addInline(variant, partOf(place, "oneOf", ""))
		}
	}
}

// describePointer returns the place of the schema that at points to.
func describePointer(d *document.Document, at document.Pointer) string {
	tokens := at.Tokens()
	if len(tokens) < 3 {
		return unknownPlace
	}
	var place string
	switch {
	case tokens[0] == "components":
		place = describeComponent(tokens[1], tokens[2])
		tokens = tokens[3:]
		at = at.Component()
	case tokens[2] == "parameters":
		place = tokens[1]
		at = document.Pointer("").To(tokens[:2]...)
		tokens = tokens[2:]
	default:
		place = d.Root.At(tokens[:3]...).Get("operationId").Str()
		at = document.Pointer("").To(tokens[:3]...)
		tokens = tokens[3:]
	}
	for len(tokens) > 0 {
		keyword, key, length := tokens[0], "", 1
		if len(tokens) > 1 && slices.Contains([]string{"properties", "responses", "parameters", "content"}, keyword) {
			key, length = tokens[1], 2
		}
		at = at.To(tokens[:length]...)
		tokens = tokens[length:]
		if keyword == "parameters" {
			key = d.Resolve(d.Lookup(at)).Get("name").Str()
		}
		place = partOf(place, keyword, key)
	}
	return place
}

func describeComponent(section, name string) string {
	switch section {
	case "responses":
		return "the body of the " + name + " response"
	case "requestBodies":
		return "the " + name + " request body"
	case "parameters":
		return "the " + name + " parameter"
	}
	return oapi.TypeName(name)
}

// partOf returns the place of what a keyword holds within another place.
func partOf(place, keyword, key string) string {
	switch keyword {
	case "properties":
		return fmt.Sprintf("the %q property of %s", key, place)
	case "parameters":
		return fmt.Sprintf("the %q parameter of %s", key, place)
	case "responses":
		return "the body of the " + key + " response of " + place
	case "requestBody":
		return "the request body of " + place
	case "items":
		return "an element of " + place
	case "additionalProperties":
		return "a value in " + place
	case "oneOf", "anyOf":
		return "a variant of " + place
	}
	return place
}

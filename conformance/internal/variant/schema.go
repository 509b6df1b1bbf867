package variant

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// object is a JSON object of the spec or of a request.
type object = map[string]any

// schema is the merged result of all parts of the spec that describe one value.
type schema struct {
	keywords   object
	properties map[string]propertySchema
	required   []any
	// subtype is the value of the discriminator, such as the action of an update, or "".
	subtype string
}

// propertySchema is one property of a schema. Its place is SCHEMA.NAME, where SCHEMA is the schema
// that declares it.
type propertySchema struct {
	node  any
	place string
}

// resolve returns the target of a node's $ref, or the node itself if it has none.
func (s *Spec) resolve(node any) object {
	ref, isRef := rest.AsObject(node)["$ref"].(string)
	if !isRef {
		return rest.AsObject(node)
	}
	target := s.document
	for _, name := range strings.Split(ref, "/")[1:] {
		target = rest.AsObject(target[name])
	}
	return target
}

// flatten returns the merged schema for a value, using the value to choose among alternatives.
// Properties of an anonymous schema take their place from owner.
func (s *Spec) flatten(node any, owner string, value any) schema {
	result := schema{keywords: object{}, properties: map[string]propertySchema{}}
	s.merge(&result, rest.AsObject(node), owner, value)
	return result
}

func (s *Spec) merge(into *schema, node object, owner string, value any) {
	if ref, ok := node["$ref"].(string); ok {
		s.merge(into, s.resolve(node), path.Base(ref), value)
	}
	for _, part := range rest.AsList(node["allOf"]) {
		s.merge(into, rest.AsObject(part), owner, value)
	}
	for _, alternative := range slices.Concat(rest.AsList(node["oneOf"]), rest.AsList(node["anyOf"])) {
		if s.fits(s.flatten(alternative, owner, value), value) {
			s.merge(into, rest.AsObject(alternative), owner, value)
			break
		}
	}
	maps.Copy(into.keywords, node)
	for _, name := range rest.AsList(node["type"]) { // such as [integer, "null"]
		if name != "null" {
			into.keywords["type"] = name
		}
	}
	into.required = append(into.required, rest.AsList(node["required"])...)
	for name, property := range rest.AsObject(node["properties"]) {
		into.properties[name] = propertySchema{property, owner + "." + name}
	}
	// A subtype includes its base, so follow the discriminator only once.
	if name, ok := rest.AsObject(node["discriminator"])["propertyName"].(string); ok && into.subtype == "" {
		into.subtype, _ = rest.AsObject(value)[name].(string)
		if ref := rest.AsObject(rest.AsObject(node["discriminator"])["mapping"])[into.subtype]; ref != nil && into.subtype != "" {
			s.merge(into, object{"$ref": ref}, owner, value)
		}
	}
}

// fits reports whether a value matches an alternative's type, constants and required properties.
func (s *Spec) fits(alternative schema, value any) bool {
	if !alternative.allows(value) {
		return false
	}
	for name, m := range alternative.properties {
		child, isPresent := rest.AsObject(value)[name]
		if !isPresent && slices.Contains(alternative.required, any(name)) {
			return false
		}
		if _, isText := child.(string); isText && !(schema{keywords: rest.AsObject(m.node)}).allows(child) {
			return false
		}
	}
	return true
}

// allows reports whether a value satisfies the type, const and enum keywords.
func (s schema) allows(value any) bool {
	var types []any
	switch value.(type) {
	case object:
		types = []any{"object"}
	case []any:
		types = []any{"array"}
	case bool:
		types = []any{"boolean"}
	case json.Number:
		types = []any{"integer", "number"}
	case string:
		types = []any{"string"}
		if constant := s.keywords["const"]; constant != nil && constant != value {
			return false
		}
		if values := rest.AsList(s.keywords["enum"]); values != nil && !slices.Contains(values, value) {
			return false
		}
	}
	return s.keywords["type"] == nil || slices.Contains(types, s.keywords["type"])
}

// requestSchema describes an operation's body and parameters as the properties of a single object.
func (s *Spec) requestSchema(operation string) (request schema) {
	request = schema{properties: map[string]propertySchema{}, required: []any{Body, Query, Header}}
	for _, item := range rest.AsObject(s.document["paths"]) {
		for _, node := range rest.AsObject(item) {
			op := rest.AsObject(node)
			if op["operationId"] != operation {
				continue
			}
			content := rest.AsObject(rest.AsObject(s.resolve(op["requestBody"])["content"])["application/json"])
			request.properties[Body] = propertySchema{content["schema"], Body}
			parameters := slices.Concat(rest.AsList(rest.AsObject(item)["parameters"]), rest.AsList(op["parameters"]))
			for _, in := range []string{Query, Header} {
				request.properties[in] = propertySchema{s.parameterSchema(parameters, in), in}
			}
		}
	}
	return request
}

func (s *Spec) parameterSchema(parameters []any, in string) object {
	properties, required := object{}, []any{}
	for _, node := range parameters {
		p := s.resolve(node)
		if name, _ := p["name"].(string); p["in"] == in {
			if properties[name] = p["schema"]; p["required"] == true {
				required = append(required, name)
			}
		}
	}
	return object{"type": "object", "properties": properties, "required": required}
}

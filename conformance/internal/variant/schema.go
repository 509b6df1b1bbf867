package variant

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
)

// object is a JSON object of the spec or of a request.
type object = map[string]any

func asObject(value any) object {
	o, _ := value.(object)
	return o
}

func asList(value any) []any {
	list, _ := value.([]any)
	return list
}

// schema is the union of all parts of the spec that describe one value.
type schema struct {
	keywords object
	members  map[string]member
	required []any
	// subtype is the value of the discriminator, such as the action of an update, or "".
	subtype string
}

// member is a property of a schema. Its place is SCHEMA.NAME, after the schema that declares it.
type member struct {
	node  any
	place string
}

// resolve returns the target of a node's $ref, or else the node.
func (s *Spec) resolve(node any) object {
	ref, isRef := asObject(node)["$ref"].(string)
	if !isRef {
		return asObject(node)
	}
	target := s.document
	for _, name := range strings.Split(ref, "/")[1:] {
		target = asObject(target[name])
	}
	return target
}

// flatten returns the schema of a value. The value selects among alternatives. Members of a schema without a name get
// their place from the owner.
func (s *Spec) flatten(node any, owner string, value any) schema {
	result := schema{keywords: object{}, members: map[string]member{}}
	s.merge(&result, asObject(node), owner, value)
	return result
}

func (s *Spec) merge(into *schema, node object, owner string, value any) {
	if ref, ok := node["$ref"].(string); ok {
		s.merge(into, s.resolve(node), path.Base(ref), value)
	}
	for _, part := range asList(node["allOf"]) {
		s.merge(into, asObject(part), owner, value)
	}
	for _, alternative := range slices.Concat(asList(node["oneOf"]), asList(node["anyOf"])) {
		if s.fits(s.flatten(alternative, owner, value), value) {
			s.merge(into, asObject(alternative), owner, value)
			break
		}
	}
	maps.Copy(into.keywords, node)
	into.required = append(into.required, asList(node["required"])...)
	for name, property := range asObject(node["properties"]) {
		into.members[name] = member{property, owner + "." + name}
	}
	// A subtype includes its base, so the discriminator counts only once.
	if name, ok := asObject(node["discriminator"])["propertyName"].(string); ok && into.subtype == "" {
		into.subtype, _ = asObject(value)[name].(string)
		if ref := asObject(asObject(node["discriminator"])["mapping"])[into.subtype]; ref != nil && into.subtype != "" {
			s.merge(into, object{"$ref": ref}, owner, value)
		}
	}
}

// fits reports whether a value has the type, the constants and the required members of an alternative.
func (s *Spec) fits(alternative schema, value any) bool {
	if !alternative.allows(value) {
		return false
	}
	for name, m := range alternative.members {
		child, isPresent := asObject(value)[name]
		if !isPresent && slices.Contains(alternative.required, any(name)) {
			return false
		}
		if _, isText := child.(string); isText && !(schema{keywords: asObject(m.node)}).allows(child) {
			return false
		}
	}
	return true
}

// allows reports whether a value matches the keywords type, const and enum.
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
		if values := asList(s.keywords["enum"]); values != nil && !slices.Contains(values, value) {
			return false
		}
	}
	return s.keywords["type"] == nil || slices.Contains(types, s.keywords["type"])
}

// requestSchema describes the parameters and the body of an operation as the members of one object.
func (s *Spec) requestSchema(operation string) (request schema) {
	request = schema{members: map[string]member{}, required: []any{Body, Query, Header}}
	for _, item := range asObject(s.document["paths"]) {
		for _, node := range asObject(item) {
			op := asObject(node)
			if op["operationId"] != operation {
				continue
			}
			content := asObject(asObject(s.resolve(op["requestBody"])["content"])["application/json"])
			request.members[Body] = member{content["schema"], Body}
			parameters := slices.Concat(asList(asObject(item)["parameters"]), asList(op["parameters"]))
			for _, in := range []string{Query, Header} {
				request.members[in] = member{s.parameterSchema(parameters, in), in}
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

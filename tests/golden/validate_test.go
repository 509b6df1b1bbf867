package golden

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// TestHeavyValidate compares the handlers generated with the validate setting against kin-openapi's
// validator, on valid and invalid values for random constrained schemas. The values avoid the
// intentional differences listed in docs/generator/specs.md#differences-from-json-schema.
func TestHeavyValidate(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.0.3", "3.1.0"} {
		w := limitWriter{specWriter{rand.New(rand.NewPCG(uint64(*firstSpec), 1)), 0, version == "3.1.0"}, members{}}
		paths, bodies, parameters := members{}, map[string]limitedSchema{}, map[string]limitedSchema{}
		for id := range inputs(*randomSpecs / 4) {
			path := "/" + operationID(id)
			bodies[path], parameters[path] = w.object(2, "v"), w.scalar(w.IntN(3))
			paths[path] = members{"post": members{
				"operationId": operationID(id), "responses": members{"204": members{"description": "done"}},
				"parameters":  []any{members{"name": "p", "in": "query", "schema": parameters[path].schema}},
				"requestBody": members{"content": members{"application/json": members{"schema": bodies[path].schema}}},
			}}
		}
		spec := specText(version, paths, w.components)
		// kin-openapi's own validator ignores const.
		withoutConst := regexp.MustCompile(`"const":("\w+"|\d)`).ReplaceAll(spec, []byte(`"allOf":[{"enum":[$1]}]`))
		reference, err := openapi3.NewLoader().LoadFromData(withoutConst)
		if err != nil {
			t.Fatal(err)
		}
		_, h := startServer(t, spec, true)
		counts := map[bool]int{}
		for _, path := range sortedKeys(paths) {
			op := reference.Paths.Value(path).Post
			for i := 0; i < 100 && !t.Failed(); i++ {
				value, schema := bodies[path].draw(), op.RequestBody.Value.Content.Get("application/json").Schema
				request := members{"Target": path, "Header": http.Header{"Content-Type": {"application/json"}}, "Body": encodeJSON(value)}
				if i%5 == 0 {
					value, schema = parameters[path].draw(), op.Parameters[0].Value.Schema
					request = members{"Target": path + "?p=" + url.QueryEscape(fmt.Sprint(value))}
				}
				counts[compareValidation(t, h, request, schema.Value, value)]++
			}
		}
		t.Logf("OpenAPI %s: %d valid and %d invalid requests", version, counts[true], counts[false])
		if counts[true] < counts[false]/5 || counts[false] < counts[true]/5 {
			t.Error("almost all requests have the same result")
		}
	}
}

var namesThePlace = regexp.MustCompile(`"message":"(Field /|Request body must|Query parameter p )`)

// compareValidation sends a request that carries value, and fails the test if the handler and
// kin-openapi disagree. It reports whether value is valid.
func compareValidation(t *testing.T, h *harness, request members, schema *openapi3.Schema, value any) bool {
	t.Helper()
	var got served
	if err := h.exchange(request, &got); err != nil {
		t.Fatal(err)
	}
	var decoded any
	if err := json.Unmarshal(encodeJSON(value), &decoded); err != nil {
		t.Fatal(err)
	}
	invalid := schema.VisitJSON(decoded, openapi3.WithStringFormatValidators(referenceFormats))
	refused := got.Response.Status == http.StatusBadRequest && got.Calls == 0 && namesThePlace.Match(got.Response.Body)
	if invalid == nil && got.Response.Status != http.StatusNoContent || invalid != nil && !refused {
		t.Errorf("%s %s\nschema: %s\nhandler: %d %s\nkin-openapi: %v",
			request["Target"], encodeJSON(value), encodeJSON(schema), got.Response.Status, got.Response.Body, invalid)
	}
	return invalid == nil
}

// referenceFormats are the formats that kin-openapi doesn't check by default.
var referenceFormats = map[string]openapi3.StringFormatValidator{
	"uuid":  openapi3.NewRegexpFormatValidator(openapi3.FormatOfStringForUUIDOfRFC4122),
	"email": openapi3.NewRegexpFormatValidator(openapi3.FormatOfStringForEmail),
	"ipv4":  openapi3.NewIPValidator(true),
	"ipv6":  openapi3.NewIPValidator(false),
}

// limitedSchema pairs a schema with a function that draws values on both sides of its limits.
type limitedSchema struct {
	schema members
	draw   func() any
}

// limitWriter generates schemas with limits.
type limitWriter struct {
	specWriter
	components members
}

func (w limitWriter) drawFrom(values ...any) func() any {
	return func() any { return pick(w.specWriter, values...) }
}

// withSome adds up to two of the limits to a schema.
func (w limitWriter) withSome(schema members, limits ...members) members {
	for range w.IntN(3) {
		maps.Copy(schema, pick(w.specWriter, limits...))
	}
	return schema
}

// scalar returns a schema for strings (kind 0), numbers (1), or formatted strings (2).
func (w limitWriter) scalar(kind int) limitedSchema {
	switch kind {
	case 0:
		return limitedSchema{
			w.withSome(members{"type": "string"}, members{"minLength": 2}, members{"maxLength": 2}, members{"pattern": "^[a-c]+$"},
				members{"pattern": `b|\u00FC`}, members{"enum": []any{"a", "ab", "1", ""}}, w.constant("ab")),
			w.drawFrom("", "a", "ab", "ab", "abc", "AB", "ü", "表ü", "1"),
		}
	case 1:
		above, below := members{"minimum": 0, "exclusiveMinimum": true}, members{"maximum": 4, "exclusiveMaximum": true}
		if w.is31 {
			above, below = members{"exclusiveMinimum": 0}, members{"exclusiveMaximum": 4}
		}
		schema := pick(w.specWriter, members{"type": "integer"}, members{"type": "number"}, members{"type": "number", "format": "double"})
		return limitedSchema{
			w.withSome(schema, members{"minimum": 1}, members{"maximum": 2.5}, above, below, members{"multipleOf": 2},
				members{"multipleOf": 0.5}, members{"enum": []any{1, 2, 4}}, w.constant(2)),
			w.drawFrom(-2, 0, 1, 2, 2, 3, 4, 0.25, 2.5),
		}
	}
	format := pick(w.specWriter, // the name, a valid and an invalid value
		[]any{"date", "2024-02-29", "2024-13-01"}, []any{"date-time", "2024-02-29T23:59:01.5+01:00", "2024-02-29 23:59"},
		[]any{"uuid", "f47ac10b-58cc-4372-a567-0e02b2c3d479", "f47ac10b"}, []any{"email", "a@example.com", "example.com"},
		[]any{"ipv4", "192.0.2.1", "192.0.2.256"}, []any{"ipv6", "2001:db8::1", "192.0.2.1"}, []any{"byte", "YWI=", "a*b"})
	return limitedSchema{members{"type": "string", "format": format[0]}, w.drawFrom(format[1], format[1], format[2])}
}

func (w limitWriter) constant(value any) members {
	if w.is31 {
		return members{"const": value}
	}
	return members{"enum": []any{value}}
}

// component registers schema as a component, and returns a $ref to it.
func (w limitWriter) component(schema members) members {
	name := fmt.Sprintf("S%dx", len(w.components))
	w.components[name] = schema
	return members{"$ref": "#/components/schemas/" + name}
}

func (w limitWriter) value(depth int) limitedSchema {
	if depth == 0 {
		return w.scalar(w.IntN(3))
	}
	either := func(schema members, a, b limitedSchema) limitedSchema {
		return limitedSchema{schema, func() any { return pick(w.specWriter, a, b).draw() }}
	}
	switch a, b := w.object(depth-1, "a", "b"), w.object(depth-1, "b", "c"); w.IntN(7) {
	case 0:
		return a
	case 1:
		item := w.value(depth - 1)
		schema := w.withSome(members{"type": "array", "items": item.schema}, members{"minItems": 1}, members{"maxItems": 2}, members{"uniqueItems": true})
		return limitedSchema{schema, func() any { return []any{item.draw(), item.draw(), item.draw()}[:w.IntN(4)] }}
	case 2:
		return either(members{"anyOf": []any{w.component(a.schema), b.schema}}, a, b)
	case 3:
		a, b = w.withKind(a, "x"), w.withKind(b, "y")
		return either(members{"oneOf": []any{w.component(a.schema), w.component(b.schema)}}, a, b)
	case 4:
		a, b = w.scalar(0), w.scalar(0)
		return either(members{"allOf": []any{w.component(a.schema), b.schema}}, a, b)
	case 5:
		a.schema["anyOf"] = []any{members{"required": []any{"a"}}, members{"required": []any{"b"}}}
		return a
	}
	a, b := w.scalar(0), w.scalar(1)
	return either(members{"oneOf": []any{a.schema, b.schema}}, a, b)
}

// withKind adds a required, constant "kind" property to an object schema.
func (w limitWriter) withKind(o limitedSchema, kind string) limitedSchema {
	o.schema["properties"].(members)["kind"] = w.constant(kind)
	o.schema["required"] = append(o.schema["required"].([]any), "kind")
	return limitedSchema{o.schema, func() any {
		value := o.draw().(members)
		value["kind"] = pick(w.specWriter, kind, kind, kind, "x", "z")
		return value
	}}
}

func (w limitWriter) object(depth int, names ...string) limitedSchema {
	properties, required, values := members{}, []any{}, map[string]limitedSchema{}
	for _, name := range names {
		values[name] = w.value(depth)
		if properties[name] = values[name].schema; w.oneIn(2) {
			required = append(required, name)
		}
	}
	extra := w.scalar(0)
	schema := w.withSome(members{"type": "object", "properties": properties, "required": required}, members{"minProperties": 1},
		members{"maxProperties": 2}, members{"additionalProperties": false}, members{"additionalProperties": extra.schema})
	return limitedSchema{schema, func() any {
		value := members{}
		for _, name := range names {
			if w.oneIn(30) {
				value[name] = pick[any](w.specWriter, true, "a", 1, []any{}, members{})
			} else if !w.oneIn(6) {
				value[name] = values[name].draw()
			}
		}
		if w.oneIn(6) {
			value["extra"] = extra.draw()
		}
		return value
	}}
}

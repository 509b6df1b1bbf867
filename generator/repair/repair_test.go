package repair_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/repair"
)

// withSchemas returns a spec with the given component schemas, each a line of YAML.
func withSchemas(version string, schemas ...string) string {
	return "openapi: " + version + `
info: {title: T, version: "1"}
paths:
  /a:
    post:
      operationId: a
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/A"}}}}
      responses: {"200": {description: ok}}
components:
  schemas:
    ` + strings.Join(schemas, "\n    ") + "\n"
}

// withOperation returns a spec with the given components and one operation with the given fields.
func withOperation(fields, components string) string {
	return "openapi: 3.1.0\ninfo: {title: T, version: '1'}\npaths:\n  /a: {get: {operationId: a, " + fields + "}}\ncomponents: {" + components + "}\n"
}

func parse(t *testing.T, source string) *document.Document {
	t.Helper()
	d, _, err := document.Load("api.yaml", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Check(); err != nil {
		t.Fatal(err)
	}
	return d
}

const raw = `{"x-go-type":"json.RawMessage","x-go-type-skip-optional-pointer":true}`

const rawNotNull = `{"x-go-type":"json.RawMessage","x-go-type-skip-optional-pointer":true,"x-onceberg-not-null":true}`

func TestApply(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		source   string
		at, want string // a place in the repaired spec, and its value
		repairs  string // the names of the reported repairs
	}{
		{
			"removes extensions, but no properties", withSchemas("3.1.0", "A: {type: object, x-go-type: T, properties: {x-go-type: {type: string, x-order: 1}}}"),
			"/components/schemas/A", `{"type":"object","properties":{"x-go-type":{"type":"string"}},"additionalProperties":` + raw + `}`, "",
		},
		{
			"adds implied types", withSchemas("3.1.0", "A: {properties: {a: {items: {enum: [a, b]}}, b: {const: x}}}"),
			"/components/schemas/A", `{"properties":{"a":{"items":{"$ref":"#/components/schemas/AAItem"},"type":"array","x-go-type-skip-optional-pointer":true,"x-omitempty":false,"x-omitzero":true},"b":{"$ref":"#/components/schemas/AB"}},"type":"object","additionalProperties":` + raw + `}`, "",
		},
		{
			"removes values next to a $ref", withSchemas("3.1.0", "A: {type: object, properties: {a: {$ref: '#/components/schemas/B', const: x, description: d}}}", "B: {type: string}"),
			"/components/schemas/A/properties/a", `{"$ref":"#/components/schemas/AA"}`, "",
		},
		{
			"converts nullable in OpenAPI 3.1", withSchemas("3.1.0", "A: {type: object, properties: {a: {type: integer, nullable: true}}}"),
			"/components/schemas/A/properties/a", `{"type":["integer","null"]}`, "nullable",
		},
		{
			"converts nullable in OpenAPI 3.0", withSchemas("3.0.3", "A: {type: object, properties: {a: {nullable: true, oneOf: [{$ref: '#/components/schemas/B'}, {type: string}]}}}", "B: {type: string}"),
			"/components/schemas/A/properties/a", `{"$ref":"#/components/schemas/AA"}`, "",
		},
		{
			"converts a nullable allOf", withSchemas("3.0.3", "A: {type: object, properties: {a: {nullable: true, allOf: [{$ref: '#/components/schemas/B'}]}}}", "B: {type: string}"),
			"/components/schemas/A/properties/a", `{"oneOf":[{"allOf":[{"$ref":"#/components/schemas/B"}]},{"type":"null"}]}`, "",
		},
		{
			"converts a union of null and one type", withSchemas("3.1.0", "A: {type: object, properties: {a: {anyOf: [{type: 'null'}, {type: array, items: {type: string}}]}}}"),
			"/components/schemas/A/properties/a", `{"type":["array","null"],"items":{"type":"string"}}`, "",
		},
		{
			"converts a header that refers to a parameter",
			withOperation("responses: {'200': {description: d, headers: {etag: {$ref: '#/components/parameters/tag'}}}}", "parameters: {tag: {name: ETag, in: header, required: true, schema: {type: string}}}"),
			"/paths/~1a/get/responses/200/headers", `{"ETag":{"required":true,"schema":{"type":"string"}}}`, "header",
		},
		{
			"converts a base schema to a union",
			withSchemas("3.1.0", "A: {type: object, discriminator: {propertyName: t, mapping: {b: B}}, properties: {t: {type: string}}}", "B: {allOf: [{$ref: '#/components/schemas/A'}], properties: {b: {type: string}}}"),
			"/components/schemas", `{"A":{"oneOf":[{"$ref":"#/components/schemas/B"}],"discriminator":{"propertyName":"t","mapping":{"b":"#/components/schemas/B"}}},` +
				`"ABase":{"type":"object","properties":{"t":{"type":"string"}},"additionalProperties":` + raw + `},` +
				`"B":{"type":"object","properties":{"b":{"type":"string"},"t":{"type":"string"}},"additionalProperties":` + raw + `}}`, "base",
		},
		{
			"combines the members of an allOf",
			withSchemas("3.1.0", "A: {allOf: [{$ref: '#/components/schemas/B'}, {properties: {b: {type: object, properties: {y: {type: string}}}}}], required: [b]}",
				"B: {type: object, required: [a], properties: {b: {type: object, properties: {x: {type: integer}}}, a: {type: string}}}"),
			"/components/schemas/A", `{"type":"object","required":["a","b"],"properties":{"a":{"type":"string"},"b":{"$ref":"#/components/schemas/AB"}},"additionalProperties":` + raw + `}`, "",
		},
		{"keeps a schema without a type as raw JSON", withSchemas("3.1.0", "A: true"), "/components/schemas/A", raw, "raw"},
		{"keeps a schema with several types as raw JSON", withSchemas("3.1.0", "A: {type: [string, integer]}"), "/components/schemas/A", rawNotNull, "raw"},
		{"keeps a union with a member that may be null as raw JSON", withSchemas("3.1.0", "A: {anyOf: [{oneOf: [{type: [string, 'null']}, {type: boolean}]}, {type: integer}]}"), "/components/schemas/A", raw, "raw"},
		{"keeps a schema as raw JSON if encoding/json does not support a property name", withSchemas("3.1.0", "A: {type: object, properties: {'a,b': {type: string}}}"), "/components/schemas/A", rawNotNull, "raw"},
		{"keeps a body that may be null as raw JSON", withOperation("responses: {}, requestBody: {content: {application/json: {schema: {type: [string, 'null']}}}}", ""), "/paths/~1a/get/requestBody/content/application~1json/schema", raw, "raw"},
		{"converts a parameter without a type", withOperation("responses: {}, parameters: [{name: q, in: query, schema: {}}]", ""), "/paths/~1a/get/parameters/0/schema", `{"type":"string"}`, "raw text"},
		{"converts a parameter with several types", withOperation("responses: {}, parameters: [{name: q, in: query, schema: {type: array, items: {type: [string, integer]}}}]", ""), "/paths/~1a/get/parameters/0/schema", `{"type":"array","items":{"type":"string"}}`, "raw text"},
		{"converts plain text", withOperation("responses: {'200': {description: d, content: {text/plain: {schema: {type: integer}}}}}", ""), "/paths/~1a/get/responses/200/content/text~1plain/schema", `{"type":"string"}`, "text"},
		{"keeps untyped elements as raw JSON", withSchemas("3.1.0", "A: {type: array}"), "/components/schemas/A/items", raw, "raw"},
		{"keeps untyped fields as raw JSON", withSchemas("3.1.0", "A: {type: object}"), "/components/schemas/A/additionalProperties", raw, "raw"},
		{"adds a required property without a schema", withSchemas("3.1.0", "A: {type: object, required: [a, b], properties: {a: {type: string}}}"), "/components/schemas/A/properties/b", raw, "raw"},
		{
			"keeps all digits of a number", withSchemas("3.1.0", "A: {type: object, properties: {a: {type: number}, b: {type: number, format: double}}}"),
			"/components/schemas/A/properties", `{"a":{"type":"number","x-go-type":"json.Number"},"b":{"type":"number","format":"double"}}`, "",
		},
		{"removes null from an enum", withSchemas("3.1.0", "A: {type: [string, 'null'], enum: [a, null]}"), "/components/schemas/A", `{"type":["string","null"],"enum":["a"],"x-onceberg-constants":{"AA":"a"}}`, ""},
		{"removes an enum without Go names", withSchemas("3.1.0", "A: {type: string, enum: [a, '!']}"), "/components/schemas/A", `{"type":"string","x-onceberg-constants":{"ANot":"!","AA":"a"}}`, ""},
		{
			"renames a component whose Go name is taken", withSchemas("3.1.0", "A: {type: object, properties: {b: {$ref: '#/components/schemas/a'}}}", "a: {type: string}"),
			"/components/schemas", `{"A":{"type":"object","properties":{"b":{"$ref":"#/components/schemas/aSchema"}},"additionalProperties":` + raw + `},"aSchema":{"type":"string"}}`, "name",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := parse(t, c.source)
			result, err := repair.Run(d, repair.Options{})
			repairs := result.Repairs
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, string(d.Lookup(document.Pointer(c.at)).JSON())); diff != "" {
				t.Errorf("%s after Apply mismatch (-want +got):\n%s", c.at, diff)
			}
			var names []string
			for _, r := range repairs {
				names = append(names, r.Name)
			}
			if got := strings.Join(names, " "); got != c.repairs {
				t.Errorf("Apply made the repairs %q, want %q", got, c.repairs)
			}
		})
	}
}

func TestUnionInheritsSubtypeDiscriminator(t *testing.T) {
	t.Parallel()
	d := parse(t, withSchemas("3.1.0", "A: {anyOf: [{$ref: '#/components/schemas/B'}]}", "B: {allOf: [{$ref: '#/components/schemas/C'}], properties: {b: {type: string}}}",
		"C: {type: object, discriminator: {propertyName: t, mapping: {b: B}}, properties: {t: {type: string}}}"))
	if _, err := repair.Run(d, repair.Options{}); err != nil {
		t.Fatal(err)
	}
	want := `{"propertyName":"t","mapping":{"b":"#/components/schemas/B"}}`
	if got := string(d.Root.At("components", "schemas", "A", "discriminator").JSON()); got != want {
		t.Errorf("discriminator after Apply = %s, want %s", got, want)
	}
}

// A union that contains most of a base's subtypes also accepts a subtype that no union lists.
func TestUnionGetsMissingSubtype(t *testing.T) {
	t.Parallel()
	ref := func(name string) string { return "{$ref: '#/components/schemas/" + name + "'}" }
	d := parse(t, withSchemas("3.1.0", "Most: {anyOf: ["+ref("A")+", "+ref("B")+"]}", "Some: {anyOf: ["+ref("A")+"]}",
		"Base: {type: object, discriminator: {propertyName: t, mapping: {a: A, b: B, c: C}}, properties: {t: {type: string}}}",
		"A: {allOf: ["+ref("Base")+"]}", "B: {allOf: ["+ref("Base")+"]}", "C: {allOf: ["+ref("Base")+"]}"))
	result, err := repair.Run(d, repair.Options{})
	repairs := result.Repairs
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"Most": 3, "Some": 1} {
		schema := d.Root.At("components", "schemas", name)
		if got := len(schema.At("discriminator", "mapping").Fields); got != want || len(schema.Get("anyOf").Items) != want {
			t.Errorf("schema %s after Apply = %s, want %d variants and mapping entries", name, schema.JSON(), want)
		}
	}
	if !slices.ContainsFunc(repairs, func(r repair.Repair) bool { return r.Name == "subtype" && r.Pointer == "/components/schemas/Most" }) {
		t.Errorf("Apply reported %v, want a subtype repair for Most", repairs)
	}
}

func TestOptions(t *testing.T) {
	t.Parallel()
	source := withSchemas("3.1.0", "A: {type: object, required: [b, c], properties: {b: {$ref: '#/components/schemas/B'}, c: {type: string}}}",
		"B: {type: object, properties: {x: {type: string}}}", "C: {allOf: [{$ref: '#/components/schemas/B'}, {properties: {y: {type: string}}}]}")
	d := parse(t, source)
	result, err := repair.Run(d, repair.Options{Raw: []string{"B"}, Optional: []string{"A.c"}})
	repairs := result.Repairs
	if err != nil {
		t.Fatal(err)
	}
	want := `{"A":{"type":"object","required":["b"],"properties":{"b":{"$ref":"#/components/schemas/B"},"c":{"type":"string"}},"additionalProperties":` + raw + `},"B":` + rawNotNull + `,"C":` + rawNotNull + `}`
	if diff := cmp.Diff(want, string(d.Root.At("components", "schemas").JSON())); diff != "" {
		t.Errorf("schemas after Apply mismatch (-want +got):\n%s", diff)
	}
	var places []string
	for _, r := range repairs {
		places = append(places, r.Name+" "+r.Pointer)
	}
	if want := []string{"optional /components/schemas/A/required", "raw /components/schemas/B", "raw /components/schemas/C"}; !slices.Equal(places, want) {
		t.Errorf("Apply made the repairs %q, want %q", places, want)
	}
	for want, opts := range map[string]repair.Options{
		"raw: the spec has no schema X":              {Raw: []string{"A", "X"}},
		`optional: "A" is not a required property`:   {Optional: []string{"A"}},
		`optional: "X.b" is not a required property`: {Optional: []string{"X.b"}},
		`optional: "A.x" is not a required property; write Schema.property, with the schema that requires it`: {Optional: []string{"A.x"}},
	} {
		if _, err := repair.Run(parse(t, source), opts); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run(%+v) error = %v, want %s", opts, err, want)
		}
	}
}

func TestRunReturnsWarningsWithoutStoringThemInTheSpec(t *testing.T) {
	d := parse(t, withSchemas("3.0.3", `A: {type: object, properties: {
      user_id: {type: string}, userId: {type: string},
      a_b: {type: string}, aB: {type: string, x-go-name: Other},
      unique: {type: string, x-go-name: Ignored}}}`))
	properties := d.Clone().Lookup("/components/schemas/A/properties")

	result, err := repair.Run(d, repair.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(result.Warnings) != 1 || result.Warnings[0].Pointer != "/components/schemas/A/properties/userId" {
		t.Errorf("Run warnings = %v, want one about userId", result.Warnings)
	}
	for property, want := range map[string]bool{"aB": true, "unique": false} {
		if got := result.HandledGoName(properties.At(property, "x-go-name")); got != want {
			t.Errorf("HandledGoName(%s) = %t, want %t", property, got, want)
		}
	}
	for name := range d.Root.Members() {
		if strings.HasPrefix(name, "x-") {
			t.Errorf("Run left %s in the spec's root", name)
		}
	}
}

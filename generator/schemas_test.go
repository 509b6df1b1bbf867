package generator_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

var shortRef = regexp.MustCompile(`@([\pL\w/$%]+)`)

// specWith returns a spec whose send operation takes and returns schema A. Each schema is a line of
// YAML, starting at line 8, in which @B stands for a $ref to B.
func specWith(schemas ...string) string {
	return expandRefs(`openapi: 3.1.0
info: {title: T, version: 1.0}
paths:
  /ping: {get: {operationId: ping}}
  /a: {post: {operationId: send, requestBody: &body {content: {application/json: {schema: {@A}}}}, responses: {200: *body}}}
components:
  schemas:
    ` + strings.Join(schemas, "\n    ") + "\n")
}

func expandRefs(text string) string {
	return shortRef.ReplaceAllString(text, "$$ref: '#/components/schemas/$1'")
}

func defaultConfig() generator.Config {
	c := generator.DefaultConfig()
	c.Spec = "api.yaml"
	return c
}

// expectCode checks that the code generated for spec contains each "|"-separated fragment of want,
// with whitespace collapsed, and that each warning contains the corresponding string.
func expectCode(t *testing.T, spec string, c generator.Config, want string, warnings ...string) {
	t.Helper()
	a, files, err := generator.Settings{Config: c}.Render([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	var code string
	for _, f := range files {
		code += singleSpaced(string(f.Text)) + "\n"
	}
	for part := range strings.SplitSeq(want, "|") {
		if !strings.Contains(code, part) {
			t.Errorf("generated code does not contain %q:\n%s", part, code)
		}
	}
	expectLines(t, a.Warnings, warnings)
}

func expectLines(t *testing.T, got, want []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got messages %q, want %q", got, want)
	}
	for i := range want {
		if !strings.Contains(got[i], want[i]) {
			t.Errorf("message %d = %q, want it to contain %q", i, got[i], want[i])
		}
	}
}

func TestSchemasWithGoTypes(t *testing.T) {
	t.Parallel()
	const text, object = "S: {type: string}", "O: {properties: {x: {type: string}}}"
	const pet = "{discriminator: {propertyName: t}, properties: {t: {type: string}}}"
	for name, c := range map[string][]string{ // the wanted code, then the schemas
		"limits beside a $ref":              {"P *S", "A: {properties: {p: {@S, type: string, maxLength: 3}}}", text},
		"nullable beside a $ref":            {"P nullable.Nullable[O]", "A: {properties: {p: {@O, nullable: true}}}", object},
		"properties beside a $ref":          {`X *string|Token *string|Pointer: "/token"`, "A: {@O, properties: {token: {type: string}}}", object},
		"a $ref into a schema":              {"P *OX|Q *D", "A: {properties: {p: {@O/properties/x}, q: {$ref: '#d'}}, $defs: {D: {$anchor: d, type: string}}}", object},
		"a constant narrows a $ref":         {"P *S", "A: {allOf: [{properties: {p: {@S}}}], properties: {p: {type: string, const: a}}}", text},
		"a subtype narrows a $ref":          {"P *Sub", "A: {allOf: [{properties: {p: {@O}}}], properties: {p: {@Sub}}}", "Sub: {allOf: [{@O}], required: [x]}", object},
		"properties narrow a $ref":          {"type AP struct { X *string|Y *bool", "A: {allOf: [{properties: {p: {@O}}}], properties: {p: {properties: {y: {type: boolean}}}}}", object},
		"a property narrowed to its object": {"type APP struct|P *APP", "A: {allOf: [{properties: {p: {@O}}}], properties: {p: {@A}}}", object},
		"a nullable discriminator":          {"type A struct { union json", "A: {discriminator: {propertyName: x}, properties: {x: {type: [string, null]}}, oneOf: [{@O}]}", object},
		"a repeated variant":                {`case "O"`, "A: {discriminator: {propertyName: x}, oneOf: [{@O}, {@O}]}", object},
		"narrower elements":                 {"type A = []O", "A: {allOf: [{items: {type: object}}, {items: {@O}}]}", object},
		"a narrower number":                 {"type A = int64", "A: {allOf: [{type: number}, {type: integer}]}"},
		"a union of required":               {"X *string|Y json.RawMessage", "A: {allOf: [{@O}, {oneOf: [{required: [x]}, {required: [y]}]}]}", object},
		"a union of required in a subtype":  {"P *O|Q *S", "A: {allOf: [{properties: {p: {@O}, q: {@S}}}], anyOf: [{required: [p]}, {required: [q]}]}", object, text},
		"an allOf of its parent":            {"type AP struct { P *AP|Q *bool", "A: {properties: {p: {allOf: [{@A}], properties: {q: {type: boolean}}}}}"},
		"a base without a mapping":          {`case "Cat"|case "dog"|AsABase|type Cat = ABase`, "A: " + pet, "Cat: {allOf: [{@A}]}", "Dog: {allOf: [{@A}], properties: {t: {const: dog}}}"},
		"a base without subtypes":           {"type A struct { T *string", "A: " + pet},
		"nested bases":                      {"(t A) AsDogBase|(t A) AsPug", "A: " + pet, "Dog: {allOf: [{@A}, " + pet + "]}", "Pug: {allOf: [{@Dog}, {@O}]}", object},
		"inline variants":                   {"AsAObject|AsO", "A: {discriminator: {propertyName: x}, oneOf: [{properties: {x: {const: a}}}, {@O}]}", object},
		"a renamed variant":                 {`case "API"|AsAPISchema`, "A: {discriminator: {propertyName: x}, oneOf: [{@API}, {@O}]}", "API: {type: object}", object},
		"colliding properties":              {"AB *O|AB3 *S|AB2 *bool", "A: {properties: {a_b: {@S}, aB: {@O}, aB2: {type: boolean}}}", object, text},
		"colliding enums":                   {"AB *AAB|AB2 *AABInline", "A: {properties: {a_b: {enum: [x]}, aB: {enum: [y]}}}"},
		"x-go-name in a collision":          {"Old *S|AB *O|C *S", "A: {properties: {a_b: {@S, x-go-name: Old}, aB: {@O}, c: {@S, x-go-name: D}}}", object, text},
		"a reserved property":               {"AdditionalProperties2 *S", "A: {additionalProperties: true, properties: {additionalProperties: {@S}}}", text},
		"names without capitals":            {"Field *Schema `json:\"名", "A: {properties: {名: {@型}}}", "型: {type: string}"},
		"a name with a space":               {"type A = MyText", "A: {@my%20text}", "my text: {type: string}"},
		"an enum and a component":           {"P *APInline|Q *AP", "A: {properties: {p: {enum: [x]}, q: {@AP}}}", "AP: {type: integer}"},
		"a constant and a component":        {`APXValue AP = "x"|APY AP = "y"`, "A: {properties: {p: {enum: [x, y]}, q: {@APX}}}", "APX: {type: integer}"},
		"values without quotes":             {`N1 nullable.Nullable[int64]|= "089"`, "A: {required: [1], properties: {1: {type: [integer, null], maximum: 0x1F}, p: {enum: [089]}}}"},
		"examples and descriptions": {
			"type A struct", "A: {description: {$ref: none.md}, example: {a: 1, a: !!binary AA==, ~: 1e999}, examples: {$ref: 'http://example.invalid'}, properties: {p: {@S}}}",
			"S: {type: string, title: [1], description: \"\\a \\0 \\ufeff\", example: \"\\0\", externalDocs: 1}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var warnings []string
			if strings.Contains(c[1], "x-go-name") {
				warnings = []string{"x-go-name applies only to properties that collide"}
			}
			if strings.HasPrefix(name, "colliding") || name == "a constant and a component" {
				warnings = []string{"map to the same Go name"}
			}
			expectCode(t, specWith(c[1:]...), defaultConfig(), c[0], warnings...)
		})
	}
}

func TestSchemasThatBecomeRaw(t *testing.T) {
	t.Parallel()
	const raw = ": the schema is raw JSON in Go, because "
	for name, c := range map[string][]string{ // the wanted code and warning, then the schemas
		"contradictory properties": {
			"P json.RawMessage|Q *bool", "api.yaml:8:68" + raw + "an allOf requires the conflicting types string and integer",
			"A: {allOf: [{@B}], properties: {p: {type: integer}}}", "B: {properties: {p: {type: string}, q: {type: boolean}}}",
		},
		"several types":       {"type A = []json.RawMessage", "8:16" + raw + "it has the types string and integer", "A: {items: {type: [string, integer]}}", "Unused: {type: [string, integer]}"},
		"an untyped variant":  {"type A = json.RawMessage", "8:8" + raw + "a variant of its union has no type", "A: {oneOf: [{type: string}, {minimum: 1}]}"},
		"an allOf of itself":  {"type A = json.RawMessage", "8:8" + raw + "its allOf contains the schema itself", "A: {allOf: [{@B}]}", "B: {allOf: [{@A}]}"},
		"an endless value":    {"P json.RawMessage", raw + "it is required and contains itself", "A: {required: [p], properties: {p: {@A}}}"},
		"lists of each other": {"= json.RawMessage", raw + "its Go type would not compile", "A: {items: {@B}}", "B: {items: {@A}}"},
		"two recursive schemas": {
			"P json.RawMessage", raw + "an allOf combines two schemas that contain themselves",
			"A: {allOf: [{@B}, {@C}]}", "B: {properties: {p: {@B}}}", "C: {properties: {p: {@C}}}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectCode(t, specWith(c[2:]...), defaultConfig(), c[0], c[1])
		})
	}
}

func TestNonObjectVariantsNextToProperties(t *testing.T) {
	t.Parallel()
	const union, properties = "oneOf: [{type: boolean}, {@O}]", "properties: {p: {@S}}"
	for schema, warns := range map[string]bool{
		union + ", " + properties:                      true,
		union + ", additionalProperties: true":         true,
		"anyOf: [{items: {@S}}, {@O}], " + properties:  true,
		"oneOf: [{@S}, {@O}], " + properties:           true,
		"oneOf: [{@U}, {@O}], " + properties:           true,
		"items: {allOf: [{@U}, {" + properties + "}]}": true,
		"allOf: [{@U}, {" + properties + "}, {@O}]":    false,
		union + ", type: object, " + properties:        false,
		union + ", additionalProperties: false":        false,
		"oneOf: [{type: object}, {@O}], " + properties: false,
		"oneOf: [{@S}, {type: 'null'}], " + properties: false,
	} {
		t.Run(schema, func(t *testing.T) {
			t.Parallel()
			var warnings []string
			if warns {
				warnings = []string{"rejects the union's scalars and arrays"}
			}
			spec := specWith("A: {"+schema+"}", "S: {type: string}", "O: {type: object}", "U: {"+union+"}")
			c := defaultConfig()
			expectCode(t, spec, c, "type A ", warnings...)
			c.Raw = []string{"A"}
			expectCode(t, spec, c, "type A = json.RawMessage")
		})
	}
}

func TestGoNamesNeedTheSetting(t *testing.T) {
	t.Parallel()
	spec := specWith("A: {x-go-name: Loan, properties: {id: {type: string, x-go-name: ID}, next: {@A}}}")
	spec = strings.Replace(spec, "operationId: ping", "parameters: [{name: url, in: query, x-go-name: URL}]", 1)
	c := defaultConfig()
	expectCode(t, spec, c, "type A struct { ID *string|URL *string", "are ignored: x-go-name; ")
	c.GoNames, c.DocComments = true, generator.NoComments
	expectCode(t, spec, c, "type Loan struct { ID *string|Next *Loan|URL *string")
}

func TestOperations(t *testing.T) {
	t.Parallel()
	spec := expandRefs(`openapi: 3.2.0
paths:
  /pets/{pet-id}:
    get: {responses: {2xx: &pet {content: {application/json: {schema: {@Pet}}}}, default: &problem {content: {application/json: {schema: {@Problem}}}}}}
    put: {operationId: store, responses: {204: {}, default: *problem, 5XX: *problem}}
    post: {operationId: store, responses: {default: *pet}}
    delete: {operationId: Store, responses: {default: *problem}}
components: {schemas: {Pet: {properties: {token: {type: string}}}, Problem: {type: object}}}
`)
	expectCode(t, spec, defaultConfig(),
		"GetPetsByPetIDInput) (*Pet, error)|StoreInput) error|PostPetsByPetIDInput) (*Pet, error)|DeletePetsByPetIDInput) error|PetID string|"+
			`"POST", Path: "/pets/{pet-id}", Status: 200, ErrorMediaType: "application/json", Secrets:`,
		`api.yaml:6:25: the operationId "store" maps to a Go name that is already taken by PUT /pets/{pet-id}`, "call this operation deletePetsByPetId")
	expectErrors(t, strings.Replace(spec, "put:", "query:", 1), defaultConfig(), "api.yaml:5:12: query is new in OpenAPI 3.2")
}

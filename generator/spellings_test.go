package generator_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/testkit"
)

const specForSpellings = `
openapi: 3.1.0
info: {title: Tasks, version: "1"}
paths:
  /tasks:
    post:
      operationId: add
      parameters: [{name: filter, in: query, schema: SCHEMA}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}}
      responses: {"200": {description: ok, content: {application/json: {schema: SCHEMA}}}}
components:
  schemas:
    Task:
      type: object
      required: [needed]
      properties:
        needed: SCHEMA
        optional: SCHEMA
        list: {type: array, items: SCHEMA}
        byName: {type: object, additionalProperties: SCHEMA}
    Person: {type: object, required: [name], properties: {name: {type: string}}}
    Maybe: {type: object, nullable: true, properties: {name: {type: string}}}
    State: {type: string, enum: [open, done]}
    Count: {type: integer, minimum: 1}
    Names: {type: array, items: {type: string}}
    Either: {oneOf: [{$ref: "#/components/schemas/Person"}, {$ref: "#/components/schemas/Count"}]}
    Nothing: {enum: [null]}
`

// TestHeavySpellings checks that each spelling of a schema produces the same Go types and checks as
// the first one in its group.
func TestHeavySpellings(t *testing.T) {
	t.Parallel()
	groups := [][]string{{
		`{type: string, enum: [a, b]}`, `{enum: [a, b]}`, `{oneOf: [{const: a, title: A}, {const: b}]}`,
		`{type: string, anyOf: [{enum: [a]}, {type: string, enum: [b]}]}`, `{allOf: [{type: string}, {enum: [a, b]}]}`,
		`{oneOf: [{enum: [a, b]}]}`,
	}, {
		`{type: integer, enum: [1, 2]}`, `{enum: [1, 2]}`, `{oneOf: [{const: 1}, {const: 2}]}`,
	}, {
		`{type: string, nullable: true, enum: [a, b]}`, `{oneOf: [{const: a}, {const: b}, {const: null}]}`,
		`{description: d, anyOf: [{type: string, enum: [a, b]}, {type: "null"}]}`, `{allOf: [{enum: [a, b]}, {nullable: true}]}`,
	}, {
		`{type: string, nullable: true, enum: [a, b, null]}`, `{enum: [a, b, null]}`, `{type: [string, "null"], enum: [a, b, null]}`,
	}, {
		`{type: integer, nullable: true}`, `{type: [integer, "null"]}`, `{title: T, anyOf: [{type: integer}, {type: "null"}]}`,
		`{allOf: [{type: integer}, {nullable: true}]}`,
	}}
	for name, jsonType := range map[string]string{"Person": "object", "Maybe": "object", "State": "string", "Count": "integer", "Names": "array", "Either": ""} {
		if testkit.Short() && name != "Person" {
			continue
		}
		described := []string{
			`{REF}`, `{REF, description: d}`, `{allOf: [{REF}], description: d}`, `{allOf: [{REF}, {description: d}]}`,
			`{allOf: [{title: T}, {REF}, {}]}`,
		}
		nullable := []string{
			`{REF, nullable: true}`, `{allOf: [{REF}], nullable: true}`, `{allOf: [{REF}, {nullable: true}]}`,
			`{allOf: [{nullable: true, description: d}, {REF}]}`, `{anyOf: [{REF}], nullable: true}`, `{allOf: [{REF, nullable: true}]}`,
			`{oneOf: [{REF}, {type: "null"}], description: d}`, `{anyOf: [{type: ["null"]}, {REF}]}`, `{oneOf: [{REF}, {nullable: true}]}`,
			`{anyOf: [{REF}, {type: object, nullable: true, enum: [null]}]}`, `{oneOf: [{REF}, {$ref: "#/components/schemas/Nothing"}]}`,
			`{anyOf: [{allOf: [{REF}, {description: d}]}, {const: null}]}`, `{oneOf: [{REF}, {type: "null"}], nullable: true}`,
		}
		if jsonType != "" {
			described = append(described, `{allOf: [{REF}, {type: TYPE, description: d}]}`)
			nullable = append(nullable, `{type: TYPE, nullable: true, allOf: [{REF}]}`, `{allOf: [{REF}, {type: [TYPE, "null"]}]}`)
		}
		fill := strings.NewReplacer("REF", `$ref: "#/components/schemas/`+name+`"`, "TYPE", jsonType)
		for _, group := range [][]string{described, nullable} {
			groups = append(groups, strings.Split(fill.Replace(strings.Join(group, "\n")), "\n"))
		}
	}
	for _, group := range groups {
		want := typesAndChecks(t, group[0])
		for _, schema := range group[1:] {
			for i, got := range typesAndChecks(t, schema) {
				if got != want[i] {
					t.Errorf("schema %s generated %s, want %s", schema, got, want[i])
				}
			}
		}
	}
}

var resultAlias = regexp.MustCompile(`type AddResponse = (.*)`)

var spelledField = regexp.MustCompile(`(?m)^\t(Needed|Optional|List|ByName|Filter|Add) .*`)

// typesAndChecks returns the Go fields generated for schema, the shapes that determine its error
// messages, and the number of warnings.
func typesAndChecks(t *testing.T, schema string) (lines []string) {
	t.Helper()
	c := generator.DefaultConfig()
	c.Spec = "tasks.yaml"
	c.ValidateRequests = true
	a, files, err := generator.Settings{Config: c}.Render([]byte(strings.ReplaceAll(specForSpellings, "SCHEMA", schema)))
	if err != nil {
		t.Fatalf("Render(%s): %v", schema, err)
	}
	result := "AddResponse"
	for _, file := range files {
		if alias := resultAlias.FindSubmatch(file.Text); alias != nil {
			result = string(alias[1])
		}
		for _, field := range spelledField.FindAllString(string(file.Text), -1) {
			field = strings.Replace(field, "AddResponse", result, 1)
			field = strings.Replace(field, "Count", "int64", 1) // an alias
			lines = append(lines, strings.Join(strings.Fields(field), " "))
		}
	}
	parameter := a.Plan.Operations[0].Parameters["query filter"]
	return append(lines, expandShape(a.Plan, "Task"), expandShape(a.Plan, parameter.Shape), fmt.Sprint(len(a.Warnings), " warnings"))
}

func expandShape(p *plan.Plan, name string) string {
	i := slices.IndexFunc(p.Shapes, func(s plan.Shape) bool { return s.Name == name })
	if i < 0 {
		return ""
	}
	s := p.Shapes[i]
	text := fmt.Sprint(s.Types, s.Required, s.Limits)
	for _, member := range s.Members {
		text += member.Name + expandShape(p, member.Shape)
	}
	for _, part := range append([]string{s.Items, s.Values, s.NullOr}, s.AnyOf...) {
		text += expandShape(p, part)
	}
	return "(" + text + ")"
}

func TestSpellingsKeepTypes(t *testing.T) {
	t.Parallel()
	for schema, want := range map[string]string{
		`{allOf: [{$ref: "@Count"}]}`:                       "Filter *Count",
		`{oneOf: [{$ref: "@Count"}]}`:                       "Filter *string",
		`{oneOf: [{$ref: "@Person"}]}`:                      "TaskNeeded) AsPerson(",
		`{anyOf: [{$ref: "@Person"}, {$ref: "@AnyValue"}]}`: "Needed json.RawMessage",
	} {
		c := generator.DefaultConfig()
		c.Spec = "tasks.yaml"
		spec := strings.ReplaceAll(specForSpellings, "SCHEMA", strings.ReplaceAll(schema, "@", "#/components/schemas/"))
		_, files, err := generator.Settings{Config: c}.Render([]byte(spec + "    AnyValue: {nullable: true}\n"))
		if err != nil {
			t.Fatalf("Render(%s): %v", schema, err)
		}
		var words []string
		for _, file := range files {
			words = append(words, strings.Fields(string(file.Text))...)
		}
		if !strings.Contains(strings.Join(words, " "), want) {
			t.Errorf("Render(%s): generated code does not contain %q", schema, want)
		}
	}
}

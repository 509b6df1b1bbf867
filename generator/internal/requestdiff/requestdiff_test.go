package requestdiff_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/internal/requestdiff"
	"github.com/onceberg/onceberg/generator/report"
)

const pets = `
openapi: 3.1.0
info: {title: Pets, version: "1"}
paths:
  /pets/{id}:
    post:
      operationId: add
      parameters: [{name: size, in: query, schema: {type: integer}}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Pet"}}}}
      responses: {"204": {description: ok}}
components:
  schemas:
    Pet:
      type: object
      properties:
        age: {type: integer, maximum: 30}
        colour: {type: string, enum: [red, black]}
        kind: {$ref: "#/components/schemas/Kind"}
        friend: {$ref: "#/components/schemas/Pet"}
        photo: {$ref: "#/components/schemas/Photo"}
    Kind: {oneOf: [{$ref: "#/components/schemas/Name"}, {type: boolean}]}
    Name: {type: string}
    Photo: {anyOf: [{required: [url], properties: {url: {type: string}}}, {required: [file], properties: {file: {type: string}}}]}
`

func analyze(t *testing.T, spec string) *generator.Analysis {
	t.Helper()
	a, err := generator.Settings{Spec: "pets.yaml", ValidateRequests: true}.AnalyzeForComparison([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestCompare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ old, new, want string }{
		{"maximum: 30", "maximum: 40", ""},
		{"red, black", "black, red, white", ""},
		{"{type: boolean}", "{type: boolean}, {type: integer}", ""},
		{"parameters: [", "parameters: [{name: q, in: query, schema: {type: string}}, ", ""},
		{"maximum: 30", "maximum: 20", "Pet.age now has the constraint maximum 20"},
		{"maximum: 30", "format: int8", "Pet.age must now fit in int8"},
		{"red, black", "red", `Pet.colour no longer allows the value "black"`},
		{"age: {type: integer", "age: {type: string", "Pet.age no longer allows the type integer"},
		{"age:", "years:", "Pet.years was not validated"},
		{"type: object", "required: [age]", "Pet.age is now required"},
		{"type: object", "additionalProperties: false", "Pet now rejects unknown properties"},
		{"{type: boolean}", "{type: boolean}, {const: cat, title: Cat}", "Kind may now pass values of Name to the function for KindCat"},
		{"{type: boolean}", "{type: integer}", "Kind no longer allows the variant KindBoolean"},
		{"anyOf", "oneOf", "Photo must no longer match several variants"},
		{"in: query", "in: query, required: true", "query parameter size is now required"},
		{"name: size", "name: limit", "query parameter limit was not validated"},
		{"{type: integer}", "{type: boolean}", "changes its type from integer to boolean"},
		{"{type: integer}", "{type: integer, minimum: 1}", "query parameter size now has constraints"},
		{"parameters: [", "parameters: [{name: Idempotency-Key, in: header}, ", "header Idempotency-Key was ignored"},
		{"requestBody: {", "requestBody: {required: true, ", "request body is now required"},
		{"application/json", "text/plain", "no longer accepts the media type application/json"},
		{"post:", "put:", "POST /pets/{id} no longer has a route"},
		{"operationId: add", "operationId: put", "now reaches put instead"},
		{"paths:", "paths:\n  /pets/all: {post: {operationId: all, responses: {'204': {description: ok}}}}", "now reaches all if it matches /pets/all"},
	} {
		got := ""
		for _, change := range requestdiff.Compare(analyze(t, pets), analyze(t, strings.Replace(pets, c.old, c.new, 1))) {
			got += change.String() + "\n"
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.new, got, c.want)
		}
	}
}

func TestNewVariantDescription(t *testing.T) {
	t.Parallel()
	changed := strings.Replace(pets, "{type: boolean}", "{type: boolean}, {const: cat, title: Cat}", 1)
	diff, err := report.CompareWithCode(analyze(t, pets), analyze(t, changed))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	diff.WriteText(&text)
	breaks, _, _ := strings.Cut(text.String(), "Other Go changes")
	for _, want := range []string{"reach another function:\nKind may now pass", "KindFuncs.KindCat"} {
		if !strings.Contains(breaks, want) {
			t.Errorf("%q is missing in\n%s", want, breaks)
		}
	}
}

const entries = `
openapi: 3.0.3
info: {title: Entries, version: "1"}
paths:
  /entries:
    post:
      operationId: add
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Entry"}}}}
      responses: {"204": {description: ok}}
components:
  schemas:
    Entry:
      anyOf: [{$ref: "#/components/schemas/Table"}, {$ref: "#/components/schemas/View"}, {type: object}]
      discriminator: {propertyName: kind, mapping: {TABLE: Table, VIEW: View}}
    Table: {type: object, required: [file], properties: {file: {type: string}, rows: {type: integer}}}
    View: {type: object, required: [query], properties: {query: {type: string, deprecated: true}}}
`

func TestPartialMapping(t *testing.T) {
	t.Parallel()
	const mapping = "TABLE: Table, VIEW: View"
	unmapped := strings.Replace(entries, "discriminator:", "x-unused:", 1)
	// The variants' own enums tell them apart, and the inline one isn't an object.
	distinct := strings.NewReplacer(
		"{type: object}]", "{type: string}]",
		"[file], properties: {", "[kind], properties: {kind: {type: string, enum: [TABLE, T]}, ",
		"[query], properties: {", "[kind], properties: {kind: {type: string, enum: [VIEW]}, ",
	).Replace(entries)

	for _, c := range []struct{ spec, old, new, want string }{
		{entries, mapping, "VIEW: View, TABLE: '#/components/schemas/Table'", ""},
		{entries, mapping, "TABLE: View, VIEW: Table", "Entry now passes the value TABLE to the function for View"},
		{entries, mapping, "TABLE: Table, VIEW: Table", "Entry now passes the value VIEW to the function for Table"},
		{entries, mapping, mapping + ", V: View", "Entry now passes the value V to the function for View"},
		{entries, mapping, "TABLE: Table", "Entry no longer maps the value VIEW"},
		{entries, "propertyName: kind", "propertyName: type", "Entry changes its discriminator"},
		{entries, "discriminator:", "x-unused:", "Entry changes its discriminator"},
		{unmapped, "x-unused:", "discriminator:", "Entry changes its discriminator"},
		{entries, "deprecated: true", "deprecated: false", "Entry may now pass values of View to the function for"},
		{distinct, mapping, mapping + ", T: Table", ""},
	} {
		got := ""
		for _, change := range requestdiff.Compare(analyze(t, c.spec), analyze(t, strings.Replace(c.spec, c.old, c.new, 1))) {
			got += change.String() + "\n"
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.new, got, c.want)
		}
	}
}

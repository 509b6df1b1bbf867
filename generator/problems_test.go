package generator_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// expectErrors checks that the generator rejects spec, with one error line for each string in want.
func expectErrors(t *testing.T, spec string, c generator.Config, want ...string) {
	t.Helper()
	_, err := generator.Settings{Config: c}.Analyze([]byte(spec))
	if err == nil {
		t.Fatal("Analyze succeeded, want an error")
	}
	expectLines(t, strings.Split(err.Error(), "\n"), want)
}

func TestOnlyAndRawApplyBeforeChecks(t *testing.T) {
	t.Parallel()
	spec := specWith("A: {properties: {b: {@B}, c: {@Missing}}}", "B: {type: text, format: a, format: b}")
	problems := []string{"refers to a missing component", `api.yaml:9:32: duplicate key "format"`, `api.yaml:9:15: "text" is not a valid type`}
	c := defaultConfig()
	expectErrors(t, spec, c, problems...)
	c.Raw = []string{"A"}
	expectCode(t, spec, c, "type A = json.RawMessage", problems...)
	c.Raw, c.Only, c.Except = nil, []string{"ping"}, []string{"send"}
	expectCode(t, strings.Replace(spec, "paths:\n", "paths:\n  /b: {$ref: none.yaml}\n  /*: {get: {}}\n", 1), c, "Ping func")
}

func TestStaleEntriesAreWarnings(t *testing.T) {
	t.Parallel()
	c := defaultConfig()
	c.Also = []string{"Send"}
	expectErrors(t, specWith("A: {type: string}"), c, `also: the spec has no operation "Send"; change it to "send"`)
	c.Also, c.Except, c.Raw, c.Optional = nil, []string{"getToken"}, []string{"B"}, []string{"A.b"}
	expectCode(t, specWith("A: {type: string}"), c, "type A = string",
		`except: the spec has no operation "getToken"`,
		`raw: the spec has no schema "B"`, `optional: "A.b" is not a required property`)
}

func TestPathWithQuery(t *testing.T) {
	t.Parallel()
	expectCode(t, "openapi: 3.1.0\npaths: {'/a?b': {get: {}}}", defaultConfig(), "GetAB func", "api.yaml:2:17: no request matches the path")
}

func TestNumericParameterThatBecomesString(t *testing.T) {
	t.Parallel()
	const warning = "the parameter's values are strings in Go, because its type cannot hold the value 8.0"
	for name, test := range map[string]struct {
		in, schema, want string
		raw              []string
		isSilent         bool
	}{
		"query":         {in: "query", schema: "type: integer, enum: [8.0, 10.0]", want: "N string"},
		"path":          {in: "path", schema: "type: integer, const: 8.0", want: "N string"},
		"header":        {in: "header", schema: "@Seats", want: "N string"},
		"cookie":        {in: "cookie", schema: "anyOf: [{@Seats}, {type: 'null'}]", want: "N string"},
		"wrapped":       {in: "query", schema: "nullable: true, allOf: [{@Seats}]", want: "N string"},
		"list":          {in: "query", schema: "@List", want: "N []string"},
		"nullable list": {in: "query", schema: "anyOf: [{@List}, {type: 'null'}]", want: "N []string"},

		"accepted":      {in: "query", schema: "@Seats", raw: []string{"Seats"}, want: "N string", isSilent: true},
		"no type":       {in: "query", want: "N string", isSilent: true},
		"allows text":   {in: "query", schema: "type: [integer, string]", want: "N string", isSilent: true},
		"list or value": {in: "query", schema: "type: [integer, array]", want: "N []string", isSilent: true},
	} {
		t.Run(name, func(t *testing.T) {
			spec := specWith("A: {type: string}", "Seats: {type: integer, enum: [8.0, 10.0]}", "List: {type: array, items: {@Seats}}")
			parameter := expandRefs("{name: n, required: true, in: " + test.in + ", schema: {" + test.schema + "}}")
			spec = strings.Replace(spec, "/ping: {", "/ping: {parameters: ["+parameter+"], ", 1)
			if test.in == "path" {
				spec = strings.Replace(spec, "/ping", "/ping/{n}", 1)
			}
			warnings := []string{warning}
			if test.isSilent {
				warnings = nil
			}

			c := defaultConfig()
			c.Raw = test.raw
			expectCode(t, spec, c, test.want, warnings...)
		})
	}
}

// writeFiles writes a multi-file spec and returns a configuration for its main file, api.yaml.
func writeFiles(t *testing.T, files map[string]string) generator.Config {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := defaultConfig()
	c.Spec = filepath.Join(dir, c.Spec)
	return c
}

func TestSeveralFiles(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"api.yaml": `openapi: 3.0.3
paths: {'/a/{id}': {$ref: 'parts/my%20paths.yaml#/paths/~1a~1%7Bid%7D'}}
components:
  parameters: {key: {name: Idempotency-Key, in: header}}
  schemas: {Tree: {$ref: node.json}, Cat: {type: string}}`,
		"parts/my paths.yaml": expandRefs(`paths:
  /a/{id}: {post: {parameters: [{$ref: '#/key'}], requestBody: {content: {application/json: {schema: {@Pet}}}}}}
key: {$ref: '../api.yaml#/components/parameters/key'}
components:
  schemas:
    Pet: {oneOf: [{@Cat}, {$ref: ../node.json}], discriminator: {propertyName: t, mapping: {tree: ../node.json}}}
    Cat: {properties: {age: {type: [string, integer]}}}
    Unused: {type: wrong}`),
		"node.json": `{"properties": {"parent": {"$ref": "#"}, "cat": {"$ref": "api.yaml#/components/schemas/Cat"}}}`,
	}
	expectCode(t, files["api.yaml"], writeFiles(t, files), `Idempotent: true|Parent *Tree|Cat *Cat|case "Cat"|case "tree"|AsMyPathsCat`,
		"my paths.yaml:7:29: the schema is raw JSON")
}

func TestErrorsInOtherFiles(t *testing.T) {
	t.Parallel()
	c := writeFiles(t, map[string]string{
		"a.yaml": `allOf:
  - $ref: none.yaml
  - $ref: https://example.invalid/b.yaml
  - $ref: '#/none'
  - $ref: broken.yaml
  - $ref: .
  - type: text`,
		"broken.yaml": "a: b\nc: d: e\n",
		"loop.yaml":   "$ref: loop.yaml",
	})
	spec := strings.Replace(specWith("A: {$ref: a.yaml}"), "paths:\n", "paths:\n  /b: {$ref: loop.yaml}\n", 1)
	expectErrors(t, spec, c, "loop.yaml:1:7: circular $ref", `a.yaml:2:11: $ref "none.yaml": open `, "a.yaml:3:11: $ref to a URL is not supported",
		`a.yaml:4:11: $ref "#/none" refers to a missing`, "broken.yaml:2: invalid YAML", "is not a regular file", `a.yaml:7:11: "text" is not a valid type`)
}

func TestSecretInNonJSONResponse(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
paths: {/a: {post: {operationId: send, responses: {200: {description: d, content: {application/xml: {schema: {properties: {token: {}}}}}}}}}}`
	c := defaultConfig()
	c.Also = []string{"send"}
	expectCode(t, spec, c, `"/token"`)
	c.StoredFields = []string{"token"}
	expectCode(t, spec, c, `StoredFields: []string{"token"}, }`)
}

package document_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator/document"
)

// inSwagger returns a spec with the fields of an operation on line 3, followed by top-level fields.
func inSwagger(operation, rest string) string {
	return "swagger: 2.0\npaths: {/a: {post: {\n" + operation + "}}}\n" + rest
}

const atPost document.Pointer = "/paths/~1a/post"

// loadSwagger returns a spec with the text of its warnings and errors.
func loadSwagger(t *testing.T, file, source string, overlays ...string) (d *document.Document, messages string) {
	t.Helper()
	d, warnings, err := document.Load(file, []byte(source), overlays...)
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range append(warnings, d.Problems()...) {
		messages += fmt.Sprintf("%d: %s\n", problem.Line, problem.Problem)
	}
	return d, messages
}

func checkJSON(t *testing.T, d *document.Document, at document.Pointer, want string) {
	t.Helper()
	if n := d.Lookup(at); n == nil {
		t.Errorf("%s is missing from %s", at, d.Root.JSON())
	} else if got := string(n.JSON()); got != want {
		t.Errorf("%s:\n got %s\nwant %s", at, got, want)
	}
}

func TestSwaggerConversion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, source  string
		at            document.Pointer
		want, message string
	}{
		{
			name:   "a parameter keeps its digits and extensions",
			source: inSwagger("parameters: [{name: n, in: query, type: integer, maximum: 9007199254740993, x-nullable: true, x-go-name: N}]", ""),
			at:     atPost + "/parameters/0",
			want:   `{"name":"n","in":"query","x-go-name":"N","schema":{"type":"integer","maximum":9007199254740993,"nullable":true}}`,
		},
		{
			name: "a body",
			source: inSwagger("parameters: [{name: b, in: body, required: true, schema: {$ref: '#/definitions/B'}}]",
				"consumes: [application/x+json]\ndefinitions: {B: {}}"),
			at:   atPost + "/requestBody",
			want: `{"required":true,"content":{"application/x+json":{"schema":{"$ref":"#/components/schemas/B"}}}}`,
		},
		{
			name:   "an empty consumes clears the spec's",
			source: inSwagger("consumes: [], parameters: [$ref: '#/parameters/b']", "consumes: [text/xml]\nparameters: {b: {name: b, in: body}}"),
			at:     atPost + "/requestBody", want: `{"content":{"application/json":{"schema":{}}}}`,
		},
		{
			name: "a form keeps its order and overrides the path item's fields",
			source: "swagger: '2.0'\nconsumes: [application/json, multipart/form-data]\npaths: {/a: {\n" +
				"parameters: [{name: z, in: formData, type: string, required: true}, {name: f, in: formData, type: file, required: true}],\n" +
				"post: {parameters: [{name: z, in: formData, type: integer, allowEmptyValue: true}, {name: a, in: formData, type: array}]}}}",
			at: atPost + "/requestBody",
			want: `{"required":true,"content":{"multipart/form-data":{"schema":{"type":"object","properties":{` +
				`"z":{"nullable":true,"type":"integer"},"f":{"type":"string","format":"binary"},"a":{"type":"array"}},` +
				`"required":["f"]},"encoding":{"a":{"style":"form","explode":false}}}}}`,
		},
		{
			name:   "a form without a media type",
			source: inSwagger("parameters: [{name: f, in: formData, type: file}]", "consumes: [application/json]"),
			at:     atPost + "/requestBody/required", want: "false", message: "3: the form is accepted only as multipart/form-data",
		},
		{
			name:   "a form whose operation also consumes JSON",
			source: inSwagger("consumes: [multipart/form-data, application/json], parameters: [{name: f, in: formData, type: file}]", ""),
			at:     atPost + "/requestBody/required", want: "false", message: "3: application/json gets 415",
		},
		{
			name:   "a shared response stays shared",
			source: inSwagger("produces: [application/json], responses: {200: {$ref: '#/responses/r'}}", "responses: {r: {schema: {}}}"),
			at:     atPost + "/responses/200", want: `{"$ref":"#/components/responses/r"}`,
		},
		{
			name: "a shared response gets the operation's media types",
			source: inSwagger("produces: [text/csv], responses: {200: {$ref: '#/responses/r'}}",
				"responses: {r: {schema: {type: file}, headers: {N: {type: integer}}}}"),
			at:   atPost + "/responses/200",
			want: `{"headers":{"N":{"schema":{"type":"integer"}}},"content":{"text/csv":{"schema":{"type":"string","format":"binary"}}}}`,
		},
		{
			name:   "a file is not JSON",
			source: inSwagger("responses: {200: {schema: {$ref: '#/definitions/F'}}}", "definitions: {F: {type: file}}"),
			at:     atPost + "/responses/200/content", want: `{"application/octet-stream":{"schema":{"$ref":"#/components/schemas/F"}}}`,
			message: "3: the file is sent as application/octet-stream",
		},
		{
			name: "schemas",
			source: inSwagger("", "definitions: {A: {discriminator: z, properties: {z: {x-isnullable: true}, a: {items: [$ref: '#/definitions/B']}}},\n"+
				"  B: {allOf: [$ref: '#/definitions/A']}}"),
			at: "/components/schemas/A",
			want: `{"discriminator":{"propertyName":"z","mapping":{"A":"#/components/schemas/A","B":"#/components/schemas/B"}},` +
				`"properties":{"z":{"nullable":true},"a":{"prefixItems":[{"$ref":"#/components/schemas/B"}]}}}`,
		},
		{
			name: "go-swagger's durations and discriminator values",
			source: inSwagger("", "definitions: {A: {discriminator: z, properties: {d: {type: string, format: duration}}},\n"+
				"  B: {x-class: b, allOf: [$ref: '#/definitions/A']}}"),
			at: "/components/schemas/A",
			want: `{"discriminator":{"propertyName":"z","mapping":{"A":"#/components/schemas/A","b":"#/components/schemas/B",` +
				`"B":"#/components/schemas/B"}},"properties":{"d":{"type":"string","format":"swagger-duration"}}}`,
		},
		{
			name: "an x-class that the base forbids, or that has another value beside it",
			source: inSwagger("", "definitions: {A: {discriminator: z, properties: {z: {enum: [B, c, d]}}},\n"+
				"  B: {x-class: b, allOf: [$ref: '#/definitions/A']},\n"+
				"  C: {x-class: d, x-ms-discriminator-value: c, allOf: [$ref: '#/definitions/A']}}"),
			at:   "/components/schemas/A/discriminator/mapping",
			want: `{"d":"#/components/schemas/A","B":"#/components/schemas/B","c":"#/components/schemas/C"}`,
		},
		{
			name:   "a $ref into a response",
			source: inSwagger("", "definitions: {A: {$ref: '#/responses/r/schema'}}\nresponses: {r: {schema: {type: integer}}}"),
			at:     "/components/schemas/responses_r_schema", want: `{"type":"integer"}`,
		},
		{
			name: "security schemes",
			source: inSwagger("", "securityDefinitions: {b: {type: basic}, k: {type: apiKey, in: query, name: k},\n"+
				"  o: {type: oauth2, flow: application, tokenUrl: /t}}"),
			at: "/components/securitySchemes",
			want: `{"b":{"scheme":"basic","type":"http"},"k":{"type":"apiKey","in":"query","name":"k"},` +
				`"o":{"flows":{"clientCredentials":{"scopes":{},"tokenUrl":"/t"}},"type":"oauth2"}}`,
		},
		{
			name: "a base path", source: inSwagger("", "host: example.com\nbasePath: /v1"),
			at: "/servers", want: `[{"url":"https://example.com/v1"}]`, message: `5: the generated paths omit the basePath "/v1"`,
		},
		{name: "the root as the base path", source: inSwagger("security: []", "basePath: /"), at: atPost + "/security", want: "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d, messages := loadSwagger(t, "api", c.source)
			checkJSON(t, d, c.at, c.want)
			if !strings.HasPrefix(messages, c.message) || (c.message == "" && messages != "") {
				t.Errorf("got the messages %q, want %q", messages, c.message)
			}
		})
	}
}

func TestSwaggerCollectionFormats(t *testing.T) {
	t.Parallel()
	const list, text = `{"type":"array"}`, `{"type":"string"}`
	const csv = list + `,"x-onceberg-split-decoded":true`
	for fields, want := range map[string]string{
		"query":                           csv + `,"style":"form","explode":false`,
		"query, collectionFormat: csv":    csv + `,"style":"form","explode":false`,
		"query, collectionFormat: ssv":    list + `,"style":"spaceDelimited","explode":false`,
		"query, collectionFormat: pipes":  list + `,"style":"pipeDelimited","explode":false`,
		"query, collectionFormat: multi":  list + `,"style":"form","explode":true`,
		"query, collectionFormat: tsv":    text,
		"query, collectionFormat: commas": text,
		"header":                          list,
		"header, collectionFormat: ssv":   text,
		"path":                            csv,
		"path, collectionFormat: pipes":   text,
	} {
		d, messages := loadSwagger(t, "api", inSwagger("parameters: [{name: a, type: array, in: "+fields+"}]", ""))
		d.Lookup(atPost+"/parameters/0").Delete("name", "in")
		checkJSON(t, d, atPost+"/parameters/0", `{"schema":`+want+"}")
		if warns := strings.HasPrefix(messages, "3: the list is one unchecked string"); warns != (want == text) {
			t.Errorf("in: %s gives the messages %q", fields, messages)
		}
	}
}

func TestSwaggerMessagesNameTheLine(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		inSwagger("parameters: [{name: a, in: query,\n maximum: many}]", ""):                                            "4: expected a number",
		inSwagger("parameters: [{name: a, in: query,\n maxLenght: 1}]", ""):                                             `4: the unknown key "maxLenght" is ignored`,
		inSwagger("parameters: [{name: a, in: body,\n required: yes}]", ""):                                             "4: expected a boolean",
		inSwagger("parameters: [\n{name: a, in: formData, required: yes}]", ""):                                         "4: required must be true or false",
		inSwagger("parameters: [\n$ref: '#/parameters/a']", ""):                                                         `4: $ref "#/parameters/a" refers to a missing`,
		inSwagger("parameters: [{name: a, in: body}, {name: b, in: body}]", ""):                                         "2: multiple body parameters",
		inSwagger("", "produces: ["+strings.Repeat("a,", 101)+"]"):                                                      "4: produces must be a list of at most 100",
		inSwagger("parameters: [{name: a, in: query, type: array,\n items: {type: array, collectionFormat: ssv}}]", ""): "4: the inner lists",
		inSwagger("\nproduces: {a: b}", ""):                                                                             "4: produces must be a list",
		inSwagger("responses: {200: {$ref: '#/definitions/A'}}", "definitions: {A: {type: object}}"):                    "4: the response has no body in Go",
		inSwagger("", "responses: {r: {}}\ndefinitions: {A: {$ref: '#/responses/r'}}"):                                  `5: $ref "#/responses/r" does not resolve to a schema`,
		inSwagger("", "securityDefinitions: {o: {type: oauth2, flow: code}}"):                                           "4: the security scheme's details are ignored",
		inSwagger("", "host: example.com/v1"):                                                                           "4: invalid host",
	} {
		if _, messages := loadSwagger(t, "api", source); !strings.Contains(messages, want) {
			t.Errorf("%s\ngives the messages %q, want %q", source, messages, want)
		}
	}
}

func TestSwaggerCopiesAreLimited(t *testing.T) {
	t.Parallel()
	repeat := func(format string) (list string) {
		for i := range 60 {
			list += fmt.Sprintf(format+",", i)
		}
		return list
	}
	schema := "{properties: {" + repeat("p%d: {type: string}") + "}}"
	spec := "swagger: 2.0\nconsumes: [" + repeat("application/v%d+json") + "]\n" +
		"paths: {" + repeat("/p%d: {post: {parameters: [$ref: '#/parameters/B']}}") + "}\n" +
		"definitions: {A: " + schema + "}\nparameters: {B: {name: b, in: body, schema: "
	if _, messages := loadSwagger(t, "api", spec+schema+"}}"); !strings.HasPrefix(messages, "1: the spec grows over the limit of 10") ||
		strings.Count(messages, "\n") != 1 {
		t.Errorf("an inline schema gives the messages %q, want only a refusal", messages)
	}
	if _, messages := loadSwagger(t, "api", spec+"{$ref: '#/definitions/A'}}}"); messages != "" {
		t.Errorf("a definition gives the messages %q, want none", messages)
	}
	shared := "swagger: 2.0\nconsumes: [" + repeat("application/v%d+json") + "]\n" +
		"paths: {" + repeat("/p%d: {$ref: '#/paths/~1a'}") + "/a: {post: {parameters: [{name: b, in: body, schema: " + schema + "}]}}}"
	if _, messages := loadSwagger(t, "api", shared); !strings.Contains(messages, "the spec grows over the limit") {
		t.Errorf("a shared path item gives the messages %q, want a refusal", messages)
	}
}

func TestSwaggerWithOtherFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"item.yaml": "post: {parameters: [$ref: 'common.yaml#/parameters/n', $ref: 'common.yaml#/parameters/pet', {name: extra, in: body}]}",
		"common.yaml": `parameters: {n: {name: n, in: query, type: integer}, pet: {name: pet, in: body, schema: {$ref: '#/definitions/Pet'}}}
definitions:
  Pet: {discriminator: kind, properties: {id: {$ref: 'api.yaml#/definitions/ID'}}}
  Cat: {allOf: [$ref: '#/definitions/Pet']}`,
		"overlay.yaml": `overlay: 1.0.0
actions:
  - {target: "$.paths.*.post.parameters[?@.name == 'extra']", remove: true}
  - {target: $.basePath, remove: true}
  - {target: $.definitions.ID, update: {x-nullable: true}}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const source = "swagger: '2.0'\nbasePath: /v1\npaths: {/a: {$ref: item.yaml}}\ndefinitions: {ID: {type: string}}"
	d, messages := loadSwagger(t, filepath.Join(dir, "api.yaml"), source, filepath.Join(dir, "overlay.yaml"))
	if messages != "" {
		t.Error(messages)
	}
	checkJSON(t, d, atPost+"/parameters", `[{"name":"n","in":"query","schema":{"type":"integer"}}]`)
	checkJSON(t, d, "/components/schemas", `{"ID":{"type":"string","nullable":true},`+
		`"Pet":{"discriminator":{"propertyName":"kind","mapping":{"Pet":"#/components/schemas/Pet","Cat":"#/components/schemas/Cat"}},`+
		`"properties":{"id":{"$ref":"#/components/schemas/ID"}}},"Cat":{"allOf":[{"$ref":"#/components/schemas/Pet"}]}}`)
}

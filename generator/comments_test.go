package generator_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/spec"
)

// generateCode returns all generated files, concatenated.
func generateCode(t *testing.T, source []byte, c generator.Config) string {
	t.Helper()
	c.Spec = "api.yaml"
	if err := (generator.Settings{Config: c}).Validate(); err != nil {
		t.Fatal(err)
	}
	a, err := generator.Settings{Config: c}.Analyze(source)
	if err != nil {
		t.Fatal(err)
	}
	files, err := a.Render()
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, f := range files {
		all.WriteString("=== " + f.Name + "\n" + string(f.Text))
	}
	return all.String()
}

// commentsConfig returns a configuration that takes doc comments from the given source. summaries
// is the content of the summaries file.
func commentsConfig(t *testing.T, from generator.DocComments, summaries string) generator.Config {
	t.Helper()
	c := generator.DefaultConfig()
	c.DocComments = from
	if from == generator.FromSummaries {
		c.Summaries = filepath.Join(t.TempDir(), "summaries.yaml")
		if err := os.WriteFile(c.Summaries, []byte(summaries), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// Unless doc comments come from the spec, the spec's prose doesn't affect the code. Package
// tests/golden checks the same for the upstream specs.
func TestCodeIsTheSameWithAndWithoutProse(t *testing.T) {
	t.Parallel()
	imported, err := generator.CopyWithoutDescriptions("shelf", []byte(shelf), "a test")
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range []generator.DocComments{generator.FromSummaries, generator.NoComments} {
		c := commentsConfig(t, from, string(spec.Summaries()))
		if diff := cmp.Diff(generateCode(t, []byte(shelf), c), generateCode(t, imported, c)); diff != "" {
			t.Errorf("comments from %s: generated code differs (-verbatim +stripped):\n%s", from, diff)
		}
	}
}

// shelf is a spec with prose everywhere that OpenAPI allows it.
const shelf = `openapi: 3.1.1
info: {version: '1', description: PROSE, title: Shelf}
paths:
  x-note: PROSE here.
  /books/{id}:
    summary: PROSE
    parameters: [{name: id, in: path, required: true, description: PROSE, schema: {type: string, title: PROSE}}]
    put:
      summary: PROSE
      description: |
        PROSE one

        More PROSE, and more.
      deprecated: true
      x-deprecated-reason: PROSE says so.
      operationId: putBook
      responses:
        204: {description: PROSE, headers: {ETag: {description: PROSE, schema: {type: string}}}}
        default: {description: PROSE}
      requestBody: {description: PROSE, content: {application/json: {example: PROSE, schema: {description: PROSE, $ref: '#/components/schemas/Book'}}}}
components:
  schemas:
    Book:
      title: PROSE
      description: PROSE
      type: object
      properties:
        author: {$ref: '#/components/schemas/Author', description: PROSE}
        description: {type: string, description: PROSE, examples: [PROSE]}
        old: {type: boolean, deprecated: true, description: PROSE}
    Author: {example: PROSE, type: string, enum: [a, b], x-enum-descriptions: [PROSE, PROSE]}
`

// linesWith returns the lines of code that contain text, without their indentation.
func linesWith(code, text string) []string {
	var found []string
	for line := range strings.Lines(code) {
		if line = strings.TrimSpace(line); strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}

// commentAbove returns the comment above the first line that begins with the given text.
func commentAbove(t *testing.T, code, begin string) string {
	t.Helper()
	var comment []string
	for line := range strings.Lines(code) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, begin):
			return strings.Join(comment, "\n")
		case strings.HasPrefix(line, "//"):
			comment = append(comment, line)
		default:
			comment = nil
		}
	}
	t.Fatalf("generated code has no line that starts with %q", begin)
	return ""
}

func TestDocComments(t *testing.T) {
	t.Parallel()
	const summaries = "operations: {putBook: stores a book., other: does not exist.}\nschemas: {Book: is something to read., Author: writes., Other: is not there.}\n"
	for _, c := range []struct {
		from                                   generator.DocComments
		operation, schema, field, old, another string
	}{
		{
			from:      generator.FromSummaries,
			operation: "// Stores a book.\n// PUT /books/{id}\n// Takes no idempotency key, so a retry runs it again.\n//\n// Deprecated: the spec marks it as deprecated.",
			schema:    "// Book is something to read.",
			field:     "// Author writes.",
			old:       "// Deprecated: the spec marks it as deprecated.",
		},
		{
			from:      generator.NoComments,
			operation: "// PUT /books/{id}\n// Takes no idempotency key, so a retry runs it again.\n//\n// Deprecated: the spec marks it as deprecated.",
			schema:    "",
			old:       "// Deprecated: the spec marks it as deprecated.",
		},
		{
			from:      generator.FromSpec,
			operation: "// PROSE.\n// PUT /books/{id}\n// Takes no idempotency key, so a retry runs it again.\n//\n// Deprecated: the spec marks it as deprecated.",
			schema:    "// Book represents the Book schema.\n//\n// PROSE.",
			field:     "// Example: PROSE",
			old:       "// PROSE.\n//\n// Deprecated: the spec marks it as deprecated.",
		},
	} {
		t.Run(string(c.from), func(t *testing.T) {
			t.Parallel()
			text := generateCode(t, []byte(shelf), commentsConfig(t, c.from, summaries))
			for begin, want := range map[string]string{
				"PutBook func":     c.operation,
				"type Book struct": c.schema,
				"Author ":          c.field,
				"Old ":             c.old,
			} {
				if diff := cmp.Diff(want, commentAbove(t, text, begin)); diff != "" {
					t.Errorf("doc comment on %s mismatch (-want +got):\n%s", begin, diff)
				}
			}
			if survivors := linesWith(text, "PROSE"); c.from != generator.FromSpec && survivors != nil {
				t.Errorf("generated code contains the spec's prose %q, want none", survivors)
			}
		})
	}
}

func TestRequiredReadOnlyComments(t *testing.T) {
	t.Parallel()
	const source = `openapi: 3.1.0
info: {title: Orders, version: '1'}
paths:
  /order:
    get:
      responses:
        200: {description: ok, content: {application/json: {schema: {$ref: '#/components/schemas/Order'}}}}
components:
  schemas:
    Serial: {type: integer, readOnly: true}
    Order:
      required: [total, kind, note]
      properties:
        total: {type: integer, readOnly: true, default: 1, deprecated: true}
        kind: {const: order, readOnly: true}
        note: {type: [string, 'null'], readOnly: true}
        optional: {type: integer, readOnly: true}
        lines:
          type: array
          items: {required: [line], properties: {line: {$ref: '#/components/schemas/Serial'}}}
`
	want := []string{
		"// A response must set Line. It is required and read-only.",
		"// A response must set Total. It is required and read-only.",
	}
	for _, from := range []generator.DocComments{generator.FromSpec, generator.NoComments} {
		c := commentsConfig(t, from, "")
		got := linesWith(generateCode(t, []byte(source), c), "A response must set")
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("comments from %s (-want +got):\n%s", from, diff)
		}
	}
}

// orders has a type in each place that a comment can name.
const orders = `openapi: 3.1.0
info: {title: Orders, version: '1'}
paths:
  /orders:
    post:
      operationId: createOrder
      description: "deprecated: only\r\nin words\r\n\r\nMore."
      parameters: [{name: sort, in: query, deprecated: true, description: The order, schema: {type: string}}]
      requestBody: {content: {application/json: {schema: {type: object, properties: {id: {$ref: '#/components/schemas/API'}}}}}}
      responses:
        200: {description: ok, content: {application/json: {schema: {$ref: '#/components/schemas/order'}}}}
components:
  schemas:
    API: {type: string, deprecated: true, description: An old ID}
    order:
      type: object
      description: 'Deprecated: only in words'
      properties:
        status: {type: string, enum: [open, paid], default: open}
        payer: {oneOf: [{type: string}, {type: object, properties: {name: {type: string}}}]}
        lines:
          type: array
          items:
            type: object
            properties:
              note: {type: string, description: "A note.\nDeprecated: the spec marks it as deprecated."}
              sku: {type: string, deprecated: true}
              tags:
                type: array
                items: {type: string}
                example: [a tag that is long enough, to push the example past the limit, together with the others]
`

func TestCommentsNameTheirSchema(t *testing.T) {
	t.Parallel()
	text := generateCode(t, []byte(orders), generator.DefaultConfig())
	types := map[string]string{
		"type OrderPayerString ":   "// OrderPayerString represents a variant of OrderPayer.",
		"type OrderLinesItem ":     `// OrderLinesItem represents an element of the "lines" property of Order.`,
		"type Order ":              "// Order represents the order schema.\n//\n// (Deprecated) only in words.",
		"type APISchema ":          "// APISchema represents the API schema.\n//\n// An old ID.\n//\n// Deprecated: the spec marks it as deprecated.",
		"type CreateOrderRequest ": "// CreateOrderRequest represents the request body of createOrder.",
		"const (":                  "// Possible values of OrderStatus.",
		"Status ":                  `// Status defaults to "open".`,
		"Note ":                    "// A note.\n// (Deprecated) the spec marks it as deprecated.",
		"Sort ":                    "// The order.\n//\n// Deprecated: the spec marks it as deprecated.",
		"Sku ":                     "// Deprecated: the spec marks it as deprecated.",
		"CreateOrder func":         "// (Deprecated) only in words.\n// POST /orders\n// Takes no idempotency key, so a retry runs it again.",
		"Tags ": "// Example:\n//\n//\t[\n//\t  \"a tag that is long enough\",\n//\t  \"to push the example past the limit\",\n" +
			"//\t  \"together with the others\"\n//\t]",
	}
	for begin, want := range types {
		if diff := cmp.Diff(want, commentAbove(t, text, begin)); diff != "" {
			t.Errorf("doc comment on %s mismatch (-want +got):\n%s", begin, diff)
		}
	}
}

func TestSummariesFileIsChecked(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"operation: {a: b}":     "unknown key operation",
		"operations: [a]":       "line 1: ",
		"schemas: {a: b, a: c}": "already defined",
	} {
		c := commentsConfig(t, generator.FromSummaries, text)
		_, err := generator.Settings{Config: c}.Analyze([]byte(shelf))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), c.Summaries) {
			t.Errorf("Analyze with summaries %q: error = %v, want the file name and %q", text, err, want)
		}
	}
	c := commentsConfig(t, generator.FromSummaries, "")
	if _, err := (generator.Settings{Config: c}).Analyze([]byte(shelf)); err != nil {
		t.Errorf("Analyze with an empty summaries file: error = %v, want nil", err)
	}
	c.Summaries += ".missing"
	if _, err := (generator.Settings{Config: c}).Analyze([]byte(shelf)); err == nil || !strings.Contains(err.Error(), c.Summaries) {
		t.Errorf("Analyze with a missing summaries file: error = %v, want it to name %s", err, c.Summaries)
	}
}

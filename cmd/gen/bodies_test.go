package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const (
	formType    = "application/x-www-form-urlencoded"
	charsetForm = formType + "; charset=utf-8"
	refundForm  = "{schema: {type: object, required: [amount], properties: {amount: {type: integer, minimum: 1}}}}"
)

// refundsSpec returns a spec whose only operation has the given request body.
func refundsSpec(body string) string {
	return "openapi: 3.0.3\npaths:\n  /refunds: " + refundItem(body) + "\n"
}

func refundItem(body string) string {
	return "{post: {operationId: refund, parameters: [{name: Idempotency-Key, in: header}], requestBody: " + body + "}}"
}

func bodyOf(mediaType, content string) string {
	return fmt.Sprintf("{required: true, content: {%q: %s}}", mediaType, content)
}

// generateFrom saves files and generates code from api.yaml, using overlay.yaml and onceberg.yaml
// if they are present.
func generateFrom(t *testing.T, files map[string]string) (string, result) {
	t.Helper()
	dir := saveFiles(t, files)
	args := []string{"--spec", filepath.Join(dir, "api.yaml")}
	if files["overlay.yaml"] != "" {
		args = append(args, "--overlays", filepath.Join(dir, "overlay.yaml"))
	}
	if files["onceberg.yaml"] != "" {
		args = append(args, "--config", filepath.Join(dir, "onceberg.yaml"))
	}
	return generatedCode(t, args...)
}

func TestSpellingsOfABodyGiveTheSameCode(t *testing.T) {
	t.Parallel()
	const binary = "{schema: {type: string, format: binary, contentMediaType: application/octet-stream}}"
	const components = "components: {schemas: {File: {allOf: [{type: string}, {format: binary}]}}}\n"
	form, raw := bodyOf(formType, refundForm), bodyOf("application/json", "{schema: {}}")
	for body, plain := range map[string]string{
		bodyOf(charsetForm, refundForm):                                                                   form,
		bodyOf("Application/X-WWW-Form-URLEncoded", refundForm):                                           form,
		bodyOf(formType+" ;charset=ISO-8859-1", refundForm):                                               form,
		fmt.Sprintf("{required: true, content: {%q: %s, %q: %[2]s}}", charsetForm, refundForm, formType):  form,
		bodyOf("Multipart/Form-Data", refundForm):                                                         bodyOf("multipart/form-data", refundForm),
		bodyOf("application/json", binary):                                                                raw,
		bodyOf("application/json", "{schema: {$ref: '#/components/schemas/File'}}"):                       raw,
		bodyOf("application/json", "{schema: {anyOf: [{type: string, format: binary}, {type: 'null'}]}}"): raw,
	} {
		want, _ := generateFrom(t, map[string]string{"api.yaml": refundsSpec(plain) + components})
		code, r := generateFrom(t, map[string]string{"api.yaml": refundsSpec(body) + components})
		expectWarning(t, r, "", "")
		if code != want {
			t.Errorf("%s gives\n%s\nwant\n%s", body, code, want)
		}
	}
}

func TestBodyTypes(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		bodyOf(charsetForm, "{}"):                                                                   "Body []byte",
		bodyOf(charsetForm, "{schema: {type: string}}"):                                             "Body []byte",
		bodyOf("application/octet-stream", "{schema: {type: string, format: binary}}"):              "Body []byte",
		bodyOf("application/json", "{schema: {type: string, format: byte}}"):                        "= string",
		bodyOf("application/vnd.a+json; charset=utf-8", "{schema: {type: string, format: binary}}"): "= json.RawMessage",
	} {
		code, r := generateFrom(t, map[string]string{"api.yaml": refundsSpec(body)})
		expectWarning(t, r, "", "")
		if !strings.Contains(code, want) {
			t.Errorf("%s gives no %q:\n%s", body, want, code)
		}
	}
}

func TestFormInAnotherCharsetStaysBytes(t *testing.T) {
	t.Parallel()
	code, r := generateFrom(t, map[string]string{"api.yaml": refundsSpec(bodyOf(formType+"; charset=Shift_JIS", refundForm))})
	expectWarning(t, r, "unchecked bytes", "with an overlay")
	if !strings.Contains(code, "Body []byte") {
		t.Errorf("the body isn't bytes:\n%s", code)
	}
}

func TestOptionalReachesIntoAllOf(t *testing.T) {
	t.Parallel()
	const components = "components: {schemas: {Child: {allOf: [{properties: {a: {type: string}}}, {required: [n], properties: {n: {type: string}}}]}}}\n"
	code, r := generateFrom(t, map[string]string{
		"api.yaml":      refundsSpec(bodyOf("application/json", "{schema: {$ref: '#/components/schemas/Child'}}")) + components,
		"onceberg.yaml": "optional: [Child.n]",
	})
	expectWarning(t, r, "", "")
	if !strings.Contains(code, "N *string") || strings.Contains(code, "Required:") {
		t.Errorf("n is still required:\n%s", code)
	}
}

// A version 1 snapshot has no summary, but a team's own types must send what they require.
func TestOnlyIcebergsTypesKeepPropertiesAbsent(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
paths:
  /v1/{prefix}/namespaces/{namespace}/tables/{table}:
    get: {operationId: loadTable, responses: {200: {content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}}}
  /v1/{prefix}/jobs:
    get: {operationId: job, responses: {200: {content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}}}
components:
  schemas:
    Snapshot: {required: [summary], properties: {summary: {type: string}}}
    Job: {required: [done], properties: {done: {type: boolean}}}
`
	code, _ := generateFrom(t, map[string]string{"api.yaml": spec})
	const want = "`json:\"summary\"` AdditionalProperties map[string]json.RawMessage `json:\"-\" absent:\"kept\"`"
	if !strings.Contains(code, want) || strings.Count(code, "absent:") != 1 {
		t.Errorf("want the absent tag only on Snapshot:\n%s", code)
	}
}

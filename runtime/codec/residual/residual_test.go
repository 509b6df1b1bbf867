package residual_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/codec/residual"
)

// check reads a request body that must have the named shape.
func check(shapes codec.Shapes, shape, body string) error {
	r := httptest.NewRequest("POST", "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	request := codec.NewRequest(r, codec.CheckerFor(shapes))
	request.Body[json.RawMessage](shape)
	return request.Err()
}

func wantError(t *testing.T, input string, err error, status int, message string) {
	t.Helper()
	if e, ok := errors.AsType[*runtime.Error](err); !ok || e.Status != status || !strings.Contains(e.Message, message) {
		t.Errorf("reading %s returned %v, want %d %s", input, err, status, message)
	}
}

func residualShapes(schema string) codec.Shapes {
	return codec.Shapes{
		"List":  {Items: "V"},
		"Union": {AnyOf: []string{"V", "V"}},
		"V": {Constraints: &codec.Constraints{
			Conditions: []codec.Condition{{Schema: schema, Problem: "is invalid"}}, Compile: residual.Compile,
		}},
	}
}

func repeated(element string, count int) string {
	return "[" + strings.Repeat(element+",", count-1) + element + "]"
}

func TestConditions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ schema, valid, invalid string }{
		{`{"prefixItems":[{"not":{"format":"time"}}]}`, `["9 am"]`, `["09:00:00"]`},
		{`{"contains":{"const":{"a":[1]}}}`, `[{"a":[1.0]}]`, `[{"a":[2]}]`},
		{`{"items":{"format":"regex","maxLength":1}}`, `["("]`, `["()"]`},
		{`{"not":{"type":"null"}}`, `1`, `null`},
		{`{"pattern":"^(?!a)\\w+$"}`, `"b"`, `"b\n"`},
	} {
		shapes := residualShapes(test.schema)
		if err := check(shapes, "V", test.valid); err != nil {
			t.Errorf("checking %s against %s returned %v", test.valid, test.schema, err)
		}
		err := check(shapes, "List", "["+test.invalid+"]")
		wantError(t, test.invalid, err, 400, "Field /0 is invalid")
	}
}

func TestRecursiveBranchesAreCached(t *testing.T) {
	t.Parallel()
	shapes := codec.Shapes{
		"Node": {
			Members:     map[string]string{"next": "Node"},
			Constraints: &codec.Constraints{Conditions: []codec.Condition{{Schema: "true", Then: "Then"}}, Compile: residual.Compile},
		},
		"Then": {Members: map[string]string{"next": "Node"}},
	}
	if err := check(shapes, "Node", strings.Repeat(`{"next":`, 60)+"{}"+strings.Repeat("}", 60)); err != nil {
		t.Errorf("%.300v", err)
	}
}

func TestResidualLimits(t *testing.T) {
	t.Parallel()
	const doubling = `{"$ref":"#/$defs/n","$defs":{"n":{"type":"array","anyOf":[{"items":{"$ref":"#/$defs/n"}},{"items":{"$ref":"#/$defs/n"}}]}}}`
	wide := `{"anyOf":` + repeated(`{"minimum":0}`, 500) + `}`
	for name, test := range map[string]struct{ shape, schema, value, want string }{
		"values":  {"V", `{"contains":{"minimum":1}}`, repeated("0", 600_000), "the limit is 500000 values"},
		"steps":   {"Union", doubling, strings.Repeat("[", 60) + "0" + strings.Repeat("]", 60), "the limit is 2000000 steps"},
		"request": {"List", wide, repeated("0", 20_000), "the limit for a request is 8000000 steps"},
		"enum":    {"List", `{"not":{"enum":[1,2,3,4,5,6,7,8,9]}}`, repeated("1e9", 20_000), "the limit for a request"},
		"number":  {"V", `{"not":{"minimum":1}}`, "1e999999999", "the limit for a number is 1000 digits"},
		"time":    {"V", `{"not":{"pattern":"^(?!x)(a|aa)+\\1$"}}`, `"` + strings.Repeat("a", 90) + `!"`, "is 1s, plus 500ms for each MB"},
		"linear":  {"V", `{"not":{"pattern":"[a-z]{1,1000}@"}}`, `"` + strings.Repeat("a", 20_000_000) + `"`, "500ms for each MB"},
		"memory":  {"V", `{"pattern":"^(?!x)(a|bc)*\\1$"}`, `"` + strings.Repeat("a", 2_000_000) + `"`, "the limit for matching the pattern"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := check(residualShapes(test.schema), test.shape, test.value)
			wantError(t, name, err, 413, test.want)
		})
	}

	request := codec.NewRequest(httptest.NewRequest("GET", "/?n=1e9999", nil), codec.CheckerFor(codec.Shapes{
		"N": {Types: codec.JSONNumber, Constraints: residualShapes(`{"not":{"minimum":1}}`)["V"].Constraints},
	}))
	request.Query("n").Check("N").Required[string]()
	wantError(t, "parameter", request.Err(), 413, "Query parameter n is too large or complex to validate")
}

func TestConditionsReadNoFiles(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(file, []byte(`{"const":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	address := &url.URL{Scheme: "file", Path: filepath.ToSlash(file)}
	for _, keyword := range []string{"$ref", "$dynamicRef"} {
		if residual.Verify(fmt.Sprintf(`{"not":{%q:%q}}`, keyword, address)) == nil {
			t.Errorf("Verify accepted a %s to a file", keyword)
		}
	}
}

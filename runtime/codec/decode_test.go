package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/runtime"
)

// wantError checks the status and message, which must not mention Go types.
func wantError(t *testing.T, input string, err error, status int, message string) {
	t.Helper()
	e, ok := errors.AsType[*runtime.Error](err)
	if !ok || e.Status != status || !strings.Contains(e.Message, message) {
		t.Errorf("reading %s returned %v, want %d %s", input, err, status, message)
		return
	}
	if regexp.MustCompile(`\bGo\b|struct|int64|int32|float64|\[\]|unmarshal|json:`).MatchString(e.Message) {
		t.Errorf("%s: the message names a Go type: %s", input, e.Message)
	}
}

// readBody reads a request body into dest, as a generated handler does.
func readBody[T any](mediaType string, body []byte, shapes Shapes, shape string, dest *T) error {
	r := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(body))
	r.Header.Set("Content-Type", mediaType)
	request := NewRequest(r, CheckerFor(shapes))
	*dest = request.Body[T](shape, mediaType)
	return request.Err()
}

type item struct {
	Name  string   `json:"name"`
	Count *int32   `json:"count,omitempty"`
	Inner *item    `json:"inner,omitempty"`
	Tags  []string `json:"tags,omitempty"`
}

func TestDecodeJSON(t *testing.T) {
	t.Parallel()
	var got item
	err := readBody(jsonType, []byte(` {"name":"\ud83e\uddca\\ud800","count":7} `), nil, "", &got)
	if err != nil || got.Name != `🧊\ud800` || *got.Count != 7 {
		t.Errorf("readBody = %+v, %v, want the unescaped name and count 7", got, err)
	}
	for body, message := range map[string]string{
		`{"name":`:                "Request body is not valid JSON: unexpected end of JSON input at byte 8",
		`{} {}`:                   "Request body is not valid JSON",
		`{"name":NaN}`:            "Request body is not valid JSON",
		"{\"name\":\"\xc3\x28\"}": "Request body is not valid UTF-8",
		`{"name":"\ud800"}`:       "unpaired surrogate",
		`{"name":"\udc00\ud800"}`: "unpaired surrogate",
		`{"\uD83Ex":1}`:           "unpaired surrogate",
		`{"name":1}`:              "Field /name must be a string, not an integer",
		`{"count":3000000000}`:    "Field /count is out of range",
		`{"inner":{"tags":{}}}`:   "Field /inner/tags must be an array, not an object",
		`[]`:                      "Request body must be an object, not an array",
	} {
		wantError(t, body, readBody(jsonType, []byte(body), nil, "", new(item)), 400, message)
	}
}

func TestDecodeForm(t *testing.T) {
	t.Parallel()
	shapes := Shapes{
		"Item": {Types: JSONObject, Required: []string{"name"}, Members: map[string]string{
			"name": "string", "count": "integer", "inner": "Item", "tags": "[]string",
		}},
		"string":   {Types: JSONString},
		"integer":  {Types: JSONInteger},
		"[]string": {Types: JSONArray, Items: "string"},
	}
	for body, want := range map[string]string{
		"name=a+b%2B%C3%BC&count=7&unknown=x&unknown=y&tags=1&tags=2": `{"name":"a b+ü","count":7,"tags":["1","2"]}`,
		"name=7&tags=x":                       `{"name":"7","tags":["x"]}`,
		"name=%3C&NAME=y":                     `{"name":"<"}`,
		`name=n&inner={"name":"i","count":1}`: `{"name":"n","inner":{"name":"i","count":1}}`,
	} {
		var got, wanted item
		if err := json.Unmarshal([]byte(want), &wanted); err != nil {
			t.Fatal(err)
		}
		err := readBody(formType, []byte(body), shapes, "Item", &got)
		if diff := cmp.Diff(wanted, got); diff != "" || err != nil {
			t.Errorf("readBody(%s) returned error %v, want nil; form (-want +got):\n%s", body, err, diff)
		}
	}
	var union map[string]any
	if err := readBody(formType, []byte("a=1&b=2&b=3"), nil, "", &union); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(map[string]any{"a": "1", "b": []any{"2", "3"}}, union); diff != "" {
		t.Errorf("decoded union (-want +got):\n%s", diff)
	}
	for body, message := range map[string]string{
		"a=%zz":          "Request body is not valid UTF-8 form data",
		"name=%ff":       "Request body is not valid UTF-8 form data",
		"count=1":        "Field /name is required",
		"name=n&count=x": "Field /count must be an integer, not a string",
		"name=n&name=m":  "Field /name must be a string, not an array",
	} {
		wantError(t, body, readBody(formType, []byte(body), shapes, "Item", new(item)), 400, message)
	}
}

func TestWholeNumbers(t *testing.T) {
	t.Parallel()
	var got []int64
	if err := Unmarshal([]byte(`[10.0,-1E+3,-0.0,9007199254740993.00]`), &got); err != nil ||
		!reflect.DeepEqual(got, []int64{10, -1000, 0, 9007199254740993}) {
		t.Errorf("got %v, %v", got, err)
	}
	checker := CheckerFor(Shapes{"u": {AnyOf: []string{"i", "n"}}, "i": {Types: JSONInteger}, "n": {Types: JSONNumber}})
	for text, want := range map[string]int{"2": 0, "2.0": 1} {
		variant, asInteger := checker.RankVariants([]byte(text), "u")[0], checker.CheckVariant([]byte(text), "u", 0)
		if variant != want || (asInteger == nil) != (want == 0) {
			t.Errorf("%s is variant %d, and reading it as an integer returned %v", text, variant, asInteger)
		}
	}

	// A variant that would ignore the number isn't a better match.
	checker = CheckerFor(Shapes{
		"u": {AnyOf: []string{"Note", "Line"}}, "i": {Types: JSONInteger},
		"Note": {Members: map[string]string{"text": ""}}, "Line": {Members: map[string]string{"count": "i"}},
	})
	line := []byte(`{"count":2.0}`)
	if variant, err := checker.RankVariants(line, "u")[0], checker.CheckVariant(line, "u", 1); variant != 1 || err != nil {
		t.Errorf("%s is variant %d, and reading it as a line returned %v", line, variant, err)
	}
}

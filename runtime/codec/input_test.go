package codec

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/runtime"
)

type allInput struct {
	Count   int64
	Names   []string
	Text    *string
	Size    *int32
	Flag    *bool
	Ratio   *float64
	Each    []int64
	Joined  []string
	Filter  *item
	List    []string
	Line    *string
	Session *string
	Exact   *json.Number
}

func readAllInput(r *Request) allInput {
	return allInput{
		r.Path("count").Required[int64](), r.Path("names").Required[[]string](), r.Query("text").Optional[string](),
		r.Query("size").Optional[int32](), r.Query("flag").Optional[bool](), r.Query("ratio").Optional[float64](),
		r.Query("each").OptionalList[int64](), r.Query("joined").Split(",").OptionalList[string](),
		r.Query("filter").JSON().Optional[item](),
		r.Header("x-list").OptionalList[string](), r.Header("X-Line").Optional[string](), r.Cookie("session").Optional[string](),
		r.Query("exact").Optional[json.Number](),
	}
}

func readStrictInput(r *Request) []any {
	return []any{
		r.Query("text").Required[string](), r.Query("list").Required[[]int8](),
		r.Header("X-Count").Required[int64](), r.Cookie("session").Required[string](),
	}
}

// call serves a request for an operation that has the path /a/{count}/{names}, and returns
// its input.
func call[T any](read func(*Request) T, request *http.Request) (input T, response *httptest.ResponseRecorder) {
	op := &runtime.Operation{ID: "call", Method: request.Method, Path: "/a/{count}/{names}", Status: http.StatusNoContent}
	table := NewRouteTable([]*runtime.Operation{op})
	table.Add(op, nil, func(w http.ResponseWriter, r *http.Request) error {
		request := NewRequest(r, CheckerFor(nil))
		if input = read(request); request.Err() != nil {
			return request.Err()
		}
		return RespondEmpty(w, r)
	})
	response = httptest.NewRecorder()
	NewRouter(table.Routes()).ServeHTTP(response, request)
	return input, response
}

func TestReadParameters(t *testing.T) {
	t.Parallel()
	request := httptest.NewRequest(http.MethodGet, "/a/-7/a%2Cb,c%2520?text=a+b%2B&size=9&flag=True&ratio=0.5&each=1&each=2"+
		"&joined=a,b%2Cc+d&filter=%7B%22name%22:%22n%22%7D&exact=0.10&unknown=1", nil)
	request.Header["X-List"] = []string{"a, b", "c"}
	request.Header["X-Line"] = []string{"a, b", "c"}
	request.AddCookie(&http.Cookie{Name: "session", Value: "a%2Cb+,100%"})
	got, response := call(readAllInput, request)
	want := allInput{
		Count: -7, Names: []string{"a,b", "c%20"}, Text: new("a b+"), Size: new(int32(9)), Flag: new(true), Ratio: new(0.5),
		Each: []int64{1, 2}, Joined: []string{"a", "b,c d"}, Filter: &item{Name: "n"},
		List: []string{"a", "b", "c"}, Line: new("a, b,c"), Session: new("a,b+,100%"), Exact: new(json.Number("0.10")),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("request returned %s; input (-want +got):\n%s", response.Body, diff)
	}
	got, _ = call(readAllInput, httptest.NewRequest(http.MethodGet, "/a/1/n", nil))
	if diff := cmp.Diff(allInput{Count: 1, Names: []string{"n"}}, got); diff != "" {
		t.Errorf("input without optional parameters (-want +got):\n%s", diff)
	}
}

func TestReadParametersRejectsInvalid(t *testing.T) {
	t.Parallel()
	digits := strings.Repeat("9", 100)
	for target, message := range map[string]string{
		"/a/x/n":                         `Path parameter count must be an integer, not \"x\"`,
		"/a/1/n?size=":                   `Query parameter size must be an integer, not \"\"`,
		"/a/1/n?size=1.5":                `Query parameter size must be an integer, not \"1.5\"`,
		"/a/1/n?size=3e9":                `Query parameter size must be an integer, not \"3e9\"`,
		"/a/1/n?flag=yes":                `Query parameter flag must be true or false, not \"yes\"`,
		"/a/1/n?ratio=x":                 `Query parameter ratio must be a number, not \"x\"`,
		"/a/1/n?exact=+5":                `Query parameter exact must be a number, not \" 5\"`,
		"/a/1/n?each=1&each=":            `Query parameter each must be an integer, not \"\"`,
		"/a/1/n?text=a&text=":            `Query parameter text is specified 2 times`,
		"/a/1/n?filter=%7B":              `Query parameter filter is not valid JSON, or does not match its schema`,
		"/a/1/n?text=%zz":                `The query string is malformed`,
		"/a/1/n?text;size":               `The query string is malformed`,
		"/a/1/n?size=" + digits + digits: `must be an integer, not \"` + digits + `...\"`,
	} {
		_, response := call(readAllInput, httptest.NewRequest(http.MethodGet, target, nil))
		if response.Code != http.StatusBadRequest || !strings.Contains(response.Body.String(), message) {
			t.Errorf("GET %s returned %d %s, want 400 %s", target, response.Code, response.Body, message)
		}
	}
	request := httptest.NewRequest(http.MethodGet, "/a/1/n?text=&list=1", nil)
	request.Header.Set("X-Count", "1")
	request.AddCookie(&http.Cookie{Name: "session"})
	if _, response := call(readStrictInput, request); response.Code != http.StatusNoContent {
		t.Errorf("request with all required parameters returned %d %s, want 204", response.Code, response.Body)
	}
	for _, remove := range []string{"text=&", "list=1", "X-Count", "Cookie"} {
		r := request.Clone(t.Context())
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, remove, "", 1)
		r.Header.Del(remove)
		if _, response := call(readStrictInput, r); response.Code != http.StatusBadRequest || !strings.Contains(response.Body.String(), "is required") {
			t.Errorf("request without %s returned %d %s, want a 400 saying that it is required", remove, response.Code, response.Body)
		}
	}
}

func TestEmptyHeaderElements(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{
		"kind":   {Types: JSONString, Limits: []Limit{{"enum", `["book","film"]`}}},
		"id":     {Types: JSONString, Limits: []Limit{{"format", "uuid"}}},
		"kinds":  {Types: JSONArray, Items: "kind"},
		"ids":    {Types: JSONArray, Items: "id"},
		"notes":  {Types: JSONArray, Limits: []Limit{{"minItems", "2"}, {"maxItems", "3"}}},
		"unique": {Types: JSONArray, Limits: []Limit{{"uniqueItems", ""}}},
	})
	const id = "00000000-0000-7000-8000-000000000001"
	for _, test := range []struct{ shape, header, want string }{
		{"kinds", "book,", `["book"]`},
		{"kinds", ", book, ,film", `["book" "film"]`},
		{"kinds", "", `[]`},
		{"kinds", ",song", "List/0 must be one of"},
		{"ids", id + ",", `["` + id + `"]`},
		{"notes", "a,,b", `["a" "" "b"]`},
		{"notes", "a,,b,c", `["a" "b" "c"]`},
		{"notes", "a,", "at least 2"},
		{"unique", "a,", `["a" ""]`},
		{"unique", "a,,", `["a"]`},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("List", test.header)
		r.Header.Set("Accept", test.header)
		request := NewRequest(r, checker)
		got := fmt.Sprintf("%q", request.Header("List").Check(test.shape).OptionalList[string]())
		if err := request.Err(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s %q: got %s, want %s", test.shape, test.header, got, test.want)
		}
		// Accept differs only in that it is never rejected.
		accepted := fmt.Sprintf("%q", request.Header("Accept").Check(test.shape).OptionalList[string]())
		if request.Err() == nil && accepted != got {
			t.Errorf("%s %q: got %s for Accept, want %s", test.shape, test.header, accepted, got)
		}
	}
}

func TestListOfNullableElements(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{
		"size":  {Types: JSONInteger | JSONNull, Limits: []Limit{{"enum", `[0,2,null]`}}},
		"sizes": {Types: JSONArray, Items: "size"},
	})
	for query, want := range map[string]string{
		"size=2&size=00": "[2,0] []",
		"size=1":         "size/0 must be one of",
		"size=x":         "must be an integer",
		"kind=a&kind=":   `[] ["a",""]`,
		"size=&kind=":    "[] []",
	} {
		request := NewRequest(httptest.NewRequest(http.MethodGet, "/?"+query, nil), checker)
		sizes, _ := json.Marshal(append([]nullable.Nullable[int]{},
			request.Query("size").Check("sizes").OptionalList[nullable.Nullable[int]]()...))
		kinds, _ := json.Marshal(append([]nullable.Nullable[string]{}, request.Query("kind").OptionalList[nullable.Nullable[string]]()...))
		got := fmt.Sprintf("%s %s", sizes, kinds)
		if err := request.Err(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestStringMethodIsIgnored(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{"day": {Types: JSONInteger, Limits: []Limit{{"enum", `[0,1]`}}}})
	for day, isValid := range map[string]bool{"0": true, "1": true, "01": true, "2": false} {
		request := NewRequest(httptest.NewRequest(http.MethodGet, "/?day="+day, nil), checker)
		if request.Query("day").Check("day").Required[time.Weekday](); (request.Err() == nil) != isValid {
			t.Errorf("%s: got the error %v", day, request.Err())
		}
	}
}

func TestMediaTypeParametersSelectTheBody(t *testing.T) {
	t.Parallel()
	candidates := []string{"a/b; v=1", "a/b; charset=utf-8", "a/b; v=2", "a/b; v=2; x=1", "a/b; v=4; x=1"}
	if _, got := matchMediaType("text/plain; v=2", []string{"text/plain", "text/plain; v=2"}); got != "text/plain" {
		t.Errorf("text matched %q, want text/plain, which is validated", got)
	}
	for sent, want := range map[string]int{
		"a/b": 0, "a/b; v=3": 0, "a/b; charset=utf-8": 0, `A/b;charset=utf-8;V="2"`: 2,
		"a/b; x=1; v=2": 3, "a/b; v=4": 4, "a/b; v=3; x=1": 0,
	} {
		if _, got := matchMediaType(sent, candidates); got != candidates[want] {
			t.Errorf("%s matched %q, want %q", sent, got, candidates[want])
		}
	}
}

func TestMediaTypeHeadersAreNotChecked(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{"json": {Types: JSONString, Limits: []Limit{{"enum", `["application/json"]`}}}})
	for name, isChecked := range map[string]bool{"accept": false, "Content-Type": false, "Accept-Language": true} {
		for _, values := range [][]string{{"*/*"}, nil} {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header[http.CanonicalHeaderKey(name)] = values
			request := NewRequest(r, checker)
			got := request.Header(name).Check("json").Required[string]()
			if err := request.Err(); (err != nil) != isChecked || got != r.Header.Get(name) {
				t.Errorf("%s %q: got %q and the error %v", name, values, got, err)
			}
		}
	}
}

func TestBlankFormFields(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{
		"form":     {Types: JSONObject, Members: map[string]string{"size": "integer?", "note": "string?", "count": "integer"}},
		"integer":  {Types: JSONInteger},
		"integer?": {Types: JSONInteger | JSONNull},
		"string?":  {Types: JSONString | JSONNull},
		"union":    {Types: JSONObject, Discriminator: "kind", Variants: map[string]string{"a": "form", "b": "named"}},
		"reversed": {Types: JSONObject, Discriminator: "kind", Variants: map[string]string{"a": "named", "b": "form"}},
		"either":   {AnyOf: []string{"form", "named"}},
		"named":    {Types: JSONObject, Members: map[string]string{"size": "string?"}},
	})
	const mediaType = "application/x-www-form-urlencoded"
	for _, test := range []struct{ shape, body, want string }{
		{"form", "size=", `{"size":null}`},
		{"form", "note=&size=", `{"note":"","size":null}`},
		{"form", "count=", ""},
		{"form", "size=x", ""},
		{"union", "kind=a&size=", `{"kind":"a","size":null}`},
		{"reversed", "kind=b&size=", `{"kind":"b","size":null}`},
		{"either", "size=", `{"size":""}`},
		{"union", "kind=b&size=", `{"kind":"b","size":""}`},
	} {
		body, want := test.body, test.want
		newRequest := func() *Request {
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
			r.Header.Set("Content-Type", mediaType)
			return NewRequest(r, checker)
		}
		asJSON, asValues := newRequest(), newRequest()
		got := asJSON.Body[json.RawMessage](test.shape, mediaType)
		asValues.Body[url.Values](test.shape, mediaType)
		if isValid := want != ""; (asJSON.Err() == nil) != isValid || (asValues.Err() == nil) != isValid || isValid && string(got) != want {
			t.Errorf("%s: got %s with the errors %v and %v, want %q", body, got, asJSON.Err(), asValues.Err(), want)
		}
	}
}

func TestTooManyFields(t *testing.T) {
	t.Parallel()
	read := func(r *Request) []any { return []any{r.Query("text").Optional[string](), r.Body[item]("", formType)} }
	most := "name=n" + strings.Repeat("&a=1", maxQueryFields-1)
	for _, c := range []struct{ query, form, want string }{
		{most, most, ""},
		{most, most + "&a=1", "Request body has more than 10000 form fields"},
		{most + "&a=1", most, "The query string has more than 10000 parameters"},
	} {
		request := httptest.NewRequest(http.MethodPost, "/a/1/n?"+c.query, strings.NewReader(c.form))
		request.Header.Set("Content-Type", formType)
		_, response := call(read, request)
		if !strings.Contains(response.Body.String(), c.want) || (response.Code == http.StatusNoContent) != (c.want == "") {
			t.Errorf("POST returned %d %s, want %q", response.Code, response.Body, c.want)
		}
	}
}

func TestReadBody(t *testing.T) {
	t.Parallel()
	type bodies struct {
		ItemBody  *item
		PatchBody *[]item
		TextBody  *string
		Body      *[]byte
	}
	read := func(r *Request) bodies {
		c := r.Content(false, jsonType, formType, "application/merge-patch+json", textType, "image/*", "multipart/form-data")
		return bodies{
			c.As[item]("", jsonType, formType), c.As[[]item]("", "application/merge-patch+json"),
			c.As[string]("", textType), c.As[[]byte]("", "image/*", "multipart/form-data"),
		}
	}
	for _, test := range []struct {
		mediaType, body string
		want            bodies
	}{
		{"application/json", `{"name":"n"}`, bodies{ItemBody: &item{Name: "n"}}},
		{"Application/JSON; charset=utf-8", `{"name":"n"}`, bodies{ItemBody: &item{Name: "n"}}},
		{"application/vnd.other+json", `{"name":"n"}`, bodies{ItemBody: &item{Name: "n"}}},
		{"application/merge-patch+json", `[{"name":"n"}]`, bodies{PatchBody: &[]item{{Name: "n"}}}},
		{"application/x-www-form-urlencoded", `name=n`, bodies{ItemBody: &item{Name: "n"}}},
		{"text/plain", `"n"`, bodies{TextBody: new(`"n"`)}},
		{"image/png", "\xff\x00", bodies{Body: &[]byte{0xff, 0}}},
		{"multipart/form-data; boundary=b", "--b", bodies{Body: new([]byte("--b"))}},
		{"", " ", bodies{}},
		{"application/json", " ", bodies{}},
		{"text/plain", " ", bodies{TextBody: new(" ")}},
		{"image/png", "", bodies{Body: new([]byte(nil))}},
	} {
		request := httptest.NewRequest(http.MethodPost, "/a/1/n", strings.NewReader(test.body))
		request.Header.Set("Content-Type", test.mediaType)
		got, response := call(read, request)
		if diff := cmp.Diff(test.want, got); diff != "" || response.Code != http.StatusNoContent {
			t.Errorf("POST of %s returned %d %s, want 204; input (-want +got):\n%s", test.mediaType, response.Code, response.Body, diff)
		}
	}
	for mediaType, status := range map[string]int{"": 415, "text/html": 415, "nonsense": 415, "application/json": 400} {
		request := httptest.NewRequest(http.MethodPost, "/a/1/n", strings.NewReader("{"))
		request.Header.Set("Content-Type", mediaType)
		if _, response := call(read, request); response.Code != status {
			t.Errorf("POST of %q returned %d %s, want %d", mediaType, response.Code, response.Body, status)
		}
	}
	required := func(r *Request) item { return r.Body[item]("") }
	if _, response := call(required, httptest.NewRequest(http.MethodPost, "/a/1/n", nil)); !strings.Contains(response.Body.String(), "Request body is required") {
		t.Errorf("POST without a body returned %d %s, want \"Request body is required\"", response.Code, response.Body)
	}
}

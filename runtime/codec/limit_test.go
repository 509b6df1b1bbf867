package codec

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

func TestLimits(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ keyword, value, valid, invalid, message string }{
		{"maximum", "9007199254740992", `9007199254740992.0 -1e999999999 "text"`, `9007199254740993 1e999999999`, "must be at most 9007199254740992"},
		{"exclusiveMinimum", "0", `1e-400`, `0 -0.0 -1e-999999999`, "must be greater than 0"},
		{"multipleOf", "0.01", `19.99 0 1e3`, `0.001 1e999999999`, "must be a multiple of 0.01"},
		{"enum", `[1,"ü",{"a":[2]}]`, `1.0 "\u00fc" {"a":[2]}`, `"1" {} true`, `must be one of 1, "ü", {"a":[2]}`},
		{"maxLength", "1", `"\ud83e\uddca" 100`, `"ab"`, "must have at most 1 character"},
		{"maxItems", "0", `[] {"a":1}`, `[1]`, "must have at most 0 elements"},
		{"maxProperties", "1", `{"a":[1,2]} [1,2]`, `{"a":1,"b":2}`, "must have at most 1 member"},
		{"pattern", `^a\s$`, `"a\u3000"`, `"ab"`, `must match the pattern ^a\s$`},
		{"uniqueItems", "", `[] [1,"1"]`, `[1,1.0] [{"a":1,"b":2},{"b":2,"a":1}]`, "must not contain duplicate elements"},
		{"format", "int32", `2147483647`, `2147483648`, "is out of range"},
		{"format", "date", `"2024-02-29"`, `"2023-02-29" "2024-2-1"`, "must have the format date"},
		{"format", "date-time", `"2016-12-31t23:59:60z"`, `"2024-01-01T1:00:00Z" "2024-01-01T10:00:00"`, "format date-time"},
		{"format", "time", `"10:00:00.5-08:00" "09:00:00"`, `"24:00:00Z" "25:00:00" ""`, "format time"},
		{"format", "duration", `"PT30M" "P1DT0.5S" "P2W" "-PT1H"`, `"P" "-P" "" "P1DT" "30m"`, "format duration"},
		{"format", "email", `"a.b+c@example.com" "a@[IPv6:::1]"`, `"A<a@example.com>" "a@" "a@[IPv6:x]"`, "format email"},
		{"format", "hostname", `"a-b.example.com"`, `"-a.com" "a..b" ""`, "format hostname"},
		{"format", "uri", `"s3://bucket/a" "urn:a:b" "pg://u@%2Frun%2Fdb:5/a" "a://[v1.x]/"`, `"/a" "s3://b/%zz" "a://%2F:x"`, "format uri"},
		{"format", "uri-reference", `"../a#b"`, `"<a>"`, "format uri-reference"},
		{"format", "unknown", `"a"`, ``, ""},
	} {
		shapes := Shapes{"S": {Limits: []Limit{{test.keyword, test.value}}}}
		for text := range strings.FieldsSeq(test.valid) {
			if _, err := shapes.check("S", []byte(text)); err != nil {
				t.Errorf("%s %s: check(%s) = %v, want nil", test.keyword, test.value, text, err)
			}
		}
		for text := range strings.FieldsSeq(test.invalid) {
			_, err := shapes.check("S", []byte(text))
			wantError(t, text, err, 400, test.message)
		}
	}
}

// The costly pattern takes a thousand steps for each byte, which is far over the limit on any machine.
func TestPatternsHaveALimit(t *testing.T) {
	t.Parallel()
	costly := Limit{"pattern", "[a-z0-9]{1,1000}@"}
	shapes := Shapes{
		"Costly": {Limits: []Limit{costly}},
		"Short":  {Limits: []Limit{costly, {"maxLength", "253"}}},
		"List":   {Items: "Costly"},
		"Union":  {AnyOf: []string{"Costly", "Short"}},
		"Upload": {Limits: []Limit{{"pattern", "^data:[a-z]{1,127}/[a-z0-9.+-]{1,127};base64,[A-Za-z0-9+/]+=*$"}}},
	}
	long := `"` + strings.Repeat("a", 20_000_000) + `"`
	_, err := shapes.check("Short", []byte(long))
	wantError(t, "maxLength", err, 400, "must have at most 253 characters")
	many := `["a@` + strings.Repeat("a", 99_000) + `"` + strings.Repeat(`,"`+strings.Repeat("a", 900)+`@"`, 20_000) + "]"
	for shape, value := range map[string]string{"Union": long, "List": many} {
		_, err := shapes.check(shape, []byte(value))
		wantError(t, shape, err, 413, "the limit for matching the pattern [a-z0-9]{1,1000}@ is 1s, plus 500ms for each MB")
	}
	synctest.Test(t, func(t *testing.T) { // timed matching has the same results
		upload := `"data:image/png;base64,` + strings.Repeat("A", 1_000_000)
		if _, err := shapes.check("Upload", []byte(upload+`=="`)); err != nil {
			t.Errorf("check of an upload = %v, want nil", err)
		}
		_, err := shapes.check("Upload", []byte(upload+`=!"`))
		wantError(t, "upload", err, 400, "must match the pattern")
	})
}

// Each variant of a union reads the value again. Nested unions must not take exponential time.
func TestUnionsLimitRereading(t *testing.T) {
	t.Parallel()
	shapes := Shapes{
		"Node":   {AnyOf: []string{"A", "B"}},
		"A":      {Required: []string{"a"}, Members: map[string]string{"child": "Node"}},
		"B":      {Required: []string{"b"}, Members: map[string]string{"child": "Node"}},
		"Itself": {AnyOf: []string{"Itself", "Itself"}},
	}
	nested := func(innermost string) []byte {
		return []byte(strings.Repeat(`{"child":`, 100) + innermost + strings.Repeat(`,"b":1}`, 100))
	}
	if _, err := shapes.check("Node", nested(`{"a":1}`)); err != nil {
		t.Errorf("check of a valid value nested 100 deep = %.100v, want nil", err)
	}
	_, err := shapes.check("Node", nested(`{}`))
	wantError(t, "invalid", err, 400, "/child/a is required")
	_, err = shapes.check("Itself", []byte(`1`))
	wantError(t, "cycle", err, 413, "is nested too deeply")
}

func TestWideUnionsSkipLargeValues(t *testing.T) {
	t.Parallel()
	shapes := Shapes{"text": {Types: JSONString}}
	var variants []string
	for i := range 100 {
		name := fmt.Sprint("v", i)
		variants = append(variants, name)
		shapes[name] = Shape{Required: []string{name}, Members: map[string]string{"note": "text"}}
	}
	shapes["and"] = Shape{Required: []string{"and"}, Members: map[string]string{"and": "Filter"}}
	shapes["Filter"] = Shape{AnyOf: append(variants, "and")}
	for name, leaf := range map[string]string{
		"list":   `{"v99":[` + strings.Repeat("12345,", 50_000) + `0]}`,
		"string": `{"note":"` + strings.Repeat("a", 300_000) + `","v99":1}`,
	} {
		if _, err := shapes.check("Filter", []byte(strings.Repeat(`{"and":`, 5)+leaf+strings.Repeat("}", 5))); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	shapes["List"] = Shape{Items: "Filter"}
	_, err := shapes.check("List", []byte("["+strings.Repeat(`{"v99":1},`, 20_000)+`{"v99":1}]`))
	wantError(t, "many small values", err, 413, "at most 64 times")
}

func TestUnionErrorNamesIntendedVariant(t *testing.T) {
	t.Parallel()
	shapes := Shapes{
		"Payer":   {AnyOf: []string{"Card", "Account"}},
		"Card":    {Required: []string{"number"}, Members: map[string]string{"number": "", "name": ""}},
		"Account": {Required: []string{"iban", "opened"}, Members: map[string]string{"iban": "", "opened": "date", "name": ""}},
		"date":    {Limits: []Limit{{"format", "date"}}},
	}
	for body, message := range map[string]string{
		`{"opened":"today","iban":"x","name":"n"}`: "/opened must have the format date",
		`{"iban":"x"}`: "/opened is required",
		`{"name":"n"}`: "/number is required",
	} {
		_, err := shapes.check("Payer", []byte(body))
		wantError(t, body, err, 400, message)
	}
}

func TestDecodingStopsAtMaxSize(t *testing.T) {
	t.Parallel()
	shapes := Shapes{"S": {Limits: []Limit{{"maxItems", "5"}, {"maxItems", "2"}, {"maxProperties", "2"}}}}
	var list []item
	wantError(t, "list", readBody(jsonType, []byte(`[{},{},{},{}]`), shapes, "S", &list), 400, "must have at most 2 elements")
	var entries map[string]item
	wantError(t, "map", readBody(jsonType, []byte(`{"a":{},"b":{},"c":{}}`), shapes, "S", &entries), 400, "must have at most 2 members")
	if len(list) > 2 || len(entries) > 2 {
		t.Errorf("decoded %d elements and %d entries, want at most 2 of each", len(list), len(entries))
	}
}

func TestValues(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{
		"Page": {Required: []string{"size"}, Members: map[string]string{"size": "Size"}},
		"Size": {Types: JSONInteger, Limits: []Limit{{"maximum", "9"}}},
	})
	read := func(query string) ([]url.Values, error) {
		r := NewRequest(httptest.NewRequest("GET", "/?"+query, nil), checker)
		values := []url.Values{
			r.Query("deep").Check("Page").RequiredValues(),
			r.Query("pairs").Split(",").Check("Page").Values(),
			r.Query("page").Exploded("deep", "pairs").Check("Page").Values(),
		}
		return values, r.Err()
	}
	got, err := read("deep[size]=1&deep[a][]=x&pairs=size,2,b,y%2Cz&size=3&deeper=4")
	want := []url.Values{{"deep[size]": {"1"}, "deep[a][]": {"x"}}, {"size": {"2"}, "b": {"y,z"}}, {"size": {"3"}, "deeper": {"4"}}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("read returned error %v, want nil; values (-want +got):\n%s", err, diff)
	}
	for query, message := range map[string]string{
		"":                        "Query parameter deep is required",
		"deep[a]=1":               "Query parameter deep/size is required",
		"deep[size]=1&size=10":    "Query parameter page/size must be at most 9",
		"deep[size]=1&pairs=size": "Query parameter pairs must have a value after each name",
	} {
		_, err := read(query)
		wantError(t, query, err, 400, message)
	}
}

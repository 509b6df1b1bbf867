package codec_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/codec/residual"
)

// On any machine, costlyPattern reads one costlyText within the limit, but not costlyCount of them.
const costlyPattern, costlyCount = "[0-9.]{1,1000}@", 5000

var costlyText = "0." + strings.Repeat("1", 2000)

func costlyChecker() *codec.Checker {
	costly := []codec.Limit{{Keyword: "pattern", Value: costlyPattern}}
	condition := func(pattern string) *codec.Constraints {
		return &codec.Constraints{Conditions: []codec.Condition{{Schema: `{"pattern":"` + pattern + `"}`}}, Compile: residual.Compile}
	}
	return codec.CheckerFor(codec.Shapes{
		"string":       {Types: codec.JSONString},
		"costly":       {Types: codec.JSONString, Limits: costly},
		"letters":      {Types: codec.JSONString, Limits: []codec.Limit{{Keyword: "pattern", Value: "^[a-z]*$"}}},
		"condition":    {Constraints: condition(costlyPattern)},
		"backtracking": {Constraints: condition("(?!x)[0-9.]{1,1000}[0-9]{1,9}(?=@)")},
		"or number":    {Types: codec.JSONString | codec.JSONNumber, Limits: costly},
		"numbers":      {Types: codec.JSONArray, Items: "or number"},
		"list form":    {Members: map[string]string{"to": "numbers"}},
		"names form":   {Constraints: &codec.Constraints{Patterns: [][2]string{{"costly", "string"}}}},
		"plain":        {Members: map[string]string{"to": "string"}},
		"mail":         {Members: map[string]string{"to": "costly"}},
		"union":        {AnyOf: []string{"plain", "mail"}},
		"unions":       {Items: "union"},
		"any text":     {AnyOf: []string{"string", "costly"}},
		"texts":        {Items: "any text"},
		"undecided":    {AnyOf: []string{"letters", "costly"}},
		"wide":         {AnyOf: slices.Repeat([]string{"costly"}, costlyCount)},
	})
}

func TestRequestHasOneLimitForPatterns(t *testing.T) {
	t.Parallel()
	const form = "application/x-www-form-urlencoded"
	type reader func(count int) error
	body := func(shape, mediaType, format string, element func(i int) string) reader {
		return func(count int) error {
			elements := make([]string, count)
			for i := range elements {
				elements[i] = element(i)
			}
			text := fmt.Sprintf(format, strings.Join(elements, map[bool]string{true: "&", false: ","}[mediaType == form]))
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
			r.Header.Set("Content-Type", mediaType)
			request := codec.NewRequest(r, costlyChecker())
			request.Body[any](shape, mediaType)
			return request.Err()
		}
	}
	parameters := func(read func(*codec.Request)) reader {
		return func(count int) error {
			query := url.Values{"text": {costlyText}, "json": {`"` + costlyText + `"`}}
			r := httptest.NewRequest(http.MethodGet, "/?"+query.Encode(), nil)
			r.Header.Set("Text", costlyText)
			request := codec.NewRequest(r, costlyChecker())
			for i := 0; i < count && request.Err() == nil; i++ {
				read(request)
			}
			return request.Err()
		}
	}
	for name, read := range map[string]reader{
		"form values":  body("list form", form, "%s", func(int) string { return "to=" + costlyText }),
		"form names":   body("names form", form, "%s", func(i int) string { return fmt.Sprint(costlyText, i, "=a") }),
		"Visit":        body("unions", "application/json", "[%s]", func(int) string { return `{"to":"` + costlyText + `"}` }),
		"query":        parameters(func(r *codec.Request) { r.Query("text").Check("or number").Required[string]() }),
		"condition":    parameters(func(r *codec.Request) { r.Query("json").JSON().Check("condition").Required[json.RawMessage]() }),
		"backtracking": parameters(func(r *codec.Request) { r.Header("Text").Check("backtracking").Required[string]() }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := read(1); err != nil && name != "backtracking" { // whose time has no upper bound
				t.Errorf("reading one value returned %v", err)
			}
			err := read(costlyCount)
			if e, ok := errors.AsType[*runtime.Error](err); !ok || e.Status != 413 || !strings.Contains(e.Message, "1s, plus 500ms for each MB") {
				t.Errorf("reading %d values returned %.200v, want 413", costlyCount, err)
			}
		})
	}
}

func TestRankingHasOneLimitForPatterns(t *testing.T) {
	t.Parallel()
	checker := costlyChecker()
	// The variants that weren't checked come before those that are known to be invalid.
	if got := checker.RankVariants([]byte(`"`+costlyText+`"`), "wide")[0]; got == 0 {
		t.Errorf("RankVariants checked all %d variants", costlyCount)
	}
	if got := checker.RankVariants([]byte(`"`+strings.Repeat("1", 5_000_000)+`@"`), "undecided")[0]; got != 1 {
		t.Errorf("RankVariants starts with %d, want the variant that exceeds the limit", got)
	}
}

func TestStringNeedsOnlyItsFirstValidVariant(t *testing.T) {
	t.Parallel()
	text := `"` + strings.Repeat("1", 5_000_000) + `"`
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("["+text+"]"))
	r.Header.Set("Content-Type", "application/json")
	request := codec.NewRequest(r, costlyChecker())
	request.Body[any]("texts", "application/json")
	if got := costlyChecker().RankVariants([]byte(text), "any text"); request.Err() != nil || !slices.Equal(got, []int{0, 1}) {
		t.Errorf("got the error %.200v and the ranking %v, want none and [0 1]", request.Err(), got)
	}
}

// Without reusing the results of inner unions, the work would double at each level.
func TestRecursiveUnionWithACostlyPattern(t *testing.T) {
	t.Parallel()
	checker := codec.CheckerFor(codec.Shapes{
		"costly": {Types: codec.JSONString, Limits: []codec.Limit{{Keyword: "pattern", Value: costlyPattern}}},
		"a":      {Types: codec.JSONObject, Members: map[string]string{"next": "node", "text": "costly"}},
		"b":      {Types: codec.JSONObject, Members: map[string]string{"next": "node", "text": "costly"}},
		"node":   {AnyOf: []string{"a", "b"}},
	})
	text := strings.Repeat(`{"next":`, 12) + `{"text":"` + costlyText[:400] + `@"}` + strings.Repeat("}", 12)
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
	r.Header.Set("Content-Type", "application/json")
	request := codec.NewRequest(r, checker)
	if request.Body[any]("node", "application/json"); request.Err() != nil {
		t.Errorf("got %.200v", request.Err())
	}
}

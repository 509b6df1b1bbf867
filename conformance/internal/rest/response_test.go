package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestDifference(t *testing.T) {
	t.Parallel()
	success := func(body string) Response { return Response{Status: http.StatusOK, Body: []byte(body)} }
	refusal := func(errorType, message string) Response {
		return Response{Status: 409, Body: fmt.Appendf(nil, `{"error":{"type":%q,"message":%q,"code":409}}`, errorType, message)}
	}
	withType := func(mediaType string) Response {
		r := success(`{"a":1}`)
		r.Header = http.Header{"Content-Type": {mediaType}}
		return r
	}
	for name, test := range map[string]struct {
		first, second Response
		equivalent    bool
	}{
		"media type":          {withType("application/json"), withType("text/plain"), false},
		"missing media type":  {withType("application/json"), success(`{"a":1}`), false},
		"charset":             {withType("application/json"), withType("application/json;charset=UTF-8"), true},
		"format of numbers":   {success(`{"a":[1.50,-20,0.0,1e3,100]}`), success(`{"a":[15e-1,-2.0E1,0,1000,1E+2]}`), true},
		"fraction":            {success(`{"a":[1.05]}`), success(`{"a":[1.5]}`), false},
		"sign":                {success(`{"a":[1]}`), success(`{"a":[-1]}`), false},
		"power of ten":        {success(`{"a":100}`), success(`{"a":10}`), false},
		"large number":        {success(`{"a":9007199254740993}`), success(`{"a":9007199254740992}`), false},
		"number and string":   {success(`{"a":1}`), success(`{"a":"1"}`), false},
		"length of a list":    {success(`{"a":[1,1]}`), success(`{"a":[1]}`), false},
		"order of a list":     {success(`{"a":{"b":[1,2]}}`), success(`{"a":{"b":[2,1]}}`), false},
		"order of a set":      {success(`{"schemas":[{"a":1},{"b":null,"a":2},{"a":3}]}`), success(`{"schemas":[{"a":3},{"a":1},{"a":2}]}`), true},
		"elements of a set":   {success(`{"schemas":[{"a":1},{"a":1}]}`), success(`{"schemas":[{"a":1},{"a":2}]}`), false},
		"order of members":    {success(`{"a":1,"b":{"c":2,"d":3}}`), success(`{"b":{"d":3,"c":2},"a":1}`), true},
		"null member":         {success(`{"a":1}`), success(`{"a":1,"b":null}`), true},
		"null member in list": {success(`{"a":[{"b":1}]}`), success(`{"a":[{"b":1,"c":null}]}`), true},
		"additional member":   {success(`{"a":1}`), success(`{"a":1,"b":0}`), false},
		"credentials":         {success(`{"a":1,"config":{"token":"x"}}`), success(`{"a":1,"storage-credentials":[]}`), true},
		"missing body":        {success(`{"a":1}`), success(``), false},
		"XML":                 {success(`<a>`), success(`<b>`), false},
		"no bodies":           {Response{Status: 204}, Response{Status: 204}, true},
		"status":              {Response{Status: 204}, Response{Status: 200}, false},
		"error message":       {refusal("AlreadyExistsException", "one"), refusal("AlreadyExistsException", "two"), true},
		"error type":          {refusal("AlreadyExistsException", ""), refusal("CommitFailedException", ""), false},
		"network error":       {Response{Status: 204}, Response{Err: fmt.Errorf("reset")}, false},
	} {
		if d := Difference(test.first, test.second); (d == "") != test.equivalent {
			t.Errorf("%s: Difference = %q, want it empty exactly for equivalent responses", name, d)
		}
	}
}

// The pause is between MinPause and maxPause for each valid Retry-After.
func TestRetryAfter(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	rapid.Check(t, func(rt *rapid.T) {
		after := rapid.OneOf(
			rapid.Map(rapid.Int(), func(n int) string { return fmt.Sprint(n) }),
			rapid.Map(rapid.IntRange(-1e6, 1e6), func(n int) string {
				return now.Add(time.Duration(n) * time.Second).Format(http.TimeFormat)
			}),
		).Draw(rt, "Retry-After")
		r := Response{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {after}}}
		if pause, retry := r.RetryAfter(now); !retry || pause < MinPause || pause > maxPause {
			rt.Fatalf("RetryAfter = %v, %t; want a retry after a pause within the limits", pause, retry)
		}
	})
	for _, r := range []Response{
		{Status: http.StatusConflict},
		{Status: http.StatusConflict, Header: http.Header{"Retry-After": {"soon"}}},
		{Status: http.StatusOK, Header: http.Header{"Retry-After": {"1"}}},
	} {
		if _, retry := r.RetryAfter(now); retry {
			t.Errorf("%v is retried", r)
		}
	}
}

func TestExcerptHasNoCredentials(t *testing.T) {
	t.Parallel()
	text := Excerpt([]byte(`{"metadata-location":"s3://x","config":{"s3.secret-access-key":"secret"},"storage-credentials":[{"config":{"a":"secret"}}]}`))
	if strings.Contains(text, "secret") || !strings.Contains(text, "s3://x") {
		t.Error(text)
	}
}

// Any response can be formatted, and is equivalent to itself.
func FuzzResponse(f *testing.F) {
	f.Add(200, []byte(`{"metadata-location":"s3://x","config":{"token":"t"},"metadata":{"a":[1,2.50,1e400]}}`))
	f.Add(409, []byte(`{"error":{"type":"AlreadyExistsException","message":"`+"\xc3\xa9"+`","code":409}}`))
	f.Add(500, []byte("<html>\n\x80\x80</html>"))
	f.Add(204, []byte(nil))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		r := Response{Status: status, Body: body}
		for _, text := range []string{r.String(), Excerpt(body), Truncate(string(body), 7)} {
			if utf8.Valid(body) && !utf8.ValidString(text) {
				t.Errorf("%q is not UTF-8", text)
			}
		}
		if len(Excerpt(body)) > maxExcerpt+len("…") {
			t.Errorf("the excerpt has %d bytes", len(Excerpt(body)))
		}
		if d := Difference(r, Response{Status: status, Body: body}); d != "" {
			t.Errorf("it differs from itself: %s", d)
		}
		_ = r.Field("metadata", "table-uuid")
	})
}

package generated

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
)

// post sends a request with a header such as "Cookie: a=1". The status and the body of the response must contain each wanted text.
func post(t *testing.T, api API, target, header, body string, want ...string) {
	t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequest("POST", target, strings.NewReader(body))
	if name, value, ok := strings.Cut(header, ": "); ok {
		r.Header.Set(name, value)
	}
	Handler(api, nil).ServeHTTP(w, r)
	for _, part := range want {
		if got := fmt.Sprintf("<%d> %s", w.Code, w.Body); !strings.Contains(got, part) {
			t.Errorf("%s %s %q: got %s, want %s", target, header, body, got, part)
		}
	}
}

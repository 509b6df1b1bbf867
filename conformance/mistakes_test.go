package conformance_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func TestUnauthorizedPrincipalLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/config" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, `{}`)
	}))
	defer server.Close()
	report, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: server.URL}, conformance.Options{Only: []string{"dropTable"}})
	if err != nil {
		t.Fatal(err)
	}
	if report.ExitCode() != conformance.ExitInconclusive || len(report.Leftovers) > 0 {
		t.Errorf("exit code %d, leftovers %q", report.ExitCode(), report.Leftovers)
	}
}

func TestMalformedURLErrorShowsExample(t *testing.T) {
	t.Parallel()
	for _, url := range []string{"127.0.0.1:8181", "http://user:secret/1@localhost"} {
		_, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: url}, conformance.Options{})
		if text := fmt.Sprint(err); !strings.Contains(text, "http://localhost:8181") || strings.Contains(text, "secret") {
			t.Errorf("RunCatalog(%s) = %v, want an example URL and no secret", url, err)
		}
	}
}

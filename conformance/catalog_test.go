package conformance_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

// A server that responds with the same JSON to everything fails, and no case panics on it. A server without operations
// does not pass.
func TestHeavyStubCatalogDoesNotPass(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]int{
		`{"namespace":1,"identifiers":[null,1],"next-page-token":{},"plan-id":"a/${b","metadata":{"format-version":2,` +
			`"location":"\"${","table-uuid":[],"current-schema-id":{},"schemas":[1,{"schema-id":{}}],"snapshots":[null]}}`: conformance.ExitFail,
		`{"defaults":{},"overrides":{},"endpoints":["GET /v1/config"]}`: conformance.ExitInconclusive,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, body)
		}))
		defer server.Close()
		report, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: server.URL}, conformance.Options{Keep: true, All: want == conformance.ExitFail})
		if err != nil {
			t.Fatal(err)
		}
		if report.ExitCode() != want || report.Grades()[0].Status == conformance.Pass {
			t.Errorf("%s: exit code %d, %v", body, report.ExitCode(), report.Grades())
		}
		for _, write := range []func(io.Writer) error{report.WriteText, report.WriteHTML, report.WriteMarkdown, report.WriteJUnit} {
			if text := string(written(t, write)); strings.Contains(text, "Idempotency-Key") || want == conformance.ExitFail && !strings.Contains(text, "/metadata/table-uuid") {
				t.Errorf("the report is about keys, or lacks a JSON pointer: %.2000s", text)
			}
		}
	}
}

// If the server refuses the preparation of all cases, the report names this cause once.
func TestCatalogRootCause(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, `{}`)
	}))
	defer server.Close()
	report, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: server.URL}, conformance.Options{Only: []string{"updateTable/assert-*"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, write := range []func(io.Writer) error{report.WriteShortText, report.WriteText} {
		text := string(written(t, write))
		if report.ExitCode() != conformance.ExitInconclusive || strings.Count(text, "Forbidden") != 1 || !strings.Contains(text, "--parent-namespace") {
			t.Errorf("exit code %d: %s", report.ExitCode(), text)
		}
	}
}

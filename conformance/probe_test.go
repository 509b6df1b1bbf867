package conformance_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

// A case is skipped if the server lacks its operation, or another operation that the case needs.
func TestMissingOperations(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/config":
			fmt.Fprint(w, `{"endpoints":["GET /v1/{prefix}/namespaces"]}`)
		case "/v1/namespaces":
			fmt.Fprint(w, `{}`)
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	report, err := conformance.Run(t.Context(), conformance.Target{URL: server.URL}, conformance.Options{
		All: true, Only: []string{"registerTable/replay", "cancelPlanning/replay", "dropView/replay"},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		if r.Status != conformance.Skipped || !strings.Contains(r.Finding, "does not advertise the operation") {
			t.Errorf("%s/%s is %s, want it skipped as not advertised: %s", r.Operation, r.Case, r.Status, r.Finding)
		}
	}
}

package conformance_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func runOnHandler(t *testing.T, handler http.HandlerFunc, only ...string) *conformance.Report {
	t.Helper()
	server := httptest.NewServer(handler)
	defer server.Close()
	target := conformance.Target{URL: server.URL, Token: "hidden-token", Header: http.Header{"X-Api-Key": {"hidden-header"}}}
	report, err := conformance.RunCatalog(t.Context(), target, conformance.Options{Only: only})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestReportHasNoSecrets(t *testing.T) {
	t.Parallel()
	report := runOnHandler(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/config":
			fmt.Fprint(w, `{"defaults":{"s3.secret-access-key":"hidden"}}`)
		case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/tables"):
			fmt.Fprint(w, `{"config":{"s3.session-token":"hidden`)
		case strings.HasSuffix(r.URL.Path, "/tables"):
			http.Error(w, "refused "+r.Header.Get("Authorization")+" "+r.Header.Get("X-Api-Key"), http.StatusBadRequest)
		}
	}, "getConfig/schema", "createTable/create", "listTables/empty")
	text := written(t, report.WriteJSON)
	for part, want := range map[string]bool{"hidden": false, "s3.secret-access-key": true, "s3.session-token": true, "refused Bearer": true} {
		if bytes.Contains(text, []byte(part)) != want {
			t.Errorf("the report contains %q: %t, want %t", part, !want, want)
		}
	}
}

// The server ignores namespaces, and accepts every request.
func TestCleanUpOnFaultyServer(t *testing.T) {
	t.Parallel()
	report := runOnHandler(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/orders") {
			t.Errorf("%s %s touches a table of the tester", r.Method, r.URL)
		}
		fmt.Fprint(w, `{"identifiers":[{"namespace":["sales"],"name":"orders"}]}`)
	}, "listTables/empty", "createNamespace/no-name")
	if len(report.Leftovers) != 1 || !strings.Contains(report.Leftovers[0], "without a name") {
		t.Errorf("leftovers: %q", report.Leftovers)
	}
}

package speccheck_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/speccheck"
	"github.com/onceberg/onceberg/spec"
)

func TestCheckRequest(t *testing.T) {
	t.Parallel()
	declared, err := speccheck.New(spec.Document())
	if err != nil {
		t.Fatal(err)
	}
	const table, asJSON = "/v1/namespaces/n/tables/t", "Content-Type: application/json"
	commit := func(requirement string) string { return `{"updates":[],"requirements":[` + requirement + `]}` }
	for _, test := range []struct{ method, target, header, body, want string }{
		{"GET", "/v1/namespaces?pageSize=1&pageToken=", "", "", ""},
		{"GET", "/v1/p/namespaces?pageSize=secret", "", "", "query pageSize"},
		{"GET", table + "?snapshots=secret", "", "", "query snapshots"},
		{"GET", table, "X-Iceberg-Access-Delegation: remote-signing,vended-credentials", "", ""},
		{"GET", table, "X-Iceberg-Access-Delegation: secret", "", "header X-Iceberg-Access-Delegation"},
		{"GET", table, asJSON, "{}", "body"},
		{"POST", table, asJSON, "", "body"},
		{"POST", table, "Content-Type: text/plain", commit(""), "Content-Type"},
		{"POST", table, asJSON, commit(`{"type":"assert-create"}`), ""},
		{"POST", table, asJSON, commit(`{"type":"assert-table-uuid"}`), "/requirements/0/uuid"},
		{"POST", table, asJSON, commit(`{"type":"secret"}`), "/requirements/0/type"},
	} {
		r := httptest.NewRequest(test.method, test.target, nil)
		if name, value, ok := strings.Cut(test.header, ": "); ok {
			r.Header.Set(name, value)
		}
		var places []string
		for _, v := range declared.CheckRequest(declared.FindOperation(r.Method, r.URL.Path), r.URL.Query(), r.Header, []byte(test.body)) {
			if places = append(places, v.Place); strings.Contains(v.Constraint, "secret") {
				t.Errorf("the constraint quotes a value: %s", v.Constraint)
			}
		}
		if got := strings.Join(places, ", "); got != test.want {
			t.Errorf("%q: violations at %q", test, got)
		}
	}
}

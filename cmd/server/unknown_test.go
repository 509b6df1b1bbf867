package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store/sqlstore"
)

const (
	smallTable          = `{"name":"t","schema":{"type":"struct","fields":[{"id":1,"name":"a","type":"int","required":false}]}}`
	unconditionalCommit = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`
)

// After a 401, Iceberg's Java client would delete the files of the applied commit.
func TestTokenExpiresBeforeRetry(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled", "--auth.type", "tokens", "--auth.tokens-file", writeFile(t, "tokens", tokenLine("valid", "ann")))
	p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["n"]}`, "Authorization", "Bearer valid")
	p.do(http.MethodPost, "/v1/namespaces/n/tables", smallTable, "Authorization", "Bearer valid")
	key := newKey(t)
	for i, want := range []int{401, 200, 500, 200} {
		token := []string{"expired", "valid"}[i%2]
		a := p.do(http.MethodPost, "/v1/namespaces/n/tables/t", unconditionalCommit, "Idempotency-Key", key, "Authorization", "Bearer "+token)
		if a.status != want || strings.Contains(a.text, "metadata") != (want == 200) ||
			want == 500 && !a.isServerError("CommitStateUnknownException", "an earlier attempt may have been applied") {
			t.Errorf("request %d: %d %s, want %d", i, a.status, a.text, want)
		}
	}
}

// In two-phase mode, the retry of a lost attempt must not change a new table of the same name.
func TestLostAttemptLeavesNewTableUnchanged(t *testing.T) {
	t.Parallel()
	dsn := "sqlite:" + filepath.Join(t.TempDir(), "records.db")
	p := start(t, "--idempotency.enabled", "--idempotency.sql.dsn", dsn)
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const table = "/v1/namespaces/n/tables/t"
	p.createNamespace("n", newKey(t))
	recreate := func() string {
		p.do(http.MethodDelete, table, "")
		p.do(http.MethodDelete, table+"2", "")
		p.do(http.MethodPost, "/v1/namespaces/n/tables", smallTable)
		return p.do(http.MethodGet, table, "").text
	}
	for _, r := range [][3]string{
		{http.MethodDelete, table, ""},
		{http.MethodPost, table, strings.Replace(unconditionalCommit, "[]", `[{"type":"assert-current-schema-id","current-schema-id":0}]`, 1)},
		{http.MethodPost, table, unconditionalCommit},
		{http.MethodPost, "/v1/tables/rename", `{"source":{"namespace":["n"],"name":"t"},"destination":{"namespace":["n"],"name":"t2"}}`},
	} {
		recreate()
		key := newKey(t)
		first := p.do(r[0], r[1], r[2], "Idempotency-Key", key)
		// This is the record after a crash between the change and the outcome.
		_, err := db.Exec(`UPDATE iceberg_idempotency_key_meta SET lease_expires_at = 0, http_status = NULL,
			response_headers = NULL, response_encoding = NULL, response_summary = NULL, finalized_at = NULL`)
		if err != nil || first.status >= 300 {
			t.Fatalf("setup: got error %v and first response %s, want success", err, first.text)
		}
		before := recreate()
		retry := p.do(r[0], r[1], r[2], "Idempotency-Key", key)
		if !retry.isServerError("CommitStateUnknownException", "was lost") || p.do(http.MethodGet, table, "").text != before {
			t.Errorf("%s %s: retry returned %d %s, want CommitStateUnknownException and the new table unchanged",
				r[0], r[1], retry.status, retry.text)
		}
	}
}

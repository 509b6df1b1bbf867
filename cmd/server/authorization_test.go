package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// reload sends SIGHUP and waits for a message in the log. The signal reaches all servers in
// this process, so tests that call it must not run in parallel.
func (p *process) reload(message string) {
	p.t.Helper()
	before := len(p.stderr.String())
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		p.t.Fatal(err)
	}
	testkit.Wait(p.t, message+" in the log", func() bool { return strings.Contains(p.stderr.String()[before:], message) })
}

// Messages in the log after SIGHUP.
const (
	reloaded    = "reloaded the files"
	notReloaded = "could not be reloaded"
)

// overwrite replaces the content of a file.
func overwrite(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// authzServer is a server with access rules and two tables. Alice and bob have full access to both,
// dave has limited access to the first, and carol has none.
type authzServer struct {
	*process
	rules, database string
}

const (
	testRules = `rules:
  - {principal: alice, actions: ["*"], namespace: "**"}
  - {principal: bob, actions: ["*"], namespace: ns}
  - {principal: dave, actions: [read, write], namespace: ns, name: t1}
`
	idSchema    = `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","required":false,"type":"long"}]}`
	sqlStore    = "--idempotency.store-type=sql"
	memoryStore = "--idempotency.store-type=in-memory"
)

// startWithRules starts an authzServer with additional arguments.
func startWithRules(t *testing.T, args ...string) authzServer {
	t.Helper()
	o := authzServer{rules: writeFile(t, "rules.yaml", testRules), database: "sqlite:" + filepath.Join(t.TempDir(), "catalog.db")}
	var tokens strings.Builder
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		tokens.WriteString(tokenLine("token-of-"+name, name))
	}
	o.process = start(t, append(args, "--idempotency.enabled", "--auth.type=tokens", "--auth.tokens-file", writeFile(t, "tokens", tokens.String()),
		"--auth.rules-file", o.rules, "--catalog.dsn", o.database, "--catalog.io=s3.secret-access-key=s3cr3t")...)
	for _, c := range []struct{ path, body string }{
		{"/v1/namespaces", `{"namespace":["ns"]}`},
		{"/v1/namespaces/ns/tables", `{"name":"t1","schema":` + idSchema + `}`},
		{"/v1/namespaces/ns/tables", `{"name":"t2","schema":` + idSchema + `}`},
	} {
		if a := o.doAs("alice", http.MethodPost, c.path, c.body); a.status != 200 {
			t.Fatalf("POST %s returned %d %s, want 200", c.path, a.status, a.text)
		}
	}
	return o
}

// doAs sends a request with a principal's token.
func (o authzServer) doAs(principal, method, path, body string, headers ...string) httpResponse {
	o.t.Helper()
	return o.do(method, path, body, append(headers, "Authorization", "Bearer token-of-"+principal)...)
}

// records returns the content of the records table.
func (o authzServer) records() string {
	o.t.Helper()
	db, err := sqlstore.OpenDB(o.t.Context(), o.database, sqlstore.Options{})
	if err != nil {
		o.t.Fatal(err)
	}
	defer db.Close()
	var rows []map[string]any
	if err := db.NewRaw("SELECT * FROM iceberg_idempotency_key_meta ORDER BY idempotency_key").Scan(o.t.Context(), &rows); err != nil {
		o.t.Fatal(err)
	}
	var text strings.Builder
	for _, row := range rows {
		for column, value := range row {
			if rawValue, isBytes := value.([]byte); isBytes {
				row[column] = string(rawValue)
			}
		}
		fmt.Fprintln(&text, row)
	}
	return text.String()
}

// TestKeyOfAnotherPrincipal checks that another principal sees no part of the stored response, and
// that the record contains no secrets.
func TestKeyOfAnotherPrincipal(t *testing.T) {
	t.Parallel()
	o, key := startWithRules(t, sqlStore), newKey(t)
	create := func(principal string) httpResponse {
		return o.doAs(principal, http.MethodPost, "/v1/namespaces/ns/tables", `{"name":"new","schema":`+idSchema+`}`,
			"Idempotency-Key", key, "X-Iceberg-Access-Delegation", "vended-credentials")
	}
	first := create("alice")
	location, _ := first.body["metadata-location"].(string)
	if first.status != 200 || location == "" {
		t.Fatalf("first request returned %d %s, want 200 with a metadata location", first.status, first.text)
	}
	before := o.records()
	for principal, want := range map[string]string{"bob": "422 IdempotencyKeyReusedException", "carol": "403 ForbiddenException"} {
		a := create(principal)
		if got := fmt.Sprint(a.status, " ", a.errorType()); got != want || strings.Contains(a.text, location) || a.header.Get("Idempotency-Replayed") != "" {
			t.Errorf("request by %s returned %d %v %s, want %s and no replay", principal, a.status, a.header, a.text, want)
		}
	}
	if again := create("alice"); again.text != first.text || again.header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("alice's retry returned %d %s, want a replay of her first response", again.status, again.text)
	}
	after := o.records()
	if after != before || !strings.Contains(after, key) {
		t.Errorf("the record changed from\n%s\nto\n%s", before, after)
	}
	for _, secret := range []string{"token-of-alice", "s3cr3t", "alice"} {
		if strings.Contains(after, secret) {
			t.Errorf("%s is in the record: %s", secret, after)
		}
	}
}

// TestRetryAfterPermissionRevoked checks that a retry gets 403 instead of the stored response after a permission is
// revoked, and is replayed again once the permission is restored.
func TestRetryAfterPermissionRevoked(t *testing.T) {
	for name, args := range map[string][]string{"in-memory": {memoryStore}, "sql": {sqlStore}} {
		t.Run(name, func(t *testing.T) {
			o, key := startWithRules(t, args...), newKey(t)
			drop := func(status int, replayed string) {
				t.Helper()
				a := o.doAs("alice", http.MethodDelete, "/v1/namespaces/ns/tables/t1", "", "Idempotency-Key", key)
				if a.status != status || a.header.Get("Idempotency-Replayed") != replayed {
					t.Errorf("request returned %d %v %s, want %d with Idempotency-Replayed %q", a.status, a.header, a.text, status, replayed)
				}
				if status == 403 && (a.errorType() != "ForbiddenException" || !strings.Contains(a.text, "Not authorized to drop table ns.t1")) {
					t.Errorf("403 body = %s, want ForbiddenException for dropping ns.t1", a.text)
				}
			}
			drop(204, "")
			before := o.records()
			overwrite(t, o.rules, strings.Replace(testRules, `["*"], namespace: "**"`, `[list, read, write, create], namespace: "**"`, 1))
			o.reload(reloaded)
			drop(403, "")
			drop(403, "")
			overwrite(t, o.rules, "rules:\n  - {principal: alice, actions: ")
			o.reload(notReloaded)
			drop(403, "")
			if after := o.records(); after != before || name == "sql" && !strings.Contains(after, key) {
				t.Errorf("the record changed from\n%s\nto\n%s", before, after)
			}
			overwrite(t, o.rules, testRules)
			o.reload(reloaded)
			drop(204, "true")
			if err := os.Remove(o.rules); err != nil {
				t.Fatal(err)
			}
			o.reload(notReloaded)
			drop(204, "true")
		})
	}
}

// TestTransactionWithoutPermission checks that a missing right on one table refuses the whole
// transaction and does not use the key.
func TestTransactionWithoutPermission(t *testing.T) {
	t.Parallel()
	o, key := startWithRules(t, sqlStore), newKey(t)
	change := func(name string) string {
		return `{"identifier":{"namespace":["ns"],"name":"` + name + `"},"requirements":[],` +
			`"updates":[{"action":"set-properties","updates":{"by":"dave"}}]}`
	}
	commit := func(changes ...string) httpResponse {
		return o.doAs("dave", http.MethodPost, "/v1/transactions/commit", `{"table-changes":[`+strings.Join(changes, ",")+`]}`, "Idempotency-Key", key)
	}
	load := func() string { return o.doAs("dave", http.MethodGet, "/v1/namespaces/ns/tables/t1", "").text }
	before, records := load(), o.records()
	for _, other := range []string{"t2", "missing"} {
		a := commit(change("t1"), change(other))
		if a.status != 403 || a.errorType() != "ForbiddenException" || !strings.Contains(a.text, "write table ns."+other) {
			t.Errorf("transaction returned %d %s, want 403 ForbiddenException for ns.%s", a.status, a.text, other)
		}
	}
	if after := load(); after != before || o.records() != records {
		t.Errorf("t1 changed from\n%s\nto\n%s", before, after)
	}
	if a := commit(change("t1")); a.status != 204 || a.header.Get("Idempotency-Replayed") != "" || load() == before {
		t.Errorf("authorized transaction returned %d %s, want 204, no replay and a changed table", a.status, a.text)
	}
}

// An operator cannot act on the guard's advice for authors of Config.Authorize.
func TestSeparatorCausesNoWarning(t *testing.T) {
	t.Parallel()
	p := start(t, "--catalog.namespace-separator=%2E")
	if status, body := testkit.Call(t, "GET", p.url+"/v1/config", ""); !strings.Contains(body, "%2E") {
		t.Fatalf("GET /v1/config returned %d %s, want the configured separator", status, body)
	}
	if log := p.stderr.String(); strings.Contains(log, "NamespaceLevels") {
		t.Errorf("the log has an unexpected warning about NamespaceLevels:\n%s", log)
	}
}

// TestPermissions checks rules with a custom namespace separator, and that a denial doesn't reveal
// whether a table exists.
func TestPermissions(t *testing.T) {
	t.Parallel()
	o := startWithRules(t, "--catalog.namespace-separator=%2E")
	for _, c := range []struct {
		principal, method, path, body string
		status                        int
	}{
		{"alice", "POST", "/v1/namespaces", `{"namespace":["ns","below"]}`, 200},
		{"bob", "GET", "/v1/namespaces/ns", "", 200},
		{"bob", "GET", "/v1/namespaces/ns%2Ebelow", "", 403},
		{"bob", "GET", "/v1/namespaces/ns%1Fbelow", "", 403},
		{"bob", "GET", "/v1/namespaces?parent=ns", "", 200},
		{"bob", "GET", "/v1/namespaces?parent=ns.below", "", 403},
		{"bob", "GET", "/v1/namespaces", "", 403},
		{"bob", "POST", "/v1/tables/rename", `{"source":{"namespace":["ns"],"name":"t2"},"destination":{"namespace":["ns","below"],"name":"t2"}}`, 403},
		{"bob", "POST", "/v1/tables/rename", `{"source":{"namespace":["other"],"name":"t2"},"destination":{"namespace":["ns"],"name":"t3"}}`, 403},
		{"bob", "POST", "/v1/tables/rename", `{"source":{"namespace":["ns"],"name":"t2"},"destination":{"namespace":["ns"],"name":"t3"}}`, 204},
		{"dave", "GET", "/v1/namespaces/ns/tables/t1", "", 200},
		{"dave", "GET", "/v1/namespaces/ns/tables/missing", "", 403},
		{"dave", "GET", "/v1/namespaces/ns/tables/t3", "", 403},
		{"dave", "HEAD", "/v1/namespaces/ns/tables/t3", "", 403},
		{"dave", "GET", "/v1/namespaces/ns/tables", "", 403},
		{"dave", "GET", "/v1/namespaces/ns/views/t1", "", 404},
		{"carol", "GET", "/v1/config", "", 200},
		{"carol", "GET", "/v1/namespaces", "", 403},
		{"carol", "POST", "/v1/namespaces", `{"namespace":`, 400},
		{"carol", "POST", "/v1/namespaces", `{"name` + "\u017f" + `pace":["x"],"namespace":["y"]}`, 403},
		{"nobody", "GET", "/v1/config", "", 401},
	} {
		if a := o.doAs(c.principal, c.method, c.path, c.body); a.status != c.status {
			t.Errorf("%s: %s %s returned %d %s, want %d", c.principal, c.method, c.path, a.status, a.text, c.status)
		}
	}
}

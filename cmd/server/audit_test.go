package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/authtest"
	"github.com/onceberg/onceberg/internal/wait"
)

// expectAudit stops a server that logs JSON and compares its audit lines, ignoring the first skip.
// Order doesn't matter, because the next request may start before a line is written.
func (p *process) expectAudit(skip int, want ...string) {
	p.t.Helper()
	p.stop()
	var got []string
	for text := range strings.Lines(p.stderr.String()) {
		var l struct {
			Msg, Principal, Operation, Result, Credentials, Reason string
			Objects, Options, Groups                               []string
			Status                                                 int
			Replayed                                               bool
		}
		if err := json.Unmarshal([]byte(text), &l); err != nil || strings.Contains(text, "s3cr3t") || strings.Contains(text, "token-of") {
			p.t.Fatalf("audit line is not valid JSON or contains a secret: %s", text)
		}
		if l.Msg == "audit" {
			if l.Status == 403 && l.Reason == "" {
				p.t.Errorf("audit line for a 403 has no reason: %s", text)
			}
			line := fmt.Sprintln(l.Principal, l.Operation, l.Objects, l.Result, l.Status, l.Replayed, l.Credentials+strings.Join(append(l.Options, l.Groups...), " "))
			got = append(got, strings.TrimSpace(line))
		}
	}
	got = got[min(skip, len(got)):]
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		p.t.Errorf("audit lines:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestAuditLines(t *testing.T) {
	t.Parallel()
	const (
		tables = "/v1/namespaces/ns/tables"
		commit = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"password":"s3cr3t"}}]}`
		rename = `{"source":{"namespace":["ns"],"name":"t2"},"destination":{"namespace":["ns"],"name":"t.3"}}`
		// The first change's requirement fails on a resend.
		alterAndAppend = `{"table-changes":[
			{"identifier":{"namespace":["ns"],"name":"t1"},"requirements":[{"type":"assert-current-schema-id","current-schema-id":0}],"updates":[
				{"action":"add-schema","schema":{"type":"struct","fields":[{"id":2,"name":"b","required":false,"type":"long"}]}},
				{"action":"set-current-schema","schema-id":-1}]},
			{"identifier":{"namespace":["ns"],"name":"t2"},"requirements":[],"updates":[
				{"action":"add-snapshot","snapshot":{"snapshot-id":1,"sequence-number":1,"timestamp-ms":1,
					"manifest-list":"file:/none/1.avro","summary":{"operation":"append"}}}]}]}`
	)
	transaction := func(names ...string) string {
		var changes []string
		for _, name := range names {
			changes = append(changes, `{"identifier":{"namespace":["ns"],"name":"`+name+`"},`+commit[1:])
		}
		return `{"table-changes":[` + strings.Join(changes, ",") + `]}`
	}
	many := slices.Repeat([]string{"t2"}, 300)
	for _, store := range []string{sqlStore, memoryStore} {
		p, key := startWithRules(t, store, "--log.format=json", "--log.level=error"), []string{"Idempotency-Key", newKey(t)}
		var want []string
		send := func(line, principal, method, path, body string, headers ...string) httpResponse {
			if line != "" {
				want = append(want, line)
			}
			return p.doAs(principal, method, path, body, headers...)
		}
		expectUnknown := func(message string, a httpResponse) {
			if !a.isServerError("CommitStateUnknownException", message) {
				t.Errorf("got %d %s; want an unknown outcome with %q", a.status, a.text, message)
			}
		}
		send("", "bob", "GET", tables+"/t1", "")
		send("", "bob", "GET", tables+"/none", "")
		send("", "bob", "POST", tables+"/t1/plan", "{}")
		send("bob updateTable [ns.t1] success 200 false", "bob", "POST", tables+"/t1", commit, key...)
		send("bob updateTable [ns.t1] success 200 true", "bob", "POST", tables+"/t1", commit, key...)
		expectUnknown("an earlier attempt may have been applied", send("updateTable [ns.t1] refused 500 false", "nobody", "POST", tables+"/t1", commit, key...))
		send("bob updateTable [ns.t1] failed 409 false", "bob", "POST", tables+"/t1", `{"requirements":[{"type":"assert-current-schema-id","current-schema-id":7}],"updates":[]}`)
		send("loadTable [a.b.`c+d`] refused 401 false", "nobody", "GET", "/v1/namespaces/a%1Fb/tables/c+d", "")
		send("getConfig [] refused 401 false", "nobody", "GET", "/v1/config", "")
		send("carol listNamespaces [ns] refused 403 false", "carol", "GET", "/v1/namespaces?parent=ns", "")
		send("bob commitTransaction [ns.t1 ns.t2] success 204 false", "bob", "POST", "/v1/transactions/commit", transaction("t1", "t2"))
		for range 2 {
			send("bob commitTransaction [ns.t1 ns.t2] success 204 false", "bob", "POST", "/v1/transactions/commit", alterAndAppend)
		}
		send("dave commitTransaction [ns."+strings.Join(many, " ns.")+"] refused 403 false", "dave", "POST", "/v1/transactions/commit", transaction(many...))
		send("commitTransaction [ns.t1 ns.t2] refused 401 false", "nobody", "POST", "/v1/transactions/commit", transaction("t1", "t2"),
			"X-Client-Version", "Apache Iceberg 1.10.0")
		send("renameTable [ns.t2 ns.`t.3`] refused 401 false", "nobody", "POST", "/v1/tables/rename", rename)
		send("carol renameTable [ns.t2 ns.`t.3`] refused 403 false", "carol", "POST", "/v1/tables/rename", rename)
		send("bob renameTable [ns.t2 ns.`t.3`] success 204 false", "bob", "POST", "/v1/tables/rename", rename)
		send("bob createTable [ns.s] success 200 false stage-create", "bob", "POST", tables, `{"name":"s","stage-create":true,"schema":`+idSchema+`}`)
		send("bob createTable [ns] failed 400 false", "bob", "POST", tables, `{"name":`)
		key = []string{"Idempotency-Key", newKey(t)}
		send("carol dropTable [ns.`t.3`] refused 403 false purge", "carol", "DELETE", tables+"/t.3?purgeRequested=true", "")
		send("bob dropTable [ns.`t.3`] success 204 false purge", "bob", "DELETE", tables+"/t.3?purgeRequested=True", "", key...)
		send("bob dropTable [ns.`t.3`] success 204 true purge", "bob", "DELETE", tables+"/t.3?purgeRequested=True", "", key...)
		send("bob dropView [ns.v] failed 404 false", "bob", "DELETE", "/v1/namespaces/ns/views/v", "")
		file, _ := p.doAs("bob", "GET", tables+"/t1", "").body["metadata-location"].(string)
		overwrite(t, strings.TrimPrefix(file, "file://"), "damaged")
		expectUnknown("Internal server error", send("bob updateTable [ns.t1] unknown 500 false", "bob", "POST", tables+"/t1", commit))
		p.expectAudit(3, want...)
	}
}

func TestTokenRequestsAreAudited(t *testing.T) {
	t.Parallel()
	p := start(t, "--log.format=json", "--auth.type=tokens", "--auth.clients-file", writeFile(t, "clients", "etl "+tokenLine("s3cr3t", "ann")),
		"--auth.token-key-file", writeFile(t, "key", strings.Repeat("k", 32)))
	for _, client := range []string{"etl&client_secret=s3cr3t", "etl&client_secret=s3cr3t2", "s3cr3t&client_secret=etl"} {
		p.requestToken("grant_type=client_credentials&client_id=" + client)
	}
	p.expectAudit(0, "ann getToken [etl] success 200 false token", "getToken [etl] refused 401 false", "getToken [] refused 401 false")
}

func TestAuditLineInTextFormat(t *testing.T) {
	t.Parallel()
	for flag, lines := range map[string]int{"--log.audit=true": 1, "--log.audit=false": 0} {
		p := start(t, flag, "--log.level=error")
		p.createNamespace(`a\"\n\u001b\u2028`, "")
		p.stop()
		const want = "objects=\"[`a\\\"\\n\\x1b\\u2028`]\" result=success"
		if log := p.stderr.String(); strings.Count(log, "msg=audit") != lines || strings.Count(log, want) != lines {
			t.Errorf("with %s, want %d audit lines containing %q; log:\n%s", flag, lines, want, log)
		}
	}
}

// slowRefusalLog blocks on the audit line of a rejected request for longer than the server waits
// for that request's body.
type slowRefusalLog struct{ t *testing.T }

func (l slowRefusalLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "result=refused") {
		return len(line), wait.For(l.t.Context(), 1500*time.Millisecond)
	}
	return len(line), nil
}

func TestConnectionWorksAfterSlowAuditLine(t *testing.T) {
	t.Parallel()
	p := startWith(t, generousTiming(), slowRefusalLog{t}, "--auth.type=tokens", "--auth.tokens-file", writeFile(t, "tokens", tokenLine("token", "ann")))
	p.client = &http.Client{Transport: new(http.Transport)} // the usual transport would send an empty body in chunks
	defer p.client.CloseIdleConnections()
	for i, body := range []string{"", `{"namespace":["a"]}`} {
		refused := p.do("POST", "/v1/namespaces", body)
		if next := p.do("POST", "/v1/namespaces", fmt.Sprintf(`{"namespace":["%d"]}`, i), "Authorization", "Bearer token"); refused.status != 401 || next.status != 200 {
			t.Errorf("request with body %[2]q returned %[1]d and the next returned %[3]d %[4]s, want 401 and 200",
				refused.status, body, next.status, next.text)
		}
	}
}

// Each request has the groups of its own token, also a replay, and also when the handler checks permission on a file.
func TestGroupsComeFromEachRequestsToken(t *testing.T) {
	t.Parallel()
	issuer := authtest.NewIssuer(t)
	p := start(t, "--log.format=json", "--idempotency.enabled", "--auth.type=oidc", "--auth.oidc.issuer", issuer.URL, "--auth.oidc.audiences=a,b",
		"--auth.rules-file", writeFile(t, "rules", `rules: [{group: all, actions: ["*"], namespace: ns}, {group: new, actions: [create], namespace: ns}]`))
	post := func(group, key, path, body string) httpResponse {
		token := issuer.Token(map[string]any{"iss": issuer.URL, "aud": "b", "sub": "ann", "groups": group, "exp": time.Now().Add(time.Hour).Unix()})
		return p.do("POST", "/v1/namespaces"+path, body, "Idempotency-Key", key, "Authorization", "Bearer "+token)
	}
	key := newKey(t)
	for _, group := range []string{"all", "other", "new"} {
		post(group, key, "", `{"namespace":["ns"]}`)
	}
	file := post("all", newKey(t), "/ns/tables", `{"name":"t","schema":`+idSchema+`}`).body["metadata-location"]
	for _, group := range []string{"new", "all"} {
		post(group, newKey(t), "/ns/register", fmt.Sprintf(`{"name":"u","metadata-location":%q}`, file))
	}
	p.expectAudit(0,
		"ann createNamespace [ns] success 200 false all", "ann createNamespace [ns] refused 403 false other",
		"ann createNamespace [ns] success 200 true new", "ann createTable [ns.t] success 200 false all",
		"ann registerTable [ns.u] refused 403 false new", "ann registerTable [ns.u] success 200 false all")
}

//go:build interop

package interop_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// failover is what happens between a commit's lost response and its resend. The resend reaches the
// other node, unless the first one restarts.
type failover struct {
	name                       string
	restarts, expires, renames bool
	hasSecret                  bool // DuckDB can renew its token
}

var failovers = []failover{
	{name: "expired-token", expires: true},
	{name: "expired-token-with-secret", expires: true, hasSecret: true},
	{name: "rename", renames: true},
	{name: "restart", restarts: true},
	{name: "restart-and-expired-token", restarts: true, expires: true},
	{name: "restart-and-rename", restarts: true, renames: true},
}

// dataCommits returns the statements whose files DuckDB deletes if their resend is rejected.
func dataCommits() []statement {
	isHarmless := func(s statement) bool { return duckDBOutcomes[withoutKeys].of(s.kind) != unreadable }
	commits := slices.DeleteFunc(slices.Clone(statements), isHarmless)
	withTwoTables := slices.Concat(withTable, []string{"COPY TABLE"})
	return append(commits, statement{"TRANSACTION", false, withTwoTables, "t: [[1, 10], [2, 20], [3, 30]], u: [[2, 20]]"})
}

// cluster is a set of nodes that share a PostgreSQL database and an identity provider.
type cluster struct {
	args     []string
	provider *provider
	other    string // the URL of a node that never gets a first attempt
	admin    string // the URL of a proxy to that node, which adds a valid token
}

// testFailovers runs each data commit with each failover. DuckDB sends no key, so the node that
// gets the resend must recognize the commit from the database alone.
func testFailovers(t *testing.T, duckDB *session) {
	interop.SkipIfShort(t)
	c := cluster{provider: newProvider(t, nil)}
	c.args = prepareOnceberg(t, interop.Run{Dir: t.TempDir(), Settings: c.provider.settings()}, testdb.Postgres(t).Database(t))
	c.other, _ = c.startNode(t)
	c.admin = testkit.Intercept(t, c.other, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		r.Header.Set("Authorization", "Bearer "+c.token(time.Hour))
		next.ServeHTTP(w, r)
	})
	for i, f := range failovers {
		for j, s := range dataCommits() {
			t.Run(f.name+"/"+s.kind, func(t *testing.T) { c.testFailover(t, duckDB, f, s, fmt.Sprintf("case%d_%d", i, j)) })
		}
	}
}

func (c cluster) testFailover(t *testing.T, duckDB *session, f failover, s statement, namespace string) {
	for _, kind := range s.after {
		if result, err := duckDB.run(c.admin, kind, namespace, ""); err != nil || result.Error != "" {
			t.Fatalf("%s without a fault: %v %s", kind, err, result.Error)
		}
	}
	// Waiting for a token to expire would depend on machine speed. Instead, the token has expired
	// already, and only the first node allows enough clock skew to accept it.
	first, process := c.startNode(t, "--auth.oidc.clock-skew=PT1H")
	token := c.token(time.Hour)
	if f.expires {
		token = c.token(-10 * time.Minute)
	}
	login := "TOKEN '" + token + "'"
	if f.hasSecret {
		login = fmt.Sprintf("CLIENT_ID '%s', CLIENT_SECRET 'secret', OAUTH2_SERVER_URI '%s'", namespace, c.serveTokens(t, token))
	}

	path := newLossyPath(t, first, false)
	lost, resume := make(chan []byte, 1), make(chan struct{})
	path.loseNextResponse(changesCatalog, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		lost <- faultproxy.ReadBody(r)
		waitUntilClosed(t, resume)
		faultproxy.DropRequest(w, r, next)
	})
	var written statementResult
	finished := make(chan error, 1)
	request := map[string]string{"url": path.url, "login": login, "kind": s.kind, "namespace": namespace, "table": ""}
	go func() { finished <- duckDB.exchange(request, &written) }()
	var commit []byte
	select {
	case commit = <-lost:
	case err := <-finished:
		t.Fatalf("the catalog applied no change: %v %s", err, written.Error)
	}

	second := c.other
	if f.restarts {
		if err := process.Kill(); err != nil {
			t.Error(err)
		}
		second, _ = c.startNode(t)
	}
	if f.expires {
		interop.WaitForExpiry(t, second, "Bearer "+token) // confirms that this node rejects the token
	}
	if f.renames {
		const rename = `{"source": {"namespace": [%[1]q], "name": "t"}, "destination": {"namespace": [%[1]q], "name": "renamed"}}`
		testkit.CallOK(t, http.MethodPost, c.admin+"/v1/tables/rename", fmt.Sprintf(rename, namespace))
		s.state = strings.Replace(s.state, "t:", "renamed:", 1)
	}
	var isResent atomic.Bool
	path.network.SetFault(func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		isSameCommit := bytes.Equal(faultproxy.ReadBody(r), commit)
		if isSameCommit && r.Header.Get("Authorization") == "Bearer "+token && r.Header.Get("Idempotency-Key") == "" {
			isResent.Store(true)
		}
		next.URL = second
		next.ServeHTTP(w, r)
	})
	close(resume)

	if err := <-finished; err != nil {
		t.Fatal(err)
	}
	if !isResent.Load() {
		t.Errorf("DuckDB did not resend the commit with the same token and no key: %s", written.Error)
	}
	got, detail, err := duckDB.judge(t.Context(), s, written, c.admin, namespace)
	if err != nil || got != succeeds {
		t.Errorf("got %q and error %v, want %q: %s", got, err, succeeds, detail)
	}
}

func (c cluster) startNode(t *testing.T, settings ...string) (url string, process *testproc.Process) {
	return testproc.Serve(t, interop.ServerCommand(t, buildServer(t), slices.Concat(c.args, settings)...))
}

func (c cluster) token(lifetime time.Duration) string {
	return c.provider.token(principal{name: "alice"}, lifetime)
}

// serveTokens returns the URL of a token endpoint that issues first, and after that valid tokens.
func (c cluster) serveTokens(t *testing.T, first string) string {
	var logins atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		token := first
		if logins.Add(1) > 1 {
			token = c.token(time.Hour)
		}
		fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": 3600}`, token)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

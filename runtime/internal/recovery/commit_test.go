package recovery_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

const (
	ownerCommit = `{"requirements":[{"type":"assert-table-uuid","uuid":"a"}],
		"updates":[{"action":"set-properties","updates":{"owner":"alice"}}]}`
	stagedTableCommit = `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"a"}]}`
	secondTable       = "/namespaces/n/tables/u"
)

// transactionWith returns a transaction that applies commit to n.t, and change to another table.
func transactionWith(namespace, name, change string) string {
	return fmt.Sprintf(`{"table-changes":[{"identifier":{"namespace":["n"],"name":"t"},%s,
		{"identifier":{"namespace":[%q],"name":%q},%s]}`, commit[1:], namespace, name, change[1:])
}

func TestFailedCommitIsLookedUpInTable(t *testing.T) {
	for name, test := range map[string]struct {
		status, head, loadStatus int
		want                     string
	}{
		"applied before an error":       {500, 2, 0, "commit-in-effect"},
		"in conflict with itself":       {409, 2, 0, "commit-in-effect"},
		"in conflict with a rival":      {409, 3, 0, "commit-superseded"},
		"not applied":                   {500, 1, 0, "no-refusal"},
		"refused by an unchanged table": {409, 1, 0, "true-conflict"},
		"the load fails":                {409, 2, 500, "table-unreadable"},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAt("a", test.head)
			c.status = test.loadStatus
			got := c.receive("updateTable", commit).CheckCommit(recovery.Attempt{Status: test.status}, false)
			equal(t, "reason", got.Reason, test.want)
			if got.Action == verdict.Succeed {
				wantSuccess(t, got.Success, c.tables[table])
			}
		})
	}
}

func TestResentTransactionIsLookedUpInEveryTable(t *testing.T) {
	transaction := transactionWith("n", "u", commit)
	withCatalog(t, "both tables contain it", func(t *testing.T, c *catalog) {
		c.tables = map[string]string{table: tableAt("a", 2), secondTable: tableAt("a", 2)}
		got := c.receive("commitTransaction", transaction).CheckCommit(recovery.Attempt{Status: 409}, false)
		if got.Success == nil || got.Success.Status != 204 {
			t.Errorf("success = %+v, want a 204", got.Success)
		}
	})
	withCatalog(t, "the handler rejects it but one table contains it", func(t *testing.T, c *catalog) {
		c.tables[secondTable] = tableAt("a", 2)
		rejection := recovery.Attempt{Status: 400, IsMarkedNotApplied: true}
		got := c.receive("commitTransaction", transaction).CheckCommit(rejection, false)
		equal(t, "action", got.Action, verdict.StateUnknown)
	})
	for _, status := range []int{401, 500} {
		name := fmt.Sprintf("one load returns %d and the other table was renamed", status)
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			routes := http.NewServeMux()
			routes.Handle("/v1/p"+table, &catalog{t: t, status: status})
			routes.Handle("/", c)
			r := c.receiveKeyless(duckDB, "commitTransaction", transaction)
			r.Position.Entry.Server = routes
			equal(t, "action", r.CheckCommit(recovery.Attempt{Status: 404}, false).Action, verdict.TryLater)
		})
	}
}

func TestStagedTableDoesNotProveCreation(t *testing.T) {
	withCatalog(t, "the load has no metadata location", func(t *testing.T, c *catalog) {
		c.tables[table] = strings.Replace(tableAt("a", 1), `"a-1.json"`, "null", 1)
		got := c.receive("updateTable", stagedTableCommit).CheckCommit(recovery.Attempt{Status: 500}, true)
		equal(t, "action", got.Action, verdict.Keep)
	})
}

func TestConflictIsWithheldOnlyIfTokenMayHaveExpired(t *testing.T) {
	for name, test := range map[string]struct {
		authorization string
		loadStatus    int
		want          verdict.Action
	}{
		"an expired token":       {authorization: "Bearer alice", loadStatus: 401, want: verdict.TryLater},
		"a write-only caller":    {authorization: "Bearer alice", loadStatus: 403, want: verdict.Keep},
		"a server without loads": {authorization: "Bearer alice", loadStatus: 405, want: verdict.Keep},
		"a signed request":       {authorization: "AWS4-HMAC-SHA256 alice", loadStatus: 401, want: verdict.Keep},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.status = test.loadStatus
			r := c.receiveKeyless(duckDB, "updateTable", commit)
			r.HTTP.Header.Set("Authorization", test.authorization)
			equal(t, "action", r.CheckCommit(recovery.Attempt{Status: 409}, false).Action, test.want)
		})
	}
}

func TestRejectedCallersCommitIsNotLookedUp(t *testing.T) {
	for name, hasKey := range map[string]bool{"with a new key": true, "without a key": false} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receive("updateTable", commit)
			r.HasKey = hasKey
			r.Position.Entry.Server = forbidLoads(t)
			got := r.CheckCommit(recovery.Attempt{Status: 403, IsRefusalOfCaller: true}, hasKey)
			equal(t, "action", got.Action, verdict.Keep)
		})
	}
}

func forbidLoads(t *testing.T) http.Handler {
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("got a subrequest for %s, want none", r.URL)
	})
}

func TestConfirmConflictSkipsLoad(t *testing.T) {
	for name, prepare := range map[string]func(*recovery.Recovery){
		"an operation without a rule": func(r *recovery.Recovery) { r.Rule = nil },
		"an invalid body":             func(r *recovery.Recovery) { r.Body = []byte("{") },
		"the load would use up quota": func(r *recovery.Recovery) { r.Position.IsInnerDirect = false },
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receive("updateTable", commit)
			r.Position.Entry.Server = forbidLoads(t)
			r.Position.Inner = r.Position.Entry
			r.Position.IsInnerDirect = true
			prepare(r)
			r.Subrequests.Position = r.Position
			r.ConfirmConflict()
		})
	}
}

func TestStaleLoadDoesNotConfirmConflict(t *testing.T) {
	withCatalog(t, "without the parent snapshot", func(t *testing.T, c *catalog) {
		c.tables[table] = `{"metadata":{"format-version":2,"table-uuid":"a","last-sequence-number":0,"last-updated-ms":1},"metadata-location":"0.json"}`
		got := c.receive("updateTable", commit).CheckCommit(recovery.Attempt{Status: 409}, false)
		equal(t, "reason", got.Reason, "table-behind")
	})
}

func TestConfirmConflictTrustsOnlyConcurrentCommit(t *testing.T) {
	// The load within the request may show the request's own commit, which is then rolled back.
	for head, want := range map[int]string{3: "commit-superseded", 2: "table-unreadable"} {
		withCatalog(t, want, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAt("a", head)
			r := c.receive("updateTable", commit)
			r.Position.Inner = r.Position.Entry
			r.Position.IsInnerDirect = true
			r.Subrequests.Position = r.Position
			r.ConfirmConflict()
			c.status = 500
			equal(t, "reason", r.CheckCommit(recovery.Attempt{Status: 409}, false).Reason, want)
		})
	}
}

func TestShowsSuccessDetectsRollback(t *testing.T) {
	for operation, body := range map[string]string{"updateTable": commit, "createTable": `{"name":"t"}`} {
		withCatalog(t, operation, func(t *testing.T, c *catalog) {
			reported := recovery.Attempt{Status: 200, Succeeded: true, Body: []byte(tableAt("a", 2))}
			for loaded, want := range map[string]bool{tableAt("a", 2): true, tableAt("b", 1): false, "": false} {
				c.tables[table] = loaded
				equal(t, "ShowsSuccess with "+loaded, c.receive(operation, body).ShowsSuccess(&recovery.History{}, reported, 0), want)
			}
		})
	}
}

func TestNodeRemembersRejectedCallersCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		commits := &recovery.RecentCommits{MaxWait: time.Minute}
		refuse := func(target, engine string) recovery.CommitHistory {
			r := httptest.NewRequest("POST", target, strings.NewReader(commit))
			r.Header.Set("User-Agent", engine)
			return commits.AfterRefusal(t.Context(), recovery.RefusedCommit{HTTP: r, Target: target, Status: 403})
		}
		id := recovery.CommitIDOf(t.Context(), table, []byte(commit))
		commits.Start(id)
		equal(t, "while it runs", refuse(table, ""), recovery.CommitHistory{MayBeApplied: true})
		equal(t, "for another table", refuse("/other", ""), recovery.CommitHistory{})
		commits.Finish(id, recovery.CommitHistory{})
		equal(t, "after its failure", refuse(table, ""), recovery.CommitHistory{})

		success := recovery.CommitHistory{MayBeApplied: true, Succeeded: true}
		commits.Start(id)
		time.AfterFunc(time.Second, func() { commits.Finish(id, success) })
		equal(t, "for DuckDB, which needs the result", refuse(table, duckDB), success)
		equal(t, "for DuckDB 2.0", refuse(table, "duckdb/v2.0.0(linux_amd64)"), success)
	})
}

func TestArrivalsCountEachCommitOnce(t *testing.T) {
	var arrivals recovery.Arrivals
	outer, _ := arrivals.Arrive(t.Context(), "key")
	inner, _ := arrivals.Arrive(outer, "key")
	equal(t, "duplicate after two layers", arrivals.HasDuplicate(inner, "key"), false)
	_, leave := arrivals.Arrive(t.Context(), "KEY")
	equal(t, "duplicate during a retry", arrivals.HasDuplicate(inner, "key"), true)
	leave()
	equal(t, "duplicate after the retry", arrivals.HasDuplicate(inner, "key"), false)
}

func TestArrivalsDistinguishKeys(t *testing.T) {
	var arrivals recovery.Arrivals
	keyless, _ := arrivals.Arrive(t.Context(), "")
	_, isCounted := arrivals.TimeOf(keyless, "")
	equal(t, "a keyless commit is counted", isCounted, false)

	outer, _ := arrivals.Arrive(t.Context(), "key")
	arrivals.Arrive(outer, "rewritten")
	equal(t, "duplicate of a key that middleware rewrote", arrivals.HasDuplicate(t.Context(), "rewritten"), true)
}

package recovery_test

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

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
		id := recovery.CommitIDOf(table, []byte(commit))
		commits.Start(id)
		equal(t, "while it runs", refuse(table, ""), recovery.CommitHistory{MayBeApplied: true})
		equal(t, "for another table", refuse("/other", ""), recovery.CommitHistory{})
		commits.Finish(id, recovery.CommitHistory{})
		equal(t, "after its failure", refuse(table, ""), recovery.CommitHistory{})

		success := recovery.CommitHistory{MayBeApplied: true, Succeeded: true}
		commits.Start(id)
		time.AfterFunc(time.Second, func() { commits.Finish(id, success) })
		equal(t, "for DuckDB, which needs the result", refuse(table, duckDB), success)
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

package recovery_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

var succeededCommit = recovery.CommitHistory{MayBeApplied: true, Succeeded: true}

// receiveKeyless is like receive, for a commit that an engine sends without a key.
func (c *catalog) receiveKeyless(engine, operationID, body string) *recovery.Recovery {
	r := c.receive(operationID, body)
	r.HTTP.Header.Set("User-Agent", engine)
	r.HasKey = false
	r.Commit = r.IdentifyCommit(table)
	r.Commits.MaxWait = time.Minute
	return r
}

func rememberCommit(commits *recovery.RecentCommits, body string, result recovery.CommitHistory) {
	id := recovery.CommitIDOf(context.Background(), table, []byte(body))
	commits.Start(id)
	commits.Finish(id, result)
}

// forbiddenCommit returns a commit from DuckDB that the server rejected with 403.
func forbiddenCommit(body string) recovery.RefusedCommit {
	r := httptest.NewRequest("POST", table, strings.NewReader(body))
	r.Header.Set("User-Agent", duckDB)
	return recovery.RefusedCommit{HTTP: r, Target: table, Status: 403, MaxBody: 4 << 20}
}

func TestDuckDBWaitsForRunningAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		resent        recovery.Attempt
		reliesOnHooks bool
	}{
		"the handler fails":       {resent: recovery.Attempt{Status: 500}},
		"hooks replace the loads": {resent: recovery.Attempt{Status: 500}, reliesOnHooks: true},
		"the caller is rejected":  {resent: recovery.Attempt{Status: 403, IsRefusalOfCaller: true}},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receiveKeyless(duckDB, "updateTable", commit)
			if test.reliesOnHooks {
				r.Position = entry.Position{ReliesOnHooks: true}
			}
			r.Commits.Start(r.Commit)
			time.AfterFunc(time.Second, func() { r.Commits.Finish(r.Commit, succeededCommit) })
			equal(t, "action", r.CheckCommit(test.resent, false).Action, verdict.SucceedWithoutData)
		})
	}
}

func TestWaitForStuckAttemptIsLimited(t *testing.T) {
	for name, test := range map[string]struct {
		head     int
		want     verdict.Action
		wantWait time.Duration
	}{
		"the table lacks the commit":    {head: 1, want: verdict.StateUnknown, wantWait: time.Minute},
		"the table contains the commit": {head: 2, want: verdict.Succeed},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAt("a", test.head)
			r := c.receiveKeyless(duckDB, "updateTable", commit)
			r.Commits.Start(r.Commit)
			start := time.Now()
			equal(t, "action", r.CheckCommit(recovery.Attempt{Status: 409}, false).Action, test.want)
			equal(t, "wait", time.Since(start), test.wantWait)
		})
	}
}

func TestCommitWithoutRandomIDsIsNotTreatedAsResent(t *testing.T) {
	for name, test := range map[string]struct {
		body    string
		earlier recovery.CommitHistory
	}{
		"a property change that succeeded before": {body: ownerCommit, earlier: succeededCommit},
		"an invalid body that got a 500 before":   {body: "{", earlier: recovery.CommitHistory{MayBeApplied: true}},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receiveKeyless(duckDB, "updateTable", test.body)
			rememberCommit(r.Commits, test.body, test.earlier)
			equal(t, "action with loads", r.CheckCommit(recovery.Attempt{Status: 400}, false).Action, verdict.Keep)
			r.Position = entry.Position{ReliesOnHooks: true}
			equal(t, "action with hooks", r.CheckCommit(recovery.Attempt{Status: 400}, false).Action, verdict.Keep)
		})
	}
}

func TestForbiddenResendIsRecognized(t *testing.T) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	io.WriteString(w, commit)
	w.Close()

	for name, test := range map[string]struct {
		body, encoding string
		hasKey         bool
	}{
		"a table creation":      {body: stagedTableCommit},
		"a body of 1 MiB":       {body: commit + strings.Repeat(" ", 1<<20-len(commit))},
		"a body of 2 MiB":       {body: strings.Repeat(" ", 2<<20) + commit},
		"a compressed body":     {body: compressed.String(), encoding: "gzip"},
		"the proxy added a key": {body: commit, hasKey: true},
	} {
		t.Run(name, func(t *testing.T) {
			commits := &recovery.RecentCommits{}
			rememberCommit(commits, test.body, succeededCommit)
			resent := forbiddenCommit(test.body)
			resent.HTTP.Header.Set("Content-Encoding", test.encoding)
			resent.HasKey = test.hasKey
			equal(t, "Succeeded", commits.AfterRefusal(t.Context(), resent).Succeeded, true)
		})
	}
}

func TestForbiddenCommitWithoutBodyHasNoHistory(t *testing.T) {
	var commits recovery.RecentCommits
	rejected := forbiddenCommit("")
	rejected.HTTP.Body = nil // as http.NewRequest leaves it
	equal(t, "history", commits.AfterRefusal(t.Context(), rejected), recovery.CommitHistory{})
}

func TestNodeRemembersTensOfThousandsOfCommits(t *testing.T) {
	commits := &recovery.RecentCommits{}
	recall := func() recovery.CommitHistory { return commits.AfterRefusal(t.Context(), forbiddenCommit(commit)) }
	var number int
	runOthers := func(count int) {
		for range count {
			number++
			id := recovery.CommitID{Key: strconv.Itoa(number), Whole: strconv.Itoa(number)}
			commits.Start(id)
			commits.Finish(id, succeededCommit)
		}
	}

	rememberCommit(commits, commit, succeededCommit)
	rememberCommit(commits, commit, recovery.CommitHistory{MayBeApplied: true})
	equal(t, "history after a failed resend", recall(), succeededCommit)
	runOthers(40_000)
	equal(t, "history after 40,000 commits", recall(), succeededCommit)
	runOthers(60_000)
	equal(t, "history after 100,000 commits", recall(), recovery.CommitHistory{})
}

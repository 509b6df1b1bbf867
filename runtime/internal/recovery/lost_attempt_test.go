package recovery_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

const (
	lease   = time.Minute
	rename  = `{"source":{"namespace":["n"],"name":"t"},"destination":{"namespace":["n"],"name":"u"}}`
	renamed = "/namespaces/n/tables/u"
)

// retryOf returns the history that a retry finds in an attempt's record.
func retryOf(first *recovery.History, heldFor time.Duration) *recovery.History {
	first.Lease = lease
	retry := &recovery.History{Key: first.Key, WasLost: true, Lease: lease}
	now := time.Now()
	retry.Adopt(&store.Record{Audit: first.AuditForRetry(), CreatedAt: now.Add(-heldFor), LeaseExpiresAt: now})
	return retry
}

func TestRetryComparesCatalogWithPreImage(t *testing.T) {
	for name, test := range map[string]struct {
		operation, body string
		path, loaded    string // the only table after the attempt
		want            verdict.Trace
	}{
		"commit applied":          {"updateTable", commit, table, tableAt("a", 2), verdict.ResultShown},
		"commit not applied":      {"updateTable", commit, table, tableAt("a", 1), verdict.NotInHistory},
		"commit of a rival":       {"updateTable", commit, table, tableAt("a", 3), verdict.RuledOut},
		"rename applied":          {"renameTable", rename, renamed, tableAt("a", 1), verdict.ResultShown},
		"rename not applied":      {"renameTable", rename, table, tableAt("a", 1), verdict.Unchanged},
		"rename of another table": {"renameTable", rename, renamed, tableAt("b", 1), verdict.NoProof},
		"drop not applied":        {"dropTable", "", table, tableAt("a", 1), verdict.SameFile},
		"drop and a new table":    {"dropTable", "", table, tableAt("b", 1), verdict.NoProof},
		"drop of a renamed table": {"dropTable", "", renamed, tableAt("a", 1), verdict.NoProof},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			first := &recovery.History{Key: "key"}
			c.receive(test.operation, test.body).TakePreImage(first, true)
			c.tables = map[string]string{test.path: test.loaded}
			got := c.receive(test.operation, test.body).FindLostAttempt(retryOf(first, lease))
			equal(t, "trace", got.Trace, test.want)
			equal(t, "has a success", got.Success != nil, test.want == verdict.ResultShown)
		})
	}
}

func TestOnlyTimelyCheckVerifiesFailure(t *testing.T) {
	for name, test := range map[string]struct {
		duration, heldFor time.Duration
		loadStatus        int
		isUnverified      bool
	}{
		"checked":      {},
		"slow attempt": {duration: 10 * time.Second, isUnverified: true},
		"failed load":  {loadStatus: 500, isUnverified: true},
		"crash":        {heldFor: lease, isUnverified: true},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			first := &recovery.History{Key: "key"}
			r := c.receive("renameTable", rename)
			r.TakePreImage(first, true)
			c.status = test.loadStatus
			r.Verify(first, recovery.Attempt{Status: 500, MayBeApplied: true, Duration: test.duration}, true)
			c.status = 0
			got := c.receive("renameTable", rename).FindLostAttempt(retryOf(first, test.heldFor))
			equal(t, "Unverified", got.Unverified, test.isUnverified)
		})
	}
}

func TestPreImageStoredFormat(t *testing.T) {
	withCatalog(t, "without a load", func(t *testing.T, c *catalog) {
		h := &recovery.History{Key: "key"}
		throttled := c.receive("dropTable", "")
		throttled.Subrequests.Caller.NoteThrottled()
		throttled.TakePreImage(h, true)
		equal(t, "audit", h.Audit(), `start=946684800000 before="" file=""`)
		h.Lease = lease
		equal(t, "audit with a lease", h.Audit(), `start=946684800000 before="" file="" lease=60000`)
		h.DiscardPreImage()
		equal(t, "discarded audit", h.AuditForRetry(), "unobserved  lease=60000")
	})
	withCatalog(t, "after a failed load", func(t *testing.T, c *catalog) {
		h := &recovery.History{Key: "key"}
		c.status = 500
		c.receive("dropTable", "").TakePreImage(h, true)
		equal(t, "audit", h.Audit(), `start=946684800120 before="" file=""`)
	})
}

func TestRerunIsSafeOnlyWithRule(t *testing.T) {
	withCatalog(t, "createTable", func(t *testing.T, c *catalog) {
		h := &recovery.History{WasLost: true}
		r := c.receive("createTable", `{"name":"t"}`)
		equal(t, "with a rule", r.LossFacts(h, false).SafeToRepeat, true)
		r.Rule = nil
		equal(t, "without a rule", r.LossFacts(h, false).SafeToRepeat, false)
	})
}

// A load that precedes authentication can consume the token or quota that the request needs.
func TestPreImageIsLoadedOnlyIfNeeded(t *testing.T) {
	for name, test := range map[string]struct {
		operation, body string
		wantLoads       int
	}{
		"a commit":   {operation: "updateTable", body: ownerCommit},
		"a creation": {operation: "createTable", body: `{"name":"t"}`},
		"a drop":     {operation: "dropTable", wantLoads: 1},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			loads := 0
			r := c.receive(test.operation, test.body)
			r.Position.Entry.Server = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { loads++ })
			r.Subrequests.Caller.NoteThrottled() // irrelevant after authentication
			r.TakePreImage(&recovery.History{Key: "key"}, false)
			equal(t, "loads", loads, test.wantLoads)
		})
	}
}

func TestOnlyUnboundCommitMayReachOtherTable(t *testing.T) {
	withCatalog(t, "the caller may not load the table", func(t *testing.T, c *catalog) {
		h := &recovery.History{WasLost: true}
		denied := verdict.Evidence{Read: verdict.ReadDenied}
		equal(t, "with a UUID", c.receive("updateTable", commit).Complete(h, denied).MayBeOtherTable, false)
		equal(t, "without a UUID", c.receive("updateTable", unboundAppend).Complete(h, denied).MayBeOtherTable, true)
	})
}

package recovery_test

import (
	"maps"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

func TestCatalogDecidesRetryAfterCrash(t *testing.T) {
	for name, test := range map[string]struct {
		operation, body string
		changed         map[string]string // the objects that differ after the crash
		want            verdict.Action
	}{
		"a scan plan":                       {operation: "planTableScan", body: "{}", want: verdict.Run},
		"a view that has the same file":     {operation: "dropView", want: verdict.Run},
		"a namespace that may be a new one": {operation: "dropNamespace", want: verdict.StateUnknown},
		"a commit whose snapshot may have expired": {
			operation: "updateTable",
			body:      commit,
			changed:   map[string]string{table: tableAfterExpiry("t")},
			want:      verdict.StateUnknown,
		},
		"the view was replaced": {
			operation: "replaceView",
			body:      `{"updates":[{"action":"set-location","location":"new"}]}`,
			changed: map[string]string{
				"/namespaces/n/views/t": `{"metadata":{"format-version":1,"view-uuid":"a","location":"new"},
					"metadata-location":"2.json"}`,
			},
			want: verdict.Succeed,
		},
		"another client set the property": {
			operation: "updateProperties",
			body:      `{"updates":{"owner":"alice"}}`,
			changed:   map[string]string{"/namespaces/n": `{"properties":{"owner":"bob"}}`},
			want:      verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables["/namespaces/n"] = `{"namespace":["n"]}`
			c.tables["/namespaces/n/views/t"] = `{"metadata":{"view-uuid":"a"},"metadata-location":"1.json"}`
			first := &recovery.History{Key: "key"}
			c.receive(test.operation, test.body).TakePreImage(first, true)
			maps.Copy(c.tables, test.changed)
			equal(t, "action", decideRerun(c.receive(test.operation, test.body), retryOf(first, lease)), test.want)
		})
	}
}

func TestUnchangedCatalogDecidesRetryAfterError(t *testing.T) {
	for name, test := range map[string]struct {
		preImageStatus int
		want           verdict.Action
	}{
		"a rename whose table was loaded first":   {want: verdict.Run},
		"a rename whose table may be another one": {preImageStatus: 500, want: verdict.StateUnknown},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			first := &recovery.History{Key: "key"}
			r := c.receive("renameTable", rename)
			c.status = test.preImageStatus
			r.TakePreImage(first, true)
			c.status = 0
			r.Verify(first, recovery.Attempt{Status: 500, MayBeApplied: true}, true)
			retry := c.receive("renameTable", rename)
			retry.Settings.ConsistentReads = true
			equal(t, "action", decideRerun(retry, retryOf(first, 0)), test.want)
		})
	}
	withCatalog(t, "a drop whose store lost the pre-image", func(t *testing.T, c *catalog) {
		c.tables["/namespaces/n"] = `{"namespace":["n"]}`
		retry := retryOf(&recovery.History{Key: "key"}, 0)
		equal(t, "action", decideRerun(c.receive("dropNamespace", ""), retry), verdict.StateUnknown)
	})
	withCatalog(t, "a property commit whose handler may still run", func(t *testing.T, c *catalog) {
		first := &recovery.History{Key: "key"}
		r := c.receive("updateTable", ownerCommit)
		r.Settings.ConsistentReads = true
		r.TakePreImage(first, true)
		r.Verify(first, recovery.Attempt{Status: 503, MayBeApplied: true, MayStillRun: true}, true)
		equal(t, "action", decideRerun(r, retryOf(first, 0)), verdict.StateUnknown)
	})
}

func TestRerunKeepsConflictThatLostAttemptDidNotCause(t *testing.T) {
	for name, test := range map[string]struct {
		operation, body string
		consistentReads bool
	}{
		"another writer moved the branch":  {operation: "updateTable", body: inFormatV1(commit)},
		"a property commit left no change": {operation: "updateTable", body: ownerCommit, consistentReads: true},
		"the namespace is not empty":       {operation: "dropNamespace"},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = inFormatV1(tableAt("a", 3))
			c.tables["/namespaces/n"] = `{"namespace":["n"]}`
			first := &recovery.History{Key: "key"}
			r := c.receive(test.operation, test.body)
			r.Settings.ConsistentReads = test.consistentReads
			r.TakePreImage(first, true)
			found := r.FindLostAttempt(retryOf(first, 0))
			got := verdict.AfterRerun(verdict.RerunFacts{Status: 409, Evidence: found.Evidence})
			equal(t, "action", got.Action, verdict.Keep)
		})
	}
}

func TestLostRegistrationIsConfirmedByMetadataLocation(t *testing.T) {
	const body = `{"name":"t","metadata-location":"b-1.json","overwrite":true}`
	for name, test := range map[string]struct {
		uuid, delegation string
		want             verdict.Action
	}{
		"the requested file":           {uuid: "b", want: verdict.Succeed},
		"another client's file":        {uuid: "c", want: verdict.StateUnknown},
		"the client needs credentials": {uuid: "b", delegation: "vended-credentials", want: verdict.StateUnknown},
		"the client needs none":        {uuid: "b", delegation: "none", want: verdict.Succeed},
		"the client can do without":    {uuid: "b", delegation: "vended-credentials, none", want: verdict.Succeed},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			first := &recovery.History{Key: "key"}
			r := c.receive("registerTable", body)
			r.HTTP.Header.Set(subrequest.DelegationHeader, test.delegation)
			r.TakePreImage(first, true)
			c.tables[table] = tableAt(test.uuid, 1)
			equal(t, "action", decideRerun(r, retryOf(first, lease)), test.want)
		})
	}
}

func TestRecoveredPropertyUpdateListsRemovals(t *testing.T) {
	withCatalog(t, "the property existed", func(t *testing.T, c *catalog) {
		const body = `{"removals":["owner"]}`
		const want = `{"removed":["owner"],"updated":[]}`
		c.tables["/namespaces/n"] = `{"properties":{"owner":"bob"}}`
		first := &recovery.History{Key: "key"}
		r := c.receive("updateProperties", body)
		r.TakePreImage(first, true)
		c.tables["/namespaces/n"] = `{"properties":{}}`

		afterCrash := c.receive("updateProperties", body).FindLostAttempt(retryOf(first, lease))
		wantSuccess(t, afterCrash.Success, want)
		afterError, _ := r.Verify(first, recovery.Attempt{Status: 500, MayBeApplied: true}, true)
		wantSuccess(t, afterError.Success, want)
	})
}

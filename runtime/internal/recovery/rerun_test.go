package recovery_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// loadResult is a server that gives the same response to every load.
type loadResult struct {
	status int
	body   string
}

func (l loadResult) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(l.status)
	io.WriteString(w, l.body)
}

var (
	oldTable     = loadResult{status: 200, body: tableAt("a", 1)}
	newTable     = loadResult{status: 200, body: `{"metadata":{"table-uuid":"c","last-updated-ms":999999999999}}`}
	anyNamespace = loadResult{status: 200, body: `{"namespace":["n"]}`}
	noObject     = loadResult{status: 404, body: `{"error":{"type":"NoSuchTableException"}}`}
	loadFails    = loadResult{status: 500}
	loadTimesOut = loadResult{status: 504}

	quickFailure = recovery.Attempt{Status: 500, MayBeApplied: true}
	slowFailure  = recovery.Attempt{Status: 500, MayBeApplied: true, Duration: 6 * time.Second}
	noResponse   = recovery.Attempt{Status: 200, Succeeded: true, IsSilent: true}
)

// decideRerun returns what the guard does with the retry of a lost attempt.
func decideRerun(r *recovery.Recovery, h *recovery.History) verdict.Action {
	facts := r.LossFacts(h, false)
	facts.Evidence = r.FindLostAttempt(h).Evidence
	return verdict.AfterLoss(facts).Action
}

// loadSequence holds the results before the first attempt, right after it, and for the retries.
type loadSequence struct{ before, after, retry loadResult }

// rerunCase is a request whose attempts all fail.
type rerunCase struct {
	op              iceberg.Operation
	body            string
	consistentReads bool
	attempt         recovery.Attempt
	loads           loadSequence
	pause           time.Duration // before the retries
	want            verdict.Action
}

func (test rerunCase) run(t *testing.T, c *catalog) {
	h := &recovery.History{Key: "key"}
	r := c.receiveOperation(test.op, test.body)
	r.Settings.ConsistentReads = test.consistentReads
	r.Position.Entry.Server = test.loads.before
	r.TakePreImage(h, true)
	r.Position.Entry.Server = test.loads.after
	if _, isCommit := r.Verify(h, test.attempt, true); isCommit {
		r.VerifyCreation(h, test.attempt)
	}

	<-time.After(test.pause)
	for _, retry := range []string{"first retry", "second retry"} {
		h = retryOf(h, test.attempt.Duration)
		r = c.receiveOperation(test.op, test.body)
		r.Settings.ConsistentReads = test.consistentReads
		r.Position.Entry.Server = test.loads.retry
		action := decideRerun(r, h)
		equal(t, "action for the "+retry, action, test.want)
		if action == verdict.Run {
			r.Verify(h, test.attempt, true)
		}
	}
}

func TestRerunOfDrop(t *testing.T) {
	dropTable := iceberg.ByID("dropTable")
	dropNamespace := iceberg.ByID("dropNamespace")
	for name, test := range map[string]rerunCase{
		"a slow drop leaves a table that predates it": {
			op: dropTable, attempt: slowFailure,
			loads: loadSequence{before: oldTable, after: loadFails, retry: oldTable},
			want:  verdict.Run,
		},
		"an older table may have taken the name during an outage": {
			op: dropTable, attempt: quickFailure,
			loads: loadSequence{before: loadFails, after: loadFails, retry: oldTable},
			want:  verdict.StateUnknown,
		},
		"a new table is replaced by an older one": {
			op: dropTable, attempt: quickFailure,
			loads: loadSequence{before: loadFails, after: newTable, retry: oldTable},
			want:  verdict.StateUnknown,
		},
		"an unregistered table is registered again": {
			op: iceberg.ByID("unregisterTable"), attempt: quickFailure,
			loads: loadSequence{before: loadFails, after: loadFails, retry: oldTable},
			want:  verdict.StateUnknown,
		},
		"loads keep failing": {
			op: dropTable, attempt: quickFailure, pause: time.Minute,
			loads: loadSequence{before: loadFails, after: loadFails, retry: loadFails},
			want:  verdict.StateUnknown,
		},
		"loads start to time out during the drop": {
			op: dropTable, attempt: quickFailure, pause: time.Minute,
			loads: loadSequence{before: oldTable, after: loadTimesOut, retry: loadTimesOut},
			want:  verdict.TryLater,
		},
		"the namespace exists after an outage": {
			op: dropNamespace, attempt: quickFailure,
			loads: loadSequence{before: anyNamespace, after: loadFails, retry: anyNamespace},
			want:  verdict.StateUnknown,
		},
		"the namespace exists after an outage and a slow drop": {
			op: dropNamespace, attempt: slowFailure,
			loads: loadSequence{before: anyNamespace, after: loadFails, retry: anyNamespace},
			want:  verdict.StateUnknown,
		},
		"the namespace is dropped and recreated": {
			op: dropNamespace, attempt: quickFailure,
			loads: loadSequence{before: anyNamespace, after: noObject, retry: anyNamespace},
			want:  verdict.StateUnknown,
		},
		"the namespace was missing before the drop": {
			op: dropNamespace, attempt: quickFailure,
			loads: loadSequence{before: noObject, after: noObject, retry: anyNamespace},
			want:  verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, test.run)
	}
}

func TestRerunOfCreation(t *testing.T) {
	updateTable := iceberg.ByID("updateTable")
	for name, test := range map[string]rerunCase{
		"the table is missing right after the attempt": {
			op: updateTable, body: stagedTableCommit, attempt: quickFailure,
			loads: loadSequence{before: noObject, after: noObject, retry: noObject},
			want:  verdict.Run,
		},
		"the table is renamed after a failed load": {
			op: updateTable, body: stagedTableCommit, attempt: quickFailure,
			loads: loadSequence{before: noObject, after: loadFails, retry: noObject},
			want:  verdict.StateUnknown,
		},
		"the table is renamed during a slow attempt": {
			op: updateTable, body: stagedTableCommit, attempt: slowFailure,
			loads: loadSequence{before: noObject, after: noObject, retry: noObject},
			want:  verdict.StateUnknown,
		},
		"the table is renamed after a 408": {
			op: iceberg.ByID("createTable"), body: `{"name":"t"}`, attempt: recovery.Attempt{Status: 408, MayBeApplied: true},
			loads: loadSequence{before: noObject, after: newTable, retry: noObject},
			want:  verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, test.run)
	}
}

// unboundAppend has no requirements and no parent snapshot, so any table would accept it.
const unboundAppend = `{"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":2,"sequence-number":2}}]}`

func TestRerunOfCommit(t *testing.T) {
	updateTable := iceberg.ByID("updateTable")
	transaction := `{"table-changes":[{"identifier":{"namespace":["n"],"name":"t"},` + unboundAppend[1:] + `,
		{"identifier":{"namespace":["n"],"name":"u"},"updates":[{"action":"set-properties","updates":{"k":"v"}}]}]}`
	withoutUUID := loadResult{status: 200, body: `{"metadata":{"format-version":1,"last-updated-ms":1},"metadata-location":"1"}`}
	for name, test := range map[string]rerunCase{
		"the table is the same as after a missing response": {
			op: updateTable, body: unboundAppend, attempt: noResponse,
			loads: loadSequence{before: oldTable, after: oldTable, retry: oldTable},
			want:  verdict.Run,
		},
		"a table without a UUID may have been replaced": {
			op: updateTable, body: unboundAppend, attempt: quickFailure,
			loads: loadSequence{before: withoutUUID, after: withoutUUID, retry: withoutUUID},
			want:  verdict.StateUnknown,
		},
		"a transaction also sets another table's properties": {
			op: iceberg.ByID("commitTransaction"), body: transaction, attempt: quickFailure,
			loads: loadSequence{before: oldTable, after: oldTable, retry: oldTable},
			want:  verdict.Run,
		},
		"a property update may still be running": {
			op: updateTable, body: ownerCommit, consistentReads: true,
			attempt: recovery.Attempt{Status: 503, MayBeApplied: true, MayStillRun: true},
			loads:   loadSequence{before: oldTable, after: oldTable, retry: oldTable},
			want:    verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, test.run)
	}

	withCatalog(t, "the table is replaced during a failed rerun", func(t *testing.T, c *catalog) {
		h := &recovery.History{Key: "key"}
		r := c.receive("updateTable", unboundAppend)
		r.TakePreImage(h, true)
		r.Verify(h, quickFailure, true)
		h = retryOf(h, 0)
		equal(t, "action for the same table", decideRerun(r, h), verdict.Run)

		c.tables[table] = tableAt("b", 1)
		r.Verify(h, quickFailure, true)
		equal(t, "action for another table", decideRerun(r, retryOf(h, 0)), verdict.StateUnknown)
	})
}

// The name is free at the retry, but the table may have been created and then renamed.
func TestCreationIsNotRerunWithIncompleteRecord(t *testing.T) {
	for name, test := range map[string]struct {
		cannotSend, losesLease bool
		lostSuffix             string
	}{
		"the first node can't send subrequests": {cannotSend: true},
		"the store omits the lease":             {losesLease: true},
		"the store truncates the pre-image":     {lostSuffix: ` before="" file="" lease=60000`},
		"the record doesn't name its lease":     {lostSuffix: ` lease=60000`},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			first := &recovery.History{Key: "key", Lease: lease}
			r := c.receive("createTable", `{"name":"u"}`)
			r.Position.CanSend = !test.cannotSend
			r.TakePreImage(first, true)
			record := &store.Record{Audit: strings.TrimSuffix(first.Audit(), test.lostSuffix), CreatedAt: time.Now()}
			if !test.losesLease {
				record.LeaseExpiresAt = time.Now()
			}

			retry := &recovery.History{Key: "key", WasLost: true}
			retry.Adopt(record)
			equal(t, "action", decideRerun(c.receive("createTable", `{"name":"u"}`), retry), verdict.StateUnknown)
		})
	}
}

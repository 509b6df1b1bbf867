package catalog

import (
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// retryCases send a commit twice without an idempotency key, as some engines do after a lost
// response. The spec allows a 409, but the engine then deletes the files of a commit that was
// applied.
var retryCases = []definition{
	newCase("updateTable/repeat-first-append", quality, "response 409", "retrying a table's first append without a key does not return a 4xx", func(r *caseRun) {
		o := r.newTableWithSnapshots(0)
		r.retryCommit(o, o.appendRequest(1), 0)
	}),
	newCase("updateTable/repeat-append", quality, "response 409", "retrying a later append without a key does not return a 4xx", func(r *caseRun) {
		o := r.newTableWithSnapshots(1)
		r.retryCommit(o, o.appendRequest(2), 0)
	}),
	newCase("updateTable/repeat-overtaken", quality, "response 409", "retrying an append without a key, after another client's append, does not return a 4xx", func(r *caseRun) {
		o := r.newTableWithSnapshots(0)
		r.retryCommit(o, o.appendRequest(1), 2)
	}),
	newCase("updateTable/repeat-staged", quality, "response 409", "retrying a staged table's commit without a key does not return a 4xx", func(r *caseRun) {
		o := r.stage(r.newTableWithSnapshots(0).sibling(rest.Tables, "two"))
		r.retryCommit(o, o.stagedCommit(appendSnapshot(1)), 0)
	}),
	newCase("commitTransaction/repeat-append", quality, "response 409", "retrying a transaction without a key does not return a 4xx", func(r *caseRun) {
		a, b := r.newTablePair()
		r.retryCommit(a, transaction(a.appendRequest(1).Body, b.appendRequest(1).Body), 0)
	}),
}

// retryCommit sends a commit twice. If nextSnapshot is not 0, it appends that snapshot in between.
func (r *caseRun) retryCommit(o *object, commit rest.Request, nextSnapshot int64) {
	r.prepare(commit)
	if nextSnapshot != 0 {
		r.load(o)
		r.prepare(o.appendRequest(nextSnapshot))
	}
	findChange := r.watch(o)
	got := r.send(commit)
	if change := findChange(); change != "" {
		r.inspect(got)
		failure := runner.LostData.Failf("the retried commit returned %d and changed the table again: %s", got.Status, change)
		r.end(failure.WithFacts(runner.Facts{Topic: "repeat-applied"}))
	}
	if got.Refused() {
		failure := runner.LostData.Failf("the commit was applied, but its retry returned %v. Engines treat that as a failed commit and delete files that the table still uses", got)
		r.end(failure.WithFacts(runner.Facts{Topic: "repeat-rejected"}))
	}
}

package keys

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// setPropertySteps returns the updates of a commit that sets a property to each value in turn.
// With two values, a second execution of the commit changes the table again.
func setPropertySteps(values ...string) (updates []any) {
	for _, value := range values {
		updates = append(updates, map[string]any{"action": "set-properties", "updates": map[string]string{"conform.step": value}})
	}
	return updates
}

// commitBody returns the body of a commit to o, with an added requirement that o's UUID is
// unchanged.
func (o object) commitBody(updates []any, requirements ...any) map[string]any {
	requirements = append(requirements, map[string]any{"type": "assert-" + string(o.kind) + "-uuid", "uuid": o.uuid})
	return map[string]any{"identifier": o.identifier(), "requirements": requirements, "updates": updates}
}

func (r *caseRun) newCommit(o object, body map[string]any) mutation {
	return r.onObject(rest.Post(o.path(), body), o)
}

// A commit that requires needsSecondColumn fails until addSecondColumn has been committed.
var (
	needsSecondColumn = map[string]any{"type": "assert-last-assigned-field-id", "last-assigned-field-id": 2}
	addSecondColumn   = []any{map[string]any{"action": "add-schema", "schema": rest.Schema(1, rest.Column(1, "id"), rest.Column(2, "second")), "last-column-id": 2}}
)

// newColumnAdder returns a function that commits addSecondColumn. The case is inconclusive if the
// server ignores that update, because a second execution would then look like a replay.
func (r *caseRun) newColumnAdder(table object) func() {
	return func() {
		got := r.SendOrSetError(r.newCommit(table, table.commitBody(addSecondColumn)).request)
		if fmt.Sprint(got.Value("metadata", "last-column-id")) == "1" {
			r.Err = cmp.Or(r.Err, errors.New("setup failed: a commit succeeded, but did not add its column"))
		}
	}
}

func prepareUpdateTable(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "changed")
	return &preparedRequest{
		mutation:  r.newCommit(table, table.commitBody(setPropertySteps("4", "5"))),
		undo:      r.newSender(r.newCommit(table, table.commitBody(setPropertySteps("0"))).request),
		otherBody: func() mutation { return r.newCommit(table, table.commitBody(setPropertySteps("4", "6"))) },
		otherResource: func() mutation {
			other := r.createObject(rest.Tables, table.namespace, "other")
			return r.newCommit(other, other.commitBody(setPropertySteps("4", "5")))
		},
		rejected: func() (mutation, func()) {
			return r.newCommit(table, table.commitBody(setPropertySteps("4", "5"), needsSecondColumn)), r.newColumnAdder(table)
		},
	}
}

func prepareCommitTransaction(r *caseRun) *preparedRequest {
	one := r.createObject(rest.Tables, r.CreateNamespace(nil), "one")
	two := r.createObject(rest.Tables, one.namespace, "two")
	commit := func(steps []any, requirements ...any) mutation {
		return mutation{
			rest.Post("/transactions/commit", map[string]any{"table-changes": []any{one.commitBody(steps), two.commitBody(steps, requirements...)}}),
			func() catalogState {
				first := r.stateReader(one)()
				both := first.join(r.stateReader(two)())
				both.commits = first.commits
				return both
			},
			one,
		}
	}
	return &preparedRequest{
		mutation:  commit(setPropertySteps("4", "5")),
		undo:      r.newSender(commit(setPropertySteps("0")).request),
		otherBody: func() mutation { return commit(setPropertySteps("4", "6")) },
		rejected: func() (mutation, func()) {
			return commit(setPropertySteps("4", "5"), needsSecondColumn), r.newColumnAdder(two)
		},
	}
}

// checkWholeTransaction returns a failure if m is a transaction that succeeded with the response
// got, but left one of its tables unchanged.
func (m mutation) checkWholeTransaction(before, after catalogState, got rest.Response) error {
	for name, fields := range before.objects {
		if maps.Equal(fields, after.objects[name]) && m.request.Operation().ID == "commitTransaction" {
			return runner.LostData.Failf("the transaction got %v, but %s did not change. %s", got, name, describeChange(before, after)).
				At(runner.Must).Because(runner.PartialTransaction).Wantf("a change to every table")
		}
	}
	return nil
}

func prepareReplaceView(r *caseRun) *preparedRequest {
	view := r.createObject(rest.Views, r.CreateNamespace(nil), "changed")
	replace := func(o object, sql string) mutation {
		return r.newCommit(o, o.commitBody(append([]any{
			map[string]any{"action": "add-view-version", "view-version": rest.ViewVersion(2, o.namespace, sql)},
			map[string]any{"action": "set-current-view-version", "view-version-id": -1},
		}, setPropertySteps("4", "5")...)))
	}
	return &preparedRequest{
		mutation: replace(view, "select 2 as id"),
		undo: r.newSender(r.newCommit(view, view.commitBody(append([]any{
			map[string]any{"action": "set-current-view-version", "view-version-id": 1},
		}, setPropertySteps("0")...))).request),
		otherBody:     func() mutation { return replace(view, "select 3 as id") },
		otherResource: func() mutation { return replace(r.createObject(rest.Views, view.namespace, "other"), "select 2 as id") },
		rejected: func() (mutation, func()) {
			missing := replace(object{kind: rest.Views, namespace: view.namespace, name: "missing"}, "select 2 as id")
			missing.request.Body.(map[string]any)["requirements"] = []any{}
			return missing, r.newSender(rest.Views.CreateRequest(view.namespace, "missing"))
		},
	}
}

package keys

import (
	"fmt"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

const (
	clockSkew = time.Minute
	// skewPause is a key's age at its last retry, when its timestamp is still in the future.
	skewPause = 2 * time.Second
)

func testQuickRetry(r *caseRun) error { return r.checkOvertakenRetries(0, 0) }

func testClockAhead(r *caseRun) error {
	err := r.checkOvertakenRetries(clockSkew, 0, skewPause)
	switch {
	case r.failsToo(err, testQuickRetry):
		return because(err, runner.StateDependent)
	case r.failsToo(err, func(r *caseRun) error { return r.checkOvertakenRetries(0, skewPause) }):
		return because(err, runner.ForgottenKey)
	}
	return err
}

// checkOvertakenRetries appends a snapshot with a key, appends a second one as another client
// would, and retries the first commit after each pause. The first client's clock is ahead by skew.
//
// These retries catch servers that use a key's timestamp to guess that the key is new.
func (r *caseRun) checkOvertakenRetries(skew time.Duration, pauses ...time.Duration) error {
	if r.Client.Config.Lifetime == nil && !r.Options.All {
		return runner.Skipf(needsAll)
	}
	if r.selectOperation("updateTable") == "" {
		return errNoHonoredCommits
	}
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "overtaken")
	commit, key := r.newAppend(table, 1), newKeyAt(time.Now().Add(skew))
	before := commit.readState()
	started := time.Now()
	f := &firstAttempt{preparedRequest: &preparedRequest{mutation: commit}, key: key}
	f.response = r.Send(commit.request, rest.SendOptions{Keys: []string{key}, ClockOffset: skew})
	if err := r.retryIfApplied(f, before); err != nil {
		return err
	}
	first := f.response
	switch {
	case first.OK():
	case !r.Send(commit.request, compareWithoutKey).OK():
		return runner.Skipf("the server rejects the suite's snapshot, whose files don't exist: %v", first)
	case skew > 0 && first.Refused():
		return runner.FailAt(runner.Quality, "a key from a client whose clock is %s ahead got %v", formatDuration(skew), first).Wantf("a success")
	default:
		return runner.Skipf(failsOnlyWithKey, first)
	}
	r.SendOrSetError(r.newAppend(table, 2).request)
	want := commit.readState()
	for _, pause := range pauses {
		if err := wait.For(r.Ctx, pause); err != nil {
			return err
		}
		retry := rest.WithKey(key)
		if pause > 0 {
			retry.Note = fmt.Sprint(rest.LateNote, pause.Seconds())
		}
		got := r.Send(commit.request, retry)
		if lifetime := r.Client.Config.KeyLifetime(); lifetime > 0 && time.Since(started) >= lifetime {
			return errTooSlow
		}
		if err := checkUnchanged(commit, want, "the retry after another client's commit", got); err != nil {
			return err
		}
		if got.Err != nil {
			return runner.RefusedRequest.Failf("the retry after another client's commit got %v", got).Wantf("%s", likeFirst(first, got))
		}
		if !got.OK() { // the body may show the newer state
			return runner.LostData.Failf("the commit was applied, but its retry after another client's commit got %v", got).Wantf("%s", likeFirst(first, got))
		}
	}
	return nil
}

// snapshotID returns the ID of a table's n-th snapshot. Like the random IDs of real engines, it is
// too large for a float64 to represent exactly.
func snapshotID(n int) int64 { return 3_051_729_675_574_597_001 + int64(n)*1_000_000_000_000 }

// newAppend returns a commit that adds the n-th snapshot to the main branch and sets a property.
func (r *caseRun) newAppend(table object, n int) mutation {
	snapshot := map[string]any{
		"snapshot-id": snapshotID(n), "sequence-number": n, "timestamp-ms": time.Now().UnixMilli(), "schema-id": 0,
		"manifest-list": fmt.Sprintf("%s.snap-%d.avro", table.location, n), "summary": map[string]string{"operation": "append"},
	}
	if n > 1 {
		snapshot["parent-snapshot-id"] = snapshotID(n - 1)
	}
	updates := append(setPropertySteps(strconv.Itoa(n)),
		map[string]any{"action": "add-snapshot", "snapshot": snapshot},
		map[string]any{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": snapshotID(n)})
	return r.newCommit(table, table.commitBody(updates,
		map[string]any{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": snapshot["parent-snapshot-id"]}))
}

// newKeyAt returns a valid key with the given timestamp.
func newKeyAt(now time.Time) string {
	millis := fmt.Sprintf("%012x", now.UnixMilli())
	return millis[:8] + "-" + millis[8:] + newKey()[13:]
}

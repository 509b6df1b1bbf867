package keys

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// event is something that happens between a first attempt and its retry. All functions are
// optional.
type event struct {
	// retry names the retry in a finding.
	retry string
	// appliesTo reports whether to test the event with the given operation and attempt kind.
	appliesTo func(operationID string, kind *attemptKind) bool
	// require is called before the first attempts, and returns an error if the event is impossible
	// in this run.
	require func(*caseRun) error
	// happen triggers the event for one attempt.
	happen func(*caseRun, *firstAttempt) error
	// wait is called once per case, before any retries. started is the time of the oldest attempt.
	wait func(r *caseRun, started time.Time) error
	// checkBody checks a successful retry, whose body may show a newer state.
	checkBody func(first, retry rest.Response) error
	// testsExpiry downgrades failures to Should, because the spec only recommends that keys last
	// for their whole lifetime.
	testsExpiry bool
}

// The events. Entries in definitions combine them with attempt kinds, and run for each operation.
var (
	nothing     = &event{retry: "the retry"}
	undone      = &event{retry: "the retry after another client's change", happen: undoAttempt}
	laterCommit = &event{retry: "the retry after a later commit", happen: commitLater(1), checkBody: checkSameObject}
	renamed     = &event{retry: "the retry after a rename", appliesTo: concernsObject, happen: renameSubject, checkBody: checkSameObject}
	dropped     = &event{retry: "the retry after a drop", happen: dropSubject, checkBody: checkSameObject}
	purged      = &event{retry: "the retry after a purge", appliesTo: changesTable, happen: purgeSubject, wait: waitForPurge, checkBody: checkSameObject}
	recreated   = &event{retry: "the retry after the object was dropped and recreated", happen: recreateSubject, checkBody: checkSameObject}
	newToken    = &event{retry: "the retry with a new token for the same principal", require: requireNewToken, happen: renewToken}
	timePasses  = &event{retry: "the late retry", require: requireLifetime, happen: exposeSecondRun, wait: waitForEndOfRun, testsExpiry: true}
	otherKeys   = &event{retry: fmt.Sprintf("the retry after %d requests with other keys", manyKeys), happen: sendOtherKeys}
	busyTable   = &event{retry: fmt.Sprintf("the retry after %d commits with other keys", manyCommits), happen: commitLater(manyCommits), testsExpiry: true}
)

const (
	manyKeys = 200
	// manyCommits exceeds the default metadata log length of 100 entries.
	manyCommits = 101

	// The wait for a purge is Suite.Pause, clamped to these limits.
	minPurgeWait = time.Second
	maxPurgeWait = 5 * time.Second
)

func undoAttempt(r *caseRun, f *firstAttempt) error {
	if f.undo == nil {
		return errInvisible
	}
	f.staysAuthorized = true // the principal was authorized in this state before
	return exposeSecondRun(r, f)
}

// exposeSecondRun undoes the attempt, if possible, so that a second execution of the request would
// be visible.
func exposeSecondRun(r *caseRun, f *firstAttempt) error {
	if f.undo != nil && !f.isUndone {
		f.undo()
		f.isUndone = true
		f.isOutdated = true
	}
	return r.Err
}

// ensureSubject makes sure that the subject exists before an event changes it. If the attempt
// dropped it or didn't find it, another client creates it.
func (r *caseRun) ensureSubject(f *firstAttempt) error {
	f.isOutdated = true
	if r.Get(f.subject.path()) == nil {
		return exposeSecondRun(r, f)
	}
	return r.Err
}

// sendAsOtherClient sends a request as another client would. The request carries a key, because a
// server might keep only the latest key for each object.
func (r *caseRun) sendAsOtherClient(q rest.Request) error {
	return r.sendAsOtherClientWithNote(q, "another client")
}

func (r *caseRun) sendAsOtherClientWithNote(q rest.Request, note string) error {
	operation := q.Operation().ID
	if err := r.RequireAdvertised(operation); err != nil {
		return err
	}
	got := r.Send(q, rest.SendOptions{Keys: []string{newKey()}, Note: note})
	if !got.OK() {
		return fmt.Errorf("another client's %s failed: %v", operation, got)
	}
	return nil
}

// commitLater returns an event action that updates the subject the given number of times with a
// key, and then once without one.
func commitLater(commits int) func(*caseRun, *firstAttempt) error {
	return func(r *caseRun, f *firstAttempt) error {
		if err := r.ensureSubject(f); err != nil {
			return err
		}
		note := "another client"
		if commits == manyCommits {
			note = rest.ManyKeysNote
		}
		for n := range commits {
			if err := r.sendAsOtherClientWithNote(f.subject.setRequest(otherClientProperties(strconv.Itoa(n))), note); err != nil {
				return err
			}
		}
		r.SendOrSetError(f.subject.setRequest(otherClientProperties("last")))
		if f.response.Refused() {
			return exposeSecondRun(r, f)
		}
		return r.Err
	}
}

// concernsObject selects the operations on tables and views.
func concernsObject(operationID string, _ *attemptKind) bool {
	return operationID != "updateProperties" && !strings.HasSuffix(operationID, "Namespace")
}

// changesTable selects ordinary table requests. It excludes appends, whose files don't exist, so
// that a purge could fail partway.
func changesTable(operationID string, kind *attemptKind) bool {
	if operationID == "planTableScan" {
		return false // a plan lists files, which the purge deletes
	}
	return (kind == change || kind == largeCommit) && concernsObject(operationID, kind) && !strings.HasSuffix(operationID, "View")
}

func renameSubject(r *caseRun, f *firstAttempt) error {
	from, isObject := f.subject.(object)
	if !isObject {
		return errNoSuchAttempt
	}
	if err := r.ensureSubject(f); err != nil {
		return err
	}
	to := object{kind: from.kind, namespace: from.namespace, name: "renamed"}
	// A server that finds objects by their UUID could apply the retry under the new name.
	original := f.mutation
	f.state = func() catalogState {
		return original.readState().join(r.stateReader(to)())
	}
	return r.sendAsOtherClient(r.newRename(from, to).request)
}

func dropSubject(r *caseRun, f *firstAttempt) error {
	if err := r.ensureSubject(f); err != nil {
		return err
	}
	return r.sendAsOtherClient(f.subject.dropRequest())
}

func purgeSubject(r *caseRun, f *firstAttempt) error {
	if err := r.ensureSubject(f); err != nil {
		return err
	}
	purge := f.subject.dropRequest()
	purge.Query = rest.Purge
	return r.sendAsOtherClient(purge)
}

// waitForPurge gives the server time to delete files in the background, since a replay that depends
// on them would succeed until then. The only way to detect the end of a purge through the API is to
// register the table, which could stop the purge.
func waitForPurge(r *caseRun, _ time.Time) error {
	pause := min(max(r.suite.Pause, minPurgeWait), maxPurgeWait)
	if lifetime := r.Client.Config.KeyLifetime(); lifetime > 0 {
		pause = min(pause, lifetime/4)
	}
	return r.Pause(pause, pause)
}

func recreateSubject(r *caseRun, f *firstAttempt) error {
	if err := dropSubject(r, f); err != nil {
		return err
	}
	return r.sendAsOtherClient(f.subject.createRequest(otherClientProperties("created")))
}

// checkSameObject checks that a replay describes the same table or view as the first response.
func checkSameObject(first, retry rest.Response) error {
	for _, field := range []string{"table-uuid", "view-uuid"} {
		want := first.Field("metadata", field)
		got := retry.Field("metadata", field)
		if want == "" || got == want {
			continue
		}
		if got == "" {
			return runner.WrongDetail.Failf("the first response had metadata, but the replay had none: %v", retry).At(runner.Should).
				Wantf("a response with metadata")
		}
		return runner.WrongData.Failf("the retry got the metadata of a different object, with %s %s instead of %s. "+
			"The spec allows a newer state, but the client will mistake this object for its own", field, got, want).At(runner.Quality).
			About(retry).Wantf("the %s %s", field, want)
	}
	return nil
}

func requireNewToken(r *caseRun) error {
	isStatic := r.Client.Target.NewToken != ""
	if !isStatic && r.Client.Target.OAuth == nil {
		return runner.SkipForOptions("needs --new-token or --credential")
	}
	client, err := r.clientWithNewToken()
	if err != nil || !isStatic {
		return err
	}
	// A token that has expired, or lacks the first one's permissions, says nothing about keys.
	p, err := r.prepare()
	if err != nil {
		return err
	}
	got := r.Send(p.request, rest.SendOptions{Via: client, Note: rest.NewTokenNote})
	if got.Refused() && r.Send(p.request, compareWithoutKey).OK() {
		r.Decide()
		return runner.Transientf("--new-token must be valid and belong to the first principal, but even without a key it got %v", got)
	}
	return nil
}

func renewToken(r *caseRun, f *firstAttempt) error {
	if err := exposeSecondRun(r, f); err != nil {
		return err
	}
	client, err := r.clientWithNewToken()
	f.retryOptions = rest.SendOptions{Via: client, Note: rest.NewTokenNote}
	return err
}

func (r *caseRun) clientWithNewToken() (*rest.Client, error) {
	client, err := r.Client.WithNewToken(r.Ctx)
	if errors.Is(err, rest.ErrSingleToken) {
		return nil, runner.SkipForOptions(err.Error())
	}
	if err != nil {
		return nil, runner.Transientf("%v", err)
	}
	return client, nil
}

func requireLifetime(r *caseRun) error {
	if r.Client.Config.KeyLifetime() <= 0 {
		return runner.Skipf("needs a valid %s at the top level of GET /v1/config", rest.LifetimeField)
	}
	return nil
}

// waitForEndOfRun waits for Suite.Pause and for the other cases, whose keys would overflow an
// undersized cache. It returns early enough for the retries to arrive within the key lifetime.
func waitForEndOfRun(r *caseRun, started time.Time) error {
	lifetime := r.Client.Config.KeyLifetime()
	age := time.Since(started)
	untilHalf := lifetime/2 - age
	if lifetime <= r.suite.Pause {
		return r.Pause(untilHalf, untilHalf)
	}
	least := min(r.suite.Pause, lifetime/10*9-age)
	return r.Pause(least, max(least, untilHalf))
}

func sendOtherKeys(r *caseRun, f *firstAttempt) error {
	var workers sync.WaitGroup
	for worker := range r.Options.Duplicates {
		workers.Go(func() {
			for n := worker; n < manyKeys && r.Ctx.Err() == nil; n += r.Options.Duplicates {
				// The request was already executed once.
				r.Send(f.request, rest.SendOptions{Keys: []string{newKey()}, Note: rest.ManyKeysNote})
			}
		})
	}
	workers.Wait()
	return nil
}

package keys

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

// disconnectPause is the delay between the disconnect and the retry, which lets the first request
// arrive first.
const disconnectPause = 100 * time.Millisecond

// likeFirst describes the expected response to a retry. It mentions the status only if the retry's
// differs.
func likeFirst(first, retry rest.Response) string {
	if retry.Status == first.Status {
		return "the content of the first response"
	}
	return fmt.Sprintf("%d, like the first response", first.Status)
}

const failsOnlyWithKey = "the request succeeds only without a key (see the replay case); with one it got %v"

var compareWithoutKey = rest.SendOptions{Note: "without a key, to compare"}

// firstAttempt is a request with a new key, and its response.
type firstAttempt struct {
	*preparedRequest
	key      string
	response rest.Response
	started  time.Time
	// after is the state that a retry must not change.
	after catalogState

	// Events set these fields.
	isUndone        bool
	isOutdated      bool // the catalog has since changed, so a replay's body may differ
	staysAuthorized bool // a 403 on retry is a failure, even if it also occurs without a key
	retryOptions    rest.SendOptions
}

// prepare creates the objects that the operation needs, and returns the request to test.
func (r *caseRun) prepare() (*preparedRequest, error) {
	prepare := preparations[r.operation.ID]
	if r.form != nil {
		prepare = r.form
	}
	if prepare == nil {
		return nil, runner.Skipf("the suite cannot create the data that %s needs", r.operation.ID)
	}
	p := prepare(r)
	return p, r.Err
}

// prepareAndSend prepares the operation and sends it with a new key.
func (r *caseRun) prepareAndSend() (*firstAttempt, error) {
	p, err := r.prepare()
	if err != nil {
		return nil, err
	}
	return r.sendFirstAttempt(p)
}

// after returns a case that calls test with the result of setUp, unless that fails.
func after[T any](setUp func(*caseRun) (T, error), test func(*caseRun, T) error) func(*caseRun) error {
	return func(r *caseRun) error {
		prepared, err := setUp(r)
		if err != nil {
			return err
		}
		return test(r, prepared)
	}
}

func (r *caseRun) sendFirstAttempt(p *preparedRequest) (*firstAttempt, error) {
	before := p.readState()
	f := r.sendWithNewKey(p)
	if err := r.retryIfApplied(f, before); err != nil {
		return nil, err
	}
	if !f.response.OK() {
		return nil, r.explainKeyFailure(p.request, f.response)
	}
	f.after = p.readState()
	if p.state != nil && f.after.equal(before) {
		return nil, fmt.Errorf("the first attempt got %v, but did not change the catalog", f.response)
	}
	return f, cmp.Or(r.Err, p.checkWholeTransaction(before, f.after, f.response))
}

// commitsToTables reports whether the case tests an operation for which a client writes files
// first. replaceView can end in "state unknown" too, but only the server writes a view's files.
func (r *caseRun) commitsToTables() bool {
	return r.operation != nil && r.operation.StateUnknown && r.operation.ID != "replaceView"
}

// rejectionHarm returns the harm of a 4xx for a request that was applied. For a commit, the client
// would delete its files.
func (r *caseRun) rejectionHarm(got rest.Response) runner.Harm {
	if got.Err != nil {
		return runner.RefusedRequest // without a response, the client keeps its files
	}
	if r.commitsToTables() && !r.usesAnyOperation {
		return runner.LostData
	}
	return runner.WrongStatus
}

// explainKeyFailure returns the outcome for a request that failed with a new key, after repeating
// it without one. If that succeeds, the "replay" case fails and other cases are skipped, except
// that "no-change" fails if only its own requests have the problem.
func (r *caseRun) explainKeyFailure(q rest.Request, got rest.Response) error {
	if errors.Is(got.Err, runner.ErrBusy) {
		return got.Err // explainStall handles this
	}
	switch plain := r.Send(q, compareWithoutKey); {
	case q.LacksFeature(plain):
		return runner.Skipf("the server does not support this use of %s (%d)", q.Operation().ID, plain.Status)
	case !plain.OK():
		return fmt.Errorf("the request failed both with and without a key: %v", got)
	}
	if err := r.checkErrorNotStored(got); err != nil {
		return err
	}
	if r.caseID == "replay" || r.caseID == "no-change" && r.probeOperation(r.operation.ID).acceptsKey {
		return runner.RefusedRequest.Failf("the request succeeds without a key, but with a new key it got %v", got).
			Because(runner.KeyRejected).Wantf("a success")
	}
	return runner.Skipf(failsOnlyWithKey, got)
}

// checkUnchanged returns a failure if the state of the catalog differs from want. The label names
// the request in the failure.
func checkUnchanged(m mutation, want catalogState, label string, got rest.Response) error {
	if now := m.readState(); !now.equal(want) {
		return runner.LostData.Failf("%s was executed and got %v. %s", label, got, describeChange(want, now)).At(runner.Must).
			Because(runner.SecondEffect).Wantf("no change to the catalog")
	}
	return nil
}

// checkRetry sends the request again with its key. It returns a failure if the retry has an effect,
// or if the responses are not equivalent.
func (r *caseRun) checkRetry(f *firstAttempt, label string) error {
	_, err := r.sendRetry(f, label)
	if err != nil && r.hasOutlived(f) {
		return errTooSlow
	}
	return err
}

// hasOutlived reports whether the key of an attempt may have expired.
func (r *caseRun) hasOutlived(f *firstAttempt) bool {
	lifetime := r.Client.Config.KeyLifetime()
	return lifetime > 0 && time.Since(f.started) >= lifetime
}

// sendRetry is like checkRetry, but also returns the response and doesn't allow for key expiry.
func (r *caseRun) sendRetry(f *firstAttempt, label string) (rest.Response, error) {
	options := f.retryOptions
	options.Keys = []string{f.key}
	got := r.Send(f.request, options)
	if f.response.Refused() {
		label = fmt.Sprintf("the first attempt got %v, but %s", f.response, label)
	}
	if err := checkUnchanged(f.mutation, f.after, label, got); err != nil {
		return got, err
	}
	plain := compareWithoutKey
	plain.Via = options.Via
	if got.Status == http.StatusForbidden && !f.staysAuthorized && r.Send(f.request, plain).Status == got.Status {
		return got, fmt.Errorf("the principal is no longer allowed to send the request, even without a key: %v", got)
	}
	return got, r.checkEquivalent(f, label, got)
}

// checkEquivalent compares the response to a retry with the first response.
func (r *caseRun) checkEquivalent(f *firstAttempt, label string, got rest.Response) error {
	if f.response.Refused() {
		if d := rest.Difference(f.response, got); d != "" {
			return runner.Failf("%s got a different response: %s", label, d).Because(f.causeOfDifference(got)).
				About(got).Wantf("%s", likeFirst(f.response, got))
		}
		return nil
	}
	if got.OK() && r.losesRestrictions(f, got) {
		return runner.WrongData.Failf("%s got a table without the read restrictions of the first response", label).
			Because(runner.ReplayDiffers).About(got).Wantf("the read-restrictions of the first response, or of a load")
	}
	if f.isOutdated { // the spec allows the body to show the newer state
		if got.Status == f.response.Status {
			return nil
		}
		harm := runner.WrongStatus
		if f.addsFiles && got.Refused() {
			harm = runner.LostData
		}
		return harm.Failf("%s got %v, but the first attempt got %v", label, got, f.response).At(runner.Should).
			Wantf("%s", likeFirst(f.response, got))
	}
	if d := rest.Difference(f.response, got); d != "" && !r.isReload(f.mutation, f.response, got) {
		harm := runner.WrongDetail
		if !got.OK() {
			harm = r.rejectionHarm(got)
		}
		return harm.Failf("%s got a different response than the first attempt: %s", label, d).Because(f.causeOfDifference(got)).
			About(got).Wantf("%s", likeFirst(f.response, got))
	}
	return nil
}

// causeOfDifference returns the cause of a retry's differing response, or "" if that depends on the
// case.
func (f *firstAttempt) causeOfDifference(retry rest.Response) runner.Cause {
	first := f.response
	for _, id := range [][]string{{"metadata", "table-uuid"}, {"plan-id"}} {
		if other := retry.Field(id...); f.state == nil && other != "" && other != first.Field(id...) {
			// A request with no visible effect, such as a staged create, ran twice.
			return runner.SecondEffect
		}
	}
	message := first.Field("error", "message")
	repeatsError := message != "" && retry.Field("error", "message") == message
	if repeatsError || first.OK() && retry.OK() || retry.Err == nil && first.Status == retry.Status && retry.ErrorType() == "" {
		return runner.ReplayDiffers
	}
	return ""
}

// loadedFields lists, for each operation that returns a loaded object, the fields of that object.
var loadedFields = map[string][]string{
	"createNamespace": {"namespace", "properties"},
	"createTable":     tableFields,
	"registerTable":   tableFields,
	"updateTable":     metadataFields,
	"createView":      metadataFields,
	"registerView":    metadataFields,
	"replaceView":     metadataFields,
}

var (
	metadataFields = []string{"metadata-location", "metadata"}
	tableFields    = []string{"metadata-location", "metadata", "read-restrictions"}
)

// isReload reports whether a replay matches a fresh load of the object, which the spec allows in
// place of the first response. The caller must already have ruled out a second effect.
func (r *caseRun) isReload(m mutation, first, replay rest.Response) bool {
	fields := loadedFields[m.request.Operation().ID]
	isAlike := replay.OK() && replay.Status == first.Status && replay.MediaType() == first.MediaType()
	if isAlike && m.request.Operation().ID == "updateProperties" {
		return listsSameKeys(first, replay) && r.recomputesProperties()
	}
	if fields == nil || m.subject == nil || !isAlike {
		return false
	}
	loaded := r.Get(m.subject.path())
	return loaded != nil && !slices.ContainsFunc(fields, func(name string) bool {
		return rest.JSONDifference(name, loaded[name], replay.Value(name)) != ""
	})
}

// listsSameKeys reports whether two responses to updateProperties differ only in which removals they
// list as missing. A replay that is computed from the current properties finds them all missing.
func listsSameKeys(a, b rest.Response) bool {
	lists := func(got rest.Response) any {
		removals := slices.Concat(rest.AsList(got.Value("removed")), rest.AsList(got.Value("missing")))
		return map[string]any{"updated": got.Value("updated"), "removed": removals}
	}
	return rest.JSONDifference("", lists(a), lists(b)) == ""
}

// recomputesProperties reports whether even a plain replay of updateProperties differs from the
// first response. If it doesn't, a changed list of missing keys reveals a second execution.
func (r *caseRun) recomputesProperties() bool {
	r.suite.checkRecomputation.Do(func() {
		r.runControl(after((*caseRun).prepareAndSend, func(control *caseRun, f *firstAttempt) error {
			replay := control.Send(f.request, rest.WithKey(f.key))
			r.suite.recomputesProperties = rest.Difference(f.response, replay) != ""
			return nil
		}))
	})
	return r.suite.recomputesProperties && !r.probeOperation(r.operation.ID).ignoresKey
}

// isReloadOf is isReload for concurrent responses, where it's unknown which one came first. The
// reload may only add to the other response, or a damaged replay would pass as the original.
func (r *caseRun) isReloadOf(m mutation, original, reload rest.Response) bool {
	fields := loadedFields[m.request.Operation().ID]
	contradicts := func(name string) bool { return !isSubset(name, original.Value(name), reload.Value(name)) }
	if fields != nil && (original.Value(fields[0]) == nil || slices.ContainsFunc(fields, contradicts)) {
		return false
	}
	return r.isReload(m, original, reload)
}

// isSubset reports whether two JSON values are equal, ignoring fields that only whole has.
func isSubset(name string, part, whole any) bool {
	fields := rest.AsObject(part)
	if fields == nil {
		return part == nil || rest.JSONDifference(name, part, whole) == ""
	}
	for name, value := range fields {
		if !isSubset(name, value, rest.AsObject(whole)[name]) {
			return false
		}
	}
	return true
}

// checkOneEffect returns a failure if a table has more than one new commit.
func checkOneEffect(before, after catalogState, label string) error {
	if before.commits >= 0 && after.commits > before.commits+1 {
		return runner.LostData.Failf("%s created %d commits instead of one. %s", label, after.commits-before.commits, describeChange(before, after)).At(runner.Must).
			Wantf("one new commit in the table")
	}
	return nil
}

// testReplay checks an immediate retry. If the nodes don't share their keys, a single retry may
// reach the right node by chance, so it tries several connections.
func testReplay(r *caseRun, f *firstAttempt) error {
	if !r.suite.hasUnsharedKeys.Load() {
		return nothing.test(r, f)
	}
	for range newConnections {
		err := nothing.test(r, f)
		if result := runner.NewResult("", err); result.Status == runner.Fail {
			return result.Harm.Failf("%v. Retries are replayed on the connection of the first attempt but not on a new one, "+
				"so the server's nodes probably don't share their keys", err).At(result.Level).WithSymptomsOf(result)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func testWithoutKey(r *caseRun, p *preparedRequest) error {
	if p.undo == nil {
		return errInvisible
	}
	before := p.readState()
	got := r.Send(p.request, rest.SendOptions{})
	if after := p.readState(); !got.OK() || after.equal(before) {
		return fmt.Errorf("without a key, the request failed or had no effect: %v. %s", got, describeChange(before, after))
	}
	p.undo()
	before = p.readState()
	got = r.Send(p.request, rest.SendOptions{})
	after := p.readState()
	switch {
	case got.IsCallerSpecific():
		return fmt.Errorf("the principal is not allowed to repeat the request: %v", got)
	case got.Refused():
		return runner.Passf("the second request was executed and rejected with %v", got)
	case !got.OK() || after.equal(before):
		return runner.Failf("a second request without a key got %v, but was not executed. %s", got, describeChange(before, after))
	}
	return nil
}

func testRetryAfterDisconnect(r *caseRun, p *preparedRequest) error {
	before := p.readState()
	key, started := newKey(), time.Now()
	r.Send(p.request, rest.SendOptions{Keys: []string{key}, Disconnect: true, Note: "the client disconnects"})
	if err := wait.For(r.Ctx, disconnectPause); err != nil {
		return err
	}
	got := r.Send(p.request, rest.WithKey(key))
	got = r.retryServerError(p.request, key, got, time.Now())
	after := p.readState()
	if !got.OK() {
		if after.equal(before) && (got.Status >= 500 || !r.Send(p.request, compareWithoutKey).OK()) {
			return r.explainKeyFailure(p.request, got)
		}
		if again := r.Send(p.request, rest.WithKey(key)); again.OK() {
			return r.duplicateHarm(got).Failf("the first attempt succeeded, but the retry after a disconnect got %v%s", got, r.explainConflict(got)).At(runner.Should).
				Wantf("a success")
		}
		return runner.Failf("the retry after a disconnect got %v. %s", got, describeChange(before, after)).Wantf("a success")
	}
	if p.state != nil && after.equal(before) {
		return runner.Failf("the retry after a disconnect got %v, but the request was never applied", got)
	}
	if err := checkOneEffect(before, after, "the request and its retry"); err != nil {
		return err
	}
	if err := p.checkWholeTransaction(before, after, got); err != nil {
		return err
	}
	return r.checkRetry(&firstAttempt{preparedRequest: p, key: key, started: started, response: got, after: after}, "the second retry")
}

// testRetryAfterUndo undoes a request's change and checks that a retry doesn't reapply it. It also
// checks that the same request is executed when sent with a new key.
func testRetryAfterUndo(r *caseRun, f *firstAttempt) error {
	if err := undone.test(r, f); err != nil {
		return err
	}
	second := r.sendWithNewKey(f.preparedRequest)
	if err := r.retryIfApplied(second, f.after); err != nil {
		return err
	}
	got, after := second.response, f.readState()
	if got.OK() && after.equal(f.after) {
		return runner.Failf("the same request with a new key got %v, but was not executed", got).
			Because(runner.MergedRequests).Wantf("a change to the catalog")
	}
	if got.OK() || !r.Send(f.request, compareWithoutKey).OK() {
		return nil
	}
	if err := r.checkErrorNotStored(got); err != nil {
		return err
	}
	cause := runner.KeyRejected
	if got.Refused() {
		cause = runner.MergedRequests
	}
	return runner.Failf("the same request succeeds without a key, but with a new key it got %v", got).
		Because(cause).Wantf("a success")
}

func testConcurrent(r *caseRun, p *preparedRequest) error {
	before := p.readState()
	key, started := newKey(), time.Now()
	responses := make([]rest.Response, r.Options.Duplicates)
	var wait sync.WaitGroup
	for i := range responses {
		wait.Go(func() {
			responses[i] = r.Send(p.request, rest.SendOptions{Keys: []string{key}, Note: fmt.Sprint(rest.ConcurrentNote, " ", i+1)})
		})
	}
	wait.Wait()
	// If even a lone first attempt gets a 5xx, the race is not to blame for it.
	if i := slices.IndexFunc(responses, isServerError); i >= 0 && !r.probeOperation(r.operation.ID).acceptsKey {
		f := &firstAttempt{preparedRequest: p, key: key, response: responses[i]}
		if err := r.retryIfApplied(f, before); err != nil {
			return err
		}
		responses[i] = f.response
	}
	answered := time.Now()
	for i, got := range responses {
		responses[i] = r.retryServerError(p.request, key, got, answered)
	}
	after := p.readState()
	label := fmt.Sprintf("%d concurrent requests with the same key", len(responses))
	failed := slices.IndexFunc(responses, rest.Response.Refused) // a 4xx does the most harm
	if failed < 0 {
		failed = slices.IndexFunc(responses, func(r rest.Response) bool { return !r.OK() })
	}
	if err := checkOneEffect(before, after, label); err != nil {
		return err
	}
	switch {
	case failed >= 0 && after.equal(before) && !slices.ContainsFunc(responses, rest.Response.OK):
		return r.explainKeyFailure(p.request, responses[0])
	case failed >= 0 && !after.equal(before):
		return r.duplicateHarm(responses[failed]).Failf("%s were applied once, but some got %v%s", label, responses[failed], r.explainConflict(responses[failed])).At(runner.Should).
			Wantf("a success")
	case failed >= 0:
		return runner.Failf("%s got %s. %s", label, formatResponses(responses), describeChange(before, after)).About(responses[failed]).Wantf("a success")
	case p.state != nil && after.equal(before):
		return runner.Failf("%s got %s, but none was applied", label, formatResponses(responses)).About(responses[0])
	}
	original := responses[0]
	if err := p.checkWholeTransaction(before, after, original); err != nil {
		return err
	}
	for _, other := range responses[1:] {
		switch d := rest.Difference(original, other); {
		case d == "", r.isReloadOf(p.mutation, original, other):
		case r.isReloadOf(p.mutation, other, original):
			original = other
		default:
			return runner.Failf("%s got different responses: %s", label, d).About(other).Wantf("the same response for all")
		}
	}
	if err := r.checkRetry(&firstAttempt{preparedRequest: p, key: key, started: started, response: original, after: after}, "a later retry"); err != nil {
		return err
	}
	for _, call := range r.Calls {
		if got := call.Response; got.Header.Get("Retry-After") != "" && r.explainConflict(got) != "" {
			return r.rejectionHarm(got).Failf("%s were applied once, but some got 409 with Retry-After%s", label, r.explainConflict(got)).At(runner.Should).
				Because(runner.ConflictInProgress).About(got).Wantf("a success, or 503")
		}
	}
	return nil
}

// explainConflict explains why a 409 is dangerous for a commit. It returns "" for other responses.
func (r *caseRun) explainConflict(got rest.Response) string {
	if !r.commitsToTables() || got.Status != http.StatusConflict {
		return ""
	}
	return ". updateTable defines 409 as a failed commit, so clients delete the commit's files. " +
		"Wait for the first attempt, or return 503 with Retry-After"
}

// formatResponses lists the distinct responses with their counts.
func formatResponses(responses []rest.Response) string {
	counts := map[string]int{}
	for _, r := range responses {
		counts[r.String()]++
	}
	var texts []string
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		texts = append(texts, fmt.Sprintf("%s (%d times)", text, counts[text]))
	}
	return strings.Join(texts, "; ")
}

package keys

import (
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

// disconnectPause is the time between the disconnect and the retry. The first request must arrive
// before the retry.
const disconnectPause = 100 * time.Millisecond

// likeFirst describes the right response to a retry. It names the status only if that is wrong.
func likeFirst(first, retry rest.Response) string {
	if retry.Status == first.Status {
		return "the content of the first response"
	}
	return fmt.Sprintf("%d, like the first response", first.Status)
}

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
	isUndone     bool
	isOutdated   bool // the catalog has changed since the response, so a replay may have another body
	keepsRights  bool // a 403 for the retry is a failure, even if the request also gets it without a key
	retryOptions rest.SendOptions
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

// readState returns the state of the objects that a mutation changes.
func (m mutation) readState() catalogState {
	if m.state == nil {
		return catalogState{"no visible effect", -1}
	}
	return m.state()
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
	if !f.response.OK() {
		if r.caseID == "replay" && f.response.Status == http.StatusServiceUnavailable {
			return nil, r.checkStored503(f)
		}
		return nil, r.explainKeyFailure(p.request, f.response)
	}
	f.after = p.readState()
	if p.state != nil && f.after == before {
		return nil, fmt.Errorf("the first request succeeds without an effect: %v. The catalog contains %s", f.response, before.text)
	}
	return f, r.Err
}

// checkStored503 distinguishes a stored 503 from a busy server: only the first key gets the stored one.
func (r *caseRun) checkStored503(f *firstAttempt) error {
	for range 3 {
		if r.SendOnce(f.request, rest.WithKey(newKey())).IsThrottled() || r.SendOnce(f.request, rest.WithKey(f.key)).Status != f.response.Status {
			return fmt.Errorf("the server is busy: %v", f.response)
		}
	}
	r.Decide()
	return runner.RefusedRequest.Failf("the server has stored a 503: it processes the request with new keys, but the first key still gets %v", f.response).
		Wantf("a success")
}

// harmOfRefusal returns the harm of a 4xx for a request that was applied. After a commit, the client deletes its files.
func (r *caseRun) harmOfRefusal(got rest.Response) runner.Harm {
	if got.Err != nil {
		return runner.RefusedRequest // without a response, the client keeps its files
	}
	if r.operation != nil && r.operation.StateUnknown {
		return runner.LostData
	}
	return runner.WrongStatus
}

// explainKeyFailure returns the error for a request that failed with a new key. It repeats the request
// without a key. If that succeeds, the case replay fails, and all other cases are skipped. The case no-change fails
// if only its own requests have this problem.
func (r *caseRun) explainKeyFailure(q rest.Request, got rest.Response) error {
	switch plain := r.Send(q, compareWithoutKey); {
	case q.LacksFeature(plain):
		return runner.Skipf("the server does not support this use of %s (%d)", q.Operation().ID, plain.Status)
	case !plain.OK():
		return fmt.Errorf("the request fails with and without a key: %v", got)
	case r.caseID == "replay", r.caseID == "no-change" && r.probeOperation(r.operation.ID).acceptsKey:
		return runner.RefusedRequest.Failf("the request fails with a new key: %v. It succeeds without a key", got).Wantf("a success")
	}
	return runner.Skipf("the request fails with a new key, and succeeds without one; see the case replay: %v", got)
}

// checkUnchanged returns a failure if the state of the catalog differs from want. The label names
// the request in the failure.
func checkUnchanged(m mutation, want catalogState, label string, got rest.Response) error {
	if now := m.readState(); now != want {
		return runner.LostData.Failf("%s was executed: %v. %s", label, got, describeChange(want, now)).At(runner.Must).Wantf("no effect on the catalog")
	}
	return nil
}

// describeChange describes a change of the catalog.
func describeChange(before, after catalogState) string {
	if before == after {
		return "The catalog is unchanged: " + after.text
	}
	return fmt.Sprintf("The catalog contained %s; now it contains %s", before.text, after.text)
}

// checkRetry sends the request again with its key. It returns a failure if the retry has an effect, or
// if the responses are not equivalent.
func (r *caseRun) checkRetry(f *firstAttempt, label string) error {
	_, err := r.sendRetry(f, label)
	return err
}

// sendRetry is checkRetry that also returns the response.
func (r *caseRun) sendRetry(f *firstAttempt, label string) (rest.Response, error) {
	options := f.retryOptions
	options.Keys = []string{f.key}
	got := r.Send(f.request, options)
	if f.response.Refused() {
		label = fmt.Sprintf("the request was refused (%v), but %s", f.response, label)
	}
	if err := checkUnchanged(f.mutation, f.after, label, got); err != nil {
		return got, err
	}
	plain := compareWithoutKey
	plain.Via = options.Via
	if got.Status == http.StatusForbidden && !f.keepsRights && r.Send(f.request, plain).Status == got.Status {
		return got, fmt.Errorf("the principal may no longer send the request, also without a key: %v", got)
	}
	return got, r.checkEquivalent(f, label, got)
}

// checkEquivalent compares the response to a retry with the first response.
func (r *caseRun) checkEquivalent(f *firstAttempt, label string, got rest.Response) error {
	if f.response.Refused() {
		if d := rest.Difference(f.response, got); d != "" {
			return runner.Failf("%s gets another response: %s", label, d).About(got).Wantf("%s", likeFirst(f.response, got))
		}
		return nil
	}
	if f.isOutdated { // the specification allows a body with the newer state
		if got.Status == f.response.Status {
			return nil
		}
		harm := runner.WrongStatus
		if f.addsFiles && got.Refused() {
			harm = runner.LostData
		}
		return harm.Failf("%s gets %v; the first response was %v", label, got, f.response).At(runner.Should).Wantf("%s", likeFirst(f.response, got))
	}
	if d := rest.Difference(f.response, got); d != "" {
		harm := runner.WrongDetail
		if !got.OK() {
			harm = r.harmOfRefusal(got)
		}
		return harm.Failf("%s gets another response than the first request: %s", label, d).About(got).Wantf("%s", likeFirst(f.response, got))
	}
	return nil
}

// checkOneEffect returns a failure if a table has more than one new commit.
func checkOneEffect(before, after catalogState, label string) error {
	if before.commits >= 0 && after.commits > before.commits+1 {
		return runner.LostData.Failf("%s had %d effects. %s", label, after.commits-before.commits, describeChange(before, after)).At(runner.Must).
			Wantf("one new commit in the table")
	}
	return nil
}

func testReplay(r *caseRun, f *firstAttempt) error {
	return nothing.test(r, f)
}

func testWithoutKey(r *caseRun, p *preparedRequest) error {
	if p.undo == nil {
		return errInvisible
	}
	before := p.readState()
	got := r.Send(p.request, rest.SendOptions{})
	if after := p.readState(); !got.OK() || after == before {
		return fmt.Errorf("the request fails or has no effect without a key: %v. %s", got, describeChange(before, after))
	}
	p.undo()
	before = p.readState()
	got = r.Send(p.request, rest.SendOptions{})
	after := p.readState()
	switch {
	case got.IsCallerSpecific():
		return fmt.Errorf("the principal may not repeat the request: %v", got)
	case got.Refused():
		return runner.Passf("the second request was executed and refused: %v", got)
	case !got.OK() || after == before:
		return runner.Failf("the second request without a key was not executed: %v. %s", got, describeChange(before, after))
	}
	return nil
}

func testRetryAfterDisconnect(r *caseRun, p *preparedRequest) error {
	before := p.readState()
	key := newKey()
	r.Send(p.request, rest.SendOptions{Keys: []string{key}, Disconnect: true, Note: "the client disconnects"})
	if err := wait.For(r.Ctx, disconnectPause); err != nil {
		return err
	}
	got := r.Send(p.request, rest.WithKey(key))
	after := p.readState()
	if !got.OK() {
		if after == before && (got.Status >= 500 || !r.Send(p.request, compareWithoutKey).OK()) {
			return r.explainKeyFailure(p.request, got)
		}
		if again := r.Send(p.request, rest.WithKey(key)); again.OK() {
			return r.harmOfRefusal(got).Failf("the retry after a disconnect fails, although the first request succeeds: %v%s", got, r.explainConflict(got)).At(runner.Should).
				Wantf("a success")
		}
		return runner.Failf("the retry after a disconnect fails: %v. %s", got, describeChange(before, after)).Wantf("a success")
	}
	if p.state != nil && after == before {
		return runner.Failf("the retry after a disconnect succeeds without an effect: %v. %s", got, describeChange(before, after))
	}
	if err := checkOneEffect(before, after, "the request and its retry"); err != nil {
		return err
	}
	return r.checkRetry(&firstAttempt{preparedRequest: p, key: key, response: got, after: after}, "the second retry")
}

// testRetryAfterUndo undoes the change of a request, and checks that a retry does not repeat the change. It also
// checks that the server executes the same request with a new key.
func testRetryAfterUndo(r *caseRun, f *firstAttempt) error {
	if err := undone.test(r, f); err != nil {
		return err
	}
	got := r.Send(f.request, rest.WithKey(newKey()))
	after := f.readState()
	if got.OK() && after == f.after {
		return runner.Failf("the same request with a new key is not executed: %v. %s", got, describeChange(f.after, after)).Wantf("an effect on the catalog")
	}
	if !got.OK() && r.Send(f.request, compareWithoutKey).OK() {
		return runner.Failf("the same request with a new key fails: %v. It succeeds without a key", got).Wantf("a success")
	}
	return nil
}

func testConcurrent(r *caseRun, p *preparedRequest) error {
	before := p.readState()
	key := newKey()
	responses := make([]rest.Response, r.Options.Duplicates)
	var wait sync.WaitGroup
	for i := range responses {
		wait.Go(func() {
			responses[i] = r.Send(p.request, rest.SendOptions{Keys: []string{key}, Note: fmt.Sprint(rest.ConcurrentNote, " ", i+1)})
		})
	}
	wait.Wait()
	after := p.readState()
	label := fmt.Sprintf("%d concurrent requests", len(responses))
	failed := slices.IndexFunc(responses, func(r rest.Response) bool { return !r.OK() })
	if err := checkOneEffect(before, after, label); err != nil {
		return err
	}
	switch {
	case failed >= 0 && after == before && !slices.ContainsFunc(responses, rest.Response.OK):
		return r.explainKeyFailure(p.request, responses[0])
	case failed >= 0 && after != before:
		return r.harmOfRefusal(responses[failed]).Failf("%s have one effect, but some fail: %v%s", label, responses[failed], r.explainConflict(responses[failed])).At(runner.Should).
			Wantf("a success")
	case failed >= 0:
		return runner.Failf("%s get: %s. %s", label, formatResponses(responses), describeChange(before, after)).About(responses[failed]).Wantf("a success")
	case p.state != nil && after == before:
		return runner.Failf("%s succeed without an effect: %s. %s", label, formatResponses(responses), describeChange(before, after)).About(responses[0])
	}
	for _, other := range responses[1:] {
		if d := rest.Difference(responses[0], other); d != "" {
			return runner.Failf("%s get different responses: %s", label, d).About(other).Wantf("the same response for all")
		}
	}
	if err := r.checkRetry(&firstAttempt{preparedRequest: p, key: key, response: responses[0], after: after}, "a later retry"); err != nil {
		return err
	}
	for _, call := range r.Calls {
		if got := call.Response; got.Header.Get("Retry-After") != "" && r.explainConflict(got) != "" {
			return r.harmOfRefusal(got).Failf("%s have one effect, but some get 409 with Retry-After%s", label, r.explainConflict(got)).At(runner.Should).
				About(got).Wantf("a success, or 503")
		}
	}
	return nil
}

// explainConflict explains the danger of the response 409 to a commit. It returns "" for other responses.
func (r *caseRun) explainConflict(got rest.Response) string {
	if !r.operation.StateUnknown || got.Status != http.StatusConflict {
		return ""
	}
	return ". After a 409, Iceberg's clients delete the files of the commit. They retry a 503 with Retry-After"
}

// formatResponses lists the different responses, each with its number of occurrences.
func formatResponses(responses []rest.Response) string {
	counts := map[string]int{}
	for _, r := range responses {
		counts[r.String()]++
	}
	var texts []string
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		texts = append(texts, fmt.Sprintf("%d times %s", counts[text], text))
	}
	return strings.Join(texts, "; ")
}

func testReplayedETag(r *caseRun, f *firstAttempt) error {
	want := f.response.Header.Get("ETag")
	if want == "" {
		return runner.Skipf("the response has no ETag")
	}
	replay := r.Send(f.request, rest.WithKey(f.key))
	if got := replay.Header.Get("ETag"); got != want {
		return runner.Failf("the first response has the ETag %s, the replay %q", want, got).About(replay).Wantf("the ETag %s", want)
	}
	return nil
}

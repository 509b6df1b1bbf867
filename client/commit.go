package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/wait"
)

// checksBeforeBlindResend is the number of failed loads after which a commit is sent again without one.
const checksBeforeBlindResend = 3

// commitLoop sends a commit, and loads its tables until they prove the outcome.
type commitLoop struct {
	*retryLoop
	lookup    *commitLookup
	transport *Transport
	digest    string
	// isRepeated is true if the caller has sent the commit before, as engines do after a timeout or a 5xx.
	isRepeated bool
	history    commitcheck.Attempts
	// pending is the last response, if it refuses or declines the commit. The caller gets it only after a load.
	pending *http.Response
	cause   error // why the last attempt was no success
}

func (t *Transport) newCommitLoop(l *retryLoop, lookup *commitLookup, digest string) *commitLoop {
	l.timeout = t.options.AttemptTimeout
	return &commitLoop{retryLoop: l, lookup: lookup, transport: t, digest: digest, cause: errSentBefore}
}

var errSentBefore = errors.New("the same commit was sent before")

// resolve returns the response of the catalog, or a response that the tables prove.
func (c *commitLoop) resolve() (*http.Response, error) {
	hasSameKey := c.register()
	if c.isRepeated && c.forDuckDB && c.keyed {
		return c.resendForDuckDB(hasSameKey)
	}
	if c.isRepeated && !hasSameKey {
		return c.pollUntilResolved()
	}
	if response := c.sendCommit(); response != nil {
		return response, nil
	}
	if c.needsNoLoad() && c.unregister() {
		if c.pending == nil {
			return nil, c.cause
		}
		return c.pending, nil
	}
	return c.pollUntilResolved()
}

// register registers the commit, and sets the history from the caller's earlier requests with
// it. hasSameKey is true if the server can recognise all requests with this commit by their key.
func (c *commitLoop) register() (hasSameKey bool) {
	c.isRepeated = c.transport.sentCommits.add(c.digest)
	c.mayHaveApplied = c.mayHaveApplied || c.isRepeated
	wasDeclined := c.transport.declinedCommits.remove(c.digest)

	isRepeatedWithNewKey := c.isRepeated && !c.hasCallerKey
	hasSameKey = c.keyed && !c.unprotected && !isRepeatedWithNewKey
	c.history = commitcheck.Attempts{MayHaveApplied: c.mayHaveApplied && !wasDeclined, AreKnown: hasSameKey || wasDeclined}
	return hasSameKey
}

// needsNoLoad reports whether a failed commit was not applied, and no load can tell more. The commit has
// not reached the catalog, or the loads would be denied or redirected too.
func (c *commitLoop) needsNoLoad() bool {
	if c.mayHaveApplied {
		return false
	}
	return c.pending == nil || isDenied(c.cause) || isRedirect(c.pending)
}

// unregister removes a commit that was not applied from the sent commits. It returns false if the caller
// has repeated the commit meanwhile, because that request may apply it.
func (c *commitLoop) unregister() bool {
	if c.transport.sentCommits.removeIfSingle(c.digest) || c.isRepeated || c.history.MayHaveApplied {
		return true
	}
	c.history = commitcheck.Attempts{MayHaveApplied: true}
	return false
}

// sendCommit returns the response after a success. Otherwise it records the failure.
func (c *commitLoop) sendCommit() *http.Response {
	response, err := c.sendAndWatch()
	if err == nil && isSuccess(response.StatusCode) {
		return response
	}

	c.pending = response
	c.cause = err
	if err == nil {
		defer response.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(response.Body, max(c.options.MaxBuffer, maxErrorSize)))
		response.Body = io.NopCloser(bytes.NewReader(text))
		c.cause = newStatusError(response, text)
	}

	switch {
	case err == nil && isReplayed(response) && c.history.AreKnown: // the outcome of all attempts
		c.history.MayHaveApplied = false
	case err != nil || c.keyed:
		c.history.MayHaveApplied = c.mayHaveApplied
		c.history.AreKnown = c.history.AreKnown && c.keyed
	}
	return nil
}

// pollUntilResolved resolves a commit that may have been applied, or may still be applied.
func (c *commitLoop) pollUntilResolved() (*http.Response, error) {
	ctx := c.request.Context()
	c.mayHaveApplied = true
	for n := 1; ; n++ {
		found := c.lookup.check(ctx)
		if response := c.conclude(found, n); response != nil {
			return response, nil
		}
		maySend := c.maySend(found, n)
		if c.isLastCheck(found, maySend) {
			return nil, c.unresolved(found.err, c.cause)
		}
		pause, stop := c.nextPause(n, attempt{retry: true, response: c.lastResponse})
		c.lastResponse = nil
		if stop == nil {
			stop = c.options.Clock.Wait(ctx, pause)
		}
		if stop != nil {
			return c.giveUp(found, n, stop)
		}
		if maySend {
			if response := c.sendCommit(); response != nil {
				return response, nil
			}
		}
	}
}

// isLastCheck reports whether further looks are useless, after a look without proof.
func (c *commitLoop) isLastCheck(found finding, maySend bool) bool {
	switch {
	case isDenied(found.err): // the next loads have the same credentials
		return true
	case c.truncatedSuccess != nil: // DuckDB accepts this part of a success, and must get it before its timeout
		return true
	}
	// The tables may use the files, and no attempt is going to complete the proof.
	mayUseFiles := found.KeepFiles && found.err == nil
	return mayUseFiles && !maySend && !c.mayBeMidTransaction(found)
}

// giveUp returns the result for the caller if a limit ends the loop after look number n.
func (c *commitLoop) giveUp(found finding, n int, limit error) (*http.Response, error) {
	switch {
	case c.isDeclined() && !found.KeepFiles:
		return c.pending, nil
	case found.err != nil:
		return nil, c.unresolved(fmt.Errorf("after check %d, %w; %w", n, limit, found.err), c.cause)
	}
	return nil, c.unresolved(fmt.Errorf("after check %d, %w", n, limit), c.cause)
}

// mayBeMidTransaction reports whether a running attempt may be between two tables of a transaction.
func (c *commitLoop) mayBeMidTransaction(found finding) bool {
	return c.history.MayHaveApplied && len(c.lookup.commit.Changes) > 1 && found.hasAnyPart()
}

func (c *commitLoop) isDeclined() bool { return c.pending != nil && isDeclined(c.pending) }

// conclude returns the response for the caller after look number n, or nil without proof.
func (c *commitLoop) conclude(found finding, n int) *http.Response {
	isRejected := c.pending != nil && !c.isDeclined()
	switch {
	case found.InEffect:
		return c.respond(found)
	case found.Superseded && !isRejected:
		return c.respond(found)
	case c.pending == nil || found.hasAnyPart():
		return nil
	case c.isDeclined():
		return c.concludeDeclined(found, n)
	}

	c.history.IsConflict = c.pending.StatusCode == http.StatusConflict
	history := c.history
	// A gateway may have declined an attempt that was applied, and a load that lags hides this. The conflict of
	// the loop's own repetition must not delete files that a direct connection would have kept.
	if history.IsConflict && !c.keyed && c.attempts > 1 {
		history.MayHaveApplied = true
	}
	if found.allowsRejection(history) && c.unregister() {
		return c.pending
	}
	return nil
}

// concludeDeclined is conclude for a pending response that asks for a later retry.
func (c *commitLoop) concludeDeclined(found finding, n int) *http.Response {
	switch {
	case found.err != nil && !isDenied(found.err) && n < checksBeforeBlindResend: // the next look may succeed
		return nil
	case found.State == commitcheck.NotApplied && c.pending.StatusCode == http.StatusServiceUnavailable && c.attempts == 1:
		return nil // after the first 503, the loop itself may send the commit again
	}
	// The caller decides about a retry, as on a direct connection.
	isSameTable := found.State == commitcheck.NotApplied || found.KeepFiles
	if isSameTable && !c.history.MayHaveApplied {
		c.transport.declinedCommits.add(c.digest)
	}
	return c.pending
}

// maySend reports whether the commit may be sent again after look number n.
func (c *commitLoop) maySend(found finding, n int) bool {
	isAbsent := found.State == commitcheck.NotApplied
	switch {
	case found.hasAnyPart(), found.err != nil && n < checksBeforeBlindResend:
		return false
	case c.attempts == 0: // on a direct connection, the catalog would get the caller's repetition
		return !found.KeepFiles || c.history.AreKnown
	case c.keyed: // retries with a key are used up
		return false
	case isFinalFailure(c.cause):
		return false
	case c.pending != nil:
		return isAbsent && c.isDeclined()
	case c.forDuckDB && c.attempts == 1 && !c.isRepeated: // it would repeat the commit after the last look
		return !found.KeepFiles
	}
	mayBeAbsent := isAbsent || found.err != nil
	return c.lookup.commit.IsSafeToRepeat() && mayBeAbsent
}

// isFinalFailure reports whether err is an error response of the catalog that a retry would get again.
func isFinalFailure(err error) bool {
	failure, hasStatus := errors.AsType[*StatusError](err)
	return hasStatus && !isTemporary(failure.Status) && !failure.Unrecognized
}

// unresolved returns the error for a request without proof. limit may be nil.
func (l *retryLoop) unresolved(limit, cause error) error {
	if limit == nil {
		return l.newError(l.attempts, ErrUnresolved, causeOf(cause))
	}
	return l.newError(l.attempts, fmt.Errorf("%w (%w)", ErrUnresolved, limit), causeOf(cause))
}

// causeOf returns the Cause of an *Error, and other errors unchanged.
func causeOf(err error) error {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure.Cause
	}
	return err
}

// sendAndWatch sends the commit. If the response is late, it loads the tables meanwhile. A short
// timeout would not do: many catalogs abort a slow commit when its connection closes.
func (c *commitLoop) sendAndWatch() (*http.Response, error) {
	request := c.request
	sending, stopSending := context.WithCancel(request.Context())
	watching, stopWatching := context.WithCancel(sending)
	watched := make(chan finding, 1)
	go func() {
		found := c.watch(watching)
		if found.InEffect {
			stopSending()
		}
		watched <- found
	}()
	c.request = request.WithContext(sending)
	response, err := c.send()
	c.request = request
	stopWatching()
	if found := <-watched; found.InEffect {
		if err == nil {
			response.Body.Close()
		}
		response = c.respond(found)
		err = nil
	}
	cancelAfterBody(response, stopSending)
	return response, err
}

// watch loads the tables until they have the commit, or until ctx ends.
func (c *commitLoop) watch(ctx context.Context) finding {
	for wait.For(ctx, c.options.CheckInterval) == nil {
		if found := c.lookup.check(ctx); found.InEffect {
			return found
		}
	}
	return finding{}
}

// respond returns the response for a commit that is applied or superseded.
func (c *commitLoop) respond(found finding) *http.Response {
	if c.options.OnResolve != nil {
		c.options.OnResolve(c.request, !found.Superseded)
	}
	switch {
	case found.Superseded:
		return newResponse(c.request, http.StatusConflict, []byte(`{"error":{"code":409,"type":"CommitFailedException",`+
			`"message":"Commit failed: another snapshot has the sequence number of this commit"}}`))
	case c.standard.IsTransaction():
		return newResponse(c.request, http.StatusNoContent, nil)
	}
	return newResponse(c.request, http.StatusOK, found.tables[c.lookup.commit.Changes[0].Commit].commitResponse())
}

func newResponse(r *http.Request, status int, body []byte) *http.Response {
	header := http.Header{}
	if body != nil {
		header.Set("Content-Type", "application/json")
	}
	return &http.Response{
		StatusCode: status, Status: fmt.Sprintf("%d %s", status, http.StatusText(status)),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: r,
		Header: header, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
	}
}

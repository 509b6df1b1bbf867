package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
)

// The operations that Options.ResolveCommits protects.
const (
	updateTable       = "updateTable"
	commitTransaction = "commitTransaction"
)

// commitLoop sends a commit, and loads its tables until they prove the outcome.
type commitLoop struct {
	*retryLoop
	lookup *commitLookup
	sent   *recentSet
	digest string
}

// newCommitLoop returns nil if the tables cannot prove the outcome of the commit. The catalog
// reports an invalid body.
func (t *Transport) newCommitLoop(l *retryLoop, config catalogConfig) *commitLoop {
	if l.request.GetBody == nil {
		return nil
	}
	body, err := l.request.GetBody()
	if err != nil {
		return nil
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, t.options.MaxBuffer))
	if err != nil {
		return nil
	}
	lookup := newCommitLookup(l, text, config.separator)
	if lookup == nil {
		return nil
	}
	l.timeout = t.options.AttemptTimeout
	digest := sha256.Sum256(append(text, l.request.URL.String()...))
	return &commitLoop{retryLoop: l, lookup: lookup, sent: &t.sentCommits, digest: string(digest[:])}
}

var errSentBefore = errors.New("the same commit was sent before")

// resolve returns the response of the catalog, or a response that the tables prove.
func (c *commitLoop) resolve() (*http.Response, error) {
	// Engines repeat a commit after a timeout or a 5xx. Only their own key protects such a request.
	isRepeated := c.sent.add(c.digest)
	if isRepeated {
		if c.mayHaveApplied = true; !c.keyed || !c.hasCallersKey {
			return c.lookUntilProven(errSentBefore)
		}
	}
	response, err := c.sendAndWatch()
	switch {
	case err == nil && isSuccess(response.StatusCode):
		return response, nil
	case err != nil && c.mayHaveApplied:
		return c.lookUntilProven(err)
	case err == nil && !isCallerSpecific(response.StatusCode):
		// A gateway or another process may have sent the commit before.
		found, lookErr := c.lookup.look(c.request.Context())
		if found.State == commitcheck.Applied {
			response.Body.Close()
			return c.respond(found), nil
		}
		// Some servers with keys refuse a retry while the first attempt still runs.
		if found.Partial || c.mayHaveApplied && !isReplayed(response) && (lookErr != nil || !found.Superseded) {
			return c.lookUntilProven(closeAsError(response))
		}
	}
	if c.sent.removeIfSingle(c.digest) || isRepeated {
		return response, err
	}
	// The caller has repeated the commit meanwhile, and that request may have applied it.
	if err == nil {
		err = closeAsError(response)
	}
	return c.lookUntilProven(err)
}

// closeAsError closes a refusal, and returns it as an error.
func closeAsError(response *http.Response) error {
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorSize))
	return newStatusError(response, text)
}

// lookUntilProven resolves a commit that may have been applied, or may still be applied. cause is the
// reason why its outcome is unknown.
func (c *commitLoop) lookUntilProven(cause error) (*http.Response, error) {
	ctx := c.request.Context()
	c.unprotected, c.mayHaveApplied = true, true
	maySend := c.lookup.isSafeToRepeat && (!c.keyed || c.attempts == 0) // retries with a key are used up
	for n := 1; ; n++ {
		found, err := c.lookup.look(ctx)
		if found.State == commitcheck.Applied || found.Superseded {
			return c.respond(found), nil
		}
		refusal, isRefused := errors.AsType[*StatusError](err)
		if found.KeepFiles || isRefused && isCallerSpecific(refusal.Status) {
			return nil, c.unresolved(err, cause)
		}
		pause, stop := c.nextPause(n, attempt{retry: true, response: c.lastResponse})
		if c.lastResponse = nil; stop == nil {
			stop = c.options.Clock.Wait(ctx, pause)
		}
		if stop != nil {
			return nil, c.unresolved(errors.Join(stop, err), cause)
		}
		if maySend && found.State == commitcheck.NotApplied {
			response, err := c.sendAndWatch()
			if err == nil { // c.unprotected makes each refusal an error, unless it is replayed
				if isSuccess(response.StatusCode) {
					return response, nil
				}
				response.Body.Close()
			} else {
				cause = err
			}
			maySend = !c.keyed && (c.lastResponse == nil || isTemporary(c.lastResponse.StatusCode))
		}
	}
}

// unresolved returns the error for a commit without proof. limit may be nil.
func (c *commitLoop) unresolved(limit, cause error) error {
	if failure, ok := errors.AsType[*Error](cause); ok {
		cause = failure.Cause
	}
	if limit == nil {
		return c.newError(c.attempts, ErrUnresolved, cause)
	}
	return c.newError(c.attempts, fmt.Errorf("%w (%w)", ErrUnresolved, limit), cause)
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
		if found.State == commitcheck.Applied {
			stopSending()
		}
		watched <- found
	}()
	send := c.sendWithoutKey
	if c.keyed {
		send = c.sendUntilFinal
	}
	c.request = request.WithContext(sending)
	response, err := send()
	c.request = request
	stopWatching()
	if found := <-watched; found.State == commitcheck.Applied {
		if err == nil {
			response.Body.Close()
		}
		response, err = c.respond(found), nil
	}
	cancelAfterBody(response, stopSending)
	return response, err
}

// watch loads the tables until they have the commit, or until ctx ends.
func (c *commitLoop) watch(ctx context.Context) finding {
	for {
		select {
		case <-ctx.Done():
			return finding{}
		case <-time.After(c.options.CheckInterval):
		}
		if found, _ := c.lookup.look(ctx); found.State == commitcheck.Applied {
			return found
		}
	}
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
	case c.op.ID == commitTransaction:
		return newResponse(c.request, http.StatusNoContent, nil)
	}
	return newResponse(c.request, http.StatusOK, found.table.commitResponse())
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

package client

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// retryWindow is the time within which DuckDB repeats a request. A later request with the
// same content is a new mutation, and must not get the response of the earlier one.
const retryWindow = 2 * time.Second

// renewalWindow replaces repetitionWindow after a 401, because the engine first asks its identity provider for a token.
const renewalWindow = 30 * time.Second

// engineRetryWindow returns the time within which the engine repeats a request that may have been applied. It returns 0
// if the engine does not repeat it. response is nil after an error.
func (l *retryLoop) engineRetryWindow(response *http.Response) time.Duration {
	disconnected := l.request.Context().Err() != nil
	switch {
	case disconnected && l.forDuckDB:
		return retryWindow
	case disconnected, response == nil, !l.mayHaveApplied:
		return 0
	case response.StatusCode == http.StatusUnauthorized:
		return renewalWindow
	}
	return 0
}

// retryKeys gives a repetition by an engine the key of the request that it repeats. The zero value
// is empty. It is safe for concurrent use.
type retryKeys struct{ byDigest sync.Map }

type keyedCall struct {
	key   string
	ended context.Context // ends when the engine no longer waits for the response
}

// begin registers a request with a key. The caller must call end, with the result of timeForRepetition.
func (k *retryKeys) begin(l *retryLoop, digest string) (end func(window time.Duration)) {
	if earlier := k.takeEnded(digest); earlier != nil {
		l.key = earlier.key
		l.hasCallerKey = true
		l.mayHaveApplied = true
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}

	ended, cancel := context.WithCancel(l.request.Context())
	call := &keyedCall{l.key, ended}
	k.byDigest.Store(digest, call)
	return func(window time.Duration) {
		defer cancel()
		forget := func() { k.byDigest.CompareAndDelete(digest, call) }
		if window > 0 {
			time.AfterFunc(window, forget)
		} else {
			forget()
		}
	}
}

// takeEnded removes and returns the call with a digest, if that call has ended. Otherwise it returns nil.
func (k *retryKeys) takeEnded(digest string) *keyedCall {
	stored, ok := k.byDigest.Load(digest)
	if !ok {
		return nil
	}
	call := stored.(*keyedCall)
	if call.ended.Err() == nil {
		return nil
	}

	isTaken := k.byDigest.CompareAndDelete(digest, call)
	if !isTaken { // a concurrent request has taken the call, or it has expired
		return nil
	}
	return call
}

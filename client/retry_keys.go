package client

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// retryWindow is how soon DuckDB retries a request. An identical request that arrives later is a
// new mutation, and must not get the earlier one's response.
const retryWindow = 2 * time.Second

// renewalWindow replaces retryWindow after a 401, when the engine first has to get a new token from
// its identity provider.
const renewalWindow = 30 * time.Second

// engineRetryWindow returns how soon the engine will retry a request that may have been applied, or
// 0 if it won't. response is nil if the request failed with an error.
func (l *retryLoop) engineRetryWindow(response *http.Response) time.Duration {
	disconnected := l.request.Context().Err() != nil
	switch {
	case disconnected && l.forDuckDB:
		return retryWindow
	case response == nil && l.mayHaveApplied && l.request.Method == http.MethodDelete && l.isDuckDB2():
		return retryWindow // no error stops it from resending a drop
	case disconnected, response == nil, !l.mayHaveApplied:
		return 0
	case response.StatusCode == http.StatusUnauthorized:
		return renewalWindow
	}
	return 0
}

// retryKeys lets an engine's own retry reuse the key of the original request. The zero value is
// empty. It is safe for concurrent use.
type retryKeys struct {
	byDigest sync.Map
	replaced sync.Map // from an engine's second key for a request to the call with its first
}

type keyedCall struct {
	key     string
	expires time.Time
	ended   context.Context // done once the engine stops waiting for the response
}

// begin registers a keyed request. If it retries an earlier request with the same digest, it takes
// over that request's key. The caller must call end with the result of engineRetryWindow.
func (k *retryKeys) begin(l *retryLoop, digest string) (end func(window time.Duration)) {
	if earlier := k.findEarlier(l, digest); earlier != nil {
		l.key = earlier.key
		l.expires = earlier.expires
		l.unprotected = l.keyExpired(l.options.Clock.Now())
		l.hasCallerKey = true
		l.mayHaveApplied = true
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}

	ended, cancel := context.WithCancel(l.request.Context())
	call := &keyedCall{l.key, l.expires, ended}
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

// findEarlier returns the call that l retries, or nil. If the engine has made a new key for the
// retry, its further retries with that key belong to the same call.
func (k *retryKeys) findEarlier(l *retryLoop, digest string) *keyedCall {
	earlier := k.takeEnded(digest)
	if first, ok := k.replaced.Load(l.key); ok {
		return first.(*keyedCall)
	}
	if key := l.key; earlier != nil && l.hasCallerKey && key != earlier.key {
		k.replaced.Store(key, earlier)
		time.AfterFunc(l.expires.Sub(l.options.Clock.Now()), func() { k.replaced.Delete(key) })
	}
	return earlier
}

// takeEnded removes and returns the call with the given digest if it has ended, and returns nil
// otherwise.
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
	if !isTaken { // taken by a concurrent request, or expired
		return nil
	}
	return call
}

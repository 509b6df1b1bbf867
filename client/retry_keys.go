package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// retryWindow is how soon DuckDB retries a request. An identical request that arrives later is a
// new mutation, and must not get the earlier one's response.
const retryWindow = 2 * time.Second

// renewalWindow replaces retryWindow after a 401, when the engine first has to get a new token from
// its identity provider.
const renewalWindow = 30 * time.Second

// javaRetryWindow outlasts Java's longest default pause before it resends a drop, which is 18 seconds.
const javaRetryWindow = 20 * time.Second

// javaResends is how often Java resends a drop by default. A further pause would outlast javaRetryWindow.
const javaResends = 5

// engineRetryWindow returns how soon the engine will retry a request that may have been applied, or
// 0 if it won't. response is nil if the request failed with an error.
func (l *retryLoop) engineRetryWindow(response *http.Response) time.Duration {
	disconnected := l.request.Context().Err() != nil
	switch {
	case disconnected && l.forDuckDB:
		return retryWindow
	case response == nil && l.mayHaveApplied && l.request.Method == http.MethodDelete && l.isDuckDB2():
		return retryWindow // no error stops it from resending a drop
	case response == nil && l.mayHaveApplied && l.isJavaDrop():
		return javaRetryWindow
	case disconnected, response == nil, !l.mayHaveApplied:
		return 0
	case response.StatusCode == http.StatusUnauthorized:
		return renewalWindow
	}
	return 0
}

// isJavaDrop reports whether the request is a drop that Java resends after a 5xx.
func (l *retryLoop) isJavaDrop() bool {
	return l.request.Method == http.MethodDelete && iceberg.EngineOf(l.request.Header).ResendsDropAfterServerError()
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
	resends int             // by the engine
}

// begin registers a keyed request. If it retries an earlier request with the same digest, it takes
// over that request's key. A retry has the same token or, after a 401, a new one for the same user.
// The caller must call end with the result of engineRetryWindow.
func (k *retryKeys) begin(l *retryLoop, digest string) (end func(window time.Duration)) {
	token := l.request.Header.Get("Authorization")
	sameToken, sameUser := digest+" token "+token, digest+" user "+subjectOf(token)
	resends := 0
	if earlier := k.findEarlier(l, sameToken, sameUser); earlier != nil {
		resends = earlier.resends + 1
		l.key = earlier.key
		l.expires = earlier.expires
		l.unprotected = l.keyExpired(l.options.Clock.Now())
		l.hasCallerKey = true
		l.mayHaveApplied = true
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}

	ended, cancel := context.WithCancel(l.request.Context())
	call := &keyedCall{l.key, l.expires, ended, resends}
	k.byDigest.Store(sameToken, call)
	return func(window time.Duration) {
		defer cancel()
		slot := sameToken
		if window == renewalWindow && k.byDigest.CompareAndDelete(sameToken, call) {
			slot = sameUser
			k.byDigest.Store(slot, call)
		}
		forget := func() { k.byDigest.CompareAndDelete(slot, call) }
		if window > 0 && (window != javaRetryWindow || resends < javaResends) {
			time.AfterFunc(window, forget)
		} else {
			forget()
		}
	}
}

// subjectOf returns the user that a JWT names, or "" for any other token. It verifies nothing, because
// the catalog still authenticates the retry.
func subjectOf(token string) string {
	var claims struct{ Iss, Sub string }
	if parts := strings.Split(token, "."); len(parts) == 3 {
		text, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(text, &claims)
	}
	return claims.Iss + claims.Sub
}

// findEarlier returns the call that l retries, or nil. If the engine has made a new key for the
// retry, its further retries with that key belong to the same call.
func (k *retryKeys) findEarlier(l *retryLoop, sameToken, sameUser string) *keyedCall {
	earlier := k.takeEnded(sameToken)
	if earlier == nil {
		earlier = k.takeEnded(sameUser)
	}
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

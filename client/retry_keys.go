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

// engineRetry describes how an engine will retry a request that may have been applied. The zero value
// means that it won't.
type engineRetry struct {
	// window is how soon the retry arrives. An identical request that arrives later is a new mutation,
	// and must not get the earlier one's response.
	window time.Duration
	// maxAttempts is how often the engine sends one request with one token, or zero if that is unknown.
	maxAttempts int
	hasNewToken bool
}

var (
	promptRetry = engineRetry{window: 2 * time.Second}
	// Java's longest default pause is 18 seconds.
	javaDrop = engineRetry{window: 20 * time.Second, maxAttempts: 6}
	// After a 401, the engine first has to get a new token from its identity provider.
	afterRenewal = engineRetry{window: 30 * time.Second, hasNewToken: true}
)

// expectedRetry returns what the engine will do next. response is nil if the request failed with an
// error.
func (l *retryLoop) expectedRetry(response *http.Response) engineRetry {
	disconnected := l.request.Context().Err() != nil
	isUnknown := response == nil && l.mayHaveApplied
	switch {
	case disconnected && (l.forDuckDB || isUnknown && l.isJavaDrop()):
		return promptRetry
	case isUnknown && l.request.Method == http.MethodDelete && l.isDuckDB2():
		return promptRetry
	case isUnknown && l.isJavaDrop():
		return javaDrop
	case disconnected, response == nil, !l.mayHaveApplied:
	case response.StatusCode == http.StatusUnauthorized:
		return afterRenewal
	}
	return engineRetry{}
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
	key      string
	expires  time.Time
	ended    context.Context // done once the engine stops waiting for the response
	attempts int             // by the engine, with its current token
	// rejectedToken is set after a 401. An engine renews its token once, and gives up after another.
	rejectedToken *string
}

// begin registers a keyed request. If it retries an earlier request with the same digest, it takes
// over that request's key. A retry has the same token or, after a 401, a new one for the same user.
// The caller must call end with the result of expectedRetry.
func (k *retryKeys) begin(l *retryLoop, digest string) (end func(engineRetry)) {
	token := l.request.Header.Get("Authorization")
	sameToken := digest + " token " + token
	sameUser := digest + " user " + subjectOf(token)
	attempts := 1
	hasRenewed := false
	earlier := k.findEarlier(l, sameToken, sameUser)
	// DuckDB doesn't resend a token that it can't renew, so this is the job's next statement.
	if earlier != nil && l.forDuckDB && token != "" && earlier.rejectedToken != nil && *earlier.rejectedToken == token {
		earlier = nil
	}
	if earlier != nil {
		attempts += earlier.attempts
		hasRenewed = earlier.rejectedToken != nil
		l.key = earlier.key
		l.expires = earlier.expires
		l.unprotected = l.keyExpired(l.options.Clock.Now())
		l.hasCallerKey = true
		l.mayHaveApplied = true
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}

	ended, cancel := context.WithCancel(l.request.Context())
	call := &keyedCall{key: l.key, expires: l.expires, ended: ended, attempts: attempts}
	k.byDigest.Store(sameToken, call)
	return func(retry engineRetry) {
		defer cancel()
		slot := sameToken
		if retry.hasNewToken && k.byDigest.CompareAndDelete(sameToken, call) {
			slot = sameUser
			call.attempts = 0
			call.rejectedToken = &token
			k.byDigest.Store(slot, call)
		}
		forget := func() { k.byDigest.CompareAndDelete(slot, call) }
		hasGivenUp := retry.maxAttempts > 0 && attempts >= retry.maxAttempts || retry.hasNewToken && hasRenewed
		if retry.window > 0 && !hasGivenUp {
			time.AfterFunc(retry.window, forget)
		} else {
			forget()
		}
	}
}

// subjectOf returns the user that a JWT names. All other tokens get the same result. It verifies
// nothing, because the catalog still authenticates the retry.
func subjectOf(token string) string {
	var claims struct{ Iss, Sub string }
	if parts := strings.Split(token, "."); len(parts) == 3 {
		text, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(text, &claims)
	}
	return claims.Iss + " " + claims.Sub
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

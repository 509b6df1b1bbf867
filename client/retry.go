package client

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/keytime"
	"github.com/onceberg/onceberg/internal/wire/retryafter"
	"github.com/onceberg/onceberg/runtime"
)

// retryLoop holds the state of one request across its attempts.
type retryLoop struct {
	options *Options
	op      *runtime.Operation // may be getConfig or anyRead
	request *http.Request      // each attempt sends a copy
	// standard holds the rule for op; see standardOf.
	standard iceberg.Operation
	// buffered is true if each attempt gets its body from request.GetBody.
	buffered bool
	timeout  time.Duration // per attempt; 0 means no limit
	key      string        // empty if the request has none
	keyed    bool          // the server supports keys
	expires  time.Time     // when the key expires
	// hasCallerKey is true if the caller supplied the key, and so may have sent it before.
	hasCallerKey bool
	// firstExpires replaces expires during the first attempt, if it is set.
	firstExpires time.Time
	// mayHaveApplied is true if any attempt may have been applied.
	mayHaveApplied bool
	// expectsHTTP2 is true if the server sent its configuration over HTTP/2.
	expectsHTTP2 bool
	// unprotected is true if an earlier request may have been applied but the server has no record
	// of its key.
	unprotected  bool
	attempts     int
	lastResponse *http.Response // from the last attempt; nil after a network error
	first        attempt
	stopAt       time.Time // if set, no attempt starts after this time
	// awaitsRunning overrides stopAt while the server is still running an earlier attempt.
	awaitsRunning bool
	// awaitsRestart overrides stopAt while the catalog is unavailable.
	awaitsRestart bool
	// changesNothing is true for a harmless request; see harmless.go.
	changesNothing bool
	serverErrors   int // number of 500 responses to a harmless request
	// forDuckDB is true if ResolveCommits is set and the request comes from DuckDB.
	forDuckDB        bool
	truncatedSuccess []byte // from any attempt of a DuckDB commit
}

// newRetryLoop returns a loop for r. lifetime is 0 if the server does not support keys.
func (t *Transport) newRetryLoop(r *http.Request, op *runtime.Operation, lifetime time.Duration) *retryLoop {
	now := t.options.Clock.Now()
	l := &retryLoop{
		options: &t.options, op: op, standard: standardOf(op), request: r.Clone(r.Context()),
		keyed: lifetime > 0, expires: now.Add(lifetime),
	}
	if l.request.Header == nil {
		l.request.Header = http.Header{}
	}
	if l.keyed {
		l.timeout = t.options.AttemptTimeout
	}
	if keys := r.Header.Values(op.KeyHeader); len(keys) > 0 {
		l.key = keys[0]
		l.hasCallerKey = true
		created := keyTime(l.key)
		if created.Before(now) {
			l.expires = now.Add(lifetime - now.Sub(created)) // keeps the monotonic reading
		}
		// A key that predates the Transport may have been used by an earlier process.
		mayBeFromEarlierProcess := l.keyed && created.UnixMilli() < t.created.UnixMilli()
		wasUsed := t.unknownKeys.has(l.key) || t.appliedKeys.has(l.key)
		l.mayHaveApplied = wasUsed || mayBeFromEarlierProcess
		l.unprotected = l.mayHaveApplied && !now.Before(l.expires)
		// An old timestamp doesn't show that the key was used before. The server will remember it
		// for a lifetime from now, so Base may resend the first attempt, as after a 401.
		if l.keyExpired(now) && !wasUsed {
			l.firstExpires = now.Add(lifetime)
		}
	}
	return l
}

// addKey generates a key unless the caller supplied one.
func (l *retryLoop) addKey() {
	if !l.hasCallerKey {
		l.key = newKey(l.options.Clock.Now())
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}
}

// sendUntilFinal retries the request until it gets a final response or reaches a limit.
func (l *retryLoop) sendUntilFinal() (*http.Response, error) {
	clock := l.options.Clock
	for n := 1; ; n++ {
		a := l.sendOnce()
		if a.err == nil {
			l.reportAttempt(n, a, 0)
			return a.response, nil
		}
		pause, stop := l.nextPause(n, a)
		l.reportAttempt(n, a, pause)
		if !a.retry || stop != nil {
			return nil, l.newError(n, stop, a.err)
		}
		if err := clock.Wait(l.request.Context(), pause); err != nil {
			return nil, l.newError(n, err, a.err)
		}
		// The machine may have been suspended during the pause.
		if l.keyExpired(clock.Now()) {
			return nil, l.newError(n, ErrLifetime, a.err)
		}
	}
}

// nextPause returns the delay after attempt n, or 0 if the attempt is not retryable. If a limit
// prevents another attempt, it returns that limit as an error.
func (l *retryLoop) nextPause(n int, a attempt) (time.Duration, error) {
	ctx := l.request.Context()
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case !a.retry:
		return 0, nil
	case n >= l.options.MaxAttempts:
		return 0, ErrAttempts
	}
	now := l.options.Clock.Now()
	pause := backoff(l.options, n)
	if a.response != nil {
		// Add jitter so that clients that got the same Retry-After don't all retry at once.
		wait, _ := retryafter.Parse(a.response.Header, now)
		pause = max(pause, wait+rand.N(wait/10+1))
	}
	next := now.Add(pause)
	if l.keyExpired(next) {
		return 0, ErrLifetime
	}
	if !l.stopAt.IsZero() && next.After(l.stopAt) && !l.ignoresStopAt(a) {
		return 0, errDeadline
	}
	if deadline, ok := ctx.Deadline(); ok && !next.Before(deadline) {
		return 0, errDeadline
	}
	return pause, nil
}

// ignoresStopAt reports whether this kind of failure keeps the loop going past stopAt.
func (l *retryLoop) ignoresStopAt(a attempt) bool {
	if l.awaitsRunning && isStillRunning(a.err) {
		return true
	}
	isUnavailable := a.response == nil || a.response.StatusCode > http.StatusInternalServerError
	return l.awaitsRestart && isUnavailable
}

func (l *retryLoop) keyExpired(at time.Time) bool { return l.keyed && !isBefore(at, l.expires) }

// isBefore reports whether at precedes limit by both clocks. The monotonic clock stops while the
// machine sleeps, and the wall clock, which Round(0) selects, can be set back.
func isBefore(at, limit time.Time) bool { return at.Before(limit) && at.Round(0).Before(limit) }

func (l *retryLoop) reportAttempt(n int, a attempt, pause time.Duration) {
	if l.options.OnAttempt == nil || !l.keyed {
		return
	}
	report := Attempt{Operation: l.op, Key: l.key, Number: n, Cause: a.err, Pause: pause}
	if a.response != nil {
		report.Status = a.response.StatusCode
		report.Replayed = isReplayed(a.response)
	}
	l.options.OnAttempt(report)
}

func (l *retryLoop) newError(attempts int, reason, cause error) *Error {
	isMutation := l.op != getConfig && !l.changesNothing
	mayHaveArrived := l.mayHaveApplied || l.hasCallerKey
	return &Error{
		Operation: l.op.ID, Key: l.key, Attempts: attempts, StateUnknown: isMutation && mayHaveArrived,
		NotApplied: attempts > 0 && !l.mayHaveApplied, Reason: reason, Cause: cause,
	}
}

// fitsBuffer reports whether r's body has a known size of at most limit bytes.
func fitsBuffer(r *http.Request, limit int64) bool {
	if r.Body == nil || r.Body == http.NoBody {
		return true
	}
	return r.ContentLength > 0 && r.ContentLength <= limit
}

// bufferBody ensures that every attempt can send the same body, by reading it into memory and
// setting GetBody if the caller didn't.
func bufferBody(r *http.Request, limit int64) error {
	defer closeBody(r)
	if r.Body == nil || r.Body == http.NoBody {
		r.Body = nil
		r.GetBody = nil
		r.ContentLength = 0
		return nil
	}
	if r.GetBody != nil {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(r.Body, max(limit, limit+1))) // limit+1 may overflow
	switch size := int64(len(text)); {
	case err != nil:
		return fmt.Errorf("reading the request body: %w", err)
	case size > limit:
		return fmt.Errorf("%w: more than %d bytes without GetBody", ErrBodyTooLarge, limit)
	case r.ContentLength > 0 && r.ContentLength != size:
		return fmt.Errorf("the request body is %d bytes, but ContentLength is %d", size, r.ContentLength)
	case size == 0:
		r.Body = nil
		r.ContentLength = 0
		return nil
	}
	r.ContentLength = int64(len(text))
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
	return nil
}

// newKey returns a UUIDv7 with the timestamp now.
func newKey(now time.Time) string {
	id := uuid.New()
	millis := now.UnixMilli()
	for i := 5; i >= 0; i-- {
		id[i] = byte(millis)
		millis >>= 8
	}
	id[6] = id[6]&0x0f | 0x70
	return id.String()
}

// keyTime returns the timestamp of a UUIDv7, or a time in the far future for any other key.
func keyTime(key string) time.Time {
	if created, ok := keytime.Of(key); ok {
		return created
	}
	return time.Unix(1<<40, 0)
}

// backoff returns the jittered exponential delay after attempt n.
func backoff(o *Options, n int) time.Duration {
	pause := o.MinBackoff
	for ; n > 1 && pause < o.MaxBackoff; n-- {
		pause = min(2*pause, o.MaxBackoff)
	}
	return pause/2 + rand.N(pause/2+1)
}

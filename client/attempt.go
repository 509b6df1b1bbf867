package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
)

// send sends a mutation, retrying it only if it has a key.
func (l *retryLoop) send() (*http.Response, error) {
	if l.keyed {
		return l.sendUntilFinal()
	}
	return l.sendWithoutKey()
}

// sendWithoutKey sends a mutation without retrying, since the server would apply a retry a second
// time.
func (l *retryLoop) sendWithoutKey() (*http.Response, error) {
	if err := l.bufferIfPossible(); err != nil {
		return nil, l.newError(0, nil, err)
	}
	a := l.sendOnce()
	if a.err == nil {
		return a.response, nil
	}
	if statusErr, ok := errors.AsType[*StatusError](a.err); ok && !l.unprotected {
		// Iceberg clients map a 5xx from the catalog to their own errors, so pass it through.
		isCatalogFailure := statusErr.Status >= 500 && statusErr.Type+statusErr.Message != "" && !l.options.ResolveCommits
		if isCatalogFailure || !l.mayHaveApplied {
			return a.response, nil
		}
		if l.options.ResolveCommits && isDeclined(a.response) { // the caller may retry without a key
			return a.response, nil
		}
	}
	return nil, l.newError(1, l.request.Context().Err(), a.err)
}

// bufferIfPossible buffers the body of a single-attempt request, so that the request can still
// switch connections if connectionFilter rejects one.
func (l *retryLoop) bufferIfPossible() error {
	if l.buffered || !l.options.mayRejectConnections() || !fitsBuffer(l.request, l.options.MaxBuffer) {
		return nil
	}
	l.request.GetBody = nil // middleware may have replaced only Body
	if err := bufferBody(l.request, l.options.MaxBuffer); err != nil {
		return err
	}
	l.buffered = true
	return nil
}

// forwardOnce sends a request that is neither a known mutation nor harmless, and returns the result
// without inspecting it. It avoids idle connections on behalf of the engine behind the proxy,
// which can't do so itself.
func (t *Transport) forwardOnce(r *http.Request) (*http.Response, error) {
	if hasKeyHeader(r) { // net/http resends these itself if an idle connection was closed
		return t.options.sendToBase(r)
	}
	l := &retryLoop{options: &t.options, request: r.Clone(r.Context())}
	if err := l.bufferIfPossible(); err != nil {
		return nil, err
	}
	if !l.buffered {
		return t.options.sendToBase(r)
	}
	for {
		conns := &connectionFilter{rejectsIdle: true}
		request, err := l.copyRequest(httptrace.WithClientTrace(r.Context(), conns.trace()))
		if err != nil {
			return nil, err
		}
		response, err := t.options.sendToBase(request)
		if err == nil || !conns.hasRejectedAll() {
			return response, err
		}
	}
}

// isSentOnce reports whether the request is a mutation that the server would apply again.
func (l *retryLoop) isSentOnce() bool {
	return !l.keyed && !l.changesNothing && !isRead(l.request.Method)
}

// sendOnce sends a copy of the request once and classifies the result.
func (l *retryLoop) sendOnce() (a attempt) {
	l.attempts++
	defer l.record(&a)
	controlsResends := l.isSentOnce() && l.buffered && l.options.mayRejectConnections()
	// A rejected connection leaves the pool, so the loop eventually dials a new one and ends.
	for n := 1; ; n++ {
		conns := &connectionFilter{rejectsIdle: controlsResends}
		hidesGetBody := controlsResends && l.expectsHTTP2 && n <= maxOwnResends
		a = l.sendFiltered(conns, hidesGetBody)
		if a.err == nil {
			return a
		}
		wasDeclined := hidesGetBody && isUnprocessed(a)
		if !wasDeclined && !conns.hasRejectedAll() {
			return a
		}
	}
}

// sendFiltered sends a copy of the request on a connection that conns accepts. With hidesGetBody,
// net/http can't resend a request that has a body; see http2.go.
func (l *retryLoop) sendFiltered(conns *connectionFilter, hidesGetBody bool) (a attempt) {
	var sent atomic.Int32
	var streams streamWatcher
	trace := conns.trace()
	trace.WroteHeaders = func() { sent.Add(1) }
	ctx, cancel := context.WithCancelCause(httptrace.WithClientTrace(l.request.Context(), trace))
	if l.keyed {
		ctx = httptrace.WithClientTrace(ctx, l.expiryTrace(cancel))
	}
	// net/http resends a DELETE, which has no body, whatever we do, nearly always after a GOAWAY. No
	// engine deletes files after a rejected drop, so its response is trusted.
	if l.isSentOnce() && l.request.Method != http.MethodDelete {
		ctx = httptrace.WithClientTrace(ctx, streams.trace())
	}
	// The timeout ends with this call, because streaming a large response may take longer.
	if timeout := l.timeout; timeout > 0 {
		defer time.AfterFunc(timeout, func() { cancel(timeoutError{timeout}) }).Stop()
	}
	request, err := l.copyRequest(ctx)
	if err != nil {
		cancel(nil)
		return attempt{err: err}
	}
	if hidesGetBody {
		request.GetBody = nil
	}
	response, err := l.options.roundTrip(request) //nolint:bodyclose // read closes it, or the caller
	if streams.mayHaveRepeated.Load() {
		l.mayHaveApplied = true
		l.unprotected = true
	}
	if err != nil {
		cancel(nil)
		return networkFailure(err, conns.hasAccepted.Load())
	}
	// net/http transparently resends a keyed request when a reused connection breaks, and returns
	// only the last result.
	if a = l.read(response, l.keyed && sent.Load() > 1); a.err == nil {
		cancelAfterBody(response, func() { cancel(nil) })
	} else {
		cancel(nil)
	}
	response.Request = request.WithContext(l.request.Context())
	return a
}

// expiryTrace returns hooks that cancel an attempt before it resends an expired key. net/http resends
// a keyed request by itself when a reused connection breaks, as it does after the machine has slept.
func (l *retryLoop) expiryTrace(cancel context.CancelCauseFunc) *httptrace.ClientTrace {
	expires := l.expires
	if l.attempts == 1 && !l.firstExpires.IsZero() {
		expires = l.firstExpires
	}
	var wasSent atomic.Bool
	wasSent.Store(l.attempts > 1)
	var canceledConn atomic.Pointer[net.Conn] // held until its protocol is known
	return &httptrace.ClientTrace{
		WroteHeaderField: func(name string, _ []string) {
			if strings.EqualFold(name, l.op.KeyHeader) { // Base may also send its own requests
				wasSent.Store(true)
			}
			// HTTP/1 writes the request before it notices the cancellation. HTTP/2 doesn't, and
			// other requests share its connection.
			conn := canceledConn.Swap(nil)
			if conn != nil && !isHTTP2Field(name) {
				_ = (*conn).Close()
			}
		},
		GotConn: func(info httptrace.GotConnInfo) {
			if !wasSent.Load() || isBefore(l.options.Clock.Now(), expires) {
				return
			}
			cancel(ErrLifetime)
			canceledConn.Store(&info.Conn)
		},
	}
}

// record updates the loop's state with the result of an attempt.
func (l *retryLoop) record(a *attempt) {
	if l.changesNothing {
		l.recordHarmless(a)
	}
	l.lastResponse = a.response
	l.mayHaveApplied = l.mayHaveApplied || a.mayHaveApplied
	if l.attempts == 1 {
		l.first = *a
	}

	commitsOneObject := l.standard.Effect == iceberg.Commit && l.standard.ReturnsObject()
	if l.forDuckDB && commitsOneObject && a.truncatedSuccess != nil {
		l.truncatedSuccess = a.truncatedSuccess
	} else if l.truncatedSuccess != nil { // further retries could outlast DuckDB's timeout
		a.retry = false
	}
}

func (l *retryLoop) copyRequest(ctx context.Context) (*http.Request, error) {
	request := l.request.Clone(ctx)
	if l.buffered && request.GetBody != nil {
		var err error
		if request.Body, err = request.GetBody(); err != nil {
			return nil, fmt.Errorf("getting the request body: %w", err)
		}
	}
	if !l.keyed && !isRead(request.Method) {
		preventResend(request)
	}
	// From here on the key is kept after a 401, so the server needn't withhold that status.
	if l.keyed && l.mayHaveApplied && l.options.ResolveCommits && iceberg.EngineOf(request.Header).ReplacesKeyAfterRenewal() {
		iceberg.MarkKeyKept(request.Header)
	}
	return request, nil
}

// preventResend stops net/http from resending r when a reused connection breaks, which it does if
// the request has an idempotency key header and a replayable body.
func preventResend(r *http.Request) {
	if !hasKeyHeader(r) {
		return
	}
	r.GetBody = nil
	if r.Body == nil || r.Body == http.NoBody {
		r.Body = io.NopCloser(strings.NewReader(""))
	}
}

// hasKeyHeader reports whether r has either header that net/http treats as an idempotency key.
func hasKeyHeader(r *http.Request) bool {
	_, hasKey := r.Header["Idempotency-Key"]
	_, hasOldKey := r.Header["X-Idempotency-Key"]
	return hasKey || hasOldKey
}

// read reads and classifies a response. repeated reports whether net/http sent the request more
// than once to get it.
func (l *retryLoop) read(response *http.Response, repeated bool) attempt {
	switch {
	case l.op == getConfig:
		return readResponse(response, maxConfigSize, classifyConfig)
	case l.op == anyRead:
		return l.readLoad(response)
	// A spec extension may stream its response.
	case !l.op.Idempotent && !l.changesNothing && isSuccess(response.StatusCode):
		response.Body = streamedBody{response.Body, response.Body.Close}
		return attempt{response: response}
	}
	a := readResponse(response, l.options.MaxBuffer, func(a *attempt, text []byte) {
		if l.isMisleadingRedirect(response.StatusCode) {
			a.err = newRedirectError(response)
			a.mayHaveApplied = true // some servers redirect after applying a change
			return
		}
		a.classify(text, l.mayHaveApplied || repeated)
		if a.err != nil || isSuccess(response.StatusCode) {
			return
		}
		if l.unprotected && !isReplayed(response) {
			// The earlier request may have caused this rejection.
			a.err = newStatusError(response, text)
		}
	})
	a.mayHaveApplied = a.mayHaveApplied || repeated
	a.wasResent = repeated
	return a
}

// isMisleadingRedirect reports whether the caller would follow a response with a GET, and mistake
// that request's success for this one's. A commit and a load even share their path and response.
func (l *retryLoop) isMisleadingRedirect(status int) bool {
	if !redirectsToGet(status) || status == l.op.Status {
		return false
	}
	// See Other points to the result of a request, except for Iceberg's operations, which never
	// answer that way. Only the operations of a non-Iceberg API have a CheckKey.
	isNonIceberg := slices.ContainsFunc(l.options.Operations, func(op *runtime.Operation) bool { return op.CheckKey != nil })
	isIceberg := !isNonIceberg && l.standard.Effect != iceberg.Opaque
	return isIceberg || status != http.StatusSeeOther
}

// timeoutError is the error for an attempt or load that timed out.
type timeoutError struct{ after time.Duration }

func (e timeoutError) Error() string { return fmt.Sprintf("no response within %v", e.after) }

// Timeout implements net.Error.
func (e timeoutError) Timeout() bool { return true }

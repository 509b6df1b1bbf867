package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// send sends a mutation, and retries it if it has a key.
func (l *retryLoop) send() (*http.Response, error) {
	if l.keyed {
		return l.sendUntilFinal()
	}
	return l.sendWithoutKey()
}

// sendWithoutKey sends a mutation once, to a server that would apply a retry again.
func (l *retryLoop) sendWithoutKey() (*http.Response, error) {
	if err := l.bufferIfPossible(); err != nil {
		return nil, l.newError(0, nil, err)
	}
	a := l.sendOnce()
	if a.err == nil {
		return a.response, nil
	}
	if statusErr, ok := errors.AsType[*StatusError](a.err); ok && !l.unprotected {
		// Iceberg's clients have their own errors for a 5xx of the catalog.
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

// bufferIfPossible keeps the body of a request that is sent once. The request can then move to another connection before it is sent.
func (l *retryLoop) bufferIfPossible() error {
	if l.buffered || !l.options.mayRejectConnections() || !fitsBuffer(l.request, l.options.MaxBuffer) {
		return nil
	}
	l.request.GetBody = nil // a middleware may have replaced only Body
	if err := bufferBody(l.request, l.options.MaxBuffer); err != nil {
		return err
	}
	l.buffered = true
	return nil
}

// forwardOnce sends a request that is neither a known mutation nor harmless, and returns the result of Options.Base unchanged.
// It avoids idle connections, because an engine behind the proxy cannot do that itself.
func (t *Transport) forwardOnce(r *http.Request) (*http.Response, error) {
	if hasKeyHeader(r) { // net/http sends such a request again if an idle connection was closed
		return t.options.Base.RoundTrip(r)
	}
	l := &retryLoop{options: &t.options, request: r.Clone(r.Context())}
	if err := l.bufferIfPossible(); err != nil {
		return nil, err
	}
	if !l.buffered {
		return t.options.Base.RoundTrip(r)
	}
	for {
		conns := &connectionFilter{rejectsIdle: true}
		request, err := l.copyRequest(httptrace.WithClientTrace(r.Context(), conns.trace()))
		if err != nil {
			return nil, err
		}
		response, err := t.options.Base.RoundTrip(request)
		if err == nil || !conns.hasRejectedAll() {
			return response, err
		}
	}
}

// sendOnce sends a copy of the request once and classifies the result.
func (l *retryLoop) sendOnce() (a attempt) {
	l.attempts++
	defer l.record(&a)
	isSentOnce := !l.keyed && !l.changesNothing && !isRead(l.request.Method)
	for {
		// Each round takes a connection out of the pool, so the loop ends at the latest with a new connection.
		conns := &connectionFilter{rejectsIdle: isSentOnce && l.buffered && l.options.mayRejectConnections()}
		a = l.sendFiltered(conns)
		if a.err == nil || !conns.hasRejectedAll() {
			return a
		}
	}
}

// sendFiltered is sendOnce on a connection that the filter accepts.
func (l *retryLoop) sendFiltered(conns *connectionFilter) (a attempt) {
	var sent atomic.Int32
	trace := conns.trace()
	trace.WroteHeaders = func() { sent.Add(1) }
	ctx, cancel := context.WithCancelCause(httptrace.WithClientTrace(l.request.Context(), trace))
	if timeout := l.timeout; timeout > 0 { // it ends with this call, because a large response may take longer
		defer time.AfterFunc(timeout, func() { cancel(timeoutError{timeout}) }).Stop()
	}
	request, err := l.copyRequest(ctx)
	if err != nil {
		cancel(nil)
		return attempt{err: err}
	}
	response, err := l.options.roundTrip(request) //nolint:bodyclose // read closes it, or the caller
	if err != nil {
		cancel(nil)
		return networkFailure(err, conns.hasAccepted.Load())
	}
	// net/http itself repeats a request with a key if a reused connection breaks. It
	// returns only the result of the last repetition.
	if a = l.read(response, l.keyed && sent.Load() > 1); a.err == nil {
		cancelAfterBody(response, func() { cancel(nil) })
	} else {
		cancel(nil)
	}
	response.Request = request.WithContext(l.request.Context())
	return a
}

// record keeps the result of an attempt for later decisions.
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
	return request, nil
}

// preventResend keeps net/http from sending a request again when a reused connection breaks. It does
// that if the request has one of two headers, and if it can send the body again.
func preventResend(r *http.Request) {
	if !hasKeyHeader(r) {
		return
	}
	r.GetBody = nil
	if r.Body == nil || r.Body == http.NoBody {
		r.Body = io.NopCloser(strings.NewReader(""))
	}
}

// hasKeyHeader reports whether a request has one of the two headers that net/http takes for an idempotency key.
func hasKeyHeader(r *http.Request) bool {
	_, hasKey := r.Header["Idempotency-Key"]
	_, hasOldKey := r.Header["X-Idempotency-Key"]
	return hasKey || hasOldKey
}

// read classifies a response. repeated is true if the request was sent more than once for it.
func (l *retryLoop) read(response *http.Response, repeated bool) attempt {
	switch {
	case l.op == getConfig:
		return readResponse(response, maxConfigSize, classifyConfig)
	case l.op == anyRead:
		return l.readLoad(response)
	case !l.op.Idempotent && !l.changesNothing && isSuccess(response.StatusCode): // an extension of the spec may send a stream
		response.Body = streamedBody{response.Body, response.Body.Close}
		return attempt{response: response}
	}
	a := readResponse(response, l.options.MaxBuffer, func(a *attempt, text []byte) {
		a.classify(text, l.mayHaveApplied || repeated)
		if a.err != nil || isSuccess(response.StatusCode) {
			return
		}
		if l.unprotected && !isReplayed(response) {
			a.err = newStatusError(response, text) // the earlier request may be the reason for this refusal
		}
	})
	a.mayHaveApplied = a.mayHaveApplied || repeated
	a.wasResent = repeated
	return a
}

// timeoutError ends an attempt after Options.AttemptTimeout.
type timeoutError struct{ after time.Duration }

func (e timeoutError) Error() string { return fmt.Sprintf("no response within %v", e.after) }

// Timeout implements net.Error.
func (e timeoutError) Timeout() bool { return true }

package client

import (
	"errors"
	"mime"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/retryafter"
	"github.com/onceberg/onceberg/runtime"
)

// A harmless request changes nothing in the catalog, so Options.ResolveCommits repeats it without a key. Each statement
// of an engine begins with such requests, and fails if one of them meets a restart of the catalog.

// anyRead stands for the operation of each GET and HEAD. HTTP defines these methods as safe, also on unknown routes.
var anyRead = &runtime.Operation{ID: "read"}

// harmlessOperation returns the operation of a request that is no mutation, or nil if the request must be sent only once.
func harmlessOperation(r *http.Request, m match) *runtime.Operation {
	if isRead(r.Method) {
		return anyRead
	}
	if m.op == nil {
		return nil
	}
	// The catalog would count a repeated report of metrics twice, and no statement depends on that report.
	if m.op.ID == "reportMetrics" {
		return nil
	}
	return m.op
}

// retryHarmless sends a request that is no mutation until it has a final response.
func (t *Transport) retryHarmless(r *http.Request, op *runtime.Operation) (*http.Response, error) {
	l := t.newRetryLoop(r, op, 0)
	l.forDuckDB = iceberg.EngineOf(r.Header).RepeatsWithoutKey()
	if err := l.buffer(); err != nil {
		return nil, err
	}
	return l.sendHarmless()
}

// sendHarmless sends the request until a response is final or a limit is reached. If the last response was a temporary
// failure, the caller gets that response.
func (l *retryLoop) sendHarmless() (*http.Response, error) {
	l.changesNothing = true
	l.mayHaveApplied = false
	l.unprotected = false
	l.timeout = l.options.AttemptTimeout
	if l.forDuckDB {
		l.stopAt = l.options.Clock.Now().Add(duckDBRetryBudget)
	}
	response, err := l.sendUntilFinal()
	if err == nil || l.lastResponse == nil {
		return response, err
	}
	// DuckDB must make the remaining attempts itself, but it would give up after a gateway's 502.
	isDuckDBsTurn := l.forDuckDB && errors.Is(err, errDeadline)
	if isTemporary(l.lastResponse.StatusCode) && !isDuckDBsTurn {
		return l.lastResponse, nil
	}
	return nil, err
}

// recordHarmless adapts the result of an attempt to a request that changes nothing.
func (l *retryLoop) recordHarmless(a *attempt) {
	a.mayHaveApplied = false
	if a.response != nil && !l.mayBeShortOutage(a.response) {
		a.retry = false
	}
	if l.op == anyRead && errors.Is(a.err, timeoutError{l.timeout}) {
		l.timeout *= 2 // the connection may be dead, but a large table may also need more time
	}
}

// maxServerErrors is the number of responses with the status 500 after which the caller gets one. These attempts take
// about five seconds. Many catalogs send 500 while their database restarts, but also for a table that is damaged.
const maxServerErrors = 7

// mayBeShortOutage reports whether the loop should wait after a failure. Otherwise the engine decides that.
func (l *retryLoop) mayBeShortOutage(response *http.Response) bool {
	if response.StatusCode == http.StatusInternalServerError {
		l.serverErrors++
	}
	if response.StatusCode == http.StatusTooManyRequests || l.serverErrors == maxServerErrors {
		return false
	}
	wait, _ := retryafter.Parse(response.Header, l.options.Clock.Now())
	return wait <= l.options.MaxBackoff
}

// readLoad reads the response to a GET or a HEAD, so that the caller never gets only a part of it. A refusal is final
// even without Iceberg's format, because many catalogs respond like that on a route that they lack.
func (l *retryLoop) readLoad(response *http.Response) attempt {
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	isJSON := mediaType == "application/json"
	hasContent := response.StatusCode == http.StatusOK && l.request.Method != http.MethodHead
	if hasContent && !isJSON && response.ContentLength < 0 {
		return attempt{response: response} // an extension of the spec may send a stream without an end
	}
	return readResponse(response, l.options.MaxBuffer, func(a *attempt, text []byte) {
		if hasContent && isJSON {
			a.classify(text, false)
		}
	})
}

package client

import (
	"errors"
	"mime"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/retryafter"
	"github.com/onceberg/onceberg/runtime"
)

// A harmless request changes nothing in the catalog, so Options.ResolveCommits retries it without a
// key. Every statement that an engine runs starts with such requests, and would fail if one of them
// hit a catalog restart.

// anyRead is the placeholder operation for every GET and HEAD. HTTP defines these methods as safe,
// even on unknown routes.
var anyRead = &runtime.Operation{ID: "read"}

// harmlessOperation returns the operation of a non-mutating request, or nil if the request must not
// be retried.
func harmlessOperation(r *http.Request, m match) *runtime.Operation {
	if isRead(r.Method) {
		return anyRead
	}
	if m.op == nil {
		return nil
	}
	// The catalog would count a retried metrics report twice, and no statement depends on it.
	if m.op.ID == "reportMetrics" {
		return nil
	}
	return m.op
}

// retryHarmless sends a non-mutating request until it gets a final response.
func (t *Transport) retryHarmless(r *http.Request, op *runtime.Operation) (*http.Response, error) {
	l := t.newRetryLoop(r, op, 0)
	l.forDuckDB = iceberg.EngineOf(r.Header).RepeatsWithoutKey()
	if err := l.buffer(); err != nil {
		return nil, err
	}
	return l.sendHarmless()
}

// sendHarmless retries the request until it gets a final response or reaches a limit. If the last
// response was a temporary failure, that response is returned.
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
	// DuckDB has to make the remaining attempts itself, but a gateway's 502 would make it give up.
	isDuckDBsTurn := l.forDuckDB && errors.Is(err, errDeadline)
	if isTemporary(l.lastResponse.StatusCode) && !isDuckDBsTurn {
		return l.lastResponse, nil
	}
	return nil, err
}

// recordHarmless adjusts an attempt's result for a request that changes nothing.
func (l *retryLoop) recordHarmless(a *attempt) {
	a.mayHaveApplied = false
	if a.response != nil && !l.mayBeShortOutage(a.response) {
		a.retry = false
	}
	if l.op == anyRead && errors.Is(a.err, timeoutError{l.timeout}) {
		l.timeout *= 2 // the connection may be dead, but a large table may just need longer
	}
}

// maxServerErrors is the number of 500 responses after which the caller gets one. That many
// attempts take about five seconds. Many catalogs return 500 while their database restarts, but
// also for a corrupt table.
const maxServerErrors = 7

// mayBeShortOutage reports whether a failure is worth waiting out here rather than leaving the
// decision to the engine.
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

// readLoad buffers the response to a GET or HEAD, so that a truncated one is retried instead of
// reaching the caller. A rejection is final even if it isn't in Iceberg's error format, because
// many catalogs answer that way for routes they don't implement.
func (l *retryLoop) readLoad(response *http.Response) attempt {
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	isJSON := mediaType == "application/json"
	hasContent := response.StatusCode == http.StatusOK && l.request.Method != http.MethodHead
	if hasContent && !isJSON && response.ContentLength < 0 {
		return attempt{response: response} // a spec extension may stream indefinitely
	}
	return readResponse(response, l.options.MaxBuffer, func(a *attempt, text []byte) {
		if hasContent && isJSON {
			a.classify(text, false)
		}
	})
}

package runtime

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// isSuccess reports whether a's status means that the handler applied the request. A redirect
// doesn't always count, because a wrapped server may redirect before reaching the handler, for
// example to strip a trailing slash.
func (x *exchange) isSuccess(a *attempt) bool {
	status := a.status
	if !httpmsg.IsRedirect(status) || x.traits.HasPlainSuccess {
		return httpmsg.IsSuccess(status)
	}
	s := x.state
	if !s.position.WrapsServer() || !s.op.Idempotent {
		return true
	}
	if isOneOf(status, s.op.Status, s.response.status, http.StatusFound, http.StatusSeeOther) {
		return true
	}
	return !x.asksToResend(a.header.Get("Location"))
}

// asksToResend reports whether a redirect leads to one of the server's keyed operations with the
// request's method. The client then sends its key there, so the redirect must not use it up.
func (x *exchange) asksToResend(location string) bool {
	target, err := x.r.URL.Parse(location)
	if err != nil {
		return false
	}
	route, _ := x.g.served.routes().find(x.r.Method, x.g.withoutBase(target.EscapedPath()))
	return route != nil && route.op.Idempotent
}

// misleadingResponse returns the error to send in place of a response that would mislead the
// client, or nil. For example, many handlers return without writing anything once their context is
// done, and net/http then sends 200.
func (x *exchange) misleadingResponse(ctx context.Context, status int) error {
	// The deadline may have caused a 4xx after a change was applied. In a transaction, the rollback
	// undoes the change, so the 4xx is accurate.
	isLate := isOverdue(ctx) && !isInTransaction(ctx)
	isLateRejection := isLate && httpmsg.IsClientError(status)
	switch {
	case status == 0 && ctx.Err() != nil:
		return timeoutError()
	// The client would delete the commit's files.
	case x.state.op.StateUnknown && (httpmsg.IsTimeout(status) || isLateRejection):
		return timeoutError()
	case status == 0 && x.state.position.IsProtected && x.traits.NeedsBody:
		return stateUnknownError("no-response", verdict.MessageNoResponse, nil)
	}
	return nil
}

// isOverdue reports whether ctx has passed its deadline, or the timeout that starts when the client
// disconnects; see executionContext.
func isOverdue(ctx context.Context) bool {
	if ctx.Err() == nil {
		return false
	}
	return errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(context.Cause(ctx), context.DeadlineExceeded)
}

// mayBeImplicit200 reports whether status, if it has no body, should count as no response at all.
// Gin and Fiber send 200 when a handler writes nothing.
func (x *exchange) mayBeImplicit200(status int) bool {
	return status == http.StatusOK && x.state.position.WrapsServer() && x.traits.HasPlainSuccess
}

func timeoutError() error {
	return stateUnknownError("timeout", "The request timed out; it is unknown whether it was applied", nil)
}

// reportsSuccess reports whether the handler explicitly wrote a success response.
func (a *attempt) reportsSuccess() bool { return a.succeeded && !a.isSilent }

// failsAfterSuccess reports whether an error followed the success status, which is how middleware
// behind the guard signals that it couldn't commit. It ignores the harmless error that Echo returns
// when a body is written to a 204.
func (a *attempt) failsAfterSuccess() bool {
	// A redirect may be the error handler's own response to the returned error. Echo's RequestLogger
	// calls that handler before it returns the error, so their order doesn't always show this.
	if httpmsg.IsRedirect(a.status) {
		status, _ := entry.RouterStatus(a.state.cause)
		if a.followsError || status == a.status {
			return a.hasLaterFailure
		}
	}
	hasReturnedError := a.state.cause != nil && !errors.Is(a.state.cause, http.ErrBodyNotAllowed)
	return a.hasLaterFailure || hasReturnedError
}

// isFinal reports whether the response should be stored, assuming that there was no earlier
// attempt.
func (a *attempt) isFinal() bool {
	if a.succeeded {
		return true
	}
	// In these cases, a retry may get a different response.
	if a.timedOut || a.isForeign() || a.hasNoRoute.Load() || errors.Is(a.state.cause, entry.ErrUnchecked) {
		return false
	}
	return IsFinal(a.status)
}

// isMarkedNotApplied reports whether the handler's error rules out a change.
func (a *attempt) isMarkedNotApplied() bool {
	if a.state.cause == nil {
		return false
	}
	e := toError(a.state.cause)
	return e.NotApplied || e.Status == http.StatusNotImplemented
}

// attemptResult says whether an attempt changed data.
type attemptResult int

const (
	resultFinal      attemptResult = iota // the response is stored
	resultNotApplied                      // nothing changed, so a retry runs as a first request
	resultUnknown                         // data may have changed; the attempt counts as lost
)

// classify infers from the response whether the attempt changed data. If onlyAttempt is false, an
// earlier attempt may have been applied, and only a success is final, because the earlier attempt
// may have caused the error: a second dropTable finds no table.
func (a *attempt) classify(onlyAttempt bool) attemptResult {
	switch {
	case a.succeeded:
		return resultFinal
	case !onlyAttempt, a.followsSuccess:
		return resultUnknown
	case a.isFinal():
		return resultFinal
	case a.isMarkedNotApplied(), a.isForeign():
		return resultNotApplied
	case a.timedOut, httpmsg.IsTimeout(a.status):
		return resultUnknown
	case httpmsg.IsClientError(a.status), a.asksForRetry(),
		isOneOf(a.status, http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusPermanentRedirect):
		return resultNotApplied
	}
	return resultUnknown
}

// asksForRetry reports whether the response is a 503 with Retry-After. According to Iceberg's spec,
// a 503 without that header may follow a change.
func (a *attempt) asksForRetry() bool {
	return a.status == http.StatusServiceUnavailable && a.header.Get("Retry-After") != ""
}

// isFromTimeoutMiddleware reports whether the response appears to come from http.TimeoutHandler or
// similar middleware, which leaves the handler running in another goroutine. elapsed is how long
// the attempt took.
func (a *attempt) isFromTimeoutMiddleware(elapsed time.Duration) bool {
	if a.state.cause != nil || !a.hasTimeoutStatus() {
		return false
	}
	if elapsed >= time.Second {
		return true
	}
	// A catalog's own errors are JSON objects, whereas timeout middleware sends text.
	body, _ := httpmsg.Decode(a.header, nil, a.body.Bytes(), httpmsg.MaxBody)
	return len(body) > 0 && httpmsg.SplitObject(body) == nil
}

func (a *attempt) hasTimeoutStatus() bool {
	return isOneOf(a.status, http.StatusRequestTimeout, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
}

// looksLikeFailure reports whether clients would conclude from the response that the request was
// not applied, in which case they may delete files.
func (a *attempt) looksLikeFailure() bool {
	return !a.succeeded && (a.status < http.StatusInternalServerError || a.status == http.StatusNotImplemented)
}

// maxEmptyBody exceeds the size of an empty body under any compression.
const maxEmptyBody = 64

// isEmpty200 reports whether the response looks like a server's default when nothing was written.
func (a *attempt) isEmpty200() bool {
	if a.status != http.StatusOK || a.encode != nil || a.body.Len() > maxEmptyBody {
		return false
	}
	body, err := httpmsg.Decode(a.header, nil, a.body.Bytes(), maxEmptyBody)
	return err == nil && len(body) == 0
}

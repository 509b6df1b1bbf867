package runtime

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// This file lets the application's router choose an error's status. That happens before the guard
// sees the error, so the guard checks and stores the same status that the client gets.

// withErrorStatus wraps h to pass its errors through routeError and readOutageAs503. g may be nil.
func (g *Guard) withErrorStatus(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if errorHandlerOf(r) == nil {
			err := h(w, r)
			return g.readOutageAs503(r, err, withRouterStatus(err))
		}
		err := callHandler(h, w, r) // transaction middleware must also hear about a panic
		return g.readOutageAs503(r, err, routeError(r, err))
	}
}

// errorHandlerOf returns nil unless the request's route was added by an adapter's Mount or
// Register.
func errorHandlerOf(r *http.Request) entry.ErrorHandler {
	handler, _ := r.Context().Value(entry.ErrorHandlerKey{}).(entry.ErrorHandler)
	return handler
}

// withRouterStatus converts a router's error, such as an *echo.HTTPError, to an Error with the same
// status and message. It returns other errors unchanged.
func withRouterStatus(err error) error {
	if _, isOwn := errors.AsType[*Error](err); err == nil || isOwn {
		return err
	}
	if status, message := entry.RouterStatus(err); status != 0 {
		return &Error{Status: status, Message: message, Cause: err}
	}
	return err
}

// routeError saves err for the router's middleware, and returns it with the status chosen by the
// router's error handler. err may be nil. An Error is already a complete response, so it skips the
// error handler.
func routeError(r *http.Request, err error) error {
	handler := errorHandlerOf(r)
	state := requestStateOf(r.Context())
	if handler == nil || state == nil {
		return withRouterStatus(err)
	}

	isWrapped := state.position.WrapsServer() && state.op.isMutation()
	if response := pendingResponseOf(r.Context()); response != nil && response != pendingResponseOf(handler.OuterContext()) {
		isWrapped = true // the application added the outer layer as middleware
	}
	handler.Record(r, err, isWrapped)
	if isWrapped && state.failure != nil {
		state.returnToRouter(err)
	}
	if _, isOwn := errors.AsType[*Error](err); err == nil || isOwn || isAbort(err) {
		return err
	}
	return chooseError(r, state.op, handler, err)
}

// chooseError returns err with the error handler's status, unless that status is uninformative or
// unsafe.
func chooseError(r *http.Request, op *Operation, handler entry.ErrorHandler, err error) error {
	choice := handler.Choose(r, err)
	// Error handlers return 500 for errors they don't recognize, including a wrapped
	// *echo.HTTPError.
	if choice.Status < http.StatusBadRequest || choice.Status == http.StatusInternalServerError {
		return withRouterStatus(err)
	}
	if _, isPanic := errors.AsType[*panicError](err); isPanic {
		return err
	}

	chosen := &Error{Status: choice.Status, Type: choice.Type, Message: messageOf(choice, err), RetryAfter: choice.RetryAfter, Cause: err}
	if isSafeChoice(r, op, handler, chosen) {
		return chosen
	}
	if chosen.Status == http.StatusServiceUnavailable {
		chosen.RetryAfter = 0 // without this header, a 503 leaves the outcome open
		return chosen
	}
	return withRouterStatus(err)
}

// messageOf returns the message to send to the client. Many error handlers send the error's text,
// which may contain a secret and must be kept out of the record.
func messageOf(choice entry.Choice, err error) string {
	status, message := entry.RouterStatus(err)
	if status == choice.Status {
		return message
	}
	if choice.Status >= http.StatusInternalServerError || quotesError(choice.Message, err) {
		return http.StatusText(choice.Status)
	}
	return cmp.Or(choice.Message, http.StatusText(choice.Status))
}

// quotesError reports whether message contains the text of err or of any error it wraps.
func quotesError(message string, err error) bool {
	if err == nil {
		return false
	}
	if strings.Contains(message, strings.TrimSpace(err.Error())) {
		return true
	}
	if joined, isJoined := err.(interface{ Unwrap() []error }); isJoined {
		return slices.ContainsFunc(joined.Unwrap(), func(part error) bool { return quotesError(message, part) })
	}
	return quotesError(message, errors.Unwrap(err))
}

// isSafeChoice reports whether the guard can act on an error handler's response. That handler was
// written for the application's own routes, where a wrong rejection neither deletes files nor lets
// a request run twice.
func isSafeChoice(r *http.Request, op *Operation, handler entry.ErrorHandler, chosen *Error) bool {
	isUsedByGuard := op.isMutation() || IsGuardRequest(r.Context())
	if !isUsedByGuard || !chosen.impliesNotApplied() {
		return true
	}
	ownStatus, _ := entry.RouterStatus(chosen.Cause)
	switch {
	case httpmsg.IsClientError(ownStatus): // the function itself rejected the request
		return true
	case isInTransaction(r.Context()):
		return isSafeAfterRollback(r, op, handler, chosen)
	case isFailure(chosen.Cause):
		return false
	}
	if !op.isMutation() {
		return chosen.Status != handler.DefaultStatus(r)
	}
	if isRoutineRejection(op, chosen) {
		return true
	}
	// The guard confirms a commit's conflict with a subrequest.
	if chosen.Status != http.StatusConflict && hasStatusCode(chosen.Cause, chosen.Status) {
		return false
	}
	return chosen.Status != handler.DefaultStatus(r)
}

// isSafeAfterRollback is isSafeChoice for transactional mode. The rollback proves that nothing was
// applied, but the guard stores rejections, so a catch-all 4xx for unknown errors would make an
// outage final.
func isSafeAfterRollback(r *http.Request, op *Operation, handler entry.ErrorHandler, chosen *Error) bool {
	// The store reruns a transaction after such an error, but not once it has become a rejection.
	if rollback.IsRepeatedAfter(r.Context(), chosen.Cause) {
		return false
	}
	if chosen.Status == http.StatusServiceUnavailable { // not stored, so the retry runs
		return true
	}
	isOutage := isFailure(chosen.Cause) || rollback.ReportsOutage(r.Context(), chosen.Cause)
	if isRoutineRejection(op, chosen) && !isOutage {
		return true
	}
	return chosen.Status != handler.DefaultStatus(r)
}

// isRoutineRejection reports whether chosen is a mutation's 404 or 409 that won't make any client
// delete files.
func isRoutineRejection(op *Operation, chosen *Error) bool {
	return op.isMutation() && !op.StateUnknown && isOneOf(chosen.Status, http.StatusNotFound, http.StatusConflict)
}

// isFailure reports whether err is definitely not a rejection: it is an interruption, or a router
// error whose status isn't a 4xx.
func isFailure(err error) bool {
	status, _ := entry.RouterStatus(err)
	if status != 0 {
		return !httpmsg.IsClientError(status)
	}
	return isInterruption(err)
}

// hasStatusCode reports whether err carries status in a StatusCode method. Echo v5's default error
// handler uses that status, even though the error may come from another service's client after the
// function has made its change.
func hasStatusCode(err error, status int) bool {
	var coded interface{ StatusCode() int }
	return errors.As(err, &coded) && coded.StatusCode() == status
}

// impliesNotApplied reports whether clients and the guard would conclude from e that the request
// was not applied.
func (e *Error) impliesNotApplied() bool {
	if e.Status == http.StatusServiceUnavailable {
		return e.RetryAfter > 0
	}
	return httpmsg.IsClientError(e.Status) || e.Status == http.StatusNotImplemented
}

// isInterruption reports whether a call ended without a response, so that it may have taken effect.
func isInterruption(err error) bool {
	if _, isNetwork := errors.AsType[*net.OpError](err); isNetwork {
		return true
	}
	causes := []error{context.Canceled, context.DeadlineExceeded, io.EOF, io.ErrUnexpectedEOF, driver.ErrBadConn, store.ErrUnknownOutcome}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// readOutageAs503 replaces the 500 of a GET or HEAD that failed in a database outage, so that
// clients keep retrying. cause is the handler's error, and routed is that error with the status
// that the router chose. g may be nil.
//
// Mutations keep their status, because 503 with Retry-After would claim that nothing was applied.
// So do the subrequests from which the guard determines a mutation's outcome.
func (g *Guard) readOutageAs503(r *http.Request, cause, routed error) error {
	if cause == nil || g == nil || g.outages == nil {
		return routed
	}
	if !isOneOf(r.Method, http.MethodGet, http.MethodHead) || IsGuardRequest(r.Context()) {
		return routed
	}
	if _, isComplete := errors.AsType[*Error](cause); isComplete {
		return routed
	}
	if toError(routed).Status != http.StatusInternalServerError || !g.outages.IsOutage(r.Context(), cause) {
		return routed
	}
	if handler := errorHandlerOf(r); handler != nil {
		handler.RecordOutage(r)
	}
	return &Error{
		Status:     http.StatusServiceUnavailable,
		Message:    "The database is busy or unavailable",
		RetryAfter: time.Second,
		Cause:      cause,
	}
}

package runtime

import (
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/logkey"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file implements the logs and events that let an operator trace a key. Every response that
// the guard overrides or rejects has a reason, and passes through exchange.report, which logs the
// reason in the "rule" field. docs/troubleshooting.md gives a next step for each one. Reasons that
// depend on subrequests are explained in package verdict, and the others appear where the protocol
// rejects the request.

// reasonedError is an error response chosen by the guard, with the reason to log.
type reasonedError struct {
	reason   string
	response *Error
}

func (e *reasonedError) Error() string { return e.response.Error() }
func (e *reasonedError) Unwrap() error { return e.response }

// withReason marks err as the guard's own error response, which report logs with reason.
func withReason(reason string, err error) *reasonedError { return &reasonedError{reason, toError(err)} }

// reasonOf returns the reason the guard chose err. It is empty for a handler's error, even if that
// wraps one of the guard's.
func reasonOf(err error) string {
	if e, ok := err.(*reasonedError); ok { //nolint:errorlint // see above
		return e.reason
	}
	return ""
}

// unavailableError returns a 503 for a request that was not executed.
func unavailableError(reason, message string, cause error) *reasonedError {
	return &reasonedError{reason, &Error{Status: http.StatusServiceUnavailable, Message: message, RetryAfter: time.Second, Cause: cause}}
}

// notExecutedError is like unavailableError for a request that already holds its key, which the
// guard then releases.
func notExecutedError(reason, message string) *reasonedError {
	e := unavailableError(reason, message, nil)
	e.response.NotApplied = true
	return e
}

// misconfiguredError returns the 500 for a request that the guard refuses to run, because it could
// not handle the retry safely.
func misconfiguredError(remedy string) *reasonedError {
	e := Errorf(http.StatusInternalServerError, "", "The server is misconfigured: %s", remedy)
	e.NotApplied = true
	return &reasonedError{"wrong-set-up", e}
}

// stateUnknownError returns the 500 that tells clients to keep their files.
func stateUnknownError(reason, message string, cause error) *reasonedError {
	return &reasonedError{reason, &Error{Status: http.StatusInternalServerError, Type: TypeStateUnknown, Message: message, Cause: cause}}
}

// verdictError returns the error response for a verdict that neither runs the handler nor sends a
// success.
func verdictError(v verdict.Verdict, cause error) *reasonedError {
	switch v.Action {
	case verdict.TryLater:
		return unavailableError(v.Reason, v.Message, cause)
	case verdict.Refuse:
		return &reasonedError{v.Reason, &Error{Status: v.Status, Message: v.Message}}
	}
	return stateUnknownError(v.Reason, v.Message, cause)
}

// adviceByReason says what to change in the server. It is logged rather than sent, because the client
// may simply have a wrong token.
var adviceByReason = map[string]string{
	"no-principal": "if the credentials are valid, call runtime.WithPrincipal before the guard: " +
		"install Middleware after authentication, inside runtime.Protect",
	"short-key": "to accept short keys, set each user's principal with runtime.WithPrincipal before the guard, " +
		"or set Config.SingleUser if the server has no users; a principal such as guest, or one that ends in /, : or |, names no user",
	"caller-unchecked": "call runtime.WithPrincipal only before the guard or, on a catalog, implement listNamespaces",
}

// report logs and counts a response before it is sent. e is nil for a success, and level is e's log
// level. If reason is empty, the response is the handler's own, and report only logs its error.
func (x *exchange) report(reason string, status int, e *Error, level slog.Level) {
	switch {
	case reason == "" && e == nil, x.sender.IsPostponed():
	case reason == "":
		logError(x.r, x.g.cfg.Logger, level, x.state, e)
	case e == nil:
		x.observe(EventCorrected)
		attrs := []slog.Attr{slog.String("method", x.r.Method), slog.Int("status", status), slog.String("rule", reason)}
		attrs = append(attrs, x.state.subjectAttrs(x.r, status)...)
		x.log().LogAttrs(x.r.Context(), slog.LevelInfo, "response replaced by a success", attrs...)
	default:
		if e.Type == TypeStateUnknown {
			x.observe(EventUnknown)
		} else {
			x.observe(EventRefused)
		}
		safe := *e
		safe.Message = logText(e.Message) // Operation.CheckKey may quote the key
		// Log the cause only below info level, because an error from a hook such as
		// Config.Authorize may quote a token.
		if level < slog.LevelInfo {
			logError(x.r, x.g.cfg.Logger, level, x.state, &safe)
			safe.Cause = nil
		}
		attrs := []slog.Attr{slog.String("rule", reason)}
		if advice, ok := adviceByReason[reason]; ok {
			attrs = append(attrs, slog.String("advice", advice))
		}
		if reason == "refused-retry" && x.state.recordStatus != "" {
			attrs = append(attrs, slog.String("record", x.state.recordStatus))
		}
		if e.Type == TypeInProgress && x.keyed != nil && !x.keyed.otherLeaseEnd.IsZero() {
			attrs = append(attrs, slog.Time("lease-ends", x.keyed.otherLeaseEnd))
		}
		logError(x.r, x.g.cfg.Logger, max(level, slog.LevelInfo), x.state, &safe, attrs...)
	}
}

// logTakeover logs that this request took over the key of an attempt that left no outcome.
func (k *keyedRequest) logTakeover() {
	k.log().InfoContext(k.r.Context(), "key taken over from a lost attempt",
		slog.String("message", "The earlier attempt failed or crashed without storing an outcome"))
}

// observe reports an event to the Observer. Only the first terminal event is reported, so the
// protocol can report a specific one before report adds a generic one. The outer layer shares that
// limit: once it has responded to a timeout, the handler's eventual outcome is not reported.
func (x *exchange) observe(event Event) {
	if x.sender.IsPostponed() {
		return
	}
	if !isOneOf(event, EventWaited, EventTakenOver, EventStoreError, EventLeaseLost, EventOmitted) {
		if isFirst := x.terminalEvent.take(x.entryPoint); !isFirst {
			return
		}
	}
	if o := x.g.cfg.Observer; o != nil {
		o.Observe(x.r.Context(), x.state.op, event, time.Since(x.startedAt))
	}
}

// terminalEvent ensures that a request reports only one terminal event.
type terminalEvent struct{ isReported bool }

// take reports whether the caller may report the terminal event. entryPoint is shared by all layers
// of the request, and may be nil.
func (e *terminalEvent) take(entryPoint *entry.Point) bool {
	if e.isReported {
		return false
	}
	e.isReported = true
	return entryPoint == nil || entryPoint.CountOnce()
}

// skip leaves the terminal event to another exchange.
func (e *terminalEvent) skip() { e.isReported = true }

// log returns a logger that adds the request's operation and key to each line.
func (x *exchange) log() *slog.Logger { return requestLog{x.g.cfg.Logger, x.state}.Logger() }

// requestLog implements reservation.Log.
type requestLog struct {
	logger *slog.Logger
	state  *requestState
}

// Logger returns the same logger as exchange.log.
func (l requestLog) Logger() *slog.Logger {
	return slog.New(l.logger.Handler().WithAttrs(l.state.logAttrs()))
}

// logAttrs returns the fields that let an operator find all log lines for a request and its
// retries. The key is logged as the client sent it, not as the hash under which a non-UUID key is
// stored.
func (s *requestState) logAttrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("operation", s.op.ID)}
	if len(s.sentKeys) > 0 {
		attrs = append(attrs, logkey.Attr(strings.Join(s.sentKeys, ",")))
	}
	return attrs
}

// logText sanitizes text so that it can't forge a line or flood the log, even if the log handler
// escapes nothing.
func logText(text string) string {
	const maxLength = 1024
	if len(text) > maxLength || strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		return strconv.QuoteToASCII(text[:min(len(text), maxLength)])
	}
	return text
}

// logError logs an error response. state.op is nil if the request didn't reach an operation.
func logError(r *http.Request, log *slog.Logger, level slog.Level, state *requestState, e *Error, more ...slog.Attr) {
	if !log.Enabled(r.Context(), level) {
		return
	}
	attrs := []slog.Attr{
		slog.String("method", r.Method),
		slog.Int("status", e.Status),
		slog.String("type", e.typeName(state.op)),
		slog.String("message", e.Message),
	}
	if state.op != nil {
		attrs = append(attrs, state.logAttrs()...)
	}
	attrs = append(attrs, more...)
	if e.Cause != nil {
		attrs = append(attrs, slog.Any("cause", e.Cause))
	}
	if state.op != nil {
		attrs = append(attrs, state.subjectAttrs(r, e.Status)...)
	}
	if p, ok := errors.AsType[*panicError](e.Cause); ok {
		attrs = append(attrs, slog.String("stack", string(p.stack)))
	}
	log.LogAttrs(r.Context(), level, "request failed", attrs...)
}

// logUnsentError logs the error of an attempt whose response won't be sent. a may be nil.
func (x *exchange) logUnsentError(a *attempt) {
	if a != nil && a.err != nil {
		logError(x.r, x.g.cfg.Logger, slog.LevelDebug, x.state, a.err)
	}
}

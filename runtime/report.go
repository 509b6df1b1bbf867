package runtime

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/logkey"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file lets an operator follow a key. Each response that the guard replaces or refuses has a reason, and passes
// exchange.report on its way to the client. docs/troubleshooting.md has the next step for each reason, which the log has in
// its field "rule". Package verdict explains the reasons that depend on subrequests. The other reasons stand where the
// protocol refuses a request.

// reasonedError is an error response of the guard, with its reason for the log.
type reasonedError struct {
	reason   string
	response *Error
}

func (e *reasonedError) Error() string { return e.response.Error() }
func (e *reasonedError) Unwrap() error { return e.response }

// withReason returns err as an error response of the guard, which report logs with the reason.
func withReason(reason string, err error) *reasonedError { return &reasonedError{reason, toError(err)} }

// reasonOf returns the reason why the guard has chosen an error. It is empty for the error of a handler,
// also if that error wraps one of the guard.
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

// notExecutedError is like unavailableError, for a request that already holds its key. The guard then releases the key.
func notExecutedError(reason, message string) *reasonedError {
	e := unavailableError(reason, message, nil)
	e.response.NotApplied = true
	return e
}

// stateUnknownError returns the 500 after which clients keep their files.
func stateUnknownError(reason, message string, cause error) *reasonedError {
	return &reasonedError{reason, &Error{Status: http.StatusInternalServerError, Type: TypeStateUnknown, Message: message, Cause: cause}}
}

// verdictError returns the error response for a verdict that neither runs the handler nor sends a success.
func verdictError(v verdict.Verdict, cause error) *reasonedError {
	switch v.Action {
	case verdict.TryLater:
		return unavailableError(v.Reason, v.Message, cause)
	case verdict.Refuse:
		return &reasonedError{v.Reason, &Error{Status: v.Status, Message: v.Message}}
	}
	return stateUnknownError(v.Reason, v.Message, cause)
}

// report logs and counts a response before it is sent. e is nil for a success, and level is the level of e.
// If reason is empty, the response is the handler's, and report only logs its error.
func (x *exchange) report(reason string, status int, e *Error, level slog.Level) {
	switch {
	case reason == "" && e == nil, x.sender.IsPostponed():
	case reason == "":
		logError(x.r, x.g.cfg.Logger, level, x.state, e)
	case e == nil:
		x.observe(EventCorrected)
		x.log().LogAttrs(x.r.Context(), slog.LevelInfo, "response replaced by a success",
			slog.String("method", x.r.Method), slog.Int("status", status), slog.String("rule", reason))
	default:
		if e.Type == TypeStateUnknown {
			x.observe(EventUnknown)
		} else {
			x.observe(EventRefused)
		}
		safe := *e
		safe.Message = logText(e.Message) // Operation.CheckKey may quote the key
		if level < slog.LevelInfo {       // the error of a hook, such as Config.Authorize, may quote a token
			logError(x.r, x.g.cfg.Logger, level, x.state, &safe)
			safe.Cause = nil
		}
		attrs := []slog.Attr{slog.String("rule", reason)}
		if e.Type == TypeInProgress && x.keyed != nil && !x.keyed.otherLeaseEnd.IsZero() {
			attrs = append(attrs, slog.Time("lease-ends", x.keyed.otherLeaseEnd))
		}
		logError(x.r, x.g.cfg.Logger, max(level, slog.LevelInfo), x.state, &safe, attrs...)
	}
}

// logTakeover logs that this request now holds the key of an attempt that has left no outcome.
func (k *keyedRequest) logTakeover() {
	k.log().InfoContext(k.r.Context(), "key taken over from a lost attempt",
		slog.String("message", "The earlier attempt has failed or crashed, and has stored no outcome"))
}

// observe reports an event to the observer. Of the events that end a request, it reports only the first. So the
// protocol can report a precise event before report adds a general one. The outer layer shares this count: if it
// has responded to a timeout, the later outcome of the handler is no further event.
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

// terminalEvent makes sure that only one event ends a request.
type terminalEvent struct{ isReported bool }

// take reports whether the caller may report that event. All layers of a request share entryPoint, which may be nil.
func (e *terminalEvent) take(entryPoint *entry.Point) bool {
	if e.isReported {
		return false
	}
	e.isReported = true
	return entryPoint == nil || entryPoint.CountOnce()
}

// skip leaves that event to another exchange.
func (e *terminalEvent) skip() { e.isReported = true }

// log returns a logger whose lines name the operation and the key of the request.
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

// logAttrs returns the fields by which an operator finds all lines of a request and its retries. The
// key is the text that the client has sent, and not the hash under which a text key is stored.
func (s *requestState) logAttrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("operation", s.op.ID)}
	if len(s.sentKeys) > 0 {
		attrs = append(attrs, logkey.Attr(strings.Join(s.sentKeys, ",")))
	}
	return attrs
}

// logText returns a text that cannot forge a line or fill the log, even if the log's handler escapes nothing.
func logText(text string) string {
	const maxLength = 1024
	if len(text) > maxLength || strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		return strconv.QuoteToASCII(text[:min(len(text), maxLength)])
	}
	return text
}

// logError logs an error response. state.op is nil if the request has reached no operation.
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
	var p *panicError
	if errors.As(e.Cause, &p) {
		attrs = append(attrs, slog.String("stack", string(p.stack)))
	}
	log.LogAttrs(r.Context(), level, "request failed", attrs...)
}

type loggerKey struct{}

// WithLogger returns a context in which WriteError logs to log. Call it in http.Server.BaseContext
// to send router and middleware errors to your server's log.
func WithLogger(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, loggerKey{}, log)
}

// loggerOf returns the logger that WithLogger has set, or slog.Default.
func loggerOf(ctx context.Context) *slog.Logger {
	if log, _ := ctx.Value(loggerKey{}).(*slog.Logger); log != nil {
		return log
	}
	return slog.Default()
}

// logUnsentError logs the error of an attempt whose response is not sent. a may be nil.
func (x *exchange) logUnsentError(a *attempt) {
	if a != nil && a.err != nil {
		logError(x.r, x.g.cfg.Logger, slog.LevelDebug, x.state, a.err)
	}
}

package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Error types returned by a Guard. All other errors use Iceberg's own exception names; see
// Error.Type.
const (
	// TypeKeyReused means that the key was already used for a different request.
	TypeKeyReused = "IdempotencyKeyReusedException"
	// TypeInProgress means that the first request with the key is still running.
	TypeInProgress = "IdempotencyKeyInProgressException"
	// TypeStateUnknown means that a commit may or may not have been applied. It tells Iceberg
	// clients to keep the commit's files.
	TypeStateUnknown = "CommitStateUnknownException"
)

// Error is an error response in Iceberg's format. A handler returns one, optionally wrapped, to set
// the status, type and message. An *echo.HTTPError also keeps its status and message. Any other
// error becomes a 500, and its text is logged but not sent. On Echo, the HTTPErrorHandler can
// override the status of anything that is not an Error.
type Error struct {
	// Status is the HTTP status.
	Status int
	// Type is the exception name that clients use to tell errors apart. If empty, it is derived
	// from the status and operation: a 404 from loadTable, for example, becomes
	// NoSuchTableException.
	Type string
	// Message is sent to the client.
	Message string
	// RetryAfter is sent in the Retry-After header, rounded up to whole seconds. Zero omits the
	// header.
	RetryAfter time.Duration
	// NotApplied asserts that the request changed nothing despite a 5xx Status, so a retry runs as
	// a first request. On a commit's 4xx, it also asserts that no expired snapshot hides an earlier
	// application of the commit.
	NotApplied bool
	// Cause is logged but not sent to the client.
	Cause error
	// Body, if set, is sent as JSON in place of Iceberg's format, for specs that define their own
	// errors. MediaType defaults to Operation.ErrorMediaType, falling back to application/json.
	Body      any
	MediaType string
}

// Errorf returns an Error with a formatted message. If typ is empty, the response uses the type
// that clients expect for the status and operation.
func Errorf(status int, typ, format string, args ...any) *Error {
	return &Error{Status: status, Type: typ, Message: fmt.Sprintf(format, args...)}
}

// NotImplemented returns the 501 error that Iceberg clients expect for an unsupported operation.
func NotImplemented(op *Operation) *Error {
	return Errorf(http.StatusNotImplemented, "", "Operation is not supported by this server: %s", op.ID)
}

// RouteNotFound returns the error for a path that matches no operation. Its status is 400,
// because Iceberg's clients interpret a 404 as a missing warehouse, namespace or table.
func RouteNotFound(r *http.Request) *Error {
	noteMissingRoute(r.Context())
	return Errorf(http.StatusBadRequest, "", "No route for request: %s %s", r.Method, r.URL.Path)
}

// Error formats the status, type, message and cause.
func (e *Error) Error() string {
	text := fmt.Sprintf("%d %s: %s", e.Status, e.typeName(nil), e.Message)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error {
	if e == nil {
		return nil
	}
	return e.Cause
}

// typeName returns the error type to send, such as "NotFoundException". If e.Type is empty, the
// type is derived from the status and, for some statuses, from op, which may be nil.
func (e *Error) typeName(op *Operation) string {
	if e.Type != "" {
		return e.Type
	}
	if op != nil && op.StateUnknown && isOneOf(e.Status, http.StatusInternalServerError, http.StatusBadGateway, http.StatusGatewayTimeout) {
		return TypeStateUnknown
	}
	if name := cmp.Or(expectedErrorType(op, e.Status), typeNames[e.Status]); name != "" {
		return name
	}
	if e.Status >= http.StatusInternalServerError {
		return "InternalServerException"
	}
	return "BadRequestException"
}

var typeNames = map[int]string{
	http.StatusUnauthorized:             "NotAuthorizedException",
	http.StatusForbidden:                "ForbiddenException",
	http.StatusNotFound:                 "NotFoundException",
	http.StatusMethodNotAllowed:         "MethodNotAllowedException",
	http.StatusNotAcceptable:            "UnsupportedOperationException",
	http.StatusRequestTimeout:           "RequestTimeoutException",
	http.StatusConflict:                 "ConflictException",
	http.StatusRequestEntityTooLarge:    "PayloadTooLargeException",
	http.StatusUnsupportedMediaType:     "UnsupportedMediaTypeException",
	httpmsg.StatusAuthenticationTimeout: "AuthenticationTimeoutException",
	http.StatusUnprocessableEntity:      "UnprocessableEntityException",
	http.StatusTooManyRequests:          "TooManyRequestsException",
	http.StatusNotImplemented:           "UnsupportedOperationException",
	http.StatusServiceUnavailable:       "ServiceUnavailableException",
}

// WriteError writes err as an Iceberg error response and logs it to the logger set by WithLogger,
// or to slog.Default. It is meant for middleware and routers; handlers return their errors instead.
// Inside the generated Register and Handler, it applies Config.ErrorBody.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	state := cmp.Or(requestStateOf(r.Context()), newState(nil))
	e := toError(err)
	if _, isLogged := errors.AsType[loggedCause](e.Cause); !isLogged {
		logError(r, loggerOf(r.Context()), errorLevel(r.Context(), e), state, e)
	}
	writeError(w, r, state.op, e)
}

// toError converts err to an Error with a 4xx or 5xx status.
func toError(err error) *Error {
	if e, ok := err.(*reasonedError); ok { //nolint:errorlint // any other wrapper becomes the cause
		err = e.response
	}
	e := &Error{Status: http.StatusInternalServerError, Message: "Internal server error", Cause: err}
	var own *Error
	var maxBytes *http.MaxBytesError
	switch {
	case errors.As(err, &own) && own == nil:
		e.Cause = errors.New("the error is a nil *runtime.Error")
	case own != nil:
		*e = *own
		if own.Cause == nil && error(own) != err { //nolint:errorlint // is err a wrapper of own?
			e.Cause = err
		}
		if own.Status < http.StatusBadRequest || own.Status > 599 {
			e.Status = http.StatusInternalServerError
		}
	case errors.As(err, &maxBytes):
		return bodyTooLargeError(maxBytes.Limit)
	}
	return e
}

func writeError(w http.ResponseWriter, r *http.Request, op *Operation, e *Error) {
	header := w.Header()
	for _, name := range []string{"Content-Length", "ETag", "Etag", "Location"} {
		delete(header, name)
	}
	if e.RetryAfter > 0 {
		seconds := (e.RetryAfter + time.Second - 1) / time.Second
		header["Retry-After"] = []string{strconv.FormatInt(int64(seconds), 10)}
	}
	if r.Method == http.MethodHead {
		w.WriteHeader(e.Status)
		return
	}
	mediaType, body := encodeError(r, op, e)
	header["Content-Type"] = []string{mediaType}
	w.WriteHeader(e.Status)
	_, _ = w.Write(body) // fails only if the client has disconnected
}

func errorBody(op *Operation, e *Error) []byte {
	type icebergError struct {
		Message string `json:"message"`
		Type    string `json:"type"`
		Code    int    `json:"code"`
	}
	type oauthError struct {
		Error       string `json:"error"`
		Description string `json:"error_description,omitempty"`
	}
	var body any = map[string]icebergError{"error": {e.Message, e.typeName(op), e.Status}}
	if op != nil && op.OAuthErrors {
		body = oauthError{oauthCode(e), strings.Map(toOAuthCharacter, e.Message)}
	}
	text, _ := jsoncodec.Marshal(body) // cannot fail on these types
	return text
}

// oauthCode returns the error code defined by RFC 6749, sections 5.2 and 4.1.2.1.
func oauthCode(e *Error) string {
	switch {
	case isOneOf(e.Type, "invalid_request", "invalid_client", "invalid_grant",
		"unauthorized_client", "unsupported_grant_type", "invalid_scope"):
		return e.Type
	case e.Status == http.StatusUnauthorized:
		return "invalid_client"
	case e.Status == http.StatusForbidden:
		return "unauthorized_client"
	case e.Status == http.StatusServiceUnavailable:
		return "temporarily_unavailable"
	case e.Status >= http.StatusInternalServerError:
		return "server_error"
	}
	return "invalid_request"
}

// toOAuthCharacter replaces characters that RFC 6749 does not allow in a description.
func toOAuthCharacter(r rune) rune {
	switch {
	case r == '"' || r == '\\':
		return '\''
	case r < ' ' || r > '~':
		return '?'
	}
	return r
}

// errorLevel returns the log level for e: error for server failures, and debug for rejected
// requests and for failures caused by a client disconnect.
func errorLevel(ctx context.Context, e *Error) slog.Level {
	disconnected := errors.Is(ctx.Err(), context.Canceled) && errors.Is(e.Cause, context.Canceled)
	switch {
	case disconnected, e.Status < http.StatusInternalServerError, e.Status == http.StatusNotImplemented:
		return slog.LevelDebug
	case e.Status > http.StatusInternalServerError && e.Cause == nil: // a deliberate response
		return slog.LevelDebug
	}
	return slog.LevelError
}

// panicError is a panic recovered from a handler or hook.
type panicError struct {
	value any
	stack []byte
}

func newPanicError(value any) *panicError { return &panicError{value, debug.Stack()} }

func (p *panicError) Error() string { return fmt.Sprintf("panic: %v", p.value) }

// isAbort reports whether err is a panic with http.ErrAbortHandler, which closes the connection.
func isAbort(err error) bool {
	var p *panicError
	return errors.As(err, &p) && p.value == http.ErrAbortHandler //nolint:errorlint // as net/http does
}

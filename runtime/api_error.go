package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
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
	// Header is added to the response. A replay repeats Location, ETag and the headers that the
	// spec declares.
	Header http.Header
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
// because Iceberg's clients interpret a 404 as a missing warehouse, namespace or table. The generated
// routes of a non-Iceberg API send 404 instead.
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
// or to slog.Default. It is meant for middleware, routers and handlers that can't return an error.
// Behind the guard, it honors Error.NotApplied.
// Inside the generated Register and Handler, it applies Config.ErrorBody.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	state := cmp.Or(requestStateOf(r.Context()), newState(nil))
	e := toError(err)
	if state.op != nil && e.NotApplied {
		RecordError(r.Context(), err)
	}
	if _, isLogged := errors.AsType[loggedCause](e.Cause); !isLogged {
		logError(r, loggerOf(r.Context()), errorLevel(r.Context(), e), state, e)
	}
	writeError(w, r, state.op, e)
}

// IsFinal reports whether a response with this status is stored and replayed, which is true of 2xx
// and most 4xx. It is false for 401, 403, 408, 419, 421, 425, 429 and 499, which depend on timing,
// credentials or the connection, and for 5xx server failures. After those, a retry runs the handler
// again. In two-phase mode, however, 408, 499 and 5xx are unknown outcomes, so it does so only if a
// second run is safe.
//
// The guard also stores a 3xx that is the operation's success response. It does not store a
// generated handler's 415 for a wrong Content-Type, so the corrected request can reuse the key, or
// its 413 for a value that is too costly to validate.
func IsFinal(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, httpmsg.StatusAuthenticationTimeout,
		http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests, httpmsg.StatusClientClosed:
		return false
	}
	return httpmsg.IsSuccess(status) || httpmsg.IsClientError(status)
}

// RecordNoRoute tells the guard that the router has no route for r's operation yet, as during a
// rollout. The guard then doesn't store the 4xx, so a retry can run on a node that has the route. Call
// it in your router's not-found handler, and never after a change. The defaults of Echo behind
// its adapter, and of a directly wrapped Gin or http.ServeMux, need no call.
func RecordNoRoute(r *http.Request) {
	a, _ := r.Context().Value(attemptKey{}).(*attempt)
	// A handler's in-process request to another path shares its context.
	if s := wrappingState(r); a != nil && s != nil && r.Method == s.op.Method && strings.HasSuffix(s.path, escapedPath(r)) {
		a.hasNoRoute.Store(true)
	}
}

// RecordError reports a handler's error to the guard, so that it can retry the transaction after a
// deadlock. It is meant for routers behind Middleware whose handlers return errors. If it returns
// true, the caller must write the error response before returning to the middleware, or the guard
// would mistake the empty response for a success.
func RecordError(ctx context.Context, err error) bool {
	state := requestStateOf(ctx)
	if response := pendingResponseOf(ctx); response != nil && state == nil && !IsGuardRequest(ctx) {
		response.fail(err)
	}
	if state == nil || !state.position.WrapsServer() || !state.op.isMutation() {
		return false
	}
	recordInAttempt(ctx, err)
	return true
}

package runtime

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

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
		if _, err := marshalErrorBody(own.Body); errors.Is(err, gotype.ErrUnset) { // as for a result
			e.Cause = fmt.Errorf("encoding the body of a %d: %w", own.Status, err)
			break
		}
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
	for name, values := range e.Header {
		header[http.CanonicalHeaderKey(name)] = slices.Clone(values)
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

func errorBody(r *http.Request, op *Operation, e *Error) []byte {
	type icebergError struct {
		Message string `json:"message"`
		Type    string `json:"type"`
		Code    int    `json:"code"`
	}
	type oauthError struct {
		Error       string `json:"error"`
		Description string `json:"error_description,omitempty"`
	}
	var body any = map[string]icebergError{"error": {e.Message, e.typeName(op), iceberg.ErrorCode(r, e.Status)}}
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
	p, ok := errors.AsType[*panicError](err)
	return ok && p.value == http.ErrAbortHandler //nolint:errorlint // as net/http does
}

// errorFormat is stored in the context of a request whose errors don't use Iceberg's format.
type errorFormat struct {
	mediaType string
	guard     *Guard
}

type errorFormatKey struct{}

// withErrorFormat returns a request for which writeError applies Config.ErrorBody and
// op.ErrorMediaType.
func (g *Guard) withErrorFormat(r *http.Request, op *Operation) *http.Request {
	if !g.hasErrorFormat(op) {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), errorFormatKey{}, errorFormat{op.ErrorMediaType, g}))
}

func (g *Guard) hasErrorFormat(op *Operation) bool {
	return g.cfg.ErrorBody != nil || op.ErrorMediaType != ""
}

// problem is an RFC 9457 error body.
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
}

// problemType returns the URI that names e. It is absolute, because a client resolves a relative one
// against each request's URL, or rejects it. The status says enough about all but the guard's errors.
func problemType(e *Error) string {
	switch e.Type {
	case TypeKeyReused, TypeInProgress, TypeStateUnknown:
		return "urn:onceberg:" + e.Type
	}
	return "about:blank"
}

// encodeError returns the media type and body of an error response. op may be nil.
func encodeError(r *http.Request, op *Operation, e *Error) (mediaType string, text []byte) {
	format, _ := r.Context().Value(errorFormatKey{}).(errorFormat)
	body := e.Body
	log := loggerOf(r.Context())
	if format.guard != nil {
		log = format.guard.cfg.Logger
		hook := format.guard.cfg.ErrorBody
		usesOAuthFormat := op != nil && op.OAuthErrors
		if body == nil && hook != nil && !usesOAuthFormat {
			complete := *e
			complete.Type = e.typeName(op)
			body = hook(op, &complete)
		}
	}
	if body == nil && strings.HasPrefix(format.mediaType, "application/problem+json") {
		body = problem{problemType(e), http.StatusText(e.Status), e.Status, e.Message}
	}
	if body != nil {
		text, err := marshalErrorBody(body)
		if err == nil {
			return cmp.Or(e.MediaType, format.mediaType, "application/json"), op.filter(e.Status, text)
		}
		log.ErrorContext(r.Context(), "cannot encode an error response body", slog.Any("cause", err))
	}
	return "application/json", errorBody(r, op, e)
}

// marshalErrorBody encodes a body like a function's result, but also validates any raw JSON in it.
func marshalErrorBody(body any) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	parts, err := jsoncodec.MarshalBody(body)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = json.Compact(&text, bytes.Join(parts, nil))
	return text.Bytes(), err
}

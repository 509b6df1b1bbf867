// Package fault defines errors whose [Kind] determines the HTTP response.
//
// The kind matters to clients: the Java client retries a commit only after [CommitFailed], and
// deletes a failed commit's files only after certain kinds of error. Compatibility tests also
// compare the messages.
package fault

import (
	"errors"
	"fmt"
	"net/http"
)

// Kind classifies an error.
type Kind int

const (
	// Invalid is a request that can never succeed.
	Invalid Kind = iota + 1
	// IllegalArgument is an invalid request for which Apache's catalog returns
	// IllegalArgumentException. Clients keep the commit's files after this error, but delete them
	// after Invalid.
	IllegalArgument
	// CommitFailed is a commit based on an outdated version of the table. The client reloads the
	// table and retries.
	CommitFailed
	// NotFound is a metadata file that does not exist.
	NotFound
	// Unsupported is a feature that this catalog doesn't implement.
	Unsupported
	// Unavailable means that storage can't be reached. Nothing was changed.
	Unavailable
	// Denied means that storage denied this server access. Nothing was changed. The status is 500,
	// because 403 would blame the client's permissions, 400 would make it delete the commit's
	// files, and 503 would make it retry.
	Denied
	// StateUnknown is a commit that was already applied, but whose effect later commits have
	// changed. Clients keep its files.
	StateUnknown
	// Forbidden is a request that the client is not allowed to send.
	Forbidden
	// Internal is a bug in the application's code.
	Internal
)

// responses maps each kind to its HTTP status and Iceberg error type.
var responses = map[Kind]struct {
	status    int
	errorType string
}{
	Invalid:         {http.StatusBadRequest, "BadRequestException"},
	IllegalArgument: {http.StatusBadRequest, "IllegalArgumentException"},
	CommitFailed:    {http.StatusConflict, "CommitFailedException"},
	NotFound:        {http.StatusNotFound, "NotFoundException"},
	Unsupported:     {http.StatusNotAcceptable, "UnsupportedOperationException"},
	Unavailable:     {http.StatusServiceUnavailable, "ServiceUnavailableException"},
	Denied:          {http.StatusInternalServerError, "InternalServerException"},
	StateUnknown:    {http.StatusInternalServerError, "CommitStateUnknownException"},
	Forbidden:       {http.StatusForbidden, "ForbiddenException"},
	Internal:        {http.StatusInternalServerError, "InternalServerException"},
}

// Status returns the HTTP status of the response.
func (k Kind) Status() int { return responses[k].status }

// Type returns the "type" of the error in the response.
func (k Kind) Type() string { return responses[k].errorType }

// Error is an error with a kind and a message for the client. The message does not contain the
// cause.
type Error struct {
	Kind    Kind
	Message string
	cause   error
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.cause }

// New returns an error whose message is formatted as by [fmt.Errorf]. The operand of %w becomes the
// cause.
func New(kind Kind, format string, args ...any) error {
	formatted := fmt.Errorf(format, args...)
	return &Error{Kind: kind, Message: formatted.Error(), cause: errors.Unwrap(formatted)}
}

// Wrap returns an error whose cause is logged but hidden from the client.
func Wrap(cause error, kind Kind, format string, args ...any) error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...), cause: cause}
}

// Is reports whether err is or wraps an error of the given kind.
func Is(err error, kind Kind) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Kind == kind
}

// Package fault has errors of a kind that determines the HTTP response.
//
// The kind matters to clients. A Java client retries a commit only after [CommitFailed], and it deletes the files of a
// failed commit only after some kinds of error. Compatibility tests also compare the messages.
package fault

import (
	"errors"
	"fmt"
	"net/http"
)

// Kind is the cause of an error.
type Kind int

const (
	// Invalid is a request that can never succeed.
	Invalid Kind = iota + 1
	// IllegalArgument is an invalid request for which Apache's catalog returns an IllegalArgumentException. After this
	// error, clients do not delete the files that they wrote for the commit. After Invalid they do.
	IllegalArgument
	// CommitFailed is a commit to an older version of the table. The client reads the table again and retries.
	CommitFailed
	// NotFound is a metadata file that does not exist.
	NotFound
	// Unsupported is a feature that this catalog does not have.
	Unsupported
	// Unavailable is storage that cannot be reached. Nothing was changed.
	Unavailable
	// Denied is storage that refuses access to this server. Nothing was changed. The status is 500, because 403 means that
	// the client has no access. After 400, clients would delete the files of a commit, and after 503 they would retry.
	Denied
	// StateUnknown is a commit that was applied before, but later commits have changed its effect. Clients keep its files.
	StateUnknown
	// Forbidden is a request that the client is not allowed to send.
	Forbidden
)

// responses has the HTTP status and Iceberg's error type of each kind.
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
}

// Status returns the HTTP status of the response.
func (k Kind) Status() int { return responses[k].status }

// Type returns the "type" of the error in the response.
func (k Kind) Type() string { return responses[k].errorType }

// Error is an error with a kind and a message for the client. The message does not contain the cause.
type Error struct {
	Kind    Kind
	Message string
	cause   error
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.cause }

// New returns an error with a message in the format of [fmt.Errorf]. An error for %w becomes the cause.
func New(kind Kind, format string, args ...any) error {
	formatted := fmt.Errorf(format, args...)
	return &Error{Kind: kind, Message: formatted.Error(), cause: errors.Unwrap(formatted)}
}

// Wrap returns an error with a cause that the client must not see. Only the log contains it.
func Wrap(cause error, kind Kind, format string, args ...any) error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...), cause: cause}
}

// Is reports whether err is, or wraps, an error of the kind.
func Is(err error, kind Kind) bool {
	var e *Error
	return errors.As(err, &e) && e.Kind == kind
}

package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
)

// Reasons why a request was not retried. Find them in an Error with errors.Is. Other
// reasons are context.Canceled and context.DeadlineExceeded.
var (
	// ErrAttempts means that Options.MaxAttempts is reached.
	ErrAttempts = errors.New("no attempts left")
	// ErrLifetime means that the lifetime of the key ends before the next attempt. After
	// that the server may apply the request again.
	ErrLifetime = errors.New("the key expires before the next attempt")
)

// ErrUnresolved is the reason of an Error if Options.ResolveCommits has looked for a commit, but the
// table does not prove its outcome. Sending the same commit again through the same Transport is safe.
var ErrUnresolved = errors.New("the table does not prove the outcome of the commit")

// ErrBodyTooLarge means that a request was not sent because its body is larger than
// Options.MaxBuffer and has no GetBody.
var ErrBodyTooLarge = errors.New("request body too large to retry")

var errDeadline = fmt.Errorf("the deadline ends before the next attempt: %w", context.DeadlineExceeded)

// Error is returned for a mutation or a repeated read without a final response. http.Client wraps it in a
// *url.Error; use errors.As or [IsStateUnknown].
type Error struct {
	// Operation is the operationId.
	Operation string
	// Key is the Idempotency-Key. The caller may send the same request with it again
	// until the lifetime ends. Empty if the request has no key.
	Key string
	// Attempts is the number of attempts. 0 means that the request was not sent.
	Attempts int
	// StateUnknown is true if the mutation may have been applied. The caller must then
	// keep the files of the commit, and must not repeat it with a new key. It is always true
	// if the caller has set the key, because an earlier request with that key may have been applied.
	StateUnknown bool
	// Reason is the limit that prevented another attempt. Nil if Cause cannot be retried.
	Reason error
	// Cause is the result of the last attempt: a *StatusError or a network error.
	Cause error
}

// Error implements error.
func (e *Error) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "client: %s", e.Operation)
	if e.Key != "" {
		fmt.Fprintf(&text, " with key %s", e.Key)
	}
	switch e.Attempts {
	case 0:
		text.WriteString(" was not sent")
	case 1:
		text.WriteString(" failed after 1 attempt")
	default:
		fmt.Fprintf(&text, " failed after %d attempts", e.Attempts)
	}
	if e.StateUnknown && e.Attempts == 0 {
		text.WriteString(", but an earlier request may have been applied")
	} else if e.StateUnknown {
		text.WriteString(" and may have been applied")
	}
	if e.Reason != nil && !errors.Is(e.Cause, e.Reason) {
		fmt.Fprintf(&text, "; %v", e.Reason)
	}
	fmt.Fprintf(&text, ": %v", e.Cause)
	return text.String()
}

// Unwrap returns Reason and Cause.
func (e *Error) Unwrap() []error {
	if e.Reason == nil {
		return []error{e.Cause}
	}
	return []error{e.Reason, e.Cause}
}

// Timeout reports whether a deadline ended the request. url.Error.Timeout calls it.
func (e *Error) Timeout() bool {
	if errors.Is(e, context.DeadlineExceeded) {
		return true
	}
	return e.Reason == nil && os.IsTimeout(e.Cause)
}

// IsStateUnknown reports whether the error of a mutation leaves open whether it was applied.
//
// Unlike errors.As, it also works if http.Client has replaced the *Error after its Timeout. The
// Transport returns shortly before that Timeout, but on a busy machine it can be too late.
func IsStateUnknown(err error) bool {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure.StateUnknown
	}
	_, isFromClient := errors.AsType[*url.Error](err)
	return isFromClient || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// StatusError is a response that does not tell the outcome of the request, such as a 503.
type StatusError struct {
	// Status is the HTTP status.
	Status int
	// Type and Message are empty if the response does not have Iceberg's error format.
	Type, Message string
	// Unrecognized is true if the response does not have the format of an Iceberg
	// catalog. A proxy may have sent it.
	Unrecognized bool
}

// Error implements error.
func (e *StatusError) Error() string {
	text := fmt.Sprintf("response %d", e.Status)
	if e.Type != "" {
		text += " " + e.Type
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	if e.Unrecognized {
		text += " (not from an Iceberg catalog)"
	}
	return text
}

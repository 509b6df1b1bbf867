package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
)

// Reasons why a request was not retried. Test an Error for them with errors.Is. The reason can also
// be context.Canceled or context.DeadlineExceeded.
var (
	// ErrAttempts means that Options.MaxAttempts was reached.
	ErrAttempts = errors.New("no attempts left")
	// ErrLifetime means that the key would expire before the next attempt. Retrying with an expired
	// key could apply the request twice.
	ErrLifetime = errors.New("the key would expire before the next attempt")
)

// ErrUnresolved is an Error's reason when Options.ResolveCommits checked the table but could not
// determine the commit's outcome. It is safe to resend the same commit through the same Transport.
var ErrUnresolved = errors.New("cannot determine the commit's outcome from the table")

// ErrBodyTooLarge means that a request was not sent because its body is larger than
// Options.MaxBuffer and has no GetBody.
var ErrBodyTooLarge = errors.New("request body too large to retry")

var errDeadline = fmt.Errorf("the deadline would pass before the next attempt: %w", context.DeadlineExceeded)

// Error is returned when a mutation or a retried read gets no final response. http.Client wraps it
// in a *url.Error, so use errors.As or [IsStateUnknown].
type Error struct {
	// Operation is the operationId.
	Operation string
	// Key is the request's Idempotency-Key, or empty if it had none. The caller may resend the same
	// request with this key until it expires.
	Key string
	// Attempts is the number of attempts. 0 means that the request was not sent.
	Attempts int
	// StateUnknown is true if the mutation may have been applied. The caller must then keep the
	// commit's files and must not retry with a new key. It is always true for a caller-supplied
	// key, because an earlier request with that key may have been applied.
	StateUnknown bool
	// NotApplied is true if every attempt is known to have changed nothing, and no earlier request
	// with the same key had an unknown outcome. A caller that has never sent its key before can rely on
	// this even if StateUnknown is true.
	NotApplied bool
	// Reason is the limit that prevented another attempt, or nil if Cause is not retryable.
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
	if e.StateUnknown && (e.Attempts == 0 || e.NotApplied) {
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

// IsStateUnknown reports whether a mutation that failed with err may have been applied.
//
// Unlike errors.As, it works even if http.Client replaced the *Error when its Timeout expired. The
// Transport aims to return just before that Timeout, but can be too late on a busy machine.
func IsStateUnknown(err error) bool {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure.StateUnknown
	}
	_, isFromClient := errors.AsType[*url.Error](err)
	return isFromClient || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// StatusError describes a response, such as a 503, that doesn't reveal the request's outcome.
type StatusError struct {
	// Status is the HTTP status.
	Status int
	// Type and Message are empty if the response is not in Iceberg's error format.
	Type, Message string
	// Unrecognized is true if the response doesn't look like an Iceberg catalog's. It may have come
	// from a proxy.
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

// Package outage recognizes the errors of a hook whose database or service didn't answer.
package outage

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/store"
)

// Cause returns the cause to log if err reports an outage, and nil otherwise. The result omits the
// hook's own text and any URL, which may quote a token. database may be nil.
func Cause(ctx context.Context, database store.OutageDetector, err error) error {
	status, _ := entry.RouterStatus(err)
	isServerError := status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	if status != 0 && !isServerError { // the hook chose to reject the request
		return nil
	}
	if cause := networkCause(err); cause != nil {
		return cause
	}
	if database != nil && database.IsOutage(ctx, err) {
		return databaseCause(ctx, database, err)
	}
	if isServerError {
		return fmt.Errorf("the hook returned status %d", status)
	}
	return nil
}

// networkCause returns the network error or timeout that caused err, or nil.
func networkCause(err error) error {
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return cause
	}
	if cause, ok := errors.AsType[*net.DNSError](err); ok {
		return cause
	}
	network, isNetwork := errors.AsType[net.Error](err)
	if errors.Is(err, context.DeadlineExceeded) || (isNetwork && network.Timeout()) {
		return context.DeadlineExceeded
	}
	if cause, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return cause
	}
	if cause, ok := errors.AsType[streamError](err); ok {
		return cause
	}
	// An EOF counts only from an HTTP client. Otherwise, the hook may have been decoding the request.
	if request, ok := errors.AsType[*url.Error](err); ok && request.Op != "parse" {
		return errors.New("an HTTP request got no response")
	}
	return nil
}

// streamError is an HTTP/2 reset, which comes without a *url.Error if it interrupts a response's body.
// errors.As converts net/http's error to any type with the fields of x/net's http2.StreamError.
type streamError struct {
	StreamID, Code uint32
	Cause          error
}

func (e streamError) Error() string {
	return fmt.Sprintf("an HTTP/2 stream was reset with code %d", e.Code)
}

// databaseCause returns the driver's error inside err, which the store has recognized as an outage.
func databaseCause(ctx context.Context, database store.OutageDetector, err error) error {
	if cause := errors.Unwrap(err); cause != nil {
		return databaseCause(ctx, database, cause)
	}
	joined, isJoined := err.(interface{ Unwrap() []error })
	if !isJoined {
		return err
	}
	for _, part := range slices.Backward(joined.Unwrap()) {
		if database.IsOutage(ctx, part) {
			return databaseCause(ctx, database, part)
		}
	}
	return errors.New("the database was unavailable")
}

// Package objects implements the object store handling that all catalogs share: timeouts, retried
// uploads and error classification. It doesn't import any SDK.
package objects

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// StallTimeout limits the wait for an object store's response, and for each read of its body.
	// Many requests, and all deletions, have no deadline of their own.
	StallTimeout = 30 * time.Second
	// minUploadRate, in bytes per second, gives a large upload more time than StallTimeout.
	minUploadRate = 256 << 10
)

// CallWithin returns the result of call, or an error once ctx is done or limit has elapsed. It
// doesn't wait for a call that ignores its context, as Google's SDK does while renewing a token;
// the goroutine then lingers until that call returns.
func CallWithin[T any](ctx context.Context, limit time.Duration, call func(context.Context) (T, error)) (T, error) {
	limited, cancel := context.WithTimeoutCause(ctx, limit, ErrStalled)
	defer cancel()
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if value := recover(); value != nil { // a panic here would crash the server
				err = fmt.Errorf("panic in the object store client: %v", value)
			}
			done <- err
		}()
		result, err = call(limited)
	}()
	select {
	case err := <-done:
		// A call may use ctx directly, as a download does. ctx is canceled before limited, so the
		// call can return in between.
		if err != nil && ctx.Err() != nil {
			return zero, endedError(ctx)
		}
		if err == nil || limited.Err() == nil {
			return result, err
		}
	case <-limited.Done():
	}
	return zero, endedError(limited)
}

// endedError returns the error for a call whose context is done.
func endedError(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), ErrStalled) {
		return ErrStalled
	}
	return ctx.Err()
}

// RunWithin is like [CallWithin] for a call without a result.
func RunWithin(ctx context.Context, limit time.Duration, call func(context.Context) error) error {
	_, err := CallWithin(ctx, limit, func(ctx context.Context) (struct{}, error) { return struct{}{}, call(ctx) })
	return err
}

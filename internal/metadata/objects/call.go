// Package objects has the rules for calls to an object store that all catalogs share: the time limits, the handling of a
// repeated upload, and the meaning of errors. It links no SDK.
package objects

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// StallTimeout limits the wait for a response of an object store, and for each part of its body. Many requests and all
	// deletions have no deadline of their own.
	StallTimeout = 30 * time.Second
	// minUploadRate, in bytes per second, gives a large upload more time than StallTimeout.
	minUploadRate = 256 << 10
)

// CallWithin returns the result of call, or an error when the context ends or the limit has passed. It does not wait for a
// call that ignores its context, as Google's SDK does while it renews a token. The goroutine then ends with that call.
func CallWithin[T any](ctx context.Context, limit time.Duration, call func(context.Context) (T, error)) (T, error) {
	limited, cancel := context.WithTimeoutCause(ctx, limit, ErrStalled)
	defer cancel()
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if value := recover(); value != nil { // it would end the whole server
				err = fmt.Errorf("panic in the client of the object store: %v", value)
			}
			done <- err
		}()
		result, err = call(limited)
	}()
	select {
	case err := <-done:
		// A call may use ctx itself, as a download does. Go ends ctx before limited, and the call can return in between.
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

// endedError returns the error of a call whose context has ended.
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

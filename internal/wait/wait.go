// Package wait pauses a goroutine until a time has passed or its context is done.
package wait

import (
	"context"
	"time"
)

// For returns nil after d, or the error of ctx if ctx is done first.
func For(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

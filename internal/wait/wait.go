// Package wait provides cancelable sleeps and jitter.
package wait

import (
	"context"
	"time"
)

// For returns nil after d, or ctx.Err() if ctx is done first.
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

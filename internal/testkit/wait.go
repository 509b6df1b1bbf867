package testkit

import (
	"context"
	"testing"
	"time"
)

const (
	waitTimeout  = 2 * time.Minute // enough for a busy machine
	pollInterval = 10 * time.Millisecond
)

// Wait polls until condition is true. After two minutes, it fails the test with "gave up waiting
// for" followed by event.
func Wait(tb testing.TB, event string, condition func() bool) {
	tb.Helper()
	// Don't use tb.Context, which is already canceled during cleanup.
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if Poll(ctx, condition) != nil {
		tb.Fatalf("gave up waiting for %s", event)
	}
}

// Poll polls until condition is true, or returns ctx's error if ctx is done first.
func Poll(ctx context.Context, condition func() bool) error {
	for !condition() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
	return nil
}

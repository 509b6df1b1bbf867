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

// Wait waits until a condition is true. After two minutes, the test ends with "gave up waiting for" and the event.
func Wait(tb testing.TB, event string, condition func() bool) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout) // tb.Context has ended during a cleanup
	defer cancel()
	if Poll(ctx, condition) != nil {
		tb.Fatalf("gave up waiting for %s", event)
	}
}

// Poll waits until a condition is true. If the context ends first, Poll returns its error.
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

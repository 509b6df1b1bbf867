package rollback

import "context"

type lostAttemptKey struct{}

// AfterLostAttempt marks ctx as belonging to a mutation that took over its key from a lost
// transactional attempt.
func AfterLostAttempt(ctx context.Context) context.Context {
	return context.WithValue(ctx, lostAttemptKey{}, true)
}

// IsAfterLostAttempt reports whether ctx was marked by AfterLostAttempt. The lost attempt was
// rolled back, so this matters only for logging.
func IsAfterLostAttempt(ctx context.Context) bool { return ctx.Value(lostAttemptKey{}) != nil }

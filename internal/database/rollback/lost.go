package rollback

import "context"

type lostAttemptKey struct{}

// AfterLostAttempt returns the context for a mutation whose store has taken the key from a lost transaction.
func AfterLostAttempt(ctx context.Context) context.Context {
	return context.WithValue(ctx, lostAttemptKey{}, true)
}

// IsAfterLostAttempt reports whether ctx comes from AfterLostAttempt. That attempt was rolled back, so it matters only for the log.
func IsAfterLostAttempt(ctx context.Context) bool { return ctx.Value(lostAttemptKey{}) != nil }

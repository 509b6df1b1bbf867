// Package identity identifies the sender of a request, either by the principal that the application
// set ([Principal]) or by the request's [Credentials]. It neither validates credentials nor grants
// permissions.
package identity

import (
	"context"
	"sync/atomic"
)

type principalKey struct{}

// WithPrincipal returns a context carrying the principal name. It also reports the name to the
// Watch in ctx, if any.
func WithPrincipal(ctx context.Context, name string) context.Context {
	if watch, ok := ctx.Value(principalWatchKey{}).(*Watch); ok {
		watch.seen.CompareAndSwap(nil, &name)
	}
	return context.WithValue(ctx, principalKey{}, name)
}

// Principal returns the name set by WithPrincipal, or "".
func Principal(ctx context.Context) string {
	name, _ := ctx.Value(principalKey{}).(string)
	return name
}

// Watch captures the principal from authentication that runs after the guard.
type Watch struct{ seen atomic.Pointer[string] }

type principalWatchKey struct{}

// WatchPrincipal returns a child of ctx and a Watch that records the first name passed to
// WithPrincipal on that context or its descendants.
func WatchPrincipal(ctx context.Context) (context.Context, *Watch) {
	watch := &Watch{}
	return context.WithValue(ctx, principalWatchKey{}, watch), watch
}

// ShareWatch is like WatchPrincipal, but returns the Watch in ctx if there is one, so that it doesn't
// hide the name from that Watch's owner.
func ShareWatch(ctx context.Context) (context.Context, *Watch) {
	if watch, ok := ctx.Value(principalWatchKey{}).(*Watch); ok {
		return ctx, watch
	}
	return WatchPrincipal(ctx)
}

// Name returns the recorded principal, or "". w may be nil.
func (w *Watch) Name() string {
	if w != nil && w.seen.Load() != nil {
		return *w.seen.Load()
	}
	return ""
}

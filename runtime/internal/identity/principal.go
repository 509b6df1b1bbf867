// Package identity recognises the sender of a request: by the principal that the application has named, or else by
// the credentials in the request. It checks no credentials, and grants no right.
package identity

import (
	"context"
	"sync/atomic"
)

type principalKey struct{}

// WithPrincipal returns a context with a principal, and reports the name to the Watch in ctx.
func WithPrincipal(ctx context.Context, name string) context.Context {
	if watch, ok := ctx.Value(principalWatchKey{}).(*Watch); ok {
		watch.seen.CompareAndSwap(nil, &name)
	}
	return context.WithValue(ctx, principalKey{}, name)
}

// Principal returns the name that WithPrincipal has stored, or an empty string.
func Principal(ctx context.Context) string {
	name, _ := ctx.Value(principalKey{}).(string)
	return name
}

// Watch receives the principal of an authentication that runs after the guard.
type Watch struct{ seen atomic.Pointer[string] }

type principalWatchKey struct{}

// WatchPrincipal returns a context whose first principal reaches the watch.
func WatchPrincipal(ctx context.Context) (context.Context, *Watch) {
	watch := &Watch{}
	return context.WithValue(ctx, principalWatchKey{}, watch), watch
}

// Name returns the principal, or an empty string. w may be nil.
func (w *Watch) Name() string {
	if w != nil && w.seen.Load() != nil {
		return *w.seen.Load()
	}
	return ""
}

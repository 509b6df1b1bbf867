package recovery

import (
	"context"
	"strings"
	"time"
)

// This file covers the window before a commit reserves its key. If a retry is rejected during that
// window, the client deletes the commit's files, so either the retry must not get a 4xx or the
// commit must not run.

// Arrivals counts the keyed commits in flight in this process. Its methods take the key as the
// client sent it. The zero value is ready to use and safe for concurrent use.
type Arrivals struct{ byKey counter[string] }

// arrivalKey is the context key for an arrival.
type arrivalKey struct{ owner *Arrivals }

type arrival struct {
	key string
	at  time.Time
}

// Arrive counts a commit until leave is called, unless an outer layer already counts it.
func (a *Arrivals) Arrive(ctx context.Context, key string) (_ context.Context, leave func()) {
	if _, isCounted := a.TimeOf(ctx, key); key == "" || isCounted {
		return ctx, func() {}
	}
	commit := arrival{strings.ToLower(key), time.Now()}
	a.byKey.add(commit.key, 1)
	return context.WithValue(ctx, arrivalKey{a}, commit), func() { a.byKey.add(commit.key, -1) }
}

// TimeOf returns when the commit in ctx arrived, or false if Arrive didn't count it.
func (a *Arrivals) TimeOf(ctx context.Context, key string) (at time.Time, isCounted bool) {
	counted, ok := ctx.Value(arrivalKey{a}).(arrival)
	return counted.at, ok && counted.key == strings.ToLower(key)
}

// HasDuplicate reports whether a commit other than the one in ctx is in flight with this key.
func (a *Arrivals) HasDuplicate(ctx context.Context, key string) bool {
	count := a.byKey.add(strings.ToLower(key), 0)
	if _, isCounted := a.TimeOf(ctx, key); isCounted {
		count--
	}
	return count > 0
}

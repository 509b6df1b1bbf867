package recovery

import (
	"context"
	"strings"
	"time"
)

// This file covers the time before a commit has reserved its key. If a retry is refused in that time,
// its client deletes the commit's files. So either the retry gets no 4xx, or the commit must not run.

// Arrivals counts the commits with a key that are in this process. The zero value is ready, and is safe for concurrent use.
// Its methods take the key as the client has sent it.
type Arrivals struct{ byKey counter[string] }

// arrivalKey is the context key for an arrival.
type arrivalKey struct{ owner *Arrivals }

type arrival struct {
	key string
	at  time.Time
}

// Arrive counts a commit until leave is called, unless an outer layer counts it.
func (a *Arrivals) Arrive(ctx context.Context, key string) (_ context.Context, leave func()) {
	if _, isCounted := a.TimeOf(ctx, key); key == "" || isCounted {
		return ctx, func() {}
	}
	commit := arrival{strings.ToLower(key), time.Now()}
	a.byKey.add(commit.key, 1)
	return context.WithValue(ctx, arrivalKey{a}, commit), func() { a.byKey.add(commit.key, -1) }
}

// TimeOf returns when the commit of ctx has arrived. It returns false if Arrive has not counted that commit.
func (a *Arrivals) TimeOf(ctx context.Context, key string) (at time.Time, isCounted bool) {
	counted, ok := ctx.Value(arrivalKey{a}).(arrival)
	return counted.at, ok && counted.key == strings.ToLower(key)
}

// HasDuplicate reports whether another commit than that of ctx is in this process with the key.
func (a *Arrivals) HasDuplicate(ctx context.Context, key string) bool {
	count := a.byKey.add(strings.ToLower(key), 0)
	if _, isCounted := a.TimeOf(ctx, key); isCounted {
		count--
	}
	return count > 0
}

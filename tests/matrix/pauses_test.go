package matrix

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// The guard and the client add jitter to their pauses. This file rounds each pause up to a fixed
// duration, so that a cell gets the same responses on every run.

// longestPoll is the guard's maximum interval between attempts to reserve a held key.
const longestPoll = 250 * time.Millisecond

// steadyStore delays Load and Reserve until longestPoll after Reserve last found a key held.
type steadyStore struct {
	store.Store
	nextPoll atomic.Int64 // in Unix nanoseconds
}

func (s *steadyStore) awaitPoll(ctx context.Context) {
	pause := time.Until(time.Unix(0, s.nextPoll.Load()))
	if ctx.Value(http.ServerContextKey) == nil {
		pause -= time.Microsecond // a background release goes ahead of the polling request
	}
	if pause > 0 {
		sleep(pause)
	}
}

func (s *steadyStore) Load(ctx context.Context, key string) (*store.Record, error) {
	s.awaitPoll(ctx)
	return s.Store.Load(ctx, key)
}

func (s *steadyStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	s.awaitPoll(ctx)
	reservation, err := s.Store.Reserve(ctx, claim)
	if held := reservation.Existing; held != nil && !held.Final() && !held.LeaseExpired {
		s.nextPoll.Store(time.Now().Add(longestPoll).UnixNano())
	}
	return reservation, err
}

// The client's backoff doubles from minBackoff, and each pause is 50% to 100% of the current step.
// As long as maxBackoff is itself a step, a pause identifies the step that it came from.
//
// The proxy stops retrying for DuckDB if the next pause would end more than 15 seconds after the
// first attempt. With the default minimum of 100 ms, jitter would decide that after a server
// timeout.
const (
	minBackoff = 110 * time.Millisecond
	maxBackoff = 64 * minBackoff
)

func (s *server) withSteadyPauses(options client.Options) client.Options {
	options.MinBackoff, options.MaxBackoff, options.Clock = minBackoff, maxBackoff, steadyClock{s}
	// With the default of 5 seconds, a table check would coincide with a timeout or a retry.
	options.CheckInterval = 5*time.Second + 17*time.Microsecond
	return options
}

// steadyClock rounds each of the client's pauses up to the next backoff step.
type steadyClock struct{ server *server }

func (steadyClock) Now() time.Time { return time.Now() }

func (c steadyClock) Wait(ctx context.Context, pause time.Duration) error {
	var seconds int
	w := c.server.world.Load()
	w.locked(func() {
		seconds, _ = strconv.Atoi(w.retryAfter)
		w.retryAfter = ""
	})
	// The client adds up to 10% to Retry-After.
	if asked := time.Duration(seconds) * time.Second; pause >= asked {
		pause = max(pause, asked+asked/10)
	}
	step := minBackoff
	for step < min(pause, maxBackoff) {
		step *= 2
	}
	return wait.For(ctx, max(step, pause))
}

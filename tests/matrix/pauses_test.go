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

// The guard and the client pause for random times. This file extends each pause to a fixed time, so that a
// cell has the same responses in every run.

// longestPoll is the guard's longest pause between two attempts to reserve a key that is held.
const longestPoll = 250 * time.Millisecond

// steadyStore delays a Reserve until longestPoll has passed since it last found a held key.
type steadyStore struct {
	store.Store
	nextPoll atomic.Int64 // in Unix nanoseconds
}

func (s *steadyStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	pause := time.Until(time.Unix(0, s.nextPoll.Load()))
	if ctx.Value(http.ServerContextKey) == nil {
		pause -= time.Microsecond // a background release goes ahead of the request that is polling
	}
	if pause > 0 {
		sleep(pause)
	}
	reservation, err := s.Store.Reserve(ctx, claim)
	if held := reservation.Existing; held != nil && !held.Final() && !held.LeaseExpired {
		s.nextPoll.Store(time.Now().Add(longestPoll).UnixNano())
	}
	return reservation, err
}

// The client's backoff doubles from minBackoff, and each pause is between half of it and all of it. With a
// maximum that is one of these steps, a pause shows which step it belongs to.
//
// The proxy stops DuckDB's retries if the next pause would end more than 15 seconds after the first attempt.
// With the default of 100 milliseconds, the random part would decide this after a timeout of the server.
const (
	minBackoff = 110 * time.Millisecond
	maxBackoff = 64 * minBackoff
)

func (s *server) withSteadyPauses(options client.Options) client.Options {
	options.MinBackoff, options.MaxBackoff, options.Clock = minBackoff, maxBackoff, steadyClock{s}
	// With the default of 5 seconds, a check of the table would begin at the same instant as a timeout or a retry.
	options.CheckInterval = 5*time.Second + 17*time.Microsecond
	return options
}

// steadyClock extends each pause of the client to the next step of its backoff.
type steadyClock struct{ server *server }

func (steadyClock) Now() time.Time { return time.Now() }

func (c steadyClock) Wait(ctx context.Context, pause time.Duration) error {
	var seconds int
	w := c.server.world.Load()
	w.locked(func() {
		seconds, _ = strconv.Atoi(w.retryAfter)
		w.retryAfter = ""
	})
	// The client adds up to a tenth to Retry-After.
	if asked := time.Duration(seconds) * time.Second; pause >= asked {
		pause = max(pause, asked+asked/10)
	}
	step := minBackoff
	for step < min(pause, maxBackoff) {
		step *= 2
	}
	return wait.For(ctx, max(step, pause))
}

package node

import (
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/middleware"
)

// Timing holds a node's clock and the short timeouts that aren't configurable. Tests replace them
// so that results don't depend on machine speed.
type Timing struct {
	// Now returns the current time.
	Now func() time.Time
	// StartShutdownDelay returns a channel that receives a value once the delay has passed.
	StartShutdownDelay func(delay time.Duration) <-chan time.Time
	// ReadyTimeout limits the total time of a probe's readiness checks.
	ReadyTimeout time.Duration
	// WriteTimeout returns how long a client may stall while reading a response.
	WriteTimeout func(shutdownTimeout time.Duration) time.Duration
}

// DefaultTiming returns the timing used in production.
func DefaultTiming() Timing {
	return Timing{Now: time.Now, StartShutdownDelay: time.After, ReadyTimeout: 2 * time.Second, WriteTimeout: middleware.WriteTimeout}
}

package node

import (
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/middleware"
)

// Timing has the clock of a node, and the short time limits that no setting changes. Tests replace
// them, so that their results do not depend on the speed of the machine.
type Timing struct {
	// Now returns the current time.
	Now func() time.Time
	// StartShutdownDelay returns a channel that receives a value when the delay has passed.
	StartShutdownDelay func(delay time.Duration) <-chan time.Time
	// ReadyTimeout limits the duration of all readiness checks of a request.
	ReadyTimeout time.Duration
	// WriteTimeout returns how long a client may stop reading its response.
	WriteTimeout func(shutdownTimeout time.Duration) time.Duration
}

// DefaultTiming returns the timing of a released server.
func DefaultTiming() Timing {
	return Timing{Now: time.Now, StartShutdownDelay: time.After, ReadyTimeout: 2 * time.Second, WriteTimeout: middleware.WriteTimeout}
}

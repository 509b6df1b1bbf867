//go:build chaos

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// clockVariable names the environment variable that offsets the server's clock from the system
// clock, such as "-90s". The value "90s,-90s/3s" alternates between two offsets every 3 seconds.
const clockVariable = "ONCEBERG_CHAOS_CLOCK"

// init installs the skewed clock if clockVariable is set, and then also raises the readiness
// timeout to one that a busy machine can meet.
func init() {
	text := os.Getenv(clockVariable)
	if text == "" {
		return
	}
	clock, err := parseClock(text)
	// Unset the variable, because package settings rejects unknown ones.
	if err = errors.Join(err, os.Unsetenv(clockVariable)); err != nil {
		panic(fmt.Sprintf("%s: %v", clockVariable, err))
	}
	timing.Now = clock
	timing.ReadyTimeout = time.Minute
}

// parseClock returns the clock for a value of clockVariable.
func parseClock(text string) (func() time.Time, error) {
	list, every, steps := strings.Cut(text, "/")
	var offsets []time.Duration
	for word := range strings.SplitSeq(list, ",") {
		offset, err := time.ParseDuration(word)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, offset)
	}
	period := time.Hour
	if steps {
		var err error
		if period, err = time.ParseDuration(every); err != nil {
			return nil, err
		}
	}
	if period <= 0 {
		return nil, fmt.Errorf("the interval must be positive: %v", period)
	}
	start := time.Now()
	return func() time.Time {
		step := int(time.Since(start)/period) % len(offsets)
		return time.Now().Add(offsets[step])
	}, nil
}

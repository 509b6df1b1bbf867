package sqldialect

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// maxTries is enough for deadlocks and serialization failures. More tries would only delay the
// error when the database is overloaded.
const maxTries = 10

// Retry calls f up to 10 times with jittered exponential backoff, for as long as it returns a
// retryable error and ctx is not done. It returns the last error.
func Retry(ctx context.Context, retryable func(error) bool, f func() error) error {
	for try := 1; ; try++ {
		err := f()
		if err == nil || try == maxTries || ctx.Err() != nil || !retryable(err) || !Pause(ctx, try) {
			return err
		}
	}
}

const (
	firstPause   = 5 * time.Millisecond
	longestPause = 250 * time.Millisecond
)

// Pause sleeps before the next try, and returns false if ctx is done first. The delay grows with
// try, and is random so that colliding transactions don't collide again.
func Pause(ctx context.Context, try int) bool {
	return wait.For(ctx, rand.N(min(firstPause<<min(try, 10), longestPause))) == nil
}

package sqldialect

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// maxTries is sufficient for deadlocks and serialization failures. More tries would only
// delay the error of an overloaded database.
const maxTries = 10

// Retry calls f up to 10 times, with growing random pauses, as long as f returns an error
// that is retryable and the context is not done. It returns the last error.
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

// Pause waits before another try. The pause is random, so that colliding transactions do not
// collide again, and grows with the number of tries. Pause returns false if the context is
// done first.
func Pause(ctx context.Context, try int) bool {
	return wait.For(ctx, rand.N(min(firstPause<<min(try, 10), longestPause))) == nil
}

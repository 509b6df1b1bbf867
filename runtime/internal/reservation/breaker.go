package reservation

import (
	"sync"
	"time"
)

// firstPause is how long a breaker stops calls after a timeout.
const firstPause = 5 * time.Second

// breaker is a circuit breaker for store calls that a commit can do without. The zero value is
// closed.
type breaker struct {
	mu       sync.Mutex
	pause    time.Duration // zero while closed
	pauseEnd time.Time
}

// admit reports whether to make a call. While the breaker is open, it admits one call after each
// pause, and the pauses double up to longest.
func (b *breaker) admit(longest time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pause == 0 {
		return true
	}
	if time.Now().Before(b.pauseEnd) {
		return false
	}
	b.pause = min(2*b.pause, longest)
	b.pauseEnd = time.Now().Add(b.pause)
	return true
}

// note opens the breaker after a call that hung, and closes it after any other.
func (b *breaker) note(hasHung bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !hasHung {
		b.pause = 0
		return
	}
	b.pause = max(b.pause, firstPause)
	b.pauseEnd = time.Now().Add(b.pause)
}

func (b *breaker) isOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pause > 0
}

package sqltx

import (
	"context"
	"database/sql"
	"math"
	"sync"
)

// joinedLimit takes over a call of SetMaxOpenConns on the result of Join. database/sql would apply that limit to the
// statements of mutations too, although they need no further connection. Mutations that wait for a locked row could
// then take all places from the mutation that has the lock.
type joinedLimit struct {
	mu sync.Mutex
	// slots has an element for each connection that is in use outside of mutations. It is nil without a limit.
	slots chan struct{}
}

// sentinelLimit replaces a limit that was taken over. Unlike 0, it shows if the application removes its limit again.
const sentinelLimit = math.MaxInt32

// takeFrom moves the limit of db to l. It returns false if db has no new limit.
func (l *joinedLimit) takeFrom(db *sql.DB) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch limit := db.Stats().MaxOpenConnections; limit {
	case sentinelLimit:
		return false
	case 0:
		l.slots = nil
		return false
	default:
		l.slots = make(chan struct{}, limit)
		db.SetMaxOpenConns(sentinelLimit)
		return true
	}
}

func (l *joinedLimit) current() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slots
}

func (l *joinedLimit) isSet() bool { return l.current() != nil }

// acquire waits for a free place.
func (l *joinedLimit) acquire(ctx context.Context) (release func(), err error) {
	slots := l.current()
	if slots == nil {
		return func() {}, nil
	}
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

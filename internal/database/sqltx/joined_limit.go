package sqltx

import (
	"context"
	"database/sql"
	"math"
	"sync"
)

// joinedLimit enforces a SetMaxOpenConns limit on the result of Join in place of database/sql,
// which would also count mutations' statements even though they need no extra connection. Mutations
// waiting for a row lock could then take every slot and starve the one that holds the lock.
type joinedLimit struct {
	mu sync.Mutex
	// slots is a semaphore for the connections in use outside mutations, or nil if there is no
	// limit.
	slots chan struct{}
}

// sentinelLimit replaces a limit that joinedLimit has taken over. Unlike 0, it lets us notice when
// the application removes its limit.
const sentinelLimit = math.MaxInt32

// takeFrom moves db's connection limit to l, and reports whether there was a new limit to move.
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

// acquire waits for a free slot.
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

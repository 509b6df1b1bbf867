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
	// places has an element for each connection that is in use outside of mutations. It is nil without a limit.
	places chan struct{}
}

// takenLimit replaces a limit that was taken over. Unlike 0, it shows if the application removes its limit again.
const takenLimit = math.MaxInt32

// takeFrom moves the limit of db to l. It returns false if db has no new limit.
func (l *joinedLimit) takeFrom(db *sql.DB) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch limit := db.Stats().MaxOpenConnections; limit {
	case takenLimit:
		return false
	case 0:
		l.places = nil
		return false
	default:
		l.places = make(chan struct{}, limit)
		db.SetMaxOpenConns(takenLimit)
		return true
	}
}

func (l *joinedLimit) current() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.places
}

func (l *joinedLimit) isSet() bool { return l.current() != nil }

// acquire waits for a free place.
func (l *joinedLimit) acquire(ctx context.Context) (release func(), err error) {
	places := l.current()
	if places == nil {
		return func() {}, nil
	}
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

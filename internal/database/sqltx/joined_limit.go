package sqltx

import (
	"context"
	"database/sql"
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

// takeFrom moves the limit of db to l. It returns false if db has no limit.
func (l *joinedLimit) takeFrom(db *sql.DB) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := db.Stats().MaxOpenConnections
	if limit == 0 {
		return false
	}
	l.places = make(chan struct{}, limit)
	db.SetMaxOpenConns(0)
	return true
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

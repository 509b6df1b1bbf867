package bunstore

import (
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// maxLendingLease is the longest lease for which a pool lends a connection. An abandoned reservation keeps
// it until the lease ends or the store is closed, and the Close of a pgxpool waits so long.
const maxLendingLease = 5 * time.Minute

// leases keeps the connection that a caller's pool lends while reservations of Reserve are running, so
// that their renewals do not wait behind other work.
type leases struct {
	conn *heartbeatConn

	mu     sync.Mutex
	timers map[store.Token]*time.Timer // each has acquired conn; nil after close
}

// add returns true if it will release the connection, which the caller has acquired.
func (l *leases) add(token store.Token, lease time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timers == nil || l.timers[token] != nil {
		return false
	}
	l.timers[token] = time.AfterFunc(lease, func() { l.update(token, 0, nil) })
	return true
}

func (l *leases) has(token store.Token) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.timers[token] != nil
}

// update follows a call that sets the rest of a lease. err is the result of that call.
func (l *leases) update(token store.Token, remaining time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch end := l.timers[token]; {
	case end == nil:
	case errors.Is(err, store.ErrLeaseLost), err == nil && remaining <= 0:
		end.Stop()
		delete(l.timers, token)
		l.conn.release()
	case err == nil:
		end.Reset(min(remaining, maxLendingLease))
	}
}

func (l *leases) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, end := range l.timers {
		end.Stop()
		l.conn.release()
	}
	l.timers = nil
}

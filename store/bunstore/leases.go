package bunstore

import (
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// maxLendingLease is the longest lease for which a connection is borrowed. An abandoned reservation
// holds the connection until its lease ends or the store is closed, and pgxpool's Close blocks
// until then.
const maxLendingLease = 5 * time.Minute

// leases holds the connection borrowed from an application's pool while two-phase reservations are
// active, so that renewing them doesn't queue behind other work.
type leases struct {
	conn *heartbeatConn

	mu     sync.Mutex
	timers map[store.Token]*time.Timer // each holds a reference to conn; nil after close
}

// add starts tracking a lease for which the caller has acquired the connection. It reports whether
// it took responsibility for releasing that connection.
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

// update adjusts a lease's timer after a call that set its remaining time and returned err. It
// releases the connection if the lease has ended.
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

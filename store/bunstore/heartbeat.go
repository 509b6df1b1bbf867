package bunstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/sqldialect"
	"github.com/onceberg/onceberg/store"
)

// A mutation that runs longer than heartbeatPeriod shows with heartbeats that its node is alive.
// They have a row of their own. If they changed the reservation, a transaction with the isolation
// level REPEATABLE READ could not make it final.
const (
	heartbeatPeriod  = 750 * time.Millisecond
	heartbeatTimeout = 3 * time.Second
)

// heartbeatKey returns the key of the row with the heartbeat of an attempt. It is no UUID.
func heartbeatKey(owner string) string {
	return fmt.Sprintf("heartbeat-%x", sha256.Sum256([]byte(owner)))[:36]
}

// startHeartbeats sends heartbeats until stop is called, also after ctx is done. If another attempt
// takes over the key, the returned context ends with the cause store.ErrLeaseLost.
func (r *reservation) startHeartbeats(ctx context.Context) (held context.Context, stop func()) {
	held, cancelHeld := context.WithCancelCause(ctx)
	ctx = context.WithoutCancel(ctx)
	running, stopRunning := context.WithCancel(ctx)
	stopped := make(chan struct{})
	first := time.AfterFunc(heartbeatPeriod, func() {
		defer close(stopped)
		tick := time.NewTicker(heartbeatPeriod)
		defer tick.Stop()
		for running.Err() == nil {
			// A call is not cancelled by stop, because that would close its connection.
			call, cancel := context.WithTimeout(ctx, heartbeatTimeout)
			if r.sendHeartbeat(call) == nil && errors.Is(r.checkHeld(call), store.ErrLeaseLost) {
				cancelHeld(store.ErrLeaseLost)
			}
			cancel()
			select {
			case <-running.Done():
			case <-tick.C:
			}
		}
	})
	return held, func() {
		defer cancelHeld(nil)
		if stopRunning(); !first.Stop() {
			<-stopped
		}
		if r.heartbeat {
			call, cancel := context.WithTimeout(ctx, heartbeatPeriod)
			defer cancel()
			_, _ = r.s.change(call, r.s.base, releaseRow, r.heartbeatRow()) // otherwise it expires
		}
	}
}

func (r *reservation) heartbeatRow() *arguments {
	claim := r.claim
	claim.Key, claim.Lease, claim.Retain = heartbeatKey(string(claim.Token)), heartbeatTimeout, claim.Lease
	return reservationRow(claim)
}

func (r *reservation) sendHeartbeat(ctx context.Context) error {
	return sqldialect.Retry(ctx, r.s.isRetryable, func() error {
		if r.heartbeat {
			if changed, err := r.s.change(ctx, r.s.base, r.s.statements.heartbeat, r.heartbeatRow()); changed || err != nil {
				return err
			}
		}
		r.heartbeat = true
		_, err := r.s.insertReservation(ctx, r.heartbeatRow())
		return err
	})
}

// lockSQLite takes the write lock, which the BEGIN of a caller's pool may not do. Otherwise a
// transaction that has read could not write after a heartbeat on another connection.
func (s *Store) lockSQLite(ctx context.Context, tx bun.Tx) error {
	if s.dialect != sqldialect.SQLite || s.base.Stats().MaxOpenConnections == 1 {
		return nil
	}
	_, err := s.change(ctx, tx, touchRow, &arguments{})
	return err
}

// session returns the database session that wrote a reservation or a heartbeat of Transact. For
// other rows it returns false.
func (r *row) session() (id int64, ok bool) {
	text, ok := strings.CutPrefix(r.Audit, sessionPrefix)
	id, err := strconv.ParseInt(text, 10, 64)
	return id, ok && err == nil
}

// isAlive reports whether the attempt of a reservation of Transact may still be running. It checks
// twice, because a late heartbeat may be waiting for the connection that has just become free.
func (s *Store) isAlive(ctx context.Context, reserved *row) bool {
	if reserved.ReadAt < reserved.CreatedAt+heartbeatTimeout.Milliseconds() || s.showsActivity(ctx, reserved) {
		return true
	}
	select {
	case <-ctx.Done():
		return true
	case <-time.After(heartbeatPeriod / 3):
		return s.showsActivity(ctx, reserved)
	}
}

// showsActivity reports whether an attempt has a recent heartbeat, or may be unable to send one.
// That happens while transactions use all connections of its pool, and thus also the session of its
// last statement. A frozen node can look the same, so this counts only until the end of the lease.
func (s *Store) showsActivity(ctx context.Context, reserved *row) bool {
	last, err := s.find(ctx, heartbeatKey(reserved.Owner))
	if err != nil || last != nil && !last.leaseExpired() {
		return true
	}
	if reserved.leaseExpired() {
		return false
	}
	if last == nil {
		last = reserved
	}
	busy, err := s.isSessionBusy(ctx, last)
	return busy || err != nil
}

// busySessionSQL looks for a transaction of a PostgreSQL session. Behind a pooler, the node may have
// moved to another session. So a long transaction of the same client counts too.
const busySessionSQL = `SELECT count(*) > 0 FROM pg_stat_activity AS own JOIN pg_stat_activity AS other
	ON (other.datid, other.usesysid, other.client_addr) IS NOT DISTINCT FROM (own.datid, own.usesysid, own.client_addr)
	WHERE own.pid = ? AND other.pid <> pg_backend_pid() AND (
		other.pid = own.pid AND other.state IS DISTINCT FROM 'idle'
		OR other.xact_start < clock_timestamp() - ? * interval '1 millisecond')`

// isSessionBusy reports whether the session that wrote a row may be in a transaction.
func (s *Store) isSessionBusy(ctx context.Context, written *row) (busy bool, err error) {
	id, _ := written.session()
	switch s.dialect {
	case sqldialect.Postgres:
		err = s.db.NewRaw(busySessionSQL, id, (heartbeatTimeout/2).Milliseconds()).Conn(s.conn).Scan(ctx, &busy)
		return busy, err
	case sqldialect.MySQL: // only privileged users see transactions, so every open session counts
		err = s.db.NewRaw("SELECT count(*) > 0 FROM information_schema.PROCESSLIST WHERE ID = ? AND ID <> CONNECTION_ID()", id).Conn(s.conn).Scan(ctx, &busy)
		if err != nil || !busy {
			return false, err
		}
		var name string
		var uptime int64 // after a restart, the ID belongs to another session
		err = s.base.QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Uptime'").Scan(&name, &uptime)
		return (uptime+1)*1000 >= written.ReadAt-written.CreatedAt, err
	}
	// SQLite has a single writer. The statement changes no row, but waits for that writer.
	ctx, cancel := context.WithTimeout(ctx, heartbeatPeriod)
	defer cancel()
	_, err = s.change(ctx, s.base, touchRow, &arguments{})
	return false, err
}

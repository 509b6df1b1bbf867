package bunstore_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// A retry takes over the key of a running attempt only if missing heartbeats imply a crash.
func TestRetryDuringAttempt(t *testing.T) {
	t.Parallel()
	const (
		overdue  = 2 * longTimeout
		deadline = 2 * overdue
	)
	_, dsn := databases[0].openMigrated(t)
	healthy := func(t *testing.T) *sqlstore.Store { return open(t, dsn) }
	silent := func(t *testing.T) *sqlstore.Store {
		s := open(t, dsn)
		s.StopHeartbeats()
		return s
	}
	stuck := func(t *testing.T) *sqlstore.Store {
		s := open(t, dsn)
		s.SetResendDelay(time.Millisecond)
		pool, _ := sqlpool.Of(s.Base())
		t.Cleanup(exhaust(t, pool.Wrap(pool.Heartbeats)))
		return s
	}
	// This node has also served a request in two-phase mode.
	smallPool := func(t *testing.T) *sqlstore.Store {
		s := driverNamed("pq").open(t, dsn)
		s.Base().SetMaxOpenConns(1)
		claim := reserveFor(t, s, time.Minute)
		if err := s.Release(t.Context(), claim.Key, claim.Token); err != nil {
			t.Fatal(err)
		}
		return s
	}
	for name, test := range map[string]struct {
		node          func(*testing.T) *sqlstore.Store
		age           time.Duration // of the reservation when the retry arrives
		isSameNode    bool
		losesDatabase bool
		wantTakeover  bool
	}{
		"no heartbeat is due yet":            {node: silent},
		"the heartbeats have stopped":        {node: silent, age: overdue, wantTakeover: true},
		"the retry reaches the same node":    {node: silent, age: overdue, isSameNode: true},
		"a delayed heartbeat arrives":        {node: healthy, age: overdue},
		"the heartbeat connection is stuck":  {node: stuck, age: overdue},
		"the heartbeat can't be read":        {node: healthy, age: overdue, losesDatabase: true},
		"a small pool blocks the heartbeats": {node: smallPool, age: overdue},
		"a small pool is past its deadline":  {node: smallPool, age: 2 * deadline, wantTakeover: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := test.node(t)
				claim := newClaim()
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				defer synctest.Wait()
				defer cancel()
				go s.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
					sqlstore.DB(ctx, nil) // occupies a connection
					<-ctx.Done()
					return store.Outcome{}, store.Abort, nil
				})
				synctest.Wait()

				other := s
				if !test.isSameNode {
					other = open(t, dsn)
				}
				other.SetSkew(test.age)
				if test.losesDatabase {
					time.AfterFunc(time.Millisecond, func() { other.Base().Close() })
				}
				retry := newAttempt(claim)
				retry.NoTakeover = true // only applies to two-phase reservations
				holder, err := other.Transact(t.Context(), retry, emptyMutation)
				if err != nil || (holder == nil) != test.wantTakeover {
					t.Errorf("retried Transact() = %+v, %v; want a takeover: %t", holder, err, test.wantTakeover)
				}
			})
		})
	}
}

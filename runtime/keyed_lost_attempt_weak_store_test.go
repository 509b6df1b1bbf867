package runtime_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// weakStore changes each claim before it is stored, and each record before it is returned.
type weakStore struct {
	store.Store
	claim  func(*store.Claim)
	record func(*store.Record)
}

func (s *weakStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if s.claim != nil {
		s.claim(&claim)
	}
	reservation, err := s.Store.Reserve(ctx, claim)
	if s.record != nil && reservation.Existing != nil {
		s.record(reservation.Existing)
	}
	return reservation, err
}

func ignoreNoTakeover(claim *store.Claim) { claim.NoTakeover = false }

func cutAudit(length int) func(*store.Claim) {
	return func(claim *store.Claim) { claim.Audit = claim.Audit[:min(len(claim.Audit), length)] }
}

// A creation is applied, and its table is renamed before the retry. So the name is free again, and only
// the record can show that a second run would create the table twice.
func TestWeakStoreDoesNotDuplicateCreate(t *testing.T) {
	t.Parallel()
	for name, weak := range map[string]weakStore{
		"complete store":     {},
		"ignores NoTakeover": {claim: ignoreNoTakeover},
		"drops Audit":        {claim: cutAudit(0)},
		"cuts the mark":      {claim: cutAudit(8)},
		"cuts the time":      {claim: cutAudit(20)},
		"drops CreatedAt":    {record: func(r *store.Record) { r.CreatedAt = time.Time{} }},
		"drops the lease":    {record: func(r *store.Record) { r.LeaseExpiresAt = time.Time{} }},
	} {
		for _, crashes := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				weak.Store = newMemory(t)
				server, create := newServerWithStore(t, &weak, nil), request{key: newKey()}
				catalog := &smallCatalog{status: 500, readStatus: 200, table: tableWith(7)}
				server.http = runtime.Protect(catalog, server.guard)
				if crashes {
					runAndCrash(t, &weak, create)
					sleep(30 * time.Second)
				} else {
					server.send(create).want(500, "{}")
				}

				catalog.status, catalog.readStatus, catalog.runs = 200, 404, 0
				for range 3 {
					server.send(create).wantError(500, runtime.TypeStateUnknown)
				}
				if catalog.runs > 0 {
					t.Errorf("%s, crash %t: retries ran the create handler %d times, want 0", name, crashes, catalog.runs)
				}
			})
		}
	}
}

// The retry's own evidence describes the new table. A later retry must not take it for the dropped table,
// also if it reaches a node whose store honours NoTakeover.
func TestUnrequestedTakeoverLeavesNoFalseEvidence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		weak := &weakStore{Store: newMemory(t), claim: ignoreNoTakeover}
		server, drop := newServerWithStore(t, weak, nil), request{method: http.MethodDelete, path: tablePath, key: newKey()}
		catalog := &smallCatalog{status: 204, readStatus: 200, table: tableWith(7)}
		server.http = runtime.Protect(catalog, server.guard)
		runAndCrash(t, weak, drop)
		sleep(30 * time.Second)

		server.send(drop).wantError(500, runtime.TypeStateUnknown)
		weak.claim = nil
		server.send(drop).wantError(500, runtime.TypeStateUnknown)
		if catalog.runs > 0 {
			t.Errorf("retries ran the drop handler %d times on the new table, want 0", catalog.runs)
		}
	})
}

// storetest accepts a store that keeps only 64 bytes of Audit.
func TestDropProgressesWithTruncatedAudit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithStore(t, &weakStore{Store: newMemory(t), claim: cutAudit(64)}, nil)
		catalog := &smallCatalog{status: 500, readStatus: 200, table: tableWith(7)}
		server.http = runtime.Protect(catalog, server.guard)
		drop := request{method: http.MethodDelete, path: tablePath, key: newKey()}
		server.send(drop).want(500, "{}")
		catalog.status = 204
		server.send(drop).want(204, "")
	})
}

// The Transact of a store that is not exclusive replaces the reservation of a lost attempt without a sign.
func TestTransactionalNodeDoesNotRepeatLostDrop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records, drop := newTransactionalStore(t), request{method: http.MethodDelete, path: tablePath, key: newKey()}
		runAndCrash(t, records, drop)
		sleep(30 * time.Second)
		server := newServerWithStore(t, records, respondWith(204, ""), withMode(runtime.ModeTransactional))
		server.send(drop).wantError(500, runtime.TypeStateUnknown)
		server.wantRuns(0)
	})
}

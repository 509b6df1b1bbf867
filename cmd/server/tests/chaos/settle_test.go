package chaos

import (
	"context"
	"slices"
	"sync"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
)

// settleAll waits for all leases to expire, retries the unresolved mutations, and returns a
// violation for each remaining reservation. In two-phase mode, reservations left by a node that
// died between responding and recording the outcome are counted in unrecorded instead.
func (r *run) settleAll() (found []violation, unrecorded int) {
	r.t.Helper()
	if r.records != nil {
		found = r.awaitLeases()
	}
	var all sync.WaitGroup
	open := make(chan *mutation)
	for id := range workers {
		w, err := r.newWorker(id, 5) // there are no faults now
		if err != nil {
			r.t.Fatal(err)
		}
		all.Go(func() {
			for m := range open {
				ctx, cancel := context.WithTimeout(r.t.Context(), testTimeout)
				w.settle(ctx, m)
				cancel()
			}
		})
	}
	byKey := map[string]*mutation{}
	for _, m := range r.all() {
		byKey[m.Key] = m
		if m.Outcome == unknown || m.Response.Status == 0 {
			open <- m
		}
	}
	close(open)
	all.Wait()
	if r.records == nil {
		return found, 0
	}
	left, unrecorded := checkReservations(r.mode, r.reservedKeys(false), byKey)
	return append(found, left...), unrecorded
}

// checkReservations returns a violation for each reservation that shouldn't remain at the end of a
// run. Two-phase mode may leave one if the outcome is unknown or the node died after responding.
func checkReservations(runMode mode, keys []string, byKey map[string]*mutation) (found []violation, unrecorded int) {
	for _, key := range keys {
		m := byKey[key]
		switch {
		case m != nil && runMode == twoPhase && m.Outcome == unknown:
		case m != nil && runMode == twoPhase && m.Response.Status != 0:
			unrecorded++
		default:
			found = append(found, violation{stuck, "key " + key + " is still reserved; " + describeMutation(m)})
		}
	}
	return found, unrecorded
}

func describeMutation(m *mutation) string {
	if m == nil {
		return "there is no mutation with this key"
	}
	return m.String() + " got " + m.Response.String()
}

// awaitLeases waits for all leases to expire. A reservation that keeps being renewed with no
// request running is a violation.
func (r *run) awaitLeases() (found []violation) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), lease+testTimeout)
	defer cancel()
	if testkit.Poll(ctx, func() bool { return len(r.reservedKeys(true)) == 0 }) == nil {
		return nil
	}
	for _, key := range r.reservedKeys(true) {
		found = append(found, violation{stuck, "key " + key + ": its lease does not expire"})
	}
	return found
}

// reservedKeys returns the keys of records without an outcome. If leased is true, it omits those
// whose lease has expired.
func (r *run) reservedKeys(leased bool) []string {
	r.t.Helper()
	var keys []string
	q := r.records.NewSelect().Table("iceberg_idempotency_key_meta").Column("idempotency_key").Where("http_status IS NULL")
	// In transactional mode, a killed node leaves rows with attempt 0. They hold a key only while
	// there is a recent heartbeat.
	if leased {
		q = q.Where("attempt > 0 OR idempotency_key LIKE 'heartbeat-%'")
		q = q.Where("lease_expires_at > ?", bun.Safe("(extract(epoch from clock_timestamp()) * 1000)::bigint"))
	} else {
		q = q.Where("idempotency_key NOT LIKE 'heartbeat-%' AND idempotency_key <> 'barrier'")
	}
	if err := q.Scan(r.t.Context(), &keys); err != nil {
		r.t.Fatal(err)
	}
	slices.Sort(keys)
	return keys
}

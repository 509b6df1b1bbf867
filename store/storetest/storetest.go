// Package storetest tests implementations of store.Store:
//
//	func TestStore(t *testing.T) {
//		storetest.Run(t, func(tb testing.TB) storetest.Instance {
//			s := mystore.Open(tb.TempDir())
//			tb.Cleanup(func() { s.Close() })
//			return storetest.Instance{Store: s}
//		})
//	}
//
// RunTransactional tests implementations of store.Transactional. It needs an Instance with a Counter.
//
// The tests do not depend on the speed of the machine. Leases and retentions last an hour or 50
// milliseconds. To let the short leases and retentions expire, the tests call Instance.Advance. If it is
// nil, they wait for the real clock.
//
// The largest payload has 16 MiB, or 1 MiB with the flag -short.
//
// Where package store leaves a choice, the tests require the following:
//
//   - A reservation does not expire before its lease, even if its retention is shorter.
//   - Only a claim with the same binding takes over a reservation with an expired lease. A claim with
//     another binding gets the reservation in Existing. When the retention has passed, too, anyone can
//     reserve the key, and TakenOver is false.
//   - A takeover keeps CreatedAt.
package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
)

// Factory opens a new, empty store for a test, and registers its cleanup with tb.Cleanup. The tests run
// in parallel, so two instances must not share data or outages.
type Factory func(tb testing.TB) Instance

// Instance is a store and its test controls. Only Store is required. If a function is nil, the tests that
// need it do not run.
type Instance struct {
	// Store is the store under test. Tests may close it.
	Store store.Store

	// Reopen opens the same data a second time, like another node, and registers its cleanup.
	Reopen func(tb testing.TB) store.Store

	// Advance moves the clock of the store and of its reopened copies forward. If it is nil, the tests
	// wait for the real clock.
	Advance func(d time.Duration)

	// Now returns the time of the store. If it is nil, the clock of the store must agree with that of
	// this machine, apart from a few seconds.
	Now func() time.Time

	// ClockPrecision is the precision of the stored times, such as time.Millisecond. Zero means
	// nanoseconds.
	ClockPrecision time.Duration

	// Outage makes the database unavailable until restore is called. Data survives.
	Outage func() (restore func())

	// Stall blocks all writes, like a table lock, until resume is called.
	Stall func() (resume func())

	// Capacity is the maximum number of records, or zero without a limit. A principal must be able to
	// have 3,000 records.
	Capacity int

	// Counter is required by RunTransactional.
	Counter Counter
}

// Counter is the backend in the tests of store.Transactional. It stores rows in the store's database.
type Counter interface {
	// Add writes a row with the given name. In a mutation it uses the transaction in ctx.
	Add(ctx context.Context, name string) error

	// Count returns the number of visible rows with that name. In a mutation it uses the transaction in
	// ctx.
	Count(ctx context.Context, name string) (int, error)
}

// Run tests an implementation of store.Store.
func Run(t *testing.T, factory Factory) {
	t.Helper()
	instance := factory(t)
	if instance.Store == nil {
		t.Fatal("storetest: the Instance has no Store")
	}
	runAll(t, factory, "Reserve", reserveTests)
	runAll(t, factory, "Lease", leaseTests)
	runAll(t, factory, "LostAttempt", lostAttemptTests)
	runAll(t, factory, "Token", tokenTests)
	runAll(t, factory, "Expiry", expiryTests)
	runAll(t, factory, "Purge", purgeTests)
	runAll(t, factory, "Content", contentTests)
	runAll(t, factory, "Close", closeTests)
	if instance.Reopen != nil {
		runAll(t, factory, "Reopen", reopenTests)
	}
	if instance.Outage != nil {
		runAll(t, factory, "Outage", outageTests)
	}
	if instance.Stall != nil {
		runAll(t, factory, "Stall", stallTests)
	}
	if instance.Capacity > 0 {
		runAll(t, factory, "Capacity", capacityTests)
	}
}

// RunTransactional tests an implementation of store.Transactional or store.Exclusive. It does not
// repeat the tests of Run.
func RunTransactional(t *testing.T, factory Factory) {
	t.Helper()
	instance := factory(t)
	if _, ok := instance.Store.(store.Transactional); !ok || instance.Counter == nil {
		t.Fatalf("storetest: RunTransactional needs a Counter and a store.Transactional, not a %T", instance.Store)
	}
	runAll(t, factory, "Transact", transactTests)
	runAll(t, factory, "Existing", existingTests)
	runAll(t, factory, "LostAttemptTransact", lostAttemptTransactTests)
	runAll(t, factory, "Failure", failureTests)
	if _, ok := instance.Store.(store.Exclusive); ok {
		runAll(t, factory, "Exclusive", exclusiveTests)
	}
}

// test is a test that runs on a new store.
type test struct {
	name string
	run  func(t *tester)
}

func runAll(t *testing.T, factory Factory, group string, tests []test) {
	t.Helper()
	t.Run(group, func(t *testing.T) {
		t.Parallel()
		for _, test := range tests {
			t.Run(test.name, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), 3*waitLimit)
				t.Cleanup(cancel)
				test.run(&tester{Instance: factory(t), T: t, ctx: ctx})
			})
		}
	})
}

// Package storetest is a test suite for implementations of store.Store:
//
//	func TestStore(t *testing.T) {
//		storetest.Run(t, func(tb testing.TB) storetest.Instance {
//			s := mystore.Open(tb.TempDir())
//			tb.Cleanup(func() { s.Close() })
//			return storetest.Instance{Store: s}
//		})
//	}
//
// [RunTransactional] tests implementations of store.Transactional, and requires an [Instance] with
// a Counter.
//
// The tests don't depend on machine speed. Leases and retentions last either an hour or 50
// milliseconds. To expire the short ones, the tests call Instance.Advance, or wait for the real
// clock if it is nil.
//
// The largest payload is 16 MiB, or 1 MiB with -short, unless Instance.MaxPayload is smaller.
//
// Where package store leaves room for interpretation, the tests require the following:
//
//   - A reservation does not expire before its lease, even if its retention is shorter.
//   - Only a claim with the same binding can take over a reservation whose lease has expired. Any
//     other claim gets the reservation in Existing. Once the retention has also passed, anyone can
//     reserve the key, and TakenOver is false.
//   - A takeover preserves CreatedAt.
package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
)

// Factory opens a new, empty store for a test, and registers its cleanup with tb.Cleanup. Tests run
// in parallel, so instances must not share data or outages.
type Factory func(tb testing.TB) Instance

// Instance is a store together with the hooks that tests use to control it. Only Store is required.
// Tests that need a nil hook don't run.
type Instance struct {
	// Store is the store under test. Tests may close it.
	Store store.Store

	// Reopen opens a second store on the same data, as another node would, and registers its
	// cleanup.
	Reopen func(tb testing.TB) store.Store

	// Advance moves the clock of the store and its reopened copies forward. If it is nil, the tests
	// wait for the real clock.
	Advance func(d time.Duration)

	// Now returns the store's current time. If it is nil, the store's clock must be within a few
	// seconds of this machine's.
	Now func() time.Time

	// ClockPrecision is the precision of the stored times, such as time.Millisecond. Zero means
	// nanoseconds.
	ClockPrecision time.Duration

	// Outage makes the database unavailable until restore is called. Data survives.
	Outage func() (restore func())

	// Stall blocks all writes, like a table lock, until resume is called.
	Stall func() (resume func())

	// Capacity is the maximum number of records, or zero for no limit. A single principal must be
	// able to hold 3,000 records.
	Capacity int

	// MaxPayload is the size in bytes of the largest payload that fits in a record, or zero for no
	// limit. Keep the guard's Config.MaxStoredBody below it.
	MaxPayload int

	// Counter is required by RunTransactional.
	Counter Counter
}

// Counter acts as the backend in the store.Transactional tests. It keeps rows in the store's
// database.
type Counter interface {
	// Add writes a row with the given name. In a mutation it uses the transaction in ctx.
	Add(ctx context.Context, name string) error

	// Count returns the number of visible rows with the given name. In a mutation it uses the
	// transaction in ctx.
	Count(ctx context.Context, name string) (int, error)
}

// Run tests an implementation of store.Store.
func Run(t *testing.T, factory Factory) {
	t.Helper()
	instance := factory(t)
	if instance.Store == nil {
		t.Fatal("storetest: Instance.Store is nil")
	}
	runAll(t, factory, "Reserve", reserveTests)
	runAll(t, factory, "Lease", leaseTests)
	runAll(t, factory, "LostAttempt", lostAttemptTests)
	runAll(t, factory, "Token", tokenTests)
	runAll(t, factory, "Atomic", atomicTests)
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
		t.Fatalf("storetest: RunTransactional requires a Counter and a store.Transactional, got %T", instance.Store)
	}
	runAll(t, factory, "Transact", transactTests)
	runAll(t, factory, "Existing", existingTests)
	runAll(t, factory, "LostAttemptTransact", lostAttemptTransactTests)
	runAll(t, factory, "Failure", failureTests)
	if _, ok := instance.Store.(store.Exclusive); ok {
		runAll(t, factory, "Exclusive", exclusiveTests)
	}
}

// test is a test case that runs on a fresh store.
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

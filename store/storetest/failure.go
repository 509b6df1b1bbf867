package storetest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/store"
)

// call invokes the named store.Store method with fixed arguments.
type call struct {
	name string
	run  func(ctx context.Context, s store.Store) error
}

// writeCalls returns the calls that modify the store. claim must hold its key. When run in
// sequence, the later calls can fail because claim no longer holds it.
func writeCalls(claim store.Claim) []call {
	return []call{
		{"Reserve", func(ctx context.Context, s store.Store) error {
			_, err := s.Reserve(ctx, newClaim())
			return err
		}},
		{"Renew", func(ctx context.Context, s store.Store) error { return s.Renew(ctx, claim.Key, claim.Token, long) }},
		{"Finalize", func(ctx context.Context, s store.Store) error {
			return s.Finalize(ctx, claim.Key, claim.Token, successOutcome(), long)
		}},
		{"Release", func(ctx context.Context, s store.Store) error { return s.Release(ctx, claim.Key, claim.Token) }},
		{"PurgeExpired", func(ctx context.Context, s store.Store) error {
			_, err := s.PurgeExpired(ctx, 10)
			return err
		}},
	}
}

// allCalls returns a call for every method that takes a context.
func allCalls(claim store.Claim) []call {
	return append(writeCalls(claim), call{"Load", func(ctx context.Context, s store.Store) error {
		_, err := s.Load(ctx, claim.Key)
		return err
	}})
}

var closeTests = []test{
	{"a context that is done changes nothing", func(t *tester) {
		cancelled, cancel := context.WithCancel(t.ctx)
		cancel()
		late, cancel := context.WithDeadline(t.ctx, time.Now().Add(-time.Second))
		defer cancel()
		claim := newClaim()
		t.acquire(claim)
		for _, ctx := range []context.Context{cancelled, late} {
			for _, c := range allCalls(claim) {
				t.wantErr(c.name, c.run(ctx, t.Store), ctx.Err())
			}
			t.wantReserved(claim)
			free := newClaim()
			_, err := t.Store.Reserve(ctx, free)
			t.wantErr("Reserve", err, ctx.Err())
			t.wantAbsent(free.Key)
		}
	}},
	{"a closed store refuses all calls", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		for range 2 {
			if err := t.Store.Close(); err != nil {
				t.Fatalf("Close: %v", err)
			}
			for _, c := range allCalls(claim) {
				t.wantErr(c.name, c.run(t.ctx, t.Store), store.ErrClosed)
			}
		}
	}},
	// Calls during Close may succeed or fail. Later calls get ErrClosed.
	{"Close during other calls", func(t *tester) {
		started := make(chan struct{}, 8)
		runConcurrently(9, func(i int) {
			if i == 0 {
				<-started
				if err := t.Store.Close(); err != nil {
					t.Errorf("Close: %v", err)
				}
				return
			}
			for t.ctx.Err() == nil {
				_, err := t.Store.Reserve(t.ctx, newClaim())
				select {
				case started <- struct{}{}:
				default:
				}
				if errors.Is(err, store.ErrClosed) {
					return
				}
			}
			t.Error("Reserve never returned ErrClosed")
		})
	}},
}

var reopenTests = []test{
	{"two stores share their records", func(t *tester) {
		other := *t
		other.Store = t.Reopen(t)
		claim := newClaim()
		t.acquire(claim)
		other.wantHeld(claim)
		other.finalize(claim, successOutcome())
		t.wantFinal(claim, successOutcome())

		lost := t.claimWithExpiredLease()
		next := newAttempt(lost)
		other.takeOver(next)
		t.wantHeld(next)

		if err := other.Store.Close(); err != nil {
			t.Fatalf("Close: %v", err)
		}
		t.acquire(newClaim())
	}},
}

// stall blocks database writes until resume is called or the test ends.
func (t *tester) stall() (resume func()) {
	t.Helper()
	resume = sync.OnceFunc(t.Stall())
	t.Cleanup(resume)
	return resume
}

var stallTests = []test{
	{"the end of the context ends a blocked call", func(t *tester) {
		for _, withDeadline := range []bool{true, false} {
			claim := newClaim()
			t.acquire(claim)
			t.addExpiredRecords(1) // or PurgeExpired only reads, which a stall need not block
			resume := t.stall()
			for _, c := range writeCalls(claim) {
				ctx, cancel := context.WithCancel(t.ctx)
				if withDeadline {
					ctx, cancel = context.WithTimeout(t.ctx, 300*time.Millisecond)
				} else {
					time.AfterFunc(300*time.Millisecond, cancel)
				}
				start := time.Now()
				err := c.run(ctx, t.Store)
				if ctx.Err() == nil {
					t.Fatalf("%s returned %v while the database was blocked, want it to wait for its context", c.name, err)
				}
				t.wantErr(c.name, err, ctx.Err())
				// The limit is below a driver's own timeouts.
				if took := time.Since(start); took > 20*time.Second {
					t.Errorf("%s returned after %v, want at most 20s", c.name, took)
				}
				cancel()
			}
			resume()
			t.waitUntilWorking()
		}
	}},
	{"a blocked call succeeds after the stall", func(t *tester) {
		claim := newClaim()
		resume := t.stall()
		result := make(chan error, 1)
		go func() {
			_, err := t.Store.Reserve(t.ctx, claim)
			result <- err
		}()
		select {
		case err := <-result:
			t.Errorf("Reserve returned %v while the database was blocked, want it to wait", err)
			result <- err
		case <-time.After(100 * time.Millisecond):
		}
		resume()
		if err := <-result; err != nil {
			t.Fatalf("Reserve: %v", err)
		}
		t.wantReserved(claim)
	}},
}

func (t *tester) waitUntilWorking() {
	t.Helper()
	var err error
	defer func() {
		if t.Failed() {
			t.Logf("the last error was: %v", err)
		}
	}()
	t.waitFor("the store to work again", func() bool {
		err = t.reserveAndFinalize(t.Store, newClaim())
		return err == nil
	})
}

// outage makes the database unavailable until restore is called or the test ends.
func (t *tester) outage() (restore func()) {
	t.Helper()
	restore = sync.OnceFunc(t.Outage())
	t.Cleanup(restore)
	return restore
}

// watchedContext records whether Err ever returned an error. Checking the context after a call
// couldn't tell whether it was done before the call returned.
type watchedContext struct {
	context.Context
	endSeen atomic.Bool
}

// Err implements context.Context.
func (c *watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.endSeen.Store(true)
	}
	return err
}

var outageTests = []test{
	// Returning one of package store's errors could make a caller rerun the request or give up its
	// key.
	{"calls fail with an unknown error, and records survive", func(t *tester) {
		final := newClaim()
		running := newClaim()
		t.acquire(final)
		t.finalize(final, successOutcome())
		t.acquire(running)
		restore := t.outage()
		calls := allCalls(running)
		runConcurrently(len(calls), func(i int) { // a store may retry for several seconds
			c := calls[i]
			ctx, cancel := context.WithTimeout(t.ctx, 10*time.Second)
			err := c.run(ctx, t.Store)
			cancel()
			if err == nil {
				t.Errorf("%s succeeded during an outage, want an error", c.name)
			}
			for _, known := range []error{
				store.ErrNotFound, store.ErrLeaseLost, store.ErrFull, store.ErrCorrupt, store.ErrUnknownOutcome, store.ErrClosed,
			} {
				if errors.Is(err, known) {
					t.Errorf("%s returned %v during an outage, want an error that does not match %v", c.name, err, known)
				}
			}
		})
		restore()
		t.waitUntilWorking()
		t.wantFinal(final, successOutcome())
		t.wantReserved(running)
		t.finalize(running, conflictOutcome())
		t.wantFinal(running, conflictOutcome())
	}},
	{"the end of the context ends a call", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.outage()
		for _, c := range allCalls(claim) {
			// The connection may be refused before the context is done, so the store may return
			// some other error. Once it has seen the context's error, though, it must return that.
			ctx, cancel := context.WithTimeout(t.ctx, 200*time.Millisecond)
			watched := &watchedContext{Context: ctx}
			err := c.run(watched, t.Store)
			hidesDeadline := watched.endSeen.Load() && !errors.Is(err, context.DeadlineExceeded)
			if err == nil || hidesDeadline {
				t.Errorf("%s returned %v with context error %v; want an error, matching the context's if the store saw it",
					c.name, err, ctx.Err())
			}
			cancel()
		}
	}},
	{"Close returns", func(t *tester) {
		t.outage()
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			_ = t.Store.Close() // may fail
		}()
		select {
		case <-closed:
		case <-time.After(waitLimit):
			t.Fatal("Close did not return during an outage")
		}
		_, err := t.Store.Load(t.ctx, newClaim().Key)
		t.wantErr("Load", err, store.ErrClosed)
	}},
}

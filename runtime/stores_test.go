package runtime_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

func newMemory(t *testing.T) *memory.Store {
	t.Helper()
	s, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// errConnection simulates an unreachable store.
var errConnection = errors.New("connection refused")

// fault returns the error for the nth call of a method, starting at 1. If applied is true, the call
// takes effect despite failing.
type fault func(n int64) (err error, applied bool)

func failAlways(err error) fault { return func(int64) (error, bool) { return err, false } }

// failFirst makes the first n calls fail.
func failFirst(n int64, err error, applied bool) fault {
	return func(call int64) (error, bool) {
		if call <= n {
			return err, applied
		}
		return nil, false
	}
}

// faultyStore is a store whose methods fail if their fault returns an error.
type faultyStore struct {
	store.Store
	reserve, finalize, release, renew fault

	reserves, finalizes, releases, renews atomic.Int64
}

// call calls a store method or returns the injected error. calls counts the method's calls.
func (f fault) call(calls *atomic.Int64, call func() error) error {
	n := calls.Add(1)
	if f == nil {
		return call()
	}
	err, applied := f(n)
	if err != nil && !applied {
		return err
	}
	if callErr := call(); callErr != nil {
		return callErr
	}
	return err
}

func (s *faultyStore) Reserve(ctx context.Context, claim store.Claim) (r store.Reservation, err error) {
	err = s.reserve.call(&s.reserves, func() (err error) {
		r, err = s.Store.Reserve(ctx, claim)
		return err
	})
	return r, err
}

func (s *faultyStore) Finalize(ctx context.Context, key string, token store.Token, o store.Outcome, retain time.Duration) error {
	return s.finalize.call(&s.finalizes, func() error { return s.Store.Finalize(ctx, key, token, o, retain) })
}

func (s *faultyStore) Release(ctx context.Context, key string, token store.Token) error {
	return s.release.call(&s.releases, func() error { return s.Store.Release(ctx, key, token) })
}

func (s *faultyStore) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	return s.renew.call(&s.renews, func() error { return s.Store.Renew(ctx, key, token, lease) })
}

// runAndCrash runs a request on a server that crashes before it stores the outcome.
func runAndCrash(t *testing.T, s store.Store, r request) {
	t.Helper()
	unreachable := &faultyStore{
		Store: s, finalize: failAlways(errConnection), renew: failAlways(errConnection), release: failAlways(errConnection),
	}
	guard, err := runtime.NewGuard(unreachable, runtime.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	newRouter(guard, respondWith(200, "{}")).ServeHTTP(httptest.NewRecorder(), r.http())
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := guard.Close(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("Close with an outcome still to store = %v, want %v", err, context.Canceled)
	}
}

// transactionalStore is an in-memory database that holds records and the rows that handlers write
// in the same transaction. Set its fault fields only while no request is running.
type transactionalStore struct {
	*memory.Store
	beginErr   error // the transaction does not begin
	commitErr  error // the transaction is rolled back
	confirmErr error // the transaction is committed, but the store returns this error
	loadErr    error // the error of Load
	goodLoads  int   // how many calls of Load succeed before loadErr
	deadlocks  int   // how many transactions are rolled back and repeated

	mu   sync.Mutex
	rows map[string]string
}

func newTransactionalStore(t *testing.T) *transactionalStore {
	return &transactionalStore{Store: newMemory(t), rows: map[string]string{}}
}

type transactionKey struct{}

func inTransaction(ctx context.Context) bool { return ctx.Value(transactionKey{}) != nil }

// writeRow writes a row in the transaction of a handler, if it has one.
func writeRow(ctx context.Context, row, value string) {
	if rows, ok := ctx.Value(transactionKey{}).(map[string]string); ok {
		rows[row] = value
	}
}

func (s *transactionalStore) row(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rows[name]
}

func (s *transactionalStore) Load(ctx context.Context, key string) (*store.Record, error) {
	if s.loadErr != nil {
		if s.goodLoads--; s.goodLoads < 0 {
			return nil, s.loadErr
		}
	}
	return s.Store.Load(ctx, key)
}

func (s *transactionalStore) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	if claim.Token == "" {
		return nil, errors.New("claim has no token")
	}
	if claim.Retry {
		record, err := s.Store.Load(ctx, claim.Key)
		if err == nil && (!record.LeaseExpired || !record.Binding.Same(claim.Binding)) {
			return record, nil
		}
	}
	if s.beginErr != nil {
		return nil, s.beginErr
	}
	for {
		rows := map[string]string{}
		outcome, decision, err := mutation(context.WithValue(ctx, transactionKey{}, rows))
		if s.deadlocks > 0 {
			s.deadlocks--
			continue
		}
		if err != nil || decision == store.Abort {
			return nil, err
		}
		if s.commitErr != nil {
			return nil, s.commitErr
		}
		existing, err := s.commit(claim, outcome, decision, rows)
		if err == nil && existing == nil {
			err = s.confirmErr
		}
		return existing, err
	}
}

func (s *transactionalStore) commit(
	claim store.Claim, outcome store.Outcome, decision store.Decision, rows map[string]string,
) (*store.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	claim.Lease = time.Minute
	if record, err := s.Store.Load(context.Background(), claim.Key); decision == store.Reject && err == nil {
		return record, nil
	}
	reservation, err := s.Reserve(context.Background(), claim)
	if err != nil || !reservation.Acquired {
		return reservation.Existing, err
	}
	if decision == store.Commit {
		maps.Copy(s.rows, rows)
	}
	return nil, s.Finalize(context.Background(), claim.Key, claim.Token, outcome, claim.Retain)
}

// modes lists both modes, which transactionalStore supports.
var modes = []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional}

func withMode(mode runtime.Mode) func(*runtime.Config) {
	return func(cfg *runtime.Config) { cfg.Mode = mode }
}

// exclusiveStore also gives keyless requests a transaction.
type exclusiveStore struct{ *transactionalStore }

func (s exclusiveStore) RunInTransaction(ctx context.Context, mutation func(context.Context) error) error {
	rows := map[string]string{}
	if err := mutation(context.WithValue(ctx, transactionKey{}, rows)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.rows, rows)
	return nil
}

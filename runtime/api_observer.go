package runtime

import (
	"context"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/store"
)

// Observer receives events and measurements from a guard, for metrics and traces. Its methods are
// called concurrently and block the request, so they must return quickly.
type Observer interface {
	// Observe reports an event for a keyed request, or for any request that the guard rejects or
	// whose response it overrides. elapsed is the time since the request arrived.
	Observe(ctx context.Context, op *Operation, event Event, elapsed time.Duration)
	// ObserveStore reports a store call with its duration and error. For Transact, the duration
	// includes the handler. The sentinel errors in package store are expected results, not
	// failures.
	ObserveStore(ctx context.Context, call StoreCall, elapsed time.Duration, err error)
}

// Event is something that happened to a request; see Observer. Its value is suitable as a metric
// label.
type Event string

// Terminal events. Each request ends with one of these.
const (
	// EventExecuted means that the handler ran and its outcome was recorded.
	EventExecuted Event = "executed"
	// EventReplayed means that a recorded response was sent.
	EventReplayed Event = "replayed"
	// EventReleased means that the handler ran and made no change.
	EventReleased Event = "released"
	// EventUnknown means that the outcome is unknown: the request may have changed something.
	EventUnknown Event = "unknown"
	// EventInProgress means that an earlier attempt is still running.
	EventInProgress Event = "in_progress"
	// EventMismatch means that the key belongs to a different request.
	EventMismatch Event = "mismatch"
	// EventInvalidKey means that the header does not contain a valid key.
	EventInvalidKey Event = "invalid_key"
	// EventStaleKey means that the key is too old.
	EventStaleKey Event = "stale_key"
	// EventNotReplayable means that the record has no usable response.
	EventNotReplayable Event = "not_replayable"
	// EventBypassed means that the handler ran without a record because the store was unavailable.
	EventBypassed Event = "bypassed"
	// EventRefused means that the guard rejected the request for some other reason, such as a store
	// failure, an unreadable body or a missing permission.
	EventRefused Event = "refused"
	// EventCorrected means that a keyless commit's error was replaced with a success, because the
	// commit was applied.
	EventCorrected Event = "corrected"
)

// Intermediate events, which occur before a request ends.
const (
	// EventWaited means that the request waited for a concurrent duplicate.
	EventWaited Event = "waited"
	// EventTakenOver means that the request took over the key of a lost attempt.
	EventTakenOver Event = "taken_over"
	// EventStoreError means that a store call failed.
	EventStoreError Event = "store_error"
	// EventLeaseLost means that another attempt took over the key while the handler ran.
	EventLeaseLost Event = "lease_lost"
	// EventOmitted means that the response was recorded without its body.
	EventOmitted Event = "omitted"
)

// StoreCall names a store method, for use as a metric label.
type StoreCall string

// The methods that ObserveStore reports.
const (
	CallReserve  StoreCall = "reserve"
	CallLoad     StoreCall = "load"
	CallFinalize StoreCall = "finalize"
	CallRelease  StoreCall = "release"
	CallRenew    StoreCall = "renew"
	CallTransact StoreCall = "transact"
)

// withObserver wraps s to report each call to observer. If s is a store.Transactional, so is the
// result. If either argument is nil, it returns s.
func withObserver(s store.Store, observer Observer) store.Store {
	if s == nil || observer == nil {
		return s
	}
	observed := observedStore{s, observer}
	if transactional, ok := s.(store.Transactional); ok {
		return observedTransactional{observed, transactional}
	}
	return observed
}

type observedStore struct {
	store.Store
	observer Observer
}

func (s observedStore) report(ctx context.Context, call StoreCall, start time.Time, err *error) {
	s.observer.ObserveStore(ctx, call, time.Since(start), *err)
}

func (s observedStore) Reserve(ctx context.Context, claim store.Claim) (r store.Reservation, err error) {
	defer s.report(ctx, CallReserve, time.Now(), &err)
	return s.Store.Reserve(ctx, claim)
}

func (s observedStore) Load(ctx context.Context, key string) (r *store.Record, err error) {
	defer s.report(ctx, CallLoad, time.Now(), &err)
	return s.Store.Load(ctx, key)
}

func (s observedStore) Finalize(
	ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration,
) (err error) {
	defer s.report(ctx, CallFinalize, time.Now(), &err)
	return s.Store.Finalize(ctx, key, token, outcome, retain)
}

func (s observedStore) Release(ctx context.Context, key string, token store.Token) (err error) {
	defer s.report(ctx, CallRelease, time.Now(), &err)
	return s.Store.Release(ctx, key, token)
}

func (s observedStore) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) (err error) {
	defer s.report(ctx, CallRenew, time.Now(), &err)
	return s.Store.Renew(ctx, key, token, lease)
}

type observedTransactional struct {
	observedStore
	transactional store.Transactional
}

// Transact reports the time before the mutation as CallReserve, and the rest as CallTransact.
func (s observedTransactional) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	call := CallReserve
	start := time.Now()
	record, err := s.transactional.Transact(ctx, claim, func(txCtx context.Context) (store.Outcome, store.Decision, error) {
		if call == CallReserve {
			s.observer.ObserveStore(ctx, call, time.Since(start), nil)
			call = CallTransact
			start = time.Now()
		}
		return mutation(txCtx)
	})
	s.observer.ObserveStore(ctx, call, time.Since(start), storeFailure(err))
	return record, err
}

type loggerKey struct{}

// WithLogger returns a context in which WriteError logs to log. Call it in http.Server.BaseContext
// to send router and middleware errors to your server's log.
func WithLogger(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, loggerKey{}, log)
}

// loggerOf returns the logger set by WithLogger, or slog.Default.
func loggerOf(ctx context.Context) *slog.Logger {
	if log, _ := ctx.Value(loggerKey{}).(*slog.Logger); log != nil {
		return log
	}
	return slog.Default()
}

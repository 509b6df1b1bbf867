// Package store defines how the runtime stores idempotency records. It is implemented by
// store/sqlstore and, for tests, store/memory. Other implementations must pass the tests in package
// storetest; docs/library/own-store.md explains how to write one.
//
// A record starts as a reservation, created by Reserve, in which an attempt holds the key with a
// lease and a random token. Finalize stores the outcome, which is then returned to later requests
// with that key. Release deletes the reservation of an attempt that had no effect. Once its
// retention period has passed, a record is treated as absent and PurgeExpired deletes it.
//
//	          Reserve               Finalize
//	absent ------------> reserved ------------> final
//	   ^                  |    ^ \                |
//	   |    Release       |    |_/ Renew,         |
//	   +------------------+        takeover       |
//	   +------------------------------------------+
//	                    expiry
//
// After a lease expires, the next Reserve for the same request takes over the reservation with a
// new token, and calls with the old token return ErrLeaseLost. Reserve reports the takeover because
// the lost attempt may have changed the catalog.
//
// A store that shares its database with the backend can implement Transactional to write the
// backend's changes and the record in one transaction.
//
// # Implementing a minimal store
//
// A store must implement Store and populate every Record field. It may ignore Claim.NoTakeover and,
// in Reserve, Claim.Retry. Transactional, Exclusive, Durable, Volatile and OutageDetector are
// optional. Each field and interface documents the consequences of omitting it.
//
// After a lost attempt, the guard relies on three Record fields to decide whether the retry may
// run:
//
//   - Audit describes the state before the attempt. Return it verbatim, and replace it when another
//     attempt takes over the key. Altering it can cause a request to be applied twice, and
//     discarding it makes a retried drop, rename or create fail with "state unknown". A store with
//     room for only 64 bytes must truncate a longer value rather than reject it.
//   - CreatedAt and LeaseExpiresAt together tell the guard how the attempt ended. When an attempt
//     fails, the guard ends the lease immediately by calling Renew with a zero duration, whereas
//     after a crash the lease runs its full length. Renew must therefore update LeaseExpiresAt even
//     for a zero duration, and a takeover must preserve CreatedAt.
package store

import (
	"context"
	"errors"
	"time"
)

// Errors returned by stores. They are wrapped, so test for them with errors.Is. Any other error
// means that the store was unavailable, and the call may or may not have taken effect.
var (
	// ErrNotFound means that the key has no record, or its record has expired.
	ErrNotFound = errors.New("store: no record for this key")

	// ErrLeaseLost means that the attempt with this token no longer holds the key. A later attempt
	// has taken it over, or the reservation was released or finalized.
	ErrLeaseLost = errors.New("store: the lease on this key was lost")

	// ErrFull means that the store is at capacity and rejects new keys until records expire.
	ErrFull = errors.New("store: full")

	// ErrCorrupt means that a record or outcome contains an invalid value.
	ErrCorrupt = errors.New("store: corrupt record")

	// ErrUnknownOutcome means that the response to a commit was lost. The transaction may or may
	// not have been applied.
	ErrUnknownOutcome = errors.New("store: the commit's outcome is unknown")

	// ErrBusy means that a transaction could not begin, or was rolled back because of conflicts
	// with other transactions or a temporary database failure. It was not applied.
	ErrBusy = errors.New("store: the database is busy or unavailable")

	// ErrRefused means that the database rolled back a transaction for a reason that retrying won't
	// fix, such as a deferred constraint violation. It was not applied.
	ErrRefused = errors.New("store: the database rejected the transaction")

	// ErrClosed means that the store has been closed.
	ErrClosed = errors.New("store: closed")
)

// Store persists idempotency records. All methods are safe for concurrent use, including by
// multiple processes that share a database. When the context is done, they return promptly with an
// error matching the context's error.
//
// Each method must check and write a record in one atomic step, such as a compare-and-swap, because
// another node may take over the key at any moment.
//
// Callers pass durations, which the store should add to its database's clock, so that clock skew
// between nodes doesn't matter. If it uses the nodes' clocks instead, they must differ by less than
// 5 seconds, and by less than a quarter of the guard's lease. A node that is further ahead takes over
// running attempts, and one that is ahead by the key lifetime runs retries again.
type Store interface {
	// Reserve reserves a key for an attempt. Among concurrent callers, only the first acquires it.
	//
	// The caller acquires the key if it has no record or the record has expired; a record never
	// expires before its lease. The caller also takes over a reservation for the same request whose
	// lease has expired. TakenOver is then true, and the record keeps its CreatedAt but takes the
	// new claim's Audit. Claim.NoTakeover asks the store to skip this takeover. In all other cases,
	// Reserve just returns the record in Existing.
	//
	// If the claim's token already holds the key, Reserve returns the same result as before, so it
	// is safe to retry a call whose response was lost.
	Reserve(ctx context.Context, claim Claim) (Reservation, error)

	// Load returns the record for a key. It returns ErrNotFound if the record is missing or
	// expired, and ErrCorrupt if it cannot be decoded.
	Load(ctx context.Context, key string) (*Record, error)

	// Finalize stores the outcome for the reservation held by token, and keeps the record for the
	// retain duration. It succeeds even after the lease has expired, unless another attempt has
	// taken over. If token does not hold the key, Finalize changes nothing and returns
	// ErrLeaseLost.
	//
	// Repeating the call with the same token and status succeeds and keeps the first outcome.
	Finalize(ctx context.Context, key string, token Token, outcome Outcome, retain time.Duration) error

	// Release deletes the reservation held by token, so that the next request with the key runs as
	// a first request. For any other token, it returns ErrLeaseLost.
	Release(ctx context.Context, key string, token Token) error

	// Renew sets the lease on the reservation held by token to expire at now+lease. A zero lease
	// lets the next Reserve take over while still learning of the earlier attempt. Renew returns
	// ErrLeaseLost for any other token, or if the record is finalized.
	Renew(ctx context.Context, key string, token Token, lease time.Duration) error

	// PurgeExpired deletes up to limit expired records and returns how many it deleted. It never
	// deletes a reservation with an active lease. Callers repeat it until the count is below limit.
	// Multiple nodes can call it concurrently.
	PurgeExpired(ctx context.Context, limit int) (int, error)

	// Close closes the store. Later calls return ErrClosed. A second Close has no effect.
	Close() error
}

// Transactional is a Store that can write the backend's changes and the record in one database
// transaction, so that either both survive a crash or neither does. Without it, the guard supports
// only two-phase mode.
type Transactional interface {
	Store

	// Transact runs the mutation in a transaction on the store's database. The mutation obtains the
	// transaction from its context, as documented by each store, and the store may begin it lazily
	// on first use. If a record holds the key and Claim.Retry is true, Transact returns that record
	// without running the mutation. An Exclusive store does so regardless of Claim.Retry.
	//
	// The mutation's Decision determines what happens next:
	//
	//   - Commit commits the transaction along with the finalized record. If another record holds
	//     the key, everything is rolled back and that record is returned.
	//   - Reject rolls back the mutation's writes and records the rejection. If another record
	//     holds the key, even an expired reservation, that record is returned instead.
	//   - Abort rolls back the mutation's writes and leaves no record.
	//
	// A nil record and nil error mean that this mutation's outcome is the request's outcome. If the
	// mutation fails or panics, Transact rolls back and propagates the error or panic unchanged. If
	// it cannot tell whether the commit took effect, it returns ErrUnknownOutcome.
	//
	// A node in two-phase mode can leave behind a reservation with an expired lease. A Commit for
	// the same request replaces it, unless the store honors Claim.NoTakeover. A Reject does not,
	// because the lost attempt may have succeeded and caused the rejection.
	//
	// After a deadlock or serialization failure, the store reruns the mutation in a new
	// transaction, a limited number of times.
	Transact(ctx context.Context, claim Claim, mutation Mutation) (*Record, error)
}

// Exclusive is a Transactional store whose Transact reserves the key before running the mutation.
// If a record or another attempt holds the key, Transact returns that record without running the
// mutation. An attempt that loses the key is rolled back, and Transact returns ErrLeaseLost.
//
// If the context has a deadline, nobody renews that reservation, so it must last until then even if
// Claim.Lease is shorter. A crashed transaction has changed nothing, so Transact should treat its
// expired reservation as absent, despite Claim.NoTakeover. Otherwise the retry may get "state unknown".
//
// With other Transactional stores, concurrent duplicates on two nodes can both run before one is
// rolled back, and keyless requests run without a transaction.
type Exclusive interface {
	Transactional

	// RunInTransaction runs a keyless mutation and commits if it returns nil. The mutation obtains
	// its transaction as in Transact, and errors, panics and conflicts are handled the same way.
	RunInTransaction(ctx context.Context, mutation func(ctx context.Context) error) error
}

// Durable is a store whose database can expose changes that could still be lost in a crash or
// failover. It reports a finalized record as a held reservation until that record is durable.
// Without this interface, the guard assumes that every visible change is durable.
type Durable interface {
	// AwaitDurable blocks until all changes visible in the store's database are durable. Call it,
	// outside any transaction, before reporting a success that you observed only through a read.
	AwaitDurable(ctx context.Context) error
}

// Volatile is a store that can tell whether its records end with the process. Without this
// interface, the guard assumes that they persist, so a non-Iceberg API needs a SealKey.
type Volatile interface {
	// IsVolatile reports whether only this process can ever read the records.
	IsVolatile() bool
}

// Mutation runs the backend's handler and returns its outcome.
type Mutation func(ctx context.Context) (Outcome, Decision, error)

// Decision tells the store what to do with a mutation's writes.
type Decision int

const (
	// Abort rolls back without a record, because the outcome is not final. It is the zero value.
	Abort Decision = iota
	// Commit keeps the writes and records the outcome.
	Commit
	// Reject rolls back and records the outcome, a final 4xx.
	Reject
)

// Claim describes an attempt to run a request.
type Claim struct {
	// Key is the key in canonical form: 36 characters, lowercase.
	Key string
	// Token identifies the attempt. Every attempt needs a new token.
	Token Token
	// Binding identifies the request.
	Binding Binding
	// Lease is how long the reservation lasts unless renewed. Transact doesn't require Renew calls.
	Lease time.Duration
	// Retain is how long the record is kept after its last change: the advertised key lifetime plus
	// the grace period.
	Retain time.Duration
	// Audit is a string that the store must keep with the record and return verbatim in
	// Record.Audit. It is valid UTF-8 without NUL bytes, and must not contain secrets.
	//
	// In two-phase mode, it holds the attempt's start time and the pre-image: digests of the object
	// before the attempt. The guard uses these to decide whether a retry may run after a lost
	// attempt, so altering the value can cause a request to be applied twice. The guard writes
	// about 110 bytes; truncating to 64 makes more retries fail with "state unknown".
	Audit string
	// Retry hints that the request is probably a retry, so the store looks for a record before
	// writing or running anything. It affects only performance, never the result, and Reserve may
	// ignore it.
	Retry bool
	// NoTakeover makes Reserve and Transact return a lost attempt's reservation, unchanged and with
	// LeaseExpired set, instead of taking it over. The caller inspects its Audit and timestamps,
	// then takes over the key by claiming it again without NoTakeover.
	//
	// Reserve may ignore NoTakeover as long as it reports the takeover in Reservation.TakenOver.
	// Because a takeover overwrites the pre-image in Audit, a retried drop, rename or create can
	// then get "state unknown" even though the lost attempt changed nothing.
	//
	// Transact cannot report a takeover, so an Exclusive store must honor NoTakeover there if it
	// holds records written in two-phase mode, as it does for a while after switching modes.
	// Otherwise the guard would rerun a request that a two-phase node may have applied. Other
	// stores may ignore NoTakeover in Transact, because the guard reads their record first.
	NoTakeover bool
}

// Reservation is the result of Reserve.
type Reservation struct {
	// Acquired is true if the caller's token now holds the key.
	Acquired bool
	// TakenOver is true if the lease of an earlier attempt had expired. That attempt may have been
	// applied.
	TakenOver bool
	// Existing is the record that holds the key. It is nil if Acquired is true.
	Existing *Record
}

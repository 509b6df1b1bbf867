// Package store defines how the runtime stores idempotency records. The implementations are
// store/memory, for tests and small servers, and store/sqlstore. Other implementations must pass
// the tests of package storetest.
//
// Reserve creates a record as a reservation: an attempt holds the key with a lease and a random
// token. Finalize stores the outcome and makes the record final. Later requests with the key get
// the outcome. Release deletes a reservation if the attempt had no effect. A record counts as
// absent when its retention has passed, and PurgeExpired deletes it.
//
//	          Reserve               Finalize
//	absent ------------> reserved ------------> final
//	   ^                  |    ^ \                |
//	   |    Release       |    |_/ Renew,         |
//	   +------------------+        takeover       |
//	   +------------------------------------------+
//	                    expiry
//
// When a lease has expired, the next Reserve for the same request takes the reservation over with
// a new token. It reports the takeover, because the lost attempt may have changed the catalog.
// Calls with the old token then return ErrLeaseLost.
//
// If the store shares its database with the backend, Transactional runs the writes of the backend
// and of the record in the same transaction.
//
// # The smallest store
//
// A store needs only the methods of Store, and must fill in every field of Record. It may ignore
// Claim.Retry in Reserve, and Claim.NoTakeover. The interfaces Transactional, Exclusive and Durable
// are optional. The comment of each field and interface says what follows if a store omits it.
//
// After a lost attempt, the guard uses three fields of Record to decide whether the retry may run:
//
//   - Audit describes the state before the attempt. Return the text unchanged, and replace it
//     when another attempt takes the key over. If a store changes the text, a request can be applied
//     twice. If a store drops it, the retry of a drop, a rename or a creation gets "state unknown".
//     A store with room for only 64 bytes must cut a longer text instead of refusing it.
//   - CreatedAt and LeaseExpiresAt tell the guard how the attempt has ended. When an attempt fails,
//     the guard ends the lease at once: it calls Renew with a duration of zero. After a crash, nobody
//     makes that call, so the lease runs for its full time. The guard needs both fields to see this
//     difference. So Renew must update LeaseExpiresAt even for a duration of zero, and a takeover
//     must not change CreatedAt.
package store

import (
	"context"
	"errors"
	"time"
)

// The errors of stores. They are wrapped, so compare them with errors.Is. After any other error,
// the store was unavailable, and the call may or may not have had an effect.
var (
	// ErrNotFound means that the key has no record, or its record has expired.
	ErrNotFound = errors.New("store: no record for this key")

	// ErrLeaseLost means that the attempt with this token no longer holds the key. A later attempt
	// has taken it over, or the reservation was released or finalized.
	ErrLeaseLost = errors.New("store: the lease on this key is lost")

	// ErrFull means that the store has reached a limit and refuses new keys until records
	// expire.
	ErrFull = errors.New("store: full")

	// ErrCorrupt means that a record or an outcome has an impossible value.
	ErrCorrupt = errors.New("store: corrupt record")

	// ErrUnknownOutcome means that the response to a commit was lost. The transaction may or may
	// not have been applied.
	ErrUnknownOutcome = errors.New("store: outcome of the commit is unknown")

	// ErrBusy means that a transaction could not begin, or that conflicts with other transactions
	// or a temporary failure of the database rolled it back. It was not applied.
	ErrBusy = errors.New("store: the database is busy or unavailable")

	// ErrRefused means that the database has rolled a transaction back for a reason that a retry does not
	// remove, such as a deferred constraint. It was not applied.
	ErrRefused = errors.New("store: the database has refused the transaction")

	// ErrClosed means that the store has been closed.
	ErrClosed = errors.New("store: closed")
)

// Store stores idempotency records. All methods can be called concurrently, also by several
// processes if they share a database. They return promptly when the context is done, with an error
// that matches the context's error.
//
// Callers pass durations. The store adds them to its own time, or to that of its database. So the
// clocks of the nodes do not matter.
type Store interface {
	// Reserve reserves a key for an attempt. Only the first of several concurrent callers acquires
	// the key.
	//
	// The caller acquires the key if no record has it, or if that record has expired. The caller
	// also acquires the key of a reservation of the same request if the lease has expired. Then
	// TakenOver is true, and the record keeps its CreatedAt and gets the Audit of the new claim.
	// Claim.NoTakeover asks the store to omit this takeover. In all other cases Reserve only returns
	// the record in Existing. A record does not expire before its lease.
	//
	// If the token of the claim already holds the key, Reserve returns the same result again. So a
	// caller can repeat a call whose response was lost.
	Reserve(ctx context.Context, claim Claim) (Reservation, error)

	// Load returns the record of a key. It returns ErrNotFound if the record does not exist or has
	// expired, and ErrCorrupt if it cannot be decoded.
	Load(ctx context.Context, key string) (*Record, error)

	// Finalize stores the outcome of the reservation that the token holds. The record then exists
	// until retain has passed. It works after the end of the lease, too, unless another attempt has
	// taken the reservation over. With a token that does not hold the key, it only returns
	// ErrLeaseLost.
	//
	// A repeated call with the same token and status succeeds and keeps the first outcome.
	Finalize(ctx context.Context, key string, token Token, outcome Outcome, retain time.Duration) error

	// Release deletes the reservation that the token holds. The next request with the key runs as
	// if it were the first. With any other token, Release returns ErrLeaseLost.
	Release(ctx context.Context, key string, token Token) error

	// Renew extends the lease of the reservation that the token holds to now+lease. With a lease
	// of zero, the next Reserve takes the reservation over and knows of the earlier attempt. With
	// any other token, or if the record is final, Renew returns ErrLeaseLost.
	Renew(ctx context.Context, key string, token Token, lease time.Duration) error

	// PurgeExpired deletes at most limit expired records and returns their number. It never deletes
	// a reservation with a running lease. Callers repeat it until the number is below the limit.
	// Several nodes can call it at the same time.
	PurgeExpired(ctx context.Context, limit int) (int, error)

	// Close closes the store. Later calls return ErrClosed. A second Close has no effect.
	Close() error
}

// Transactional is a Store that can write the changes of the backend and the record in the same
// database transaction. After a crash, either both exist or neither does. Without this interface,
// the guard runs only in two-phase mode.
type Transactional interface {
	Store

	// Transact runs the mutation with a transaction of the store's database. The mutation gets the
	// transaction from its context; the documentation of the store explains how. The store may begin
	// the transaction when the mutation first uses it. If Claim.Retry is true and a record holds the
	// key, Transact returns that record and does not run the mutation. An Exclusive store always
	// does so.
	//
	// The Decision of the mutation determines the next step:
	//
	//   - Commit: the transaction is committed with the final record. If another record holds the
	//     key, everything is rolled back and that record is returned.
	//   - Reject: the mutation's writes are rolled back, and the rejection is recorded. If another
	//     record holds the key, or an expired reservation, that record is returned instead.
	//   - Abort: the mutation's writes are rolled back, and there is no record.
	//
	// If Transact returns neither a record nor an error, the outcome of this mutation is the outcome
	// of the request. An error of the mutation is returned unchanged after a rollback. After a panic, Transact rolls back and
	// panics again. If the effect of a commit is unknown, it returns ErrUnknownOutcome.
	//
	// A node in two-phase mode can leave a reservation with an expired lease. A Commit of the same
	// request replaces it, unless the store honours Claim.NoTakeover. A Reject does not, because the
	// lost attempt may have succeeded and caused the rejection.
	//
	// After a deadlock or serialization failure, the store runs the mutation again in a new
	// transaction, a limited number of times.
	Transact(ctx context.Context, claim Claim, mutation Mutation) (*Record, error)
}

// Exclusive is a Transactional store whose Transact reserves the key before it runs the mutation.
// If a record or another attempt holds the key, Transact returns that record and does not run the
// mutation. If an attempt loses the key, it is rolled back, and Transact returns ErrLeaseLost.
//
// With other Transactional stores, concurrent duplicates on two nodes can both run before one is
// rolled back, and requests without a key get no transaction.
type Exclusive interface {
	Transactional

	// RunInTransaction runs a mutation without a key. It gets its transaction as in Transact. The
	// transaction is committed if the mutation returns nil. Errors, panics and conflicts have the
	// same effects as in Transact.
	RunInTransaction(ctx context.Context, mutation func(ctx context.Context) error) error
}

// Durable is a store whose database can show a change that a crash or a failover would still lose.
// Such a store returns a final record only when it is durable, and a held reservation until then.
// Without this interface, the guard treats every change that a read shows as durable.
type Durable interface {
	// AwaitDurable waits until all changes that are visible in the store's database are durable. Call
	// it before you report a success that only a read has shown. Call it outside of transactions.
	AwaitDurable(ctx context.Context) error
}

// Mutation runs the handler of the backend and returns its outcome.
type Mutation func(ctx context.Context) (Outcome, Decision, error)

// Decision is the decision about the writes of a mutation.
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
	// Key is the canonical key: 36 characters in lower case.
	Key string
	// Token identifies the attempt. Every attempt needs a new token.
	Token Token
	// Binding identifies the request.
	Binding Binding
	// Lease is the duration of the reservation without a Renew. Transact needs no Renew.
	Lease time.Duration
	// Retain is how long the record exists after its last change: the advertised lifetime of keys
	// and the grace period.
	Retain time.Duration
	// Audit is a text that the store must keep with the record, and return unchanged in Record.Audit.
	// It is valid UTF-8 without NUL, and must not contain secrets.
	//
	// In two-phase mode, it has the time of the attempt's start, and the pre-image:
	// digests of the object before the attempt. From these, a retry decides whether it may run after
	// a lost attempt. If a store changes the text, a request can be applied twice. The guard
	// writes about 100 bytes. If the end after 64 bytes is lost, more retries get "state unknown".
	Audit string
	// Retry is true if the request is probably a retry. The store then looks for a record before it
	// writes or runs anything. Retry affects only the speed, never the result; a store may ignore it
	// in Reserve.
	Retry bool
	// NoTakeover makes Reserve and Transact return the reservation of a lost attempt instead of
	// taking it over. That record is unchanged, and its LeaseExpired is true. The caller reads its
	// Audit and its times, and then takes the key over with a claim without NoTakeover.
	//
	// Reserve may ignore NoTakeover, but must then report the takeover in Reservation.TakenOver. The
	// takeover overwrites the pre-image in Audit. So the retry of a drop, a rename or a creation can get
	// "state unknown", although the lost attempt has changed nothing.
	//
	// Transact cannot report a takeover. So an Exclusive store must honour NoTakeover in Transact if it
	// has records of two-phase mode, as it does for a while after a change of the mode. Otherwise the guard
	// runs a request again that a node in two-phase mode may have applied. Other stores may ignore
	// NoTakeover in Transact, because the guard reads their record first.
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

// Package database stores the catalog's namespaces, tables and views in PostgreSQL, MySQL, MariaDB
// or SQLite. Start with [DB.Read] and [DB.Write].
//
// The schema has these tables:
//
//   - iceberg_namespaces: namespaces and their properties.
//   - iceberg_tables: tables and views, with the location of their current metadata file. They
//     share a unique index, because a table and a view in one namespace can't have the same name.
//   - iceberg_claims: the directories that belong to each table, view and namespace; see [Claim].
//   - iceberg_claim_lock: the row that [Tx.LockClaims] locks.
//   - iceberg_folders: table and view locations and metadata directories, for lookups that can't
//     read the metadata files. It also holds earlier locations; see [Tx.AddEarlierLocation].
//   - iceberg_deletions: files to delete. The transaction that makes files obsolete also schedules
//     their deletion.
//   - iceberg_purges: purges that have started. Registering such a table verifies its files.
//   - iceberg_staged_names: staged tables, for which clients may report metrics.
//
// Names are compared and sorted bytewise in every database.
//
// # Concurrency
//
// The catalog uses row locks. After acquiring one it must see the previous holder's changes, so its
// transactions on PostgreSQL are READ COMMITTED regardless of the database's default. Adding an
// entry takes a [Shared] lock on the namespace, and dropping a namespace takes an [Exclusive] one.
// A commit replaces the metadata location with a compare-and-swap on the entry's version. Within a
// process, changes to the same entry queue up without holding a connection; see [Tx.AwaitTurn].
//
// SQLite has no row locks, so a transaction must lock the whole database when it begins, as it does
// on a database opened with sqlstore.OpenDB.
package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

var (
	// ErrUnknownOutcome means that the database didn't confirm a commit. The transaction may or may
	// not have been applied.
	ErrUnknownOutcome = errors.New("catalog: commit outcome is unknown")
	// ErrBusy means that every attempt was rolled back because of conflicts, or that too many
	// changes are waiting for the same table.
	ErrBusy = errors.New("catalog: too many conflicts with other transactions")
	// ErrUnreachable means that the database is unavailable. The transaction was not applied.
	ErrUnreachable = errors.New("catalog: the database is unavailable")
	// ErrNotMigrated means that this release's migrations are missing. [Migrate] applies them.
	ErrNotMigrated = errors.New("catalog: the database has not been migrated")
)

// Config configures a DB.
type Config struct {
	// DB is the migrated database.
	DB *bun.DB
}

// DB is the catalog's database. It is safe for concurrent use.
type DB struct {
	config    Config
	pool      *sqlpool.Pool
	turns     *turns
	scheduled chan struct{} // see DeletionsScheduled
}

// New returns a DB.
func New(config Config) (*DB, error) {
	if config.DB == nil {
		return nil, errors.New("catalog: Config.DB is missing")
	}
	pool, err := sqlpool.Of(config.DB)
	if err != nil {
		return nil, fmt.Errorf("catalog: %w", err)
	}
	return &DB{config: config, pool: pool, turns: &turns{queues: map[string]*queue{}}, scheduled: make(chan struct{}, 1)}, nil
}

// Reader reads from the database, inside or outside a transaction.
type Reader struct {
	db   bun.IDB
	pool *sqlpool.Pool
	// writer runs the writes of a Tx. It is nil until the transaction has begun.
	writer bun.IDB
	// begin begins the transaction of a Tx. It is nil for other readers.
	begin func() (bun.IDB, error)
}

// Read returns a Reader that uses no transaction.
func (d *DB) Read() *Reader { return &Reader{db: d.config.DB, pool: d.pool} }

// Conn returns the reader's transaction if it has begun, and otherwise the pool. A request that
// holds a connection must not wait for a second one, because the pool may have no other.
func (r *Reader) Conn() bun.IDB { return r.db }

// beginOnce begins a Tx's transaction if it hasn't begun yet. All later statements run in it.
func (r *Reader) beginOnce() error {
	if r.writer != nil || r.begin == nil {
		return nil
	}
	tx, err := r.begin()
	if err != nil {
		return err
	}
	r.db, r.writer = tx, tx
	return nil
}

// WrapError prefixes a statement's error with the action that failed, and also wraps ErrUnreachable
// if the database is unavailable.
func (r *Reader) WrapError(action string, err error) error {
	if d := r.pool.Dialect; d.IsUnavailable(err) || d.IsTransient(err) || d.IsUnprepared(err) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %w: %w", action, ErrUnreachable, err)
	}
	return fmt.Errorf("%s: %w", action, err)
}

// Lock is the mode of a row lock, which is held until the transaction ends.
type Lock int

const (
	// Unlocked reads without a lock.
	Unlocked Lock = iota
	// Shared prevents changes by other transactions.
	Shared
	// Exclusive prevents changes and locks by other transactions.
	Exclusive
)

// find reads a row into model with the given lock, and reports whether it exists. An unlocked read
// uses a query that can run on SQLite's read-only connections.
func (r *Reader) find(ctx context.Context, model any, lock Lock, where string, args ...any) (bool, error) {
	if lock != Unlocked {
		if err := r.beginOnce(); err != nil {
			return false, err
		}
	}
	suffix := map[Lock]string{Shared: r.pool.Dialect.ForShare, Exclusive: r.pool.Dialect.ForUpdate}[lock]
	// The query lists its columns explicitly, because a later release may add more.
	query := r.db.NewSelect().Model(model).Where(where, args...)
	var err error
	if suffix == "" {
		err = query.Scan(ctx)
	} else {
		err = r.db.NewRaw("?"+suffix, query).Scan(ctx, model)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

// Tx is a transaction. It begins lazily, with the first lock or write, so that a request doesn't
// block others during file I/O. Earlier reads aren't part of the transaction.
type Tx struct {
	Reader
	deletions []*Deletion
	turns     *turns
	managed   *sqltx.Tx
}

// Begin starts the transaction if necessary, and returns it for the caller's own statements.
// [DB.Write] still commits or rolls it back.
func (tx *Tx) Begin() (bun.IDB, error) {
	err := tx.beginOnce()
	return tx.writer, err
}

// OnRollback registers a function that undoes an effect outside the database. Such functions run in
// reverse order on rollback, and don't run if the commit's outcome is unknown.
func (tx *Tx) OnRollback(undo func()) { tx.managed.OnRollback(undo) }

// Write runs do in the transaction in ctx. If there is none, Write begins and commits its own,
// rerunning do after a conflict. If do returns an error, the transaction is rolled back and Write
// returns that error. Write can also return ErrUnknownOutcome, ErrBusy and ErrUnreachable.
func (d *DB) Write(ctx context.Context, do func(tx *Tx) error) error {
	var tx *Tx
	var err error
	if sqltx.Exists(ctx) {
		outer := sqltx.From(ctx)
		tx = d.newTx(outer)
		tx.begin = func() (bun.IDB, error) { return outer.DB(), nil }
		if outer.HasChanges() { // do must see an earlier call's changes
			_ = tx.beginOnce() // the next statement reports the error
		}
		err = tx.run(ctx, do)
	} else {
		err = d.runTransaction(ctx, func(ctx context.Context) error {
			own := sqltx.From(ctx)
			tx = d.newTx(own)
			tx.begin = func() (bun.IDB, error) { return own.Begin() }
			return tx.run(ctx, do)
		})
	}
	if err == nil && len(tx.deletions) > 0 {
		d.signalScheduled()
	}
	return err
}

func (d *DB) newTx(managed *sqltx.Tx) *Tx {
	managed.UseReadCommitted()
	return &Tx{Reader: *d.Read(), turns: d.turns, managed: managed}
}

// run calls do, then inserts the deletions that it scheduled.
func (tx *Tx) run(ctx context.Context, do func(tx *Tx) error) error {
	if err := do(tx); err != nil {
		return err
	}
	return tx.sendDeletions(ctx)
}

// runTransaction runs do in a new transaction and maps the result to this package's errors.
func (d *DB) runTransaction(ctx context.Context, do func(context.Context) error) error {
	result, err := sqltx.Run(ctx, d.pool, sqltx.Work{Do: do, ReturnsAllErrors: true})
	switch {
	case result == sqltx.Unknown:
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	case errors.Is(err, sqltx.ErrConflict), d.pool.Dialect.IsTransient(err):
		return fmt.Errorf("%w: %w", ErrBusy, err)
	case errors.Is(err, sqltx.ErrUnavailable):
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return err
}

// newID returns a UUIDv7. Time-ordered IDs keep the indexes compact.
func newID() string { return uuid.Must(uuid.NewV7()).String() }

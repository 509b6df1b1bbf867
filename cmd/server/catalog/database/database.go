// Package database stores the namespaces, tables and views of the catalog in PostgreSQL, MySQL, MariaDB
// or SQLite.
//
// The database has these tables:
//
//   - iceberg_namespaces: the namespaces and their properties.
//   - iceberg_tables: the tables and views, with the location of their current metadata files. They share
//     a unique index, because a table and a view of a namespace cannot have the same name.
//   - iceberg_claims: the folders that belong to each table, view and namespace; see [Claim].
//   - iceberg_claim_lock: the row of [Tx.LockClaims].
//   - iceberg_folders: the locations of the tables and views, for nodes of releases without claims. These nodes
//     can run beside new ones. Further rows have the earlier locations; see [Tx.AddEarlierLocation].
//   - iceberg_deletions: the files to delete. A transaction that makes files useless also schedules their
//     deletion.
//   - iceberg_purges: the purges that have begun. The registration of such a table checks its files.
//   - iceberg_staged_names: the staged tables, for which clients may report metrics.
//
// All databases compare and sort names by their bytes.
//
// # Concurrent changes
//
// The catalog uses row locks. After a lock, it must see the changes of the previous holder, so its transactions
// on PostgreSQL are READ COMMITTED, whatever the database's default is. A transaction that adds an entry
// to a namespace locks the namespace as [Shared]. A transaction that drops a namespace locks it as
// [Exclusive]. A commit replaces the metadata location by a compare-and-swap on the version of the entry.
// Within a process, changes of one entry take turns without a connection; see [Tx.AwaitTurn].
// SQLite has no row locks. There a transaction must lock the whole database when it begins, as it does
// after sqlstore.OpenDB.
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
	// ErrUnknownOutcome means that the database did not confirm a commit. The transaction may or may not have
	// been applied.
	ErrUnknownOutcome = errors.New("catalog: outcome of the commit is unknown")
	// ErrBusy means that the database rolled back all attempts because of conflicts, or that too many changes
	// wait for the same table.
	ErrBusy = errors.New("catalog: too many conflicts with other transactions")
	// ErrUnreachable means that the database is unavailable. The transaction was not applied.
	ErrUnreachable = errors.New("catalog: the database is unavailable")
	// ErrNotMigrated means that migrations of this release are missing. [Migrate] applies them.
	ErrNotMigrated = errors.New("catalog: the database has not been migrated")
)

// Config configures a DB. Only the field DB is required.
type Config struct {
	// DB is the migrated database.
	DB *bun.DB
	// Tx begins the transaction in ctx when it is first called, and returns it. If ctx has none, it returns
	// fallback. With Tx, [DB.Write] uses the transaction of the idempotency record.
	Tx func(ctx context.Context, fallback bun.IDB) bun.IDB
	// OnRollback registers a function that runs if the transaction in ctx is rolled back. It returns false if
	// ctx has no transaction. It is required with Tx.
	OnRollback func(ctx context.Context, undo func()) bool
}

// DB is the database of the catalog. It can be used concurrently.
type DB struct {
	config    Config
	pool      *sqlpool.Pool
	turns     *turns
	scheduled chan struct{} // see DeletionsScheduled
}

// New returns the DB for a configuration.
func New(config Config) (*DB, error) {
	if config.DB == nil {
		return nil, errors.New("catalog: Config.DB is missing")
	}
	if (config.Tx == nil) != (config.OnRollback == nil) {
		return nil, errors.New("catalog: Config.Tx and Config.OnRollback must be set together")
	}
	pool, err := sqlpool.Of(config.DB)
	if err != nil {
		return nil, fmt.Errorf("catalog: %w", err)
	}
	return &DB{config: config, pool: pool, turns: &turns{queues: map[string]*queue{}}, scheduled: make(chan struct{}, 1)}, nil
}

// Reader reads the database, in a transaction or without.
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

// beginOnce begins the transaction of a Tx if it has not begun. All later statements belong to it.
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

// WrapError adds the failed action to an error of a statement. It also adds ErrUnreachable if the database
// is unavailable.
func (r *Reader) WrapError(action string, err error) error {
	if d := r.pool.Dialect; d.IsUnavailable(err) || d.IsTransient(err) || d.IsUnprepared(err) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %w: %w", action, ErrUnreachable, err)
	}
	return fmt.Errorf("%s: %w", action, err)
}

// Lock is a lock on a row until the end of the transaction.
type Lock int

const (
	// Unlocked reads without a lock.
	Unlocked Lock = iota
	// Shared prevents changes by other transactions.
	Shared
	// Exclusive prevents changes and locks by other transactions.
	Exclusive
)

// find reads a row into model and locks it. It returns false if there is no such row. Without a lock, it uses a
// query that can run on the read-only connections of SQLite.
func (r *Reader) find(ctx context.Context, model any, lock Lock, where string, args ...any) (bool, error) {
	if lock != Unlocked {
		if err := r.beginOnce(); err != nil {
			return false, err
		}
	}
	suffix := map[Lock]string{Shared: r.pool.Dialect.ForShare, Exclusive: r.pool.Dialect.ForUpdate}[lock]
	// The query names its columns, because a later release may add more.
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

// Tx is a transaction. It begins with the first lock or change, so that a request does not block others while it reads
// and writes files. Earlier reads are not part of the transaction.
type Tx struct {
	Reader
	onRollback func(undo func())
	deletions  []*Deletion
	turns      *turns
	// managed is nil if Config.Tx returns a transaction that no store of this project manages.
	managed  *sqltx.Tx
	releases []func() // end the turns of such a transaction
}

// Begin starts the transaction if necessary, and returns it for the caller's own statements.
// [DB.Write] still commits or rolls it back.
func (tx *Tx) Begin() (bun.IDB, error) {
	err := tx.beginOnce()
	return tx.writer, err
}

// OnRollback registers a function that undoes an effect outside of the database. The functions run in reverse
// order if the transaction is rolled back. They do not run if the outcome of the commit is unknown.
func (tx *Tx) OnRollback(undo func()) { tx.onRollback(undo) }

// Write runs do in the transaction in ctx. Without one, Write begins a transaction, commits it, and runs do
// again after a conflict. If do returns an error, the transaction is rolled back, and Write returns the error.
// Write can also return ErrUnknownOutcome, ErrBusy and ErrUnreachable.
func (d *DB) Write(ctx context.Context, do func(tx *Tx) error) error {
	tx := &Tx{Reader: *d.Read(), turns: d.turns, managed: sqltx.From(ctx)}
	var err error
	if d.config.OnRollback != nil && d.config.OnRollback(ctx, func() {}) { // ctx has a transaction
		tx.begin = func() (bun.IDB, error) { return d.config.Tx(ctx, nil), nil }
		tx.onRollback = func(undo func()) { d.config.OnRollback(ctx, undo) }
		defer tx.endTurns()
		if tx.managed != nil {
			tx.managed.UseReadCommitted()
			if tx.managed.HasChanges() { // do must read the changes of an earlier call
				_ = tx.beginOnce() // statements return the error
			}
		}
		err = tx.run(ctx, do)
	} else {
		err = d.runTransaction(ctx, func(ctx context.Context) error {
			t := sqltx.From(ctx)
			t.UseReadCommitted()
			tx = &Tx{Reader: *d.Read(), turns: d.turns, managed: t, onRollback: t.OnRollback}
			tx.begin = func() (bun.IDB, error) { return t.Begin() }
			return tx.run(ctx, do)
		})
	}
	if err == nil && len(tx.deletions) > 0 {
		d.signalScheduled()
	}
	return err
}

// run calls do, and then sends the changes of ScheduleDeletion.
func (tx *Tx) run(ctx context.Context, do func(tx *Tx) error) error {
	if err := do(tx); err != nil {
		return err
	}
	return tx.sendDeletions(ctx)
}

// runTransaction runs do in a new transaction, and converts the result to an error of this package.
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

// newID returns a random ID. IDs increase with time, which keeps the indexes compact.
func newID() string { return uuid.Must(uuid.NewV7()).String() }

// Package sqlguard sets up a guard backed by a SQL database in a single call. It creates or
// upgrades the records table and purges expired records in the background.
//
// If your database user can't create tables, print the SQL with [sqlstore.PrintMigrations] and have
// an administrator run it.
//
// To set other options, such as the pool size, open a store with package sqlstore and pass it to
// [runtime.NewGuard]. You must then run your own purge.Purger to delete expired records.
package sqlguard

import (
	"context"
	"errors"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Open is like [New], but opens the database itself. [sqlstore.OpenDB] describes the DSN.
// closeGuard also closes the database.
//
// In two-phase mode, the default, the guard opens no transaction for handlers, so a lock or a
// multi-statement change needs its own RunInTx; see [sqlstore.DB]. In transactional mode, Open
// connects to PostgreSQL with pgdriver. For pgx, which is faster, use [sqlstore.OpenDB] and [New].
func Open(ctx context.Context, dsn string, cfg runtime.Config) (guard *runtime.Guard, closeGuard func() error, err error) {
	// pgx is faster, but in transactional mode handlers share the pool and expect pgdriver's
	// errors.
	db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Pgx: cfg.Mode != runtime.ModeTransactional, Logger: cfg.Logger})
	if err != nil {
		return nil, nil, err
	}
	guard, stop, err := New(ctx, db, cfg)
	if err != nil {
		db.Close()
		return nil, nil, err
	}
	return guard, func() error { return errors.Join(stop(), db.Close()) }, nil
}

// New returns a guard that stores its records in db. It is equivalent to [bunguard.New], whose
// package doesn't link any database drivers.
func New(ctx context.Context, db *bun.DB, cfg runtime.Config) (guard *runtime.Guard, closeGuard func() error, err error) {
	return bunguard.New(ctx, db, cfg)
}

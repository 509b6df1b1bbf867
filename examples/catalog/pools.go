package main

import (
	"context"
	"errors"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// pools owns the server's three connection pools, which all connect to the same database.
//
// Handlers must use s.conn(ctx), never these fields: a statement that runs directly on a pool would
// survive a rollback, or block on its own request's locks.
type pools struct {
	// requests serves the handlers and the guard, which begins each mutation's transaction on it.
	requests *bun.DB
	// unlocked serves queries outside the request's transaction. It is a separate pool because
	// requests that hold one connection while waiting for another would deadlock.
	unlocked *bun.DB
	// probe serves /readyz, so that the check never queues behind requests.
	probe *bun.DB

	// closeGuard stops the guard, which must happen before requests is closed.
	closeGuard func() error
}

// openPools opens the pools, and a guard that stores its records in the same database. The caller
// must close the pools, which also closes the guard.
func openPools(ctx context.Context, file, dsn string, config runtime.Config) (*pools, *runtime.Guard, error) {
	db, err := openDatabase(ctx, file, dsn)
	if err != nil {
		return nil, nil, err
	}
	guard, closeGuard, err := sqlguard.New(ctx, db, config)
	if err != nil {
		db.Close()
		return nil, nil, err
	}

	unlocked, err := openDatabase(ctx, file, dsn)
	if err != nil {
		return nil, nil, errors.Join(err, closeGuard(), db.Close())
	}
	unlocked.SetMaxOpenConns(2)

	probe, err := openDatabase(ctx, file, dsn)
	if err != nil {
		return nil, nil, errors.Join(err, closeGuard(), db.Close(), unlocked.Close())
	}
	probe.SetMaxOpenConns(1)

	return &pools{requests: db, unlocked: unlocked, probe: probe, closeGuard: closeGuard}, guard, nil
}

// selectUnlocked begins a query outside the request's transaction.
func (p *pools) selectUnlocked() *bun.SelectQuery { return p.unlocked.NewSelect() }

// check returns an error if the database is unavailable or read-only, or its tables can't be read.
// It uses only dedicated connections.
func (p *pools) check(ctx context.Context) error {
	if _, err := p.probe.NewSelect().Table("namespaces", "tables", "views").Exists(ctx); err != nil {
		return err
	}
	return sqlstore.CheckMigrations(ctx, p.requests) // also fails if the database is read-only
}

// Close waits for running requests, and then closes the guard and all three pools.
func (p *pools) Close() error {
	return errors.Join(p.closeGuard(), p.requests.Close(), p.unlocked.Close(), p.probe.Close())
}

// conn takes a handler's context and returns the request's transaction, or the pool if the request
// doesn't modify the catalog. The guard commits the transaction if the handler succeeds.
func (s *server) conn(ctx context.Context) bun.IDB { return sqlstore.DB(ctx, s.pools.requests) }

package migration

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// lockPoll is the interval between attempts to acquire the migration lock.
const lockPoll = 100 * time.Millisecond

// lock acquires the migration lock, which is held until unlock is called or the process exits. It
// is a row lock in a separate transaction, because MySQL implicitly commits the migration's own
// transaction on every CREATE and ALTER. SQLite needs no lock, since a migration's transaction
// locks the whole database.
func (s *Set) lock(ctx context.Context, db *bun.DB, d *sqldialect.Dialect) (unlock func(), err error) {
	if d.ForUpdate == "" {
		return func() {}, nil
	}
	restorePool := func() {}
	if db.Stats().MaxOpenConnections == 1 {
		db.SetMaxOpenConns(2)
		restorePool = func() { db.SetMaxOpenConns(1) }
	}
	tick := time.NewTicker(lockPoll)
	defer tick.Stop()
	for {
		tx, err := s.tryLock(ctx, db)
		if err == nil {
			return func() {
				_ = tx.Rollback()
				restorePool()
			}, nil
		}
		if !errors.Is(err, sql.ErrNoRows) && !d.IsTransient(err) {
			restorePool()
			return nil, err
		}
		select {
		case <-ctx.Done():
			restorePool()
			return nil, ctx.Err()
		case <-tick.C:
		}
	}
}

// tryLock begins the transaction that holds the lock. It returns sql.ErrNoRows if another node
// already holds it.
func (s *Set) tryLock(ctx context.Context, db *bun.DB) (bun.Tx, error) {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return bun.Tx{}, err
	}
	var id int
	row := tx.QueryRowContext(ctx, "SELECT id FROM "+s.Prefix+"_migration_lock WHERE id = 1 LIMIT 1 FOR UPDATE SKIP LOCKED")
	if err := row.Scan(&id); err != nil {
		_ = tx.Rollback()
		return bun.Tx{}, err
	}
	return tx, nil
}

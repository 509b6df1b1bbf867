package migration

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/onceberg/onceberg/internal/sqldialect"
	"github.com/onceberg/onceberg/internal/sqlpool"
)

// checkWritable returns an error if the database accepts no changes.
func (s *Set) checkWritable(ctx context.Context, pool *sqlpool.Pool, probes *sql.DB) error {
	if pool.Dialect == sqldialect.SQLite && probes != nil {
		// If the database is locked, another connection is writing.
		if err := s.tryWrite(ctx, probes); err != nil && !pool.Dialect.IsTransient(err) {
			return fmt.Errorf("check whether the database accepts changes: %w", err)
		}
		return nil
	}
	if probes != nil {
		if closed, err := pool.Dialect.CloseIfReadOnly(ctx, probes); !closed {
			return err
		}
	}
	return pool.Dialect.CheckWritable(ctx, pool.DB.DB)
}

// tryWrite commits a transaction that needs free pages and leaves no row. SQLite reports a full or
// read-only disk only to a write.
func (s *Set) tryWrite(ctx context.Context, db *sql.DB) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, fmt.Sprintf(
		"INSERT INTO %[1]s (id, name, group_id) VALUES (-1, hex(zeroblob(16384)), 0); DELETE FROM %[1]s WHERE id = -1", s.stateTable()))
	if err != nil {
		_ = tx.Rollback()
		return err
	}
	return tx.Commit()
}

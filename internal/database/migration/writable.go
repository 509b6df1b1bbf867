package migration

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// checkWritable returns an error if the database can't accept writes.
func (s *Set) checkWritable(ctx context.Context, pool *sqlpool.Pool, probes *sql.DB) error {
	if pool.Dialect == sqldialect.SQLite && probes != nil {
		// A locked database just means that another connection is writing.
		if err := s.tryWrite(ctx, pool); err != nil && !pool.Dialect.IsTransient(err) {
			return fmt.Errorf("check whether the database is writable: %w", err)
		}
		return nil
	}
	if err := pool.CheckStandby(ctx); err != nil {
		return err
	}
	if probes != nil {
		if closed, err := pool.Dialect.CloseIfReadOnly(ctx, probes); !closed {
			return err
		}
	}
	return pool.Dialect.CheckWritable(ctx, pool.DB.DB)
}

// minProbeInterval is how long tryWrite skips its write after a success. Anyone can request a
// readiness check, and could otherwise keep the write lock busy.
const minProbeInterval = 100 * time.Millisecond

// tryWrite inserts a large row and rolls it back, because SQLite reports a full or read-only disk
// only on a write. The probe connection has almost no page cache, so the row spills to the file.
// Replication tools upload only commits, so they never see it.
func (s *Set) tryWrite(ctx context.Context, pool *sqlpool.Pool) error {
	conn, err := pool.Probes.Conn(ctx) // waits for concurrent checks
	if err != nil {
		return err
	}
	defer conn.Close()
	if last := pool.LastProbe.Load(); last != nil && time.Since(*last) < minProbeInterval {
		return nil
	}
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, "INSERT INTO "+s.stateTable()+" (id, name, group_id) VALUES (-1, hex(zeroblob(16384)), 0)")
	_ = tx.Rollback() // after a full disk, SQLite has already rolled back
	if err == nil {
		pool.LastProbe.Store(new(time.Now()))
	}
	return err
}

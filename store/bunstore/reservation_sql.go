package bunstore

import (
	"context"
	"database/sql/driver"
	"fmt"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/sqldialect"
)

// sessionPrefix and the ID of a database session are the audit_info of a reservation of Transact.
const sessionPrefix = "transaction of session "

// reservationStatements are the statements of Transact that differ between the databases.
type reservationStatements struct{ insert, heartbeat, takeOver, finalize *statement }

var statementsByDialect = map[*sqldialect.Dialect]*reservationStatements{
	sqldialect.Postgres: postgresStatements(),
	sqldialect.MySQL: newReservationStatements(`CONCAT('`+sessionPrefix+`', CONNECTION_ID())`,
		`ON DUPLICATE KEY UPDATE owner = IF(LAST_INSERT_ID(1), owner, owner)`, expiry),
	sqldialect.SQLite: newReservationStatements(`'`+sessionPrefix+`0'`, `ON CONFLICT DO NOTHING`, expiry),
}

func newReservationStatements(session, onConflict, finalExpiry string) *reservationStatements {
	renew := `lease_expires_at = ?now + ?lease, audit_info = ` + session
	return &reservationStatements{
		insert: &statement{text: `INSERT INTO ` + table + ` (idempotency_key, operation_binding, principal_hash,
			request_hash, owner, attempt, lease_expires_at, audit_info, created_at, expires_at)
			VALUES (?key, ?operation, ?principal, ?request, ?owner, 0, ?now + ?lease, ` + session + `, ?now, ?now + ?retain) ` + onConflict},
		heartbeat: &statement{text: `UPDATE ` + table + ` SET ` + renew + `, created_at = ?now, expires_at = ?now + ?retain
			WHERE ` + ownReservation},
		takeOver: &statement{text: `UPDATE ` + table + ` SET ` + renew + `, owner = ?new_owner, expires_at = ` + expiry + `
			WHERE lease_expires_at = ?old_lease_end AND ` + ownReservation},
		finalize: &statement{text: `UPDATE ` + table + ` SET attempt = attempt + 1, audit_info = ?audit, ` + setOutcome + `, expires_at = ` + finalExpiry + `
			WHERE ` + ownReservation},
	}
}

func postgresStatements() *reservationStatements {
	// A reservation need not wait for the disk: a crash that loses it also ends its transaction.
	const withoutSync = ` RETURNING set_config('synchronous_commit', 'off', true)`
	// If the expiry of the reservation is almost right, it stays, and PostgreSQL changes no index.
	const finalExpiry = `CASE WHEN (` + expiry + `) - expires_at BETWEEN 0 AND LEAST(?retain / 1000, 1000) THEN expires_at ELSE ` + expiry + ` END`
	st := newReservationStatements(`'`+sessionPrefix+`' || pg_backend_pid()`, `ON CONFLICT DO NOTHING`, finalExpiry)
	st.insert.text += withoutSync
	st.heartbeat.text += withoutSync
	// If the node freezes before its COMMIT, the server unlocks the record.
	st.finalize.text += ` RETURNING set_config('idle_in_transaction_session_timeout', '10s', true)`
	return st
}

var (
	countRows        = &statement{text: `SELECT count(*) FROM ` + table + ` WHERE idempotency_key = ?key`}
	deleteExpiredRow = &statement{text: `DELETE FROM ` + table + ` WHERE idempotency_key = ?key AND expires_at <= ?now`}
	// touchRow makes a harmless change to a reservation.
	touchRow = &statement{text: `UPDATE ` + table + ` SET expires_at = expires_at + 1 WHERE ` + ownReservation}
	// restoreRow gives a reservation back to the lost attempt.
	restoreRow = &statement{text: `UPDATE ` + table + ` SET owner = ?new_owner, lease_expires_at = ?now, audit_info = ?audit
		WHERE ` + ownReservation}
)

// change runs a statement and reports whether it has changed a row.
func (s *Store) change(ctx context.Context, conn bun.IConn, st *statement, a *arguments) (bool, error) {
	n, err := rowsAffected(s.newQuery(st, a).Conn(conn).Exec(ctx))
	return n > 0, err
}

// insertReservation inserts a reservation or a heartbeat. It returns false if the key has a row.
func (s *Store) insertReservation(ctx context.Context, a *arguments) (inserted bool, err error) {
	switch s.dialect {
	case sqldialect.MySQL:
		id, err := lastInsertID(s.newQuery(s.statements.insert, a).Conn(s.base).Exec(ctx))
		return err == nil && id != mysqlHeld, err
	case sqldialect.SQLite:
		// A duplicate must not wait for the write lock, which the first attempt may hold.
		var rows int
		if err := s.newQuery(countRows, a).Scan(sqldialect.MarkRead(ctx), &rows); err != nil || rows > 0 {
			return false, err
		}
		return s.insertWithoutSync(ctx, a)
	}
	return s.change(ctx, s.base, s.statements.insert, a)
}

// insertWithoutSync inserts a reservation into SQLite without waiting for the disk. That is safe
// only in WAL mode.
func (s *Store) insertWithoutSync(ctx context.Context, a *arguments) (bool, error) {
	conn, err := s.base.Conn(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	ctx = context.WithoutCancel(ctx) // the setting must be restored; the busy timeout limits the wait
	const normal = 1
	var journal string
	var level int
	if err := conn.Conn.QueryRowContext(ctx, "PRAGMA journal_mode").Scan(&journal); err != nil {
		return false, err
	}
	if err := conn.Conn.QueryRowContext(ctx, "PRAGMA synchronous").Scan(&level); err != nil {
		return false, err
	}
	if journal == "wal" && level > normal {
		defer func() {
			if _, err := conn.Conn.ExecContext(ctx, fmt.Sprint("PRAGMA synchronous = ", level)); err != nil {
				_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // the pool then closes it
			}
		}()
		if _, err := conn.Conn.ExecContext(ctx, fmt.Sprint("PRAGMA synchronous = ", normal)); err != nil {
			return false, err
		}
	}
	return s.change(ctx, conn, s.statements.insert, a)
}

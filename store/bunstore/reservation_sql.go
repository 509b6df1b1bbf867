package bunstore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// reservationStatements are the statements that differ between the databases.
type reservationStatements struct{ find, insert, release, heartbeat, finalize, barrier string }

var statementsByDialect = map[*sqldialect.Dialect]*reservationStatements{
	sqldialect.Postgres: postgresStatements(),
	sqldialect.MySQL: {
		find:      findSQL("TRUE"),
		insert:    insertReservationRow + ` ON DUPLICATE KEY UPDATE owner = IF(LAST_INSERT_ID(1), owner, owner)`,
		release:   releaseRow,
		heartbeat: insertReservationRow + ` ON DUPLICATE KEY UPDATE ` + renewHeartbeat,
		finalize:  finalizeSQL(expiry),
		barrier:   insertReservationRow + ` ON DUPLICATE KEY UPDATE ` + renewHeartbeat,
	},
	sqldialect.SQLite: {
		find:      findSQL("FALSE"),
		insert:    insertReservationRow + ` ON CONFLICT DO NOTHING`,
		release:   releaseRow,
		heartbeat: upsertHeartbeat,
		finalize:  finalizeSQL(keptExpiry),
	},
}

func postgresStatements() *reservationStatements {
	// A reservation need not wait for the disk or a standby: if it is lost, its attempt cannot commit.
	const withoutSync = ` RETURNING set_config('synchronous_commit', 'off', true)`
	const hasStandby = `current_setting('synchronous_standby_names') <> ''`
	// If the node freezes before its COMMIT, the server unlocks the record.
	const limitIdleTime = ` AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''`
	return &reservationStatements{
		find:      findSQL(hasStandby),
		insert:    insertReservationRow + ` ON CONFLICT DO NOTHING` + withoutSync,
		release:   releaseRow + withoutSync,
		heartbeat: upsertHeartbeat + withoutSync,
		finalize:  finalizeSQL(keptExpiry) + limitIdleTime,
		barrier: insertInto + ` SELECT ` + reservationValues + ` WHERE ` + hasStandby + `
			ON CONFLICT (idempotency_key) DO UPDATE SET ` + renewHeartbeat,
	}
}

func findSQL(mayBeLost string) string {
	return `SELECT idempotency_key, operation_binding, principal_hash, request_hash, owner,
		attempt, lease_expires_at, http_status, response_headers, response_encoding, response_summary,
		audit_info, created_at, finalized_at, expires_at, ?now, ` + mayBeLost + `
		FROM ` + table + ` WHERE idempotency_key = ?key`
}

func finalizeSQL(expiresAt string) string {
	return `UPDATE ` + table + ` SET attempt = attempt + 1, audit_info = ?audit, ` + setOutcome + `, expires_at = ` + expiresAt + `
		WHERE audit_info = ?marker AND ` + ownReservation
}

const (
	// keptExpiry keeps the expiry of the reservation if it is almost right, so that no index changes.
	keptExpiry = `CASE WHEN (` + expiry + `) - expires_at BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
		THEN expires_at ELSE ` + expiry + ` END`

	insertInto = `INSERT INTO ` + table + ` (idempotency_key, operation_binding, principal_hash, request_hash,
		owner, attempt, lease_expires_at, audit_info, created_at, expires_at)`
	reservationValues    = `?key, ?operation, ?principal, ?request, ?owner, 0, ?now + ?lease, ?marker, ?now, ?now + ?retain`
	insertReservationRow = insertInto + ` VALUES (` + reservationValues + `)`

	renewHeartbeat  = `lease_expires_at = ?now + ?lease, audit_info = ?marker, expires_at = ?now + ?retain`
	upsertHeartbeat = insertReservationRow + ` ON CONFLICT (idempotency_key) DO UPDATE SET ` + renewHeartbeat

	takeOverRow = `UPDATE ` + table + ` SET lease_expires_at = ?now + ?lease, audit_info = ?marker, owner = ?new_owner,
		expires_at = ` + expiry + ` WHERE lease_expires_at = ?old_lease_end AND ` + ownReservation
	deleteExpiredRow = `DELETE FROM ` + table + ` WHERE idempotency_key = ?key AND expires_at <= ?now`
	// markRow replaces the marker of a reservation.
	markRow = `UPDATE ` + table + ` SET audit_info = ?marker WHERE ` + ownReservation
	// restoreRow gives a reservation back to the lost attempt.
	restoreRow = `UPDATE ` + table + ` SET owner = ?new_owner, lease_expires_at = ?now, audit_info = ?audit
		WHERE ` + ownReservation
)

var errKeyHasRow = errors.New("the key has a row")

// insertReservation inserts a reservation. It returns false if the key has a row.
func (s *Store) insertReservation(ctx context.Context, a *arguments) (inserted bool, err error) {
	insert := s.bind(s.statements.insert, a)
	switch s.dialect {
	case sqldialect.MySQL:
		id, err := lastInsertID(s.pool.Exec(ctx, s.writer, insert))
		return err == nil && id != mysqlHeld, err
	case sqldialect.SQLite:
		// A duplicate must not wait for the write lock, which the first attempt may hold.
		found, err := s.pool.QueryRow(ctx, s.pool.Reader(), sqlpool.Statement{Text: findOwner, Args: insert.Args}, new(string))
		if found || err != nil {
			return false, err
		}
		err = s.pool.CommitWithoutSync(ctx, sqlpool.Change{Statement: insert, ErrNoRow: errKeyHasRow})
		if errors.Is(err, errKeyHasRow) {
			return false, nil
		}
		return err == nil, err
	}
	return s.pool.Change(ctx, s.writer, insert)
}

// lockSQLite takes the write lock, which the BEGIN of a caller's pool may not do. Otherwise a
// transaction that has read could not write after a heartbeat on another connection.
func (s *Store) lockSQLite(ctx context.Context, tx *sql.Tx) error {
	if s.dialect != sqldialect.SQLite || s.writer.Stats().MaxOpenConnections == 1 {
		return nil
	}
	_, err := s.change(ctx, tx, markRow, &arguments{})
	return err
}

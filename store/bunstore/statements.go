package bunstore

import (
	"strings"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// The folder sql shows these statements as each database gets them. After a change, update its files:
//
//	go test ./store/bunstore -run TestSQLFiles -update
//
// The statements have arguments such as ?key, and these placeholders for SQL; see session.go:
//
//	?table    the table, with its schema
//	?now      the time of the database
//	?by_key   the condition that selects the row of ?key
//	?checked  TRUE, or an error if a setting of the session would lose the change
//	?durably  ends a change that must survive a crash
//	?quickly  ends a change that need not wait for the disk or a standby
//	?lookup   the FROM and WHERE clauses that read the row of ?key
//
// Only MySQL has these two:
//
//	?stopped_clock  a condition that is true if the session has stopped its clock
//	?clean_read     TRUE, or an error if the session would read changes that are not committed

// nowSQL is the time of the database in milliseconds since 1970. It does not depend on the time
// zone of the session, and advances during a transaction.
var nowSQL = map[*sqldialect.Dialect]string{
	// extract would return a numeric, which is slower.
	sqldialect.Postgres: `CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)`,
	// UNIX_TIMESTAMP would depend on the time zone.
	sqldialect.MySQL:  `(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000)`,
	sqldialect.SQLite: `CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)`,
}

const (
	// expiry is the time at which a record expires. The retention starts at the time in the key if
	// that is later than the time of the database. Otherwise a record written while the database's
	// clock was behind would expire when the clock is corrected. If the time in the key is more
	// than a day ahead, it is wrong and is ignored.
	expiry = `CASE WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time ELSE ?now END + ?retain`
	// keptExpiry keeps the expiry of the reservation if it is almost right, so that no index changes.
	keptExpiry = `CASE WHEN (` + expiry + `) - r.expires_at BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
		THEN r.expires_at ELSE ` + expiry + ` END`

	// ownReservation selects the reservation that a token holds.
	ownReservation = `?by_key AND owner = ?owner AND http_status IS NULL`

	insertInto = `INSERT INTO ?table (idempotency_key, operation_binding, principal_hash, request_hash,
		owner, attempt, lease_expires_at, audit_info, created_at, expires_at)`
	insertValues = `?key, ?operation, ?principal, ?request, ?owner, CASE WHEN ?checked THEN ?attempt END, ?now + ?lease, ?audit, ?now, `
	// insertRow inserts a reservation of Reserve. insertShortRow inserts one of Transact, or a heartbeat.
	insertRow      = insertInto + ` VALUES (` + insertValues + expiry + `)`
	insertShortRow = insertInto + ` VALUES (` + insertValues + `?now + ?retain)`
	renewHeartbeat = `lease_expires_at = ?now + ?lease, audit_info = ?audit, expires_at = ?now + ?retain`

	findOwner = `SELECT owner FROM ?table WHERE ?by_key`

	// takeOverRow gives an expired reservation to another attempt, unless its lease was renewed since it was read.
	takeOverRow = `UPDATE ?table SET operation_binding = ?operation, attempt = attempt + ?attempt, lease_expires_at = ?now + ?lease,
		audit_info = ?audit, owner = ?new_owner, expires_at = ` + expiry +
		` WHERE lease_expires_at = ?old_lease_end AND ` + ownReservation + `?durably`
	// restoreRow gives a reservation back to the lost attempt.
	restoreRow = `UPDATE ?table SET owner = ?new_owner, lease_expires_at = ?now, audit_info = ?audit WHERE ` + ownReservation + `?durably`
	// markTwoPhase notes that an attempt can be applied without its record. The new lease makes a takeOverRow fail
	// whose caller has read the row earlier.
	markTwoPhase = `UPDATE ?table SET attempt = attempt + 1, lease_expires_at = lease_expires_at + 1 WHERE ` + ownReservation + `?durably`
	// markRow replaces the marker of a reservation.
	markRow = `UPDATE ?table SET audit_info = ?audit WHERE ` + ownReservation + `?durably`
	// renewRow extends the retention by the same time as the lease, and never shortens it.
	// MySQL assigns from left to right, and expires_at needs the old lease.
	renewRow = `UPDATE ?table SET
		expires_at = expires_at + CASE WHEN ?now + ?lease > lease_expires_at
			THEN ?now + ?lease - lease_expires_at ELSE 0 END,
		lease_expires_at = ?now + ?lease
		WHERE ` + ownReservation + `?durably`

	releaseRow       = `DELETE FROM ?table WHERE ` + ownReservation
	deleteExpiredRow = `DELETE FROM ?table WHERE ?by_key AND expires_at <= ?now?quickly`
	// deleteLostRow deletes the reservation of another call of Transact, unless markTwoPhase has changed it since it was read.
	deleteLostRow = releaseRow + ` AND attempt = 0?quickly`

	// purgeable selects the records that may be deleted. A running lease protects its record
	// even if expires_at was edited. PostgreSQL searches the index only if the clock is in a subquery.
	purgeable        = `expires_at <= (SELECT ?now) AND (http_status IS NOT NULL OR lease_expires_at <= ?now) AND ?checked`
	purgeableKeysSQL = `SELECT idempotency_key FROM ?table WHERE ` + purgeable + ` ORDER BY expires_at LIMIT ?limit`
	purgeSQL         = `DELETE FROM ?table WHERE idempotency_key IN (?keys) AND ` + purgeable + `?quickly`

	// setOutcome makes a reservation final. setOutcomeOfTransact also replaces its marker.
	setOutcome = `http_status = ?status, response_headers = ?header, response_encoding = ?encoding,
		response_summary = ?payload, lease_expires_at = NULL, finalized_at = ?now, expires_at = `
	setOutcomeOfTransact = `attempt = r.attempt + 1, audit_info = ?audit, ` + setOutcome
	isOwn                = `r.owner = ?owner AND r.http_status IS NULL`
	hasMarker            = isOwn + ` AND r.audit_info = ?marker`
)

// statements are the statements that differ between the databases.
type statements struct {
	find string
	// reserve and begin insert the reservations of Reserve and Transact, unless the key has a row.
	reserve, begin string
	// finalize stores the outcome of Reserve, and reject a rejection of Transact. commit stores the outcome
	// in the transaction of the mutation.
	finalize, reject, commit string
	heartbeat                string
	// barrier and confirm are empty if the database shows only durable changes; see durable.go.
	barrier, confirm string
	// neighbours finds the final records next to a key, which confirm covers too. Only MySQL needs it.
	neighbours string
}

var statementsByDialect = map[*sqldialect.Dialect]*statements{
	sqldialect.Postgres: postgresStatements(),
	sqldialect.MySQL: {
		find:      findSQL("?clean_read, 0, 0"),
		reserve:   insertRow + `?durably`,
		begin:     insertShortRow,
		finalize:  updateSQL(setOutcome+expiry, isOwn) + ` AND ?checked?durably`,
		reject:    updateSQL(setOutcomeOfTransact+expiry, hasMarker) + ` AND ?checked?durably`,
		commit:    updateSQL(setOutcomeOfTransact+expiry, hasMarker) + ` AND ` + failIf + `?stopped_clock`,
		heartbeat: insertShortRow + ` ON DUPLICATE KEY UPDATE ` + renewHeartbeat,
		barrier:   insertShortRow + ` ON DUPLICATE KEY UPDATE ` + renewHeartbeat,
		// The column attempt has no meaning in a final record.
		confirm: `UPDATE ?table SET attempt = attempt % 1000000 + 1 WHERE ?by_key AND owner = ?owner AND http_status IS NOT NULL`,
		neighbours: `(SELECT idempotency_key, owner, finalized_at FROM ?table WHERE idempotency_key < ?key AND ?clean_read
			ORDER BY idempotency_key DESC LIMIT ?limit)
			UNION ALL (SELECT idempotency_key, owner, finalized_at FROM ?table WHERE idempotency_key >= ?key AND ?clean_read
			ORDER BY idempotency_key LIMIT ?limit) LIMIT 1000`,
	},
	sqldialect.SQLite: {
		find:      findSQL("FALSE, 0, 0"),
		reserve:   insertRow + ` ON CONFLICT DO NOTHING`,
		begin:     insertShortRow + ` ON CONFLICT DO NOTHING`,
		finalize:  updateSQL(setOutcome+expiry, isOwn),
		reject:    updateSQL(setOutcomeOfTransact+keptExpiry, hasMarker),
		commit:    updateSQL(setOutcomeOfTransact+keptExpiry, hasMarker),
		heartbeat: insertShortRow + ` ON CONFLICT (idempotency_key) DO UPDATE SET ` + renewHeartbeat,
	},
}

// findSQL returns the query for a row. durability has the values of the last three fields of row.
func findSQL(durability string) string {
	return `SELECT idempotency_key, operation_binding, principal_hash, request_hash, owner,
		attempt, lease_expires_at, http_status, response_headers, response_encoding, response_summary,
		audit_info, created_at, finalized_at, expires_at, ?now, ` + durability + ` ?lookup LIMIT 1`
}

func updateSQL(assignments, condition string) string {
	return `UPDATE ?table AS r SET ` + assignments + ` WHERE r.idempotency_key = ?key AND ` + condition
}

const (
	// raiseSync makes the commit of PostgreSQL wait for the disk and the standby, if it would wait for neither.
	raiseSync = `CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`
	// failIfInserted must be in the RETURNING clause of upsertSQL.
	failIfInserted = `1 / length(owner)`
)

// upsertSQL is updateSQL for the frequent statements of PostgreSQL. An UPDATE that was planned while the table was
// empty would scan all rows, but ON CONFLICT always uses the index. If the key has no row, the statement inserts one
// without an owner. failIfInserted then divides by zero, which undoes the statement.
func upsertSQL(assignments, condition string) string {
	assignments = strings.ReplaceAll(assignments, "?now", "EXCLUDED.created_at") // each use of the clock is slow to plan
	return `INSERT INTO ?table AS r (idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt,
		audit_info, created_at, expires_at) VALUES (?key, '', '', '', '', 0, '', ?now, 0)
		ON CONFLICT (idempotency_key) DO UPDATE SET ` + assignments + ` WHERE ` + condition
}

func postgresStatements() *statements {
	const (
		hasStandby = `current_setting('synchronous_standby_names') <> ''`
		// All transactions with a lower ID have ended.
		horizon = `txid_snapshot_xmin(txid_current_snapshot())`
		// The drivers cannot read the other format of bytea.
		hexOutput = `set_config('bytea_output', 'hex', true) <> ''`
		// If the node freezes before its COMMIT, the server unlocks the record.
		limitIdleTime = ` AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''`
		upsert        = ` ON CONFLICT (idempotency_key) DO UPDATE SET `
	)
	return &statements{
		find:    findSQL(hexOutput + ` AND ` + hasStandby + `, CAST(CAST(xmin AS TEXT) AS BIGINT), ` + horizon),
		reserve: insertRow + ` ON CONFLICT DO NOTHING?durably`,
		// If a reservation of Transact is lost, its attempt cannot commit.
		begin:     insertShortRow + ` ON CONFLICT DO NOTHING?quickly`,
		finalize:  upsertSQL(setOutcome+expiry, isOwn) + `?durably, ` + failIfInserted,
		reject:    upsertSQL(setOutcomeOfTransact+keptExpiry, hasMarker) + `?durably, ` + failIfInserted,
		commit:    upsertSQL(setOutcomeOfTransact+keptExpiry, hasMarker) + limitIdleTime,
		heartbeat: insertShortRow + upsert + renewHeartbeat + `?quickly`,
		barrier:   insertInto + ` SELECT ` + insertValues + `?now WHERE ` + hasStandby + upsert + renewHeartbeat + `?durably`,
		// The lock is written to the log, but leaves the row as it is. After a failover, the horizon can be lower.
		confirm: `SELECT ` + raiseSync + ` FROM ?table WHERE ?by_key AND owner = ?owner AND http_status IS NOT NULL
			AND ` + horizon + ` >= ?horizon FOR SHARE`,
	}
}

package bunstore

import (
	"strings"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// Each dialect spells out its statements in its own file, such as statements_postgres.go. The sql
// directory shows them as the database receives them. After a change, update it:
//
//	go test ./store/bunstore -run TestSQLFiles -update
//
// The statements have arguments such as ?key, and these placeholders for SQL; see session.go:
//
//	?table    the table, with its schema
//	?now      the database's current time
//	?by_key   the condition that selects the row of ?key
//	?checked  TRUE, or an error if a session setting would lose the change
//	?durably  ends a change that must survive a crash
//	?quickly  ends a change that need not wait for the disk or a standby
//	?lookup   the FROM and WHERE clauses that read the row of ?key
//
// compact expands ?expiry, and on PostgreSQL ?upsert_expiry; see expiry.
//
// Only MySQL has these two:
//
//	?stopped_clock  a condition that is true if the session's clock is frozen
//	?clean_read     TRUE, or an error if the session would read uncommitted changes

// nowSQL is the database's current time in Unix milliseconds. It is independent of the session's
// time zone, and advances during a transaction.
var nowSQL = map[*sqldialect.Dialect]string{
	// extract would return a numeric, which is slower.
	sqldialect.Postgres: `CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)`,
	// UNIX_TIMESTAMP would depend on the time zone.
	sqldialect.MySQL:  `(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000)`,
	sqldialect.SQLite: `CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)`,
}

// statements holds the SQL of one dialect.
type statements struct {
	// reserve and begin insert the reservation for Reserve and Transact, unless the key has a row.
	reserve, begin string
	// finalize stores the outcome in two-phase mode.
	finalize string
	// commit stores the outcome in the mutation's transaction, and reject stores a rejection after
	// its rollback. Both replace the reservation's marker with the audit information.
	commit, reject string
	// heartbeat inserts or renews the row that lists a node's running attempts.
	heartbeat string
	// find reads the row of a key.
	find string
	// barrier and confirm are empty if the database exposes only durable changes; see durable.go.
	barrier, confirm string
	// neighbours finds the finalized records around a key, which confirm also covers. Only MySQL
	// needs it.
	neighbours string
}

var statementsByDialect = map[*sqldialect.Dialect]*statements{
	sqldialect.Postgres: postgresStatements,
	sqldialect.MySQL:    mysqlStatements,
	sqldialect.SQLite:   sqliteStatements,
}

// expiry is the end of a record's retention. That starts at the key's timestamp if the database
// clock is behind it. Otherwise, correcting the clock would expire the record. A timestamp more than
// a day ahead is wrong, and is ignored.
const expiry = `CASE WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time ELSE ?now END + ?retain`

// All dialects share the statements that renew and release a reservation, and those that recover
// from lost attempts.
var (
	// renewRow sets the lease of a reservation.
	renewRow = compact(`
		UPDATE ?table SET
			-- Extend the retention by as much as the lease, and never shorten it.
			expires_at = expires_at + CASE
				WHEN ?now + ?lease > lease_expires_at THEN ?now + ?lease - lease_expires_at
				ELSE 0
			END,
			-- Must come last: MySQL assigns left to right, and expires_at needs the old lease.
			lease_expires_at = ?now + ?lease
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// releaseRow deletes the reservation of Reserve.
	releaseRow = compact(`
		DELETE FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// releaseAfterRollback deletes the reservation of Transact.
	releaseAfterRollback = compact(`
		DELETE FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		-- If a crash brings the row back, its missing heartbeats free the key.
		?quickly`)

	// takeOverRow transfers a reservation whose lease has expired to another attempt.
	takeOverRow = compact(`
		UPDATE ?table SET
			operation_binding = ?operation,
			attempt = attempt + ?attempt,
			lease_expires_at = ?now + ?lease,
			audit_info = ?audit,
			owner = ?new_owner,
			expires_at = ?expiry -- restarts the retention
		-- Leave the reservation alone if its lease was renewed since it was read.
		WHERE lease_expires_at = ?old_lease_end
			AND ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// restoreRow gives a reservation back to the lost attempt.
	restoreRow = compact(`
		UPDATE ?table SET owner = ?new_owner, lease_expires_at = ?now, audit_info = ?audit
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// markTwoPhase records that an attempt can be applied without its record.
	markTwoPhase = compact(`
		UPDATE ?table SET
			attempt = attempt + 1,
			-- Changing the lease defeats a takeOverRow whose caller has already read the row.
			lease_expires_at = lease_expires_at + 1
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// markRow replaces the marker of a reservation.
	markRow = compact(`
		UPDATE ?table SET audit_info = ?audit
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`)

	// deleteLostRow deletes the reservation of a lost Transact attempt.
	deleteLostRow = compact(`
		DELETE FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
			-- Keep the row if markTwoPhase has changed it since it was read.
			AND attempt = 0
		?quickly`)
)

const (
	findOwner        = `SELECT owner FROM ?table WHERE ?by_key`
	deleteExpiredRow = `DELETE FROM ?table WHERE ?by_key AND expires_at <= ?now?quickly`

	// purgeable selects the records that may be deleted. An active lease protects its record even
	// if expires_at was edited. PostgreSQL uses the index only if the clock is in a subquery.
	purgeable        = `expires_at <= (SELECT ?now) AND (http_status IS NOT NULL OR lease_expires_at <= ?now) AND ?checked`
	purgeableKeysSQL = `SELECT idempotency_key FROM ?table WHERE ` + purgeable + ` ORDER BY expires_at LIMIT ?limit`
	purgeSQL         = `DELETE FROM ?table WHERE idempotency_key IN (?keys) AND ` + purgeable + `?quickly`
)

// findSQL returns the query for a row. durability selects the last three fields of row.
func findSQL(durability string) string {
	return compact(`
		SELECT idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt, lease_expires_at, http_status, response_headers, response_encoding, response_summary,
			audit_info, created_at, finalized_at, expires_at, ?now, ` + durability + `
		?lookup LIMIT 1`)
}

// compact strips the comments and layout from a statement at startup, so that requests don't pay
// for them. It doesn't parse SQL, so string literals must not contain "--" or whitespace. Schema
// names and arguments are substituted later, and can contain anything.
func compact(text string) string {
	var words []string
	for line := range strings.Lines(text) {
		code, _, _ := strings.Cut(line, "--")
		words = append(words, strings.Fields(code)...)
	}
	return extraSpaces.Replace(expiries.Replace(strings.Join(words, " ")))
}

// expiries expands ?expiry. An upsert reads the clock only once, as EXCLUDED.created_at.
var expiries = strings.NewReplacer("?expiry", expiry, "?upsert_expiry", strings.ReplaceAll(expiry, "?now", "EXCLUDED.created_at"))

// extraSpaces removes the spaces that line breaks leave inside parentheses, and before the
// placeholders that are either empty or start with a space.
var extraSpaces = strings.NewReplacer("( ", "(", " )", ")", " ?durably", "?durably", " ?quickly", "?quickly")

package bunstore

import (
	"context"
	"database/sql"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/keytime"
	"github.com/onceberg/onceberg/store"
)

// nowSQL is the time of the database in milliseconds since 1970. It does not depend on the time
// zone of the session, and advances during a transaction.
var nowSQL = map[*sqldialect.Dialect]string{
	// extract would return a numeric, which is slower.
	sqldialect.Postgres: `CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)`,
	// UNIX_TIMESTAMP would depend on the time zone.
	sqldialect.MySQL:  `(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000)`,
	sqldialect.SQLite: `CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)`,
}

// arguments are the named arguments of the statements. A nil pointer is NULL. Times are in
// milliseconds, durations start at the time of the database.
type arguments struct {
	Key             string
	KeyTime         int64 // see keyTime
	Operation       string
	Principal       string
	Request         string
	Owner           string
	NewOwner        string
	OldLeaseEnd     int64
	Lease           *int64 // nil for a final record
	Status          *int64 // nil for a reservation
	Header          *string
	Encoding        *string
	Payload         []byte
	Audit           string
	Marker          string // see reservation.marker
	Finalized       *int64 // 0 for a final record, nil for a reservation
	Retain          int64
	KeepReservation bool // do not replace a reservation, even if its lease has expired
}

// setOutcome sets the arguments for a final record.
func (a *arguments) setOutcome(outcome store.Outcome, retain time.Duration) error {
	if err := outcome.Validate(); err != nil {
		return err
	}
	header, err := encodeHeader(outcome.Header)
	if err != nil {
		return err
	}
	status, encoding, now := int64(outcome.Status), string(outcome.Kind), int64(0)
	a.Status, a.Header, a.Encoding, a.Finalized = &status, &header, &encoding, &now
	if a.Payload = outcome.Payload; a.Payload == nil {
		a.Payload = []byte{} // an empty payload is not NULL
	}
	a.Retain = retain.Milliseconds()
	return nil
}

// reservationRow returns the arguments that put a reservation into the table. The reservation
// expires no earlier than its lease, so that a short retention cannot end a running attempt.
func reservationRow(claim store.Claim) *arguments {
	lease := claim.Lease.Milliseconds()
	return &arguments{
		Key:       claim.Key,
		KeyTime:   keyTime(claim.Key),
		Operation: replaceInvalidText(claim.Binding.Operation),
		Principal: claim.Binding.Principal.String(),
		Request:   claim.Binding.Request.String(),
		Owner:     string(claim.Token),
		Audit:     replaceInvalidText(claim.Audit),
		Lease:     &lease,
		Retain:    max(claim.Retain.Milliseconds(), lease),

		KeepReservation: claim.NoTakeover,
	}
}

// replaceInvalidText replaces the bytes that some databases refuse in text. Names in request paths
// can contain any byte.
func replaceInvalidText(s string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(s, "\x00", "\ufffd"), "\ufffd")
}

// keyTime returns the time in a version 7 key, in milliseconds since 1970. It returns 0 for other
// keys.
func keyTime(key string) int64 {
	created, ok := keytime.Of(key)
	if !ok {
		return 0
	}
	return created.UnixMilli()
}

const (
	// expiry is the time at which a record expires. The retention starts at the time in the key if
	// that is later than the time of the database. Otherwise a record written while the database's
	// clock was behind would expire when the clock is corrected. If the time in the key is more
	// than a day ahead, it is wrong and is ignored.
	expiry = `CASE WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time ELSE ?now END + ?retain`

	// setOutcome makes a reservation final.
	setOutcome = `http_status = ?status, response_headers = ?header, response_encoding = ?encoding,
		response_summary = ?payload, lease_expires_at = NULL, finalized_at = ?now`

	// purgeable selects the records that may be deleted. A running lease protects its record
	// even if expires_at was edited. PostgreSQL searches the index only if the clock is in a subquery.
	purgeable = `expires_at <= (SELECT ?now) AND (http_status IS NOT NULL OR lease_expires_at <= ?now)`

	purgeableKeysSQL = `SELECT idempotency_key FROM ` + table + ` WHERE ` + purgeable + ` ORDER BY expires_at LIMIT ?limit`
	purgeSQL         = `DELETE FROM ` + table + ` WHERE idempotency_key IN (?) AND ` + purgeable

	// ownReservation selects the reservation that a token holds.
	ownReservation = `idempotency_key = ?key AND owner = ?owner AND http_status IS NULL`
)

// bind returns a statement with its arguments.
func (s *Store) bind(text string, a *arguments) sqlpool.Statement {
	return sqlpool.Statement{Text: s.withClock(text), Args: sqlpool.Args{
		"key": a.Key, "key_time": a.KeyTime, "operation": a.Operation, "principal": a.Principal, "request": a.Request,
		"owner": a.Owner, "new_owner": a.NewOwner, "old_lease_end": a.OldLeaseEnd, "lease": a.Lease, "status": a.Status,
		"header": a.Header, "encoding": a.Encoding, "payload": a.Payload, "audit": a.Audit, "marker": a.Marker,
		"finalized": a.Finalized, "retain": a.Retain, "keep_reservation": a.KeepReservation,
	}}
}

func (s *Store) withClock(text string) string { return strings.ReplaceAll(text, "?now", s.now) }

// change runs a statement and reports whether it has changed a row.
func (s *Store) change(ctx context.Context, conn sqlpool.Conn, text string, a *arguments) (bool, error) {
	return s.pool.Change(ctx, conn, s.bind(text, a))
}

const (
	finalizeRow = `UPDATE ` + table + ` SET ` + setOutcome + `, expires_at = ` + expiry + ` WHERE ` + ownReservation

	findOwner = `SELECT owner FROM ` + table + ` WHERE idempotency_key = ?key`

	releaseRow = `DELETE FROM ` + table + ` WHERE ` + ownReservation

	// renewRow extends the retention by the same time as the lease, and never shortens it.
	// MySQL assigns from left to right, and expires_at needs the old lease.
	renewRow = `UPDATE ` + table + ` SET
		expires_at = expires_at + CASE WHEN ?now + ?lease > lease_expires_at
			THEN ?now + ?lease - lease_expires_at ELSE 0 END,
		lease_expires_at = ?now + ?lease
		WHERE ` + ownReservation
)

const insertValues = ` (idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt,
	lease_expires_at, http_status, response_headers, response_encoding, response_summary, audit_info,
	created_at, finalized_at, expires_at)
	VALUES (?key, ?operation, ?principal, ?request, ?owner, 1,
	?now + ?lease, ?status, ?header, ?encoding, ?payload, ?audit,
	?now, ?now + ?finalized, ` + expiry + `)`

// assignColumns returns the SQL assignments for the columns of a record that is replaced. In the
// template, $ is the name of the column.
func assignColumns(template string) string {
	columns := []string{
		"operation_binding", "principal_hash", "request_hash", "lease_expires_at", "http_status",
		"response_headers", "response_encoding", "response_summary", "audit_info", "finalized_at", "expires_at",
	}
	for i, column := range columns {
		columns[i] = strings.ReplaceAll(template, "$", column)
	}
	return strings.Join(columns, ",\n\t")
}

// putRow inserts a row. It replaces an old row of the key if the record has expired, or if it is a
// reservation of the same request whose lease has expired. It returns the number of the attempt, or
// no row if the old row holds the key. EXCLUDED is the new row, so EXCLUDED.created_at is the
// current time.
var putRow = `INSERT INTO ` + table + ` AS r` + insertValues + `
	ON CONFLICT (idempotency_key) DO UPDATE SET
	owner = EXCLUDED.owner,
	attempt = CASE WHEN r.expires_at <= EXCLUDED.created_at THEN 1 ELSE r.attempt + 1 END,
	created_at = CASE WHEN r.expires_at <= EXCLUDED.created_at THEN EXCLUDED.created_at ELSE r.created_at END,
	` + assignColumns("$ = EXCLUDED.$") + `
	WHERE r.expires_at <= EXCLUDED.created_at
	OR (r.http_status IS NULL AND r.lease_expires_at <= EXCLUDED.created_at AND NOT ?keep_reservation
		AND r.principal_hash = EXCLUDED.principal_hash AND r.request_hash = EXCLUDED.request_hash)
	RETURNING attempt`

// MySQL has no RETURNING and no condition for ON DUPLICATE KEY UPDATE. Its statements return the
// result as insert ID: 0 for a new row, or these numbers.
const (
	mysqlHeld      = 1
	mysqlTakenOver = 3
)

// insertRowMySQL inserts a row if the key has no row.
var insertRowMySQL = `INSERT INTO ` + table + insertValues + `
	ON DUPLICATE KEY UPDATE owner = IF(LAST_INSERT_ID(1), owner, owner)`

// replaceRowMySQL does the same as putRow if the key has the row of another token. MySQL assigns
// from left to right. The first assignment changes the owner if the row is to be replaced. The
// others change their column only if the row has the new owner. expires_at is the last column,
// because the others need its old value.
var replaceRowMySQL = `INSERT INTO ` + table + insertValues + `
	ON DUPLICATE KEY UPDATE
	owner = CASE LAST_INSERT_ID(CASE
		WHEN expires_at <= VALUES(created_at) THEN 2
		WHEN http_status IS NULL AND lease_expires_at <= VALUES(created_at) AND NOT ?keep_reservation
			AND principal_hash = VALUES(principal_hash) AND request_hash = VALUES(request_hash) THEN 3
		ELSE 1 END) WHEN 1 THEN owner ELSE VALUES(owner) END,
	attempt = IF(owner <> VALUES(owner), attempt, IF(expires_at <= VALUES(created_at), 1, attempt + 1)),
	created_at = IF(owner = VALUES(owner) AND expires_at <= VALUES(created_at), VALUES(created_at), created_at),
	` + assignColumns("$ = IF(owner = VALUES(owner), VALUES($), $)")

// putResult is the result of putUnlessHeld.
type putResult int

const (
	held      putResult = iota // another record holds the key; nothing changed
	acquired                   // the row is in the table
	takenOver                  // the row replaced an expired reservation of the same request
)

// putUnlessHeld writes a row unless another record holds the key.
func (s *Store) putUnlessHeld(ctx context.Context, a *arguments) (putResult, error) {
	if s.dialect == sqldialect.MySQL {
		return s.putUnlessHeldMySQL(ctx, a)
	}
	var attempt int
	switch found, err := s.pool.QueryRow(ctx, s.writer, s.bind(putRow, a), &attempt); {
	case !found:
		return held, err
	case attempt > 1:
		return takenOver, nil
	}
	return acquired, nil
}

func (s *Store) putUnlessHeldMySQL(ctx context.Context, a *arguments) (putResult, error) {
	id, err := lastInsertID(s.pool.Exec(ctx, s.writer, s.bind(insertRowMySQL, a)))
	if err == nil && id == mysqlHeld {
		var owner string
		_, err = s.pool.QueryRow(ctx, s.writer, s.bind(findOwner, a), &owner)
		if err == nil && owner != a.Owner {
			id, err = lastInsertID(s.pool.Exec(ctx, s.writer, s.bind(replaceRowMySQL, a)))
		}
	}
	switch {
	case err != nil || id == mysqlHeld:
		return held, err
	case id == mysqlTakenOver:
		return takenOver, nil
	}
	return acquired, nil
}

func lastInsertID(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.LastInsertId()
}

// find returns the row of a key, expired or not. It returns nil if the key has no row.
func (s *Store) find(ctx context.Context, key string) (*row, error) {
	r := new(row)
	st := sqlpool.Statement{Text: s.withClock(s.statements.find), Args: sqlpool.Args{"key": key}}
	var payload sql.Null[[]byte]
	found, err := s.pool.QueryRow(ctx, s.pool.Reader(), st, &r.Key, &r.Operation, &r.Principal, &r.Request, &r.Owner,
		&r.Attempt, &r.LeaseExpiresAt, &r.Status, &r.Header, &r.Encoding, &payload,
		&r.Audit, &r.CreatedAt, &r.FinalizedAt, &r.ExpiresAt, &r.ReadAt, &r.MayBeLost)
	if !found {
		return nil, err
	}
	if r.Payload = payload.V; payload.Valid && payload.V == nil { // some drivers return nil for no bytes
		r.Payload = []byte{}
	}
	return r, nil
}

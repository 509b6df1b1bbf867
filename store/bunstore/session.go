package bunstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// The store shares database sessions with handlers, which may select a tenant by changing the role,
// search path or current database. It therefore reads its table's location and its own role once,
// and from then on doesn't rely on the session's current settings.

// session holds the SQL derived from those initial settings.
type session struct {
	placeholders []string // alternating names and SQL; see statements.go
	texts        sync.Map // original statement text -> text with placeholders expanded
	// enter switches to the store's role and search path for the rest of a PostgreSQL transaction.
	enter string
	// restore resets a MySQL session's clock and role, without ending its transaction.
	restore []string
	// allowWrites clears a read-only default that a handler left in the session. It doesn't
	// override an administrator's default.
	allowWrites []string
	// stoppedClock and cleanRead are the expansions of ?stopped_clock and ?clean_read.
	stoppedClock, cleanRead string
}

const (
	// readSession returns the table's schema as an identifier, the user, role and search path as
	// literals, and whether transactions default to read-only.
	readSession = `SELECT CAST(CAST(relnamespace AS regnamespace) AS TEXT), quote_literal(session_user),
		quote_literal(current_setting('role')), quote_literal(current_setting('search_path')),
		current_setting('default_transaction_read_only') = 'on' FROM pg_class WHERE oid = CAST('` + table + `' AS regclass)`
	// leaveSession restores the settings that session.enter replaced, because deferred triggers
	// need them at commit.
	leaveSession = `CASE WHEN session_user <> current_setting('onceberg.user')
		THEN set_config('session_authorization', current_setting('onceberg.user'), true) END,
		set_config('role', current_setting('onceberg.role'), true), set_config('search_path', current_setting('onceberg.path'), true)`
	// enterSession is the format string for session.enter. Under the handler's search path, a
	// function or operator defined by its tenant could run with the store's role.
	enterSession = `SELECT set_config('onceberg.user', session_user, true), set_config('onceberg.role', current_setting('role'), true),
		set_config('onceberg.path', current_setting('search_path'), true),
		CASE WHEN session_user <> %[1]s THEN set_config('session_authorization', %[1]s, true) END, set_config('role', %[2]s, true),
		set_config('search_path', %[3]s, true)`
	// replaceTimeout exempts the write of the record from the handler's statement_timeout, which
	// doesn't apply to a commit either.
	replaceTimeout = `SET LOCAL statement_timeout = '29s'`
	// allowWritesOnPostgres is PostgreSQL's value for session.allowWrites.
	allowWritesOnPostgres = `SELECT pg_catalog.set_config(name, 'off', false) FROM pg_catalog.pg_settings
		WHERE name = 'default_transaction_read_only' AND source = 'session'`

	// forceCustomPlan is an always-true condition that looks expensive until its argument is known,
	// which stops PostgreSQL from caching a generic plan for the prepared statement. A plan made
	// while the table was empty would scan every row.
	forceCustomPlan = ` AND (?true OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)`
	// lookupInIndex forces an index scan without forceCustomPlan, which would halve the speed of
	// replays. The series yields one row, but the planner estimates 1000 and can avoid sorting them
	// only by using the index, so it picks the index even for an empty table. With a plain
	// comparison instead of ANY, it would know that there is nothing to sort.
	lookupInIndex = `FROM %s, pg_catalog.generate_series(1, (SELECT 1)) WHERE idempotency_key = ANY (ARRAY[?key]) ORDER BY idempotency_key`
)

// session returns the store's initial session settings, reading them from conn until that succeeds.
func (s *Store) session(ctx context.Context, conn sqlpool.Conn) (*session, error) {
	if known := s.initialSession.Load(); known != nil {
		return known, nil
	}

	ses := new(session)
	var schema string
	var err error
	var durably, quickly string
	name := table
	byKey := `idempotency_key = ?key`
	checked := `TRUE`
	switch s.dialect {
	case sqldialect.Postgres:
		var user, role, path string
		var isReadOnly bool
		_, err = s.pool.QueryRow(ctx, conn, sqlpool.Statement{Text: readSession}, &schema, &user, &role, &path, &isReadOnly)
		ses.enter = fmt.Sprintf(enterSession, user, role, path)
		if !isReadOnly {
			ses.allowWrites = []string{allowWritesOnPostgres}
		}
		durably = ` RETURNING ` + raiseSync
		quickly = ` RETURNING set_config('synchronous_commit', 'off', true)`
		if s.pool.UsesPgx {
			byKey += forceCustomPlan
		}
	case sqldialect.MySQL:
		schema, err = s.readMySQLSession(ctx, conn, ses)
		checked = failIf + `(` + mayNotCommit + ` OR ` + ses.stoppedClock + `)`
		byKey += ` AND ` + checked
	}
	if err != nil {
		return nil, err
	}

	if schema != "" {
		name = strings.ReplaceAll(schema, "?", sqlpool.EscapedQuestionMark) + "." + table
	}
	lookup := `FROM ` + name + ` WHERE ` + byKey
	if s.pool.UsesPgx {
		lookup = fmt.Sprintf(lookupInIndex, name)
	}
	ses.placeholders = []string{
		"?table", name, "?by_key", byKey, "?lookup", lookup, "?checked", checked, "?durably", durably, "?quickly", quickly,
		"?stopped_clock", ses.stoppedClock, "?clean_read", ses.cleanRead,
	}
	s.initialSession.CompareAndSwap(nil, ses)
	return s.initialSession.Load(), nil
}

// bind expands the placeholders in text and attaches the arguments.
func (s *Store) bind(ses *session, text string, a *arguments) sqlpool.Statement {
	replaced, ok := ses.texts.Load(text)
	if !ok {
		replaced, _ = ses.texts.LoadOrStore(text, strings.NewReplacer(ses.placeholders...).Replace(strings.ReplaceAll(text, "?now", s.now)))
	}
	return sqlpool.Statement{Text: replaced.(string), Args: a.named(s.pool)}
}

// send binds a statement and calls run with it. If the statement fails because of settings that an
// earlier handler left on the connection, send corrects them and calls run again.
func (s *Store) send(
	ctx context.Context, conn sqlpool.Conn, text string, a *arguments, run func(sqlpool.Conn, sqlpool.Statement) error,
) error {
	ses, err := s.session(ctx, conn)
	if err != nil {
		return err
	}
	err = run(conn, s.bind(ses, text, a))
	if !s.dialect.IsDenied(err) && !s.dialect.IsOutOfRange(err) && !s.dialect.IsReadOnlyTransaction(err) {
		return err
	}

	single, ok := conn.(*sql.Conn)
	if !ok {
		if single, err = s.writer.Conn(ctx); err != nil {
			return err
		}
		defer single.Close()
	}
	if s.dialect == sqldialect.MySQL {
		reset := slices.Concat(restoreAutocommit, ses.restore, ses.allowWrites, []string{isolateNextStatement})
		if err := s.execAll(ctx, single, reset...); err != nil {
			return err
		}
		repaired := *a
		repaired.IsRepaired = true
		return run(single, s.bind(ses, text, &repaired))
	}

	if err := s.execAll(ctx, single, ses.allowWrites...); err != nil {
		return err
	}
	tx, err := single.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if _, err := tx.ExecContext(ctx, replaceTimeout+";"+ses.enter); err != nil {
		return err
	}
	if err := run(tx, s.bind(ses, text, a)); err != nil {
		return err
	}
	return tx.Commit()
}

// execAll runs statements that take no arguments, stopping at the first error.
func (s *Store) execAll(ctx context.Context, conn sqlpool.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.pool.ExecText(ctx, conn, statement); err != nil {
			return err
		}
	}
	return nil
}

// admit returns sqldialect.ErrNoStandby if the statement would join abandoned writes that are
// waiting for the standby. On MySQL every write waits for the standby; elsewhere only those marked
// ?durably do.
func (s *Store) admit(ctx context.Context, conn sqlpool.Conn, text string) error {
	if s.dialect != sqldialect.MySQL && !strings.Contains(text, "?durably") {
		return nil
	}
	if lent, isLent := conn.(*sql.Conn); isLent {
		return s.pool.AdmitOn(ctx, lent)
	}
	return s.pool.Admit(ctx)
}

// change runs a statement and reports whether it affected a row.
func (s *Store) change(ctx context.Context, conn sqlpool.Conn, text string, a *arguments) (changed bool, err error) {
	if err := s.admit(ctx, conn, text); err != nil {
		return false, err
	}
	err = s.send(ctx, conn, text, a, func(conn sqlpool.Conn, st sqlpool.Statement) (err error) {
		changed, err = s.pool.Change(ctx, conn, st)
		return err
	})
	// These errors mean "no row" in PostgreSQL's finalize and MySQL's reserve.
	if s.dialect.IsDivisionByZero(err) || s.dialect.IsDuplicateKey(err) {
		return false, nil
	}
	return changed && err == nil, err
}

// find returns the row for key, even if it has expired, or nil if there is none.
func (s *Store) find(ctx context.Context, key string) (*row, error) {
	r := new(row)
	found := false
	var payload sql.Null[[]byte]
	err := s.send(ctx, s.pool.Reader(), s.statements.find, &arguments{Key: key}, func(conn sqlpool.Conn, st sqlpool.Statement) (err error) {
		found, err = s.pool.QueryRow(ctx, conn, st, &r.Key, &r.Operation, &r.Principal, &r.Request, &r.Owner,
			&r.Attempt, &r.LeaseExpiresAt, &r.Status, &r.Header, &r.Encoding, &payload,
			&r.Audit, &r.CreatedAt, &r.FinalizedAt, &r.ExpiresAt, &r.ReadAt, &r.MayBeLost, &r.Writer, &r.Horizon)
		return err
	})
	if !found || err != nil {
		return nil, err
	}
	r.Payload = payload.V
	if payload.Valid && payload.V == nil { // some drivers return nil for an empty value
		r.Payload = []byte{}
	}
	return r, nil
}

package sqlpool

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// Statement is constant SQL with named arguments such as ?name. Any other question mark must be
// escaped with a backslash.
type Statement struct {
	Text string
	Args Args
}

// Args maps argument names to values. A value is a string or an int64, a pointer to either, a bool
// or a []byte. An argument must have the same type in every call.
type Args map[string]any

// Conn is a *sql.DB, a *sql.Conn or a *sql.Tx.
type Conn interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// template is a statement's text with its named arguments replaced by positional ones.
type template struct {
	names     []string
	forBun    string
	forDriver string
}

// nameCharacters are the characters allowed in an argument name.
const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

// EscapedQuestionMark is a literal question mark in a Statement, for example in a schema name.
const EscapedQuestionMark = `\?`

// newTemplate numbers a statement's arguments. It runs for every statement on every pool, so it
// avoids regular expressions, which would be slow.
func (p *Pool) newTemplate(st Statement) *template {
	pieces := strings.Split(st.Text, "?")
	t := &template{forBun: pieces[0], forDriver: pieces[0]}
	for i, piece := range pieces[1:] {
		rest := strings.TrimLeft(piece, nameCharacters)
		name := strings.TrimSuffix(piece, rest)
		if isEscaped := strings.HasSuffix(pieces[i], `\`); isEscaped || name == "" {
			t.forBun += "?" + piece
			t.forDriver = strings.TrimSuffix(t.forDriver, `\`) + "?" + piece
			continue
		}
		if !slices.Contains(t.names, name) {
			t.names = append(t.names, name)
		}
		index := slices.Index(t.names, name)
		t.forBun += fmt.Sprintf("?%d%s", index, rest)
		if p.Dialect == sqldialect.SQLite {
			t.forDriver += fmt.Sprintf("?%d%s", index+1, rest)
		} else {
			t.forDriver += fmt.Sprintf("CAST($%d AS %s)%s", index+1, PostgresType(st.Args[name]), rest)
		}
	}
	return t
}

// PostgresType returns the SQL type to cast an argument to. Without a cast, the server would infer
// a 32-bit integer.
func PostgresType(value any) string {
	switch value.(type) {
	case int64, *int64:
		return "BIGINT"
	case bool:
		return "BOOLEAN"
	case []byte:
		return "BYTEA"
	}
	return "TEXT"
}

func (p *Pool) bind(st Statement) (*template, []any) {
	cached, ok := p.templates.Load(st.Text)
	if !ok {
		cached, _ = p.templates.LoadOrStore(st.Text, p.newTemplate(st))
	}
	t := cached.(*template)
	values := make([]any, len(t.names))
	for i, name := range t.names {
		values[i] = st.Args[name]
	}
	return t, values
}

// Format returns the text of a statement with its arguments as literals.
func (p *Pool) Format(st Statement) string {
	t, values := p.bind(st)
	if p.Dialect == sqldialect.Postgres {
		for i, value := range values {
			values[i] = postgresLiteral(value)
		}
	}
	return p.DB.QueryGen().FormatQuery(t.forBun, values...)
}

// call is a statement in the form that is fastest for the driver.
type call struct {
	text     string
	args     []any
	prepared *sql.Stmt // optional
}

type preparedKey struct {
	db       *sql.DB
	template *template
}

// newCall picks the fastest way to send st, since parsing and planning cost more than execution.
// pgx prepares and caches statements itself. For SQLite, the Pool caches prepared statements until
// the database is closed. Other drivers get inlined literals, because arguments would cost them an
// extra round trip.
func (p *Pool) newCall(ctx context.Context, conn Conn, st Statement) (call, error) {
	if !p.UsesPgx && (!p.IsOwn || p.Dialect != sqldialect.SQLite) {
		return call{text: p.Format(st)}, nil
	}
	t, values := p.bind(st)
	db, isPool := conn.(*sql.DB)
	if p.UsesPgx || !isPool {
		return call{text: t.forDriver, args: values}, nil
	}
	if db == p.DB.DB && p.Heartbeats != nil { // the statement is its own transaction
		p.Yield()
	}
	cached, ok := p.prepared.Load(preparedKey{db, t})
	if !ok {
		prepared, err := db.PrepareContext(ctx, t.forDriver)
		if err != nil {
			return call{}, err
		}
		if cached, ok = p.prepared.LoadOrStore(preparedKey{db, t}, prepared); ok {
			defer prepared.Close()
		}
	}
	return call{args: values, prepared: cached.(*sql.Stmt)}, nil
}

// Exec runs a statement that returns no rows.
func (p *Pool) Exec(ctx context.Context, conn Conn, st Statement) (sql.Result, error) {
	c, err := p.newCall(ctx, conn, st)
	switch {
	case err != nil:
		return nil, err
	case c.prepared != nil:
		return c.prepared.ExecContext(ctx, c.args...)
	}
	return p.ExecText(ctx, conn, c.text, c.args...)
}

// ExecText runs SQL that is already in the driver's syntax. If the driver gives up on the
// statement, it is counted as abandoned.
func (p *Pool) ExecText(ctx context.Context, conn Conn, text string, args ...any) (result sql.Result, err error) {
	if conn != Conn(p.DB.DB) || !p.needsCount() {
		started := time.Now()
		if result, err = conn.ExecContext(ctx, text, args...); p.needsCount() || conn == Conn(p.Heartbeats) {
			p.count(nil, started, err)
		}
		return result, err
	}
	for range 3 { // like database/sql, try three times if the statement never reached the server
		var single *sql.Conn
		if single, err = p.DB.DB.Conn(ctx); err != nil {
			return nil, err
		}
		if result, err = p.execAndClose(ctx, single, call{text: text, args: args}); !errors.Is(err, driver.ErrBadConn) {
			break
		}
	}
	return result, err
}

// execAndClose runs c and then releases conn, unless Keep holds on to it.
func (p *Pool) execAndClose(ctx context.Context, conn *sql.Conn, c call) (sql.Result, error) {
	started := time.Now()
	result, err := conn.ExecContext(ctx, c.text, c.args...)
	if !p.Keep(conn, started, err) {
		conn.Close()
	}
	return result, err
}

// Change runs a statement and reports whether it affected a row.
func (p *Pool) Change(ctx context.Context, conn Conn, st Statement) (bool, error) {
	return HasChangedRow(p.Exec(ctx, conn, st))
}

// HasChangedRow reports whether a statement affected a row, given the results of Exec.
func HasChangedRow(result sql.Result, err error) (bool, error) {
	if err != nil {
		return false, err
	}
	n, err := result.RowsAffected()
	return n > 0, err
}

// Query runs a query and calls scan for each row.
func (p *Pool) Query(ctx context.Context, conn Conn, st Statement, scan func(*sql.Rows) error) error {
	c, err := p.newCall(ctx, conn, st)
	if err != nil {
		return err
	}
	rows, err := c.query(ctx, conn)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (c call) query(ctx context.Context, conn Conn) (*sql.Rows, error) {
	if c.prepared != nil {
		return c.prepared.QueryContext(ctx, c.args...)
	}
	return conn.QueryContext(ctx, c.text, c.args...)
}

// QueryRow runs a query that returns at most one row, and reads its columns into dest.
func (p *Pool) QueryRow(ctx context.Context, conn Conn, st Statement, dest ...any) (found bool, err error) {
	err = p.Query(ctx, conn, st, func(rows *sql.Rows) error {
		found = true
		return rows.Scan(dest...)
	})
	return found && err == nil, err
}

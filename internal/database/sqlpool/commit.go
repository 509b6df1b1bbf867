package sqlpool

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// ErrUnconfirmed means that changes may or may not have been committed.
var ErrUnconfirmed = errors.New("the database has not confirmed the commit")

// Change is a statement that must change a row. An UPDATE must end with a WHERE clause whose
// conditions are joined by AND. Changes of the same commit need different names for their arguments.
type Change struct {
	Statement
	// ErrNoRow is the error if the statement changes no row. The transaction is then rolled back.
	ErrNoRow error

	// The other fields are optional, and only for the last change of a transaction on PostgreSQL.

	// Returning has expressions that are evaluated for the changed row. A division by zero means ErrNoRow.
	Returning string
	// Enter has statements that replace the settings of a transaction that has begun. They share the round
	// trip of the change. Leave has expressions that restore the settings.
	Enter, Leave string
}

func (c Change) returning() string { return " RETURNING " + cmp.Or(c.Returning, "1") }

// inTransaction returns the text of a change of PostgreSQL for a transaction that has begun, without Enter.
func (p *Pool) inTransaction(c Change) string {
	return p.Format(c.Statement) + c.returning() + ", " + cmp.Or(c.Leave, "1")
}

// Apply runs a change in a transaction.
func (p *Pool) Apply(ctx context.Context, tx *sql.Tx, c Change) error {
	if c.Enter == "" {
		return c.check(p.Exec(ctx, tx, c.Statement))
	}
	result, err := tx.ExecContext(ctx, c.Enter+p.inTransaction(c))
	if p.Dialect.IsDivisionByZero(err) {
		return c.ErrNoRow
	}
	return c.check(result, err)
}

func (c Change) check(result sql.Result, err error) error {
	changed, err := HasChangedRow(result, err)
	if err == nil && !changed {
		return c.ErrNoRow
	}
	return err
}

// CanCommit reports whether the database supports Commit.
func (p *Pool) CanCommit() bool { return p.Dialect != sqldialect.MySQL }

// Commit commits one or two updates atomically. PostgreSQL gets a single statement, so a paused
// process holds no lock. SQLite commits concurrent calls together. After each error except
// ErrUnconfirmed, nothing was changed.
func (p *Pool) Commit(ctx context.Context, changes ...Change) error {
	if p.Dialect == sqldialect.SQLite {
		return p.commitInGroup(ctx, true, changes)
	}
	first, last := changes[0], changes[len(changes)-1]
	st := first.Statement
	st.Text += first.returning()
	if len(changes) > 1 {
		// The division rolls the first change back. Its own failure is frequent, and raises no error.
		st.Text = "WITH one AS (" + st.Text + "), two AS (" + last.Text +
			" AND EXISTS (SELECT FROM one)" + last.returning() + ") SELECT 1 / (SELECT count(*) FROM two) FROM one"
		st.Args = maps.Clone(last.Args)
		maps.Copy(st.Args, first.Args)
	}
	if err := p.Admit(ctx); err != nil {
		return err
	}
	c, err := p.newCall(ctx, p.DB.DB, st)
	if err != nil {
		return err
	}
	conn, err := p.DB.DB.Conn(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", sqldialect.ErrNoConnection, err)
	}
	result, err := p.execAndClose(ctx, conn, c)
	if err != nil {
		return p.commitError(err, last)
	}
	return first.check(result, nil)
}

// CommitInline runs the last change of a transaction and its COMMIT in one round trip. It needs
// Extras.InlineCommit. The errors are those of Commit.
func (p *Pool) CommitInline(ctx context.Context, tx *sql.Tx, c Change) error {
	_, err := tx.ExecContext(ctx, c.Enter+"WITH one AS ("+p.inTransaction(c)+") SELECT 1 / count(*) FROM one; "+sqldialect.CommitWithWarnings)
	if err != nil {
		return p.commitError(err, c)
	}
	_ = tx.Commit() // only frees the connection
	return nil
}

func (p *Pool) commitError(err error, last Change) error {
	switch {
	case p.Dialect.IsDivisionByZero(err):
		return last.ErrNoRow
	case p.Dialect.IsRefused(err):
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
}

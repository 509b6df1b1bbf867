package middleware

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

// The guard warns exactly when a rollback discards a change that would stay without the guard.
func TestDiscardedWritesAreLogged(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), testdb.Postgres(t).Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	db := bun.NewDB(stdlib.OpenDBFromPool(pool), pgdialect.New())
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE audit (n int); CREATE PROCEDURE note() LANGUAGE sql AS 'INSERT INTO audit VALUES (1)'"); err != nil {
		t.Fatal(err)
	}
	native := pgxtx.Join(pool)
	orm := bun.NewDB(bunstore.Join(db.DB), pgdialect.New())
	defer orm.Close()

	const insert = "INSERT INTO audit VALUES (1)"
	type step = func(context.Context) error
	exec := func(query string) step {
		return func(ctx context.Context) error { _, err := orm.ExecContext(ctx, query); return err }
	}
	errUndo := errors.New("undo")
	// inTx inserts a row in a transaction that then ends with result.
	inTx := func(ctx context.Context, db bun.IDB, result error) error {
		err := db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
			_, err := tx.ExecContext(ctx, insert)
			return errors.Join(err, result)
		})
		if errors.Is(err, errUndo) {
			return nil
		}
		return err
	}
	for name, c := range map[string]struct {
		write                       step
		status                      int // 401 by default
		isGenerated, isExempt, want bool
	}{
		"Exec":      {write: exec(insert), want: true},
		"CALL":      {write: exec("CALL note()"), want: true},
		"500":       {write: exec(insert), status: 500, want: true},
		"RETURNING": {write: func(ctx context.Context) error { return orm.QueryRowContext(ctx, insert+" RETURNING n").Scan(new(int)) }, want: true},
		"committed": {write: func(ctx context.Context) error { return inTx(ctx, orm, nil) }, want: true},
		"before a rollback": {want: true, write: func(ctx context.Context) error {
			return errors.Join(exec(insert)(ctx), inTx(ctx, orm, errUndo))
		}},
		"pgx Exec":      {write: func(ctx context.Context) error { _, err := native.Exec(ctx, insert); return err }, want: true},
		"pgx RETURNING": {write: func(ctx context.Context) error { return native.QueryRow(ctx, insert+" RETURNING n").Scan(nil) }, want: true},
		"pgx batch": {want: true, write: func(ctx context.Context) error {
			batch := new(pgx.Batch)
			batch.Queue("SELECT 1")
			batch.Queue(insert)
			return native.SendBatch(ctx, batch).Close()
		}},
		"pgx CopyFrom": {want: true, write: func(ctx context.Context) error {
			_, err := native.CopyFrom(ctx, pgx.Identifier{"audit"}, []string{"n"}, pgx.CopyFromRows([][]any{{1}}))
			return err
		}},

		"success":           {write: exec(insert), status: 204},
		"read":              {write: exec("SELECT 1")},
		"temporary table":   {write: exec("CREATE TEMP TABLE scratch (n int)")},
		"no rows":           {write: exec("DELETE FROM audit WHERE n = 2")},
		"generated handler": {write: exec(insert), isGenerated: true},
		"ReadOnly":          {write: exec(insert), isExempt: true},
		"DB":                {write: func(ctx context.Context) error { return inTx(ctx, bunstore.DB(ctx, db), nil) }},
		"rolled back":       {write: func(ctx context.Context) error { return inTx(ctx, orm, errUndo) }},
		"nested rollback": {write: func(ctx context.Context) error {
			return orm.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error { return inTx(ctx, tx, errUndo) })
		}},
		"left open": {write: func(ctx context.Context) error {
			tx, err := native.Begin(ctx)
			if err == nil {
				_, err = tx.Exec(ctx, insert)
			}
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			op := keyed("POST", "/login", 204, nil)
			config := runtime.Config{Mode: runtime.ModeTransactional, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			if c.isExempt {
				config.ReadOnly = []*runtime.Operation{op}
			}
			guard, closeGuard, err := bunguard.New(t.Context(), db, config)
			if err != nil {
				t.Fatal(err)
			}
			status := cmp.Or(c.status, 401)
			handler := func(w http.ResponseWriter, r *http.Request) {
				if err := c.write(r.Context()); err != nil {
					t.Error(err)
				}
				w.WriteHeader(status)
			}
			server := runtime.Middleware(guard, []*runtime.Operation{op})(http.HandlerFunc(handler))
			if c.isGenerated {
				server = guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error { handler(w, r); return nil })
			}
			for _, key := range []string{"", newKey()} {
				if got := send(server, "POST /login", key); got.Code != status {
					t.Errorf("got %d %s, want %d", got.Code, got.Body, status)
				}
			}
			closeGuard()
			if got := strings.Count(log.String(), "#writes-that-must-survive-an-error"); (got == 1) != c.want || got > 1 {
				t.Errorf("got %d warnings, want one = %t:\n%s", got, c.want, &log)
			}
		})
	}
}

package pgxtx_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

func TestMain(m *testing.M) { os.Exit(testdb.Main(m).Run()) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newPool(t *testing.T) *pgxpool.Pool {
	pool := must(pgxpool.New(t.Context(), testdb.Postgres(t).Database(t)))
	t.Cleanup(pool.Close)
	must(pool.Exec(t.Context(), "CREATE TABLE namespaces (name TEXT)"))
	return pool
}

func wantRows(ctx context.Context, t *testing.T, pool *pgxpool.Pool, want int) {
	t.Helper()
	var n int
	if err := pgxtx.DB(ctx, pool).QueryRow(ctx, "SELECT count(*) FROM namespaces").Scan(&n); err != nil || n != want {
		t.Errorf("row count = %d, %v; want %d", n, err, want)
	}
}

func TestExample(t *testing.T) {
	pool := newPool(t)
	handler := must(newHandler(t.Context(), pool))
	for range 2 {
		r, w := httptest.NewRequest("POST", "/v1/namespaces", strings.NewReader(`{"namespace":["a"]}`)), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", "01890a5d-ac96-774b-bcce-b302099a8057")
		if handler.ServeHTTP(w, r); w.Code != 200 {
			t.Errorf("the request returned %d %s, want 200", w.Code, w.Body)
		}
	}
	wantRows(t.Context(), t, pool, 1)
}

// useAll calls every Querier method, inserting 5 rows in total. It returns the number of errors.
func useAll(ctx context.Context, db pgxtx.Querier) (failed int) {
	const insert = "INSERT INTO namespaces VALUES ($1) RETURNING name"
	_, errExec := db.Exec(ctx, insert, "a")
	rows, _ := db.Query(ctx, insert, "b")
	_, errQuery := pgx.CollectRows(rows, pgx.RowTo[string])
	_, errCopy := db.CopyFrom(ctx, pgx.Identifier{"namespaces"}, []string{"name"}, pgx.CopyFromRows([][]any{{"c"}}))
	var batch pgx.Batch
	batch.Queue(insert, "d")
	for _, err := range []error{errExec, errQuery, errCopy, db.SendBatch(ctx, &batch).Close(), db.QueryRow(ctx, insert, "e").Scan(nil)} {
		if err != nil {
			failed++
		}
	}
	return failed
}

func TestTransaction(t *testing.T) {
	pool := newPool(t)
	records := must(openRecords(t.Context(), pool))
	for _, ending := range []string{"error", "ignored error", "timeout", "open rows", "commit"} {
		var db pgxtx.Querier
		ctx, cancel := context.WithCancel(t.Context())
		err := records.RunInTransaction(ctx, func(ctx context.Context) error {
			db = pgxtx.DB(ctx, pool)
			useAll(ctx, db)
			must(sqlstore.DB(ctx, nil).ExecContext(ctx, "INSERT INTO namespaces VALUES ('bun')"))
			wantRows(ctx, t, pool, 6)
			wantRows(t.Context(), t, pool, 0)
			switch ending {
			case "error":
				return errors.New("failure")
			case "ignored error":
				db.Exec(ctx, "SELECT 1/0")
			case "timeout":
				time.AfterFunc(time.Millisecond, cancel)
				for failed := 0; failed == 0; {
					failed = useAll(t.Context(), db)
				}
			case "open rows":
				db.QueryRow(ctx, "SELECT 1")
			}
			return nil
		})
		cancel()
		if failed := useAll(t.Context(), db); (err == nil) != (ending == "commit") || failed != 5 {
			t.Errorf("ending with %s: got error %v, and %d later statements failed; want success only for a commit, and 5 failures",
				ending, err, failed)
		}
	}
	wantRows(t.Context(), t, pool, 6)
}

func TestOpenRequiresPgxOption(t *testing.T) {
	dsn := testdb.Postgres(t).Database(t)
	for _, usePgx := range []bool{true, false} {
		records := must(sqlstore.Open(t.Context(), dsn, sqlstore.Options{Pgx: usePgx}))
		defer records.Close()
		err := records.RunInTransaction(t.Context(), func(ctx context.Context) error {
			return pgxtx.DB(ctx, nil).QueryRow(ctx, "SELECT 1").Scan(nil)
		})
		if (err == nil) != usePgx {
			t.Errorf("RunInTransaction() with Pgx = %t returned %v, want success only with Pgx", usePgx, err)
		}
	}
}

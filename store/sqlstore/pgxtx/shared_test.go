package pgxtx_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

const manyTypes = `SELECT NULL, '' AS b, ''::bytea AS c, ARRAY[1, NULL] AS d, '{"a": 1}'::jsonb AS e, md5('')::uuid AS f, '0/1'::pg_lsn AS g`

// poolReads lists ways to use a pool. Each returns a description of its results.
var poolReads = map[string]func(ctx context.Context, db pgxtx.Pool) string{
	"goroutines": func(ctx context.Context, db pgxtx.Pool) string {
		results := make([]string, 8)
		var all sync.WaitGroup
		for i := range results {
			all.Go(func() {
				var n int
				err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return tx.QueryRow(ctx, fmt.Sprint("SELECT ", i)).Scan(&n) })
				results[i] = fmt.Sprint(n, err) + fmt.Sprint(db.Exec(ctx, "SELECT 1"))
			})
		}
		all.Wait()
		return fmt.Sprint(results)
	},
	"statements between rows": func(ctx context.Context, db pgxtx.Pool) string {
		rows, _ := db.Query(ctx, "SELECT generate_series(1, 3)")
		return fmt.Sprint(pgx.CollectRows(rows, func(row pgx.CollectableRow) (n int, err error) {
			err = errors.Join(db.QueryRow(ctx, "SELECT 'other'").Scan(nil), row.Scan(&n))
			return n, err
		}))
	},
	"values": func(ctx context.Context, db pgxtx.Pool) string {
		rows, _ := db.Query(ctx, manyTypes)
		values, err := pgx.CollectRows(rows, pgx.RowToMap)
		return fmt.Sprintf("%#v %v %v", values, err, rows.CommandTag())
	},
	"structs": func(ctx context.Context, db pgxtx.Pool) string {
		rows, _ := db.Query(ctx, "SELECT ARRAY['a', 'b'] AS list")
		return fmt.Sprint(pgx.CollectRows(rows, pgx.RowToStructByName[struct{ List []string }]))
	},
	"errors": func(ctx context.Context, db pgxtx.Pool) string {
		var n int
		errNone := db.QueryRow(ctx, "SELECT 1 WHERE false").Scan(&n)
		errType := db.QueryRow(ctx, "SELECT 'a'").Scan(&n)
		errLate := db.QueryRow(ctx, "SELECT 1/n FROM generate_series(-1, 0) n").Scan(&n)
		return fmt.Sprint(errNone, errType, errLate)
	},
	"invalid query": func(ctx context.Context, db pgxtx.Pool) string {
		rows, err := db.Query(ctx, "SELECT missing")
		return fmt.Sprint(err) + fmt.Sprint(pgx.CollectRows(rows, pgx.RowToMap))
	},
	"error while reading": func(ctx context.Context, db pgxtx.Pool) string {
		rows, err := db.Query(ctx, "SELECT 1/n FROM generate_series(-1, 0) n")
		return fmt.Sprint(err) + fmt.Sprint(pgx.CollectRows(rows, pgx.RowToMap))
	},
	"unsent query": func(ctx context.Context, db pgxtx.Pool) string {
		errPrepare := db.QueryRow(ctx, "SELECT 7").Scan(nil)
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		rows, err := db.Query(canceled, "SELECT 7")
		rows.Close()
		return fmt.Sprint(errPrepare, errors.Is(err, context.Canceled))
	},
	"batch":         readBatch("DELETE FROM namespaces"),
	"failing batch": readBatch("SELECT 1/n FROM generate_series(-1, 0) n"),
	"invalid batch": readBatch("SELECT missing"),
}

func readBatch(thirdQuery string) func(context.Context, pgxtx.Pool) string {
	return func(ctx context.Context, db pgxtx.Pool) string {
		var batch pgx.Batch
		var second, fourth int
		batch.Queue("DELETE FROM namespaces")
		batch.Queue("SELECT 2").QueryRow(func(row pgx.Row) error { return row.Scan(&second) })
		batch.Queue(thirdQuery)
		batch.Queue("SELECT 4").QueryRow(func(row pgx.Row) error { return row.Scan(&fourth) })
		results := db.SendBatch(ctx, &batch)
		first := fmt.Sprint(results.Exec())
		err := results.Close()
		return fmt.Sprint(first, second, fourth, err, results.Close())
	}
}

func TestJoinReadsLikeItsPool(t *testing.T) {
	pool := newPool(t)
	records := must(openRecords(t.Context(), pool))
	for name, read := range poolReads {
		t.Run(name, func(t *testing.T) {
			want := read(t.Context(), pool)
			err := records.RunInTransaction(t.Context(), func(ctx context.Context) error {
				if got := read(ctx, pgxtx.Join(pool)); got != want {
					t.Errorf("reading through Join differs from reading through the pool:\ngot  %s\nwant %s", got, want)
				}
				return errPlanned
			})
			wantError(t, err, errPlanned)
		})
	}
}

// The connection and its type map may already belong to another request.
func TestRowsEndWithTheirMutation(t *testing.T) {
	pool := newPool(t)
	var row pgx.Row
	err := must(openRecords(t.Context(), pool)).RunInTransaction(t.Context(), func(ctx context.Context) error {
		row = pgxtx.Join(pool).QueryRow(ctx, "SELECT 1")
		return nil
	})
	wantError(t, err, nil)
	wantError(t, row.Scan(new(int)), sql.ErrTxDone)
}

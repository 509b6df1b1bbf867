package pgconnect_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestErrorTypes(t *testing.T) {
	t.Parallel()
	dsn := testdb.Postgres(t).Database(t)
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		for _, options.Password = range []string{"", "wrong"} {
			_, err := open(t, dsn, options).Exec("SELECT 1/0")
			if errors.As(err, new(*pgconn.PgError)) != options.Pgx || errors.As(err, new(pgdriver.Error)) == options.Pgx {
				t.Errorf("Exec() with Pgx = %t returned a %T, want that driver's error type", options.Pgx, err)
			}
		}
	})
}

// fillPool leaves n idle connections in the pool, each of which has held its own session.
func fillPool(db *sql.DB, n int) {
	db.SetMaxIdleConns(n)
	for range n {
		defer must(db.Begin()).Rollback()
	}
}

func TestStatementCacheAndPgBouncer(t *testing.T) {
	t.Parallel()
	direct := testdb.Postgres(t).Database(t) + "&search_path=public&statement_timeout=20000"
	for name, isPooled := range map[string]bool{"direct": false, "pgbouncer": true} {
		t.Run(name, func(t *testing.T) {
			dsn := direct
			if isPooled {
				dsn = testdb.PgBouncer(t, direct)
			}
			onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
				db, cached := open(t, dsn, options), options.Pgx && !isPooled
				fillPool(db, 3)
				for range 6 {
					if got := evaluate(db, "$1::text", "a"); got != "a" {
						t.Fatalf(`SELECT $1::text = %q, want "a"`, got)
					}
				}
				if got := evaluate(db, "count(*) FROM pg_prepared_statements"); got != map[bool]string{true: "1", false: "0"}[cached] {
					t.Errorf("%s prepared statements, want the cache: %v", got, cached)
				}
			})
		})
	}
}

func TestLostResponseDoesNotRerunStatement(t *testing.T) {
	t.Parallel()
	server := testdb.Postgres(t)
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		proxy, dsn := server.Proxy(t, server.Database(t))
		db := open(t, dsn, options)
		must(db.Exec("CREATE TABLE t (i int)"))
		proxy.LoseResponse("INSERT")
		_, err := db.Exec("INSERT INTO t VALUES (1)")
		if rows := evaluate(db, "count(*) FROM t"); !sqldialect.Postgres.IsConnectionLost(err) || rows != "1" {
			t.Errorf("%s rows, error %v", rows, err)
		}
	})
}

// An idle connection outlives the read timeout, but a commit without a response does not. No cancel
// request follows, which would end the commit's wait for a synchronous standby.
func TestReadTimeout(t *testing.T) {
	t.Parallel()
	dsn := testdb.Postgres(t).Database(t) + "&read_timeout=2"
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		synctest.Test(t, func(t *testing.T) {
			var n network
			db := n.open(t, dsn, firstHost, options)
			must(0, db.Ping())
			<-time.After(3 * time.Second)
			tx := must(db.Begin())
			n.isSilent.Store(true)
			start := time.Now()
			if err := tx.Commit(); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(start) != 2*time.Second {
				t.Errorf("the commit got %v after %v", err, time.Since(start))
			}
			n.isSilent.Store(false)
			synctest.Wait() // pgx would send the cancel request in the background
			if got := evaluate(db, "1"); got != "1" || n.dials.Load() != 2 {
				t.Errorf("got %s after %d connections, want one before and one after the timeout", got, n.dials.Load())
			}
		})
	})
}

// Callers with short deadlines get past a host that has stopped responding, with a full pool and an empty one.
// Only the first call fails, however many idle connections the silent host has.
func TestUnresponsiveHost(t *testing.T) {
	t.Parallel()
	dsn := testdb.Postgres(t).Database(t)
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		for _, idle := range []int{8, 0} {
			synctest.Test(t, func(t *testing.T) {
				var n network
				db := n.open(t, dsn, firstHost+","+secondHost, options)
				fillPool(db, idle)
				n.isSilent.Store(true)
				for i, want := range []error{context.DeadlineExceeded, nil} {
					ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
					_, err := db.ExecContext(ctx, "SELECT 1")
					if cancel(); !errors.Is(err, want) {
						t.Errorf("with %d idle connections, call %d: got %v, want %v", idle, i+1, err, want)
					}
				}
			})
		}
	})
}

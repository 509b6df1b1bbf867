package transactions_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/dialect/sqlitedialect"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

// target is a kind of pool, and the API through which a handler reaches its transaction.
type target struct{ pool, api string }

const (
	postgres    = "postgres" // from OpenDB, like the next three
	postgresPgx = "postgres-with-pgx"
	sqlite      = "sqlite"
	mysql       = "mysql"
	ownPgx      = "postgres-pgx" // an application's own pool, like the next two
	ownPgdriver = "postgres-pgdriver"
	ownPq       = "postgres-pq"

	bunDB   = "DB"
	bunJoin = "Join"
	pgxDB   = "pgxtx.DB"
	pgxJoin = "pgxtx.Join"
)

func targets() []target {
	all := []target{{ownPgx, pgxDB}, {ownPgx, pgxJoin}}
	for _, pool := range []string{postgres, sqlite, mysql, ownPgx, ownPgdriver, ownPq} {
		all = append(all, target{pool, bunDB}, target{pool, bunJoin})
	}
	// A target's position seeds its handlers, so new ones go last.
	return append(all, target{postgresPgx, bunDB}, target{postgresPgx, bunJoin})
}

func (on target) String() string { return on.pool + "/" + on.api }

// supports reports whether a step applies. pgxtx.DB has no transactions and isn't goroutine-safe.
func (on target) supports(k kind) bool { return on.api != pgxDB || k <= rowsLoop }

// supportsHooks is false for SQLite, where a write on the pool waits for any open transaction.
func (on target) supportsHooks() bool { return on.pool != sqlite }

const (
	existingID = -1
	itemCount  = 3
	poolSize   = 32
)

// database is a target's database.
type database struct {
	db      *bun.DB
	plain   session
	guarded func(context.Context) session
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (on target) open(tb testing.TB) database {
	d := on.openPool(tb)
	tb.Cleanup(func() { d.db.Close() })
	must(d.db.Exec("CREATE TABLE notes (id INT PRIMARY KEY)"))
	must(d.db.Exec(insertNote(existingID)))
	must(d.db.Exec("CREATE TABLE audits (id INT)"))
	must(d.db.Exec("CREATE TABLE items (id INT)"))
	for id := range itemCount {
		must(d.db.Exec("INSERT INTO items VALUES (?)", id))
	}

	d.db = d.db.WithQueryHook(auditHook{})
	if d.plain == nil {
		d.plain = bunSession{d.db}
	}
	switch on.api {
	case bunDB:
		d.guarded = func(ctx context.Context) session { return bunSession{bunstore.DB(ctx, d.db)} }
	case bunJoin:
		joined := bun.NewDB(bunstore.Join(d.db.DB), d.db.Dialect())
		tb.Cleanup(func() { joined.Close() })
		d.guarded = fixed(bunSession{joined.WithQueryHook(auditHook{})})
	}
	return d
}

// openPool extends the drivers' timeouts, which a stalled machine would otherwise reach.
func (on target) openPool(tb testing.TB) database {
	openDB := func(dsn string) *bun.DB {
		options := sqlstore.Options{MaxPoolSize: poolSize, Pgx: on.pool == postgresPgx}
		return must(sqlstore.OpenDB(tb.Context(), dsn, options))
	}
	openOwn := func(driver, dsn string) *bun.DB {
		pool := must(sql.Open(driver, dsn))
		pool.SetMaxIdleConns(poolSize)
		return bun.NewDB(pool, pgdialect.New())
	}
	switch on.pool {
	case sqlite:
		file := filepath.Join(tb.TempDir(), "notes.db") + "?_pragma=synchronous(OFF)&_pragma=busy_timeout(120000)"
		// OpenDB's pool has a single connection, so a statement in a rows loop would wait forever.
		plain := must(sql.Open("sqlite", file+"&_txlock=immediate"))
		tb.Cleanup(func() { plain.Close() })
		return database{db: openDB("sqlite:" + file), plain: bunSession{bun.NewDB(plain, sqlitedialect.New())}}
	case mysql:
		address, parameters, _ := strings.Cut(testdb.MySQL(tb).Database(tb), "?")
		return database{db: openDB(address + "?timeout=2m&readTimeout=2m&writeTimeout=2m&" + parameters)}
	}
	dsn := testdb.Postgres(tb).Database(tb)
	switch on.pool {
	case postgres, postgresPgx:
		return database{db: openDB(dsn + "&timeout=2m&statement_timeout=2min")}
	case ownPgdriver:
		return database{db: openOwn("pg", dsn+"&timeout=2m")}
	case ownPq:
		return database{db: openOwn("postgres", dsn)}
	}

	pool := must(pgxpool.New(context.Background(), fmt.Sprint(dsn, "&pool_max_conns=", poolSize)))
	tb.Cleanup(pool.Close)
	d := database{db: bun.NewDB(stdlib.OpenDBFromPool(pool), pgdialect.New())}
	switch on.api {
	case pgxDB:
		d.plain = pgxSession{pool}
		d.guarded = func(ctx context.Context) session { return pgxSession{pgxtx.DB(ctx, pool)} }
	case pgxJoin:
		d.plain = pgxSession{pool}
		d.guarded = fixed(pgxSession{pgxtx.Join(pool)})
	}
	return d
}

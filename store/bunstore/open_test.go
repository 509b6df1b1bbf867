package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestOpenErrorsHideThePassword(t *testing.T) {
	t.Parallel()
	const secret = "s3cret"
	pg := testdb.Postgres(t).Database(t)
	wrong, err := url.Parse(pg)
	if err != nil {
		t.Fatal(err)
	}
	wrong.User = url.UserPassword("onceberg", secret)
	for name, dsn := range map[string]string{
		"no scheme":              "onceberg:" + secret + "#nonsense",
		"unknown scheme":         "oracle://u:" + secret + "@h/d",
		"postgres, bad port":     "postgres://u:" + secret + "#x@h:5432/d",
		"postgres, bad escape":   "postgres://u:" + secret + "%zz@h/d",
		"postgres, bad sslmode":  "postgres://u:" + secret + "@h/d?sslmode=" + secret,
		"mysql, bad port":        "mysql://u:" + secret + "@h:port/d",
		"mysql, bad parameter":   "mysql://u:" + secret + "@h/d?timeout=" + secret,
		"mysql, driver's form":   "u:" + secret + "@tcp(h:1)d",
		"nobody listens":         "postgres://u:" + secret + "@127.0.0.1:1/d?sslmode=disable",
		"nobody listens (mysql)": "mysql://u:" + secret + "@127.0.0.1:1/d",
		"password as database":   "postgres://127.0.0.1:1/" + secret + "@db/d",
		"keywords":               "host=127.0.0.1 port=1 password=" + secret,
		"wrong password":         wrong.String(),
		"sqlite, bad parameter":  "sqlite:x.db?a=%zz" + secret,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
		db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Pgx: true})
		cancel()
		if err == nil {
			db.Close()
			t.Errorf("%s: opening succeeded, want an error", name)
			continue
		}
		if strings.Contains(err.Error(), secret) {
			t.Errorf("%s: the error leaks the password: %v", name, err)
		}
	}
}

func TestCredentialsInOptions(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		bare := strings.Replace(dsn, "onceberg-secret", "wrong", 1)
		if bare == dsn {
			t.Fatalf("%s: the DSN lacks the local test server's credentials", d.name)
		}
		if _, err := sqlstore.Open(t.Context(), bare, sqlstore.Options{}); err == nil {
			t.Fatalf("%s: Open() succeeded with the wrong password, want an error", d.name)
		}
		s, err := sqlstore.Open(t.Context(), withLongLimits(bare), sqlstore.Options{User: "onceberg", Password: "onceberg-secret"})
		if err != nil {
			t.Fatalf("%s: Open() with credentials in Options failed: %v", d.name, err)
		}
		s.Close()
	})
	if _, err := sqlstore.Open(t.Context(), ":memory:", sqlstore.Options{Password: "x"}); err == nil {
		t.Error("Open() of SQLite with a password succeeded, want an error")
	}
}

// The error names the file, but not the rest of the DSN.
func TestSQLiteErrorNamesTheFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "none", "x.db")
	_, err := sqlstore.OpenDB(t.Context(), "sqlite:"+file+"?_key=s3cret", sqlstore.Options{})
	if err == nil || !strings.Contains(err.Error(), file) || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("got error %v, want one that names %s and omits the secret", err, file)
	}
}

func TestSQLiteInMemory(t *testing.T) {
	t.Parallel()
	s := open(t, ":memory:")
	mustMigrate(t, s)
	claim := newClaim()
	if got, err := s.Reserve(t.Context(), claim); err != nil || !got.Acquired {
		t.Fatalf("Reserve() = %+v, %v; want the key acquired", got, err)
	}
	if _, err := s.Load(t.Context(), claim.Key); err != nil {
		t.Fatalf("Load: %v", err)
	}
}

func TestSQLitePathWithSpecialCharacters(t *testing.T) {
	t.Parallel()
	s := open(t, "sqlite:"+filepath.Join(t.TempDir(), "a b+c.db"))
	mustMigrate(t, s)
	if err := s.CheckMigrations(t.Context()); err != nil {
		t.Error(err)
	}
}

// The guard gives up on a mark after two seconds, and the commit then needs that connection.
func TestAbandonedLockWaitFreesItsConnection(t *testing.T) {
	t.Parallel()
	dsn := withLongLimits(testdb.Postgres(t).Database(t))
	options := sqlstore.Options{MaxPoolSize: 1, Logger: slog.New(slog.DiscardHandler)}
	var pools [2]*bun.DB
	for i := range pools {
		db, err := sqlstore.OpenDB(t.Context(), dsn, options)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		pools[i] = db
	}
	const lock = "SELECT pg_advisory_lock(1)"
	if _, err := pools[0].ExecContext(t.Context(), lock); err != nil {
		t.Fatal(err)
	}
	waiters := func() (n int) {
		const query = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
		if err := pools[0].QueryRowContext(t.Context(), query).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}

	ctx, giveUp := context.WithCancel(t.Context())
	var waiting sync.WaitGroup
	waiting.Go(func() { _, _ = pools[1].ExecContext(ctx, lock) })
	testkit.Wait(t, "the statement waits", func() bool { return waiters() == 1 })
	giveUp()
	waiting.Wait()
	testkit.Wait(t, "the statement has ended", func() bool { return waiters() == 0 })
}

func TestCloseLeavesCallerDatabaseOpen(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		db, err := sqlstore.OpenDB(t.Context(), withLongLimits(d.newDSN(t)), sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		s, err := sqlstore.New(db, sqlstore.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if err := db.PingContext(t.Context()); err != nil {
			t.Errorf("PingContext() = %v after closing the store, want the database to stay open", err)
		}
	})
}

func TestClosedStoreDoesNotUseCallerDatabase(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := openOnSQLitePool(t)
	claim := reserveFor(t, s, time.Hour)
	s.Close()

	_, errLoad := s.Load(ctx, claim.Key)
	_, errPurge := s.PurgeExpired(ctx, 1)
	for method, err := range map[string]error{
		"Load":             errLoad,
		"PurgeExpired":     errPurge,
		"Reserve":          reserve(ctx, s, newClaim()),
		"Release":          s.Release(ctx, claim.Key, claim.Token),
		"Transact":         transact(ctx, s, true, execute()),
		"RunInTransaction": s.RunInTransaction(ctx, execute()),
	} {
		if !errors.Is(err, store.ErrClosed) {
			t.Errorf("%s() = %v, want ErrClosed", method, err)
		}
	}
}

// Handlers get all connections of MaxPoolSize. With fewer, those that wait for a second connection could block each other.
func TestPoolSize(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		dsn := withLongLimits(d.newDSN(t))
		for set, want := range map[int]int{0: 10, 4: 4, 3: 3, 1: 1} {
			s, err := sqlstore.Open(t.Context(), dsn, sqlstore.Options{MaxPoolSize: set})
			if err != nil {
				t.Fatal(err)
			}
			if got := s.Base().Stats().MaxOpenConnections; got != want {
				t.Errorf("%s: MaxPoolSize %d: MaxOpenConnections = %d, want %d", d.name, set, got, want)
			}
			s.Close()
		}
	})
}

func TestPostgresWithoutTLS(t *testing.T) {
	t.Parallel()
	dsn, _, _ := strings.Cut(testdb.Postgres(t).Database(t), "?")
	_, err := sqlstore.OpenDB(t.Context(), withLongLimits(dsn), sqlstore.Options{})
	if err == nil || !strings.Contains(err.Error(), "?sslmode=disable") {
		t.Errorf("got error %v, want one that suggests ?sslmode=disable", err)
	}
}

// OpenDB returns when the context is done, even if the server never responds.
func TestOpenUnresponsiveServer(t *testing.T) {
	t.Parallel()
	silent := testkit.Listen(t).Addr().String() // never responds
	for _, dsn := range []string{
		"postgres://u:p@" + silent + "/d?sslmode=disable",
		"mysql://u:p@" + silent + "/d",
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		start := time.Now()
		_, err := sqlstore.OpenDB(ctx, withLongLimits(dsn), sqlstore.Options{})
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: OpenDB() error = %v, want DeadlineExceeded", dsn[:5], err)
		}
		if took := time.Since(start); took > cancelTimeout {
			t.Errorf("%s: OpenDB() returned after %v, want at most %v", dsn[:5], took, cancelTimeout)
		}
	}
}

// OpenDB corrects the session variables that would lose or change records.
func TestMySQLSession(t *testing.T) {
	t.Parallel()
	dsn, _, _ := strings.Cut(testdb.MySQL(t).Database(t), "?")
	dsn += "?autocommit=0&completion_type=1&sql_select_limit=1&charset=gbk&sql_mode=%27NO_BACKSLASH_ESCAPES," +
		mysqlOrMariaDB(t, "", "EMPTY_STRING_IS_NULL,") + "ANSI_QUOTES%27"
	var got string
	err := openDB(t, dsn, sqlstore.Options{}).QueryRow("SELECT CONCAT_WS(' ', @@autocommit + 0, @@completion_type, "+
		"@@sql_select_limit > 1, @@character_set_client, @@sql_mode, @@wait_timeout, CONVERT(? USING utf8mb4))", `🧊\'`).Scan(&got)
	if want := `1 NO_CHAIN 1 utf8mb4 ANSI_QUOTES,STRICT_ALL_TABLES 360 🧊\'`; got != want || err != nil {
		t.Errorf("session variables = %s, %v; want %s", got, err, want)
	}

	if err := sqlstore.Migrate(t.Context(), openDB(t, dsn, sqlstore.Options{})); err != nil {
		t.Fatal(err)
	}
	pool, err := sql.Open("mysql", strings.Replace(dsn, "&sql_select_limit=1", "", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	for _, check := range []func(context.Context, *bun.DB) error{sqlstore.Migrate, sqlstore.CheckMigrations} {
		err := check(t.Context(), bun.NewDB(pool, mysqldialect.New()))
		for _, setting := range []string{"autocommit", "completion_type", "NO_BACKSLASH_ESCAPES", "charset"} {
			if err == nil || !strings.Contains(err.Error(), setting) {
				t.Errorf("checking a caller's pool with the wrong %s returned %v, want an error that names the setting", setting, err)
			}
		}
	}
}

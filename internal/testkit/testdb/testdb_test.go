package testdb_test

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/uptrace/bun/driver/pgdriver"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

func open(t *testing.T, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open("mysql", dsn)
	if strings.HasPrefix(dsn, "postgres://") {
		db = sql.OpenDB(pgdriver.NewConnector(pgdriver.WithTimeout(time.Minute), pgdriver.WithDSN(dsn)))
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func exec(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	if _, err := db.ExecContext(t.Context(), statement); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}

var servers = map[string]struct {
	shared, start func(testing.TB) *testdb.Server
}{
	"postgres": {testdb.Postgres, testdb.NewPostgres},
	"mysql":    {testdb.MySQL, testdb.NewMySQL},
}

// Debian installs MariaDB under the name mysqld too. The tests of MySQL must not get it by accident.
func TestMySQLIsTheSelectedProduct(t *testing.T) {
	t.Parallel()
	if os.Getenv("ONCEBERG_TEST_MYSQL") != "" {
		t.Skip("ONCEBERG_TEST_MYSQL replaces the server")
	}
	server, want := testdb.MySQL(t), cmp.Or(os.Getenv("ONCEBERG_TEST_MYSQL_SERVER"), "8.4")
	var version string
	if err := open(t, server.Database(t)).QueryRowContext(t.Context(), "SELECT version()").Scan(&version); err != nil {
		t.Fatal(err)
	}
	t.Log(version)
	if !strings.Contains(strings.ToLower(version), want) || server.IsMariaDB(t) != (want == "mariadb") {
		t.Errorf("server version = %s, want %s", version, want)
	}
}

func TestDatabasesAreSeparate(t *testing.T) {
	for name, get := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := get.shared(t)
			first, second := open(t, server.Database(t)), open(t, server.Database(t))
			exec(t, first, "CREATE TABLE x (i INT)")
			exec(t, second, "CREATE TABLE x (i INT)")
			if get.shared(t) != server {
				t.Error("a second server was started")
			}
		})
	}
}

func TestDataSurvivesStopAndKill(t *testing.T) {
	for name, get := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := get.start(t)
			dsn := server.Database(t)
			exec(t, open(t, dsn), "CREATE TABLE x (i INT)")

			rows := 0
			for call, end := range map[string]func(testing.TB){"Stop": server.Stop, "Kill": server.Kill} {
				exec(t, open(t, dsn), "INSERT INTO x VALUES (7)")
				rows++
				end(t)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				if err := open(t, dsn).PingContext(ctx); err == nil {
					t.Errorf("the server still responds after %s", call)
				}
				cancel()
				server.Start(t)
				var n int
				err := open(t, dsn).QueryRowContext(t.Context(), "SELECT count(*) FROM x WHERE i = 7").Scan(&n)
				if n != rows || err != nil {
					t.Errorf("after %s, the table has %d rows, error %v, want %d", call, n, err, rows)
				}
			}
			exec(t, open(t, dsn), "INSERT INTO x VALUES (1)") // the server still accepts changes
		})
	}
}

func TestProxy(t *testing.T) {
	for name, get := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := get.shared(t)
			dsn := server.Database(t)
			direct := open(t, dsn)
			exec(t, direct, "CREATE TABLE x (i INT)")
			proxy, dsn := server.Proxy(t, dsn)
			db := open(t, dsn)

			const insert = "INSERT INTO x VALUES (42)"
			wantRows := func(happened <-chan struct{}, want int) {
				t.Helper()
				if _, err := db.ExecContext(t.Context(), insert); err == nil {
					t.Error("the statement succeeded")
				}
				<-happened
				var n int
				if err := direct.QueryRowContext(t.Context(), "SELECT count(*) FROM x").Scan(&n); n != want || err != nil {
					t.Errorf("the table has %d rows, error %v, want %d", n, err, want)
				}
			}
			wantRows(proxy.LoseRequest(insert), 0)
			wantRows(proxy.LoseResponse(insert), 1)

			proxy.Cut()
			if err := db.PingContext(t.Context()); err == nil {
				t.Error("Ping succeeded after Cut, want an error")
			}
			proxy.Restore()
			if err := db.PingContext(t.Context()); err != nil {
				t.Errorf("Ping after Restore: %v", err)
			}
		})
	}
}

func TestRemoveStaleDirs(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	old := filepath.Join(os.TempDir(), "onceberg-testdb-2147483646-x") // larger than any process ID
	used := filepath.Join(os.TempDir(), "onceberg-testdb-1-x")
	for _, dir := range []string{old, used} {
		if err := os.MkdirAll(filepath.Join(dir, "data"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	testdb.RemoveStaleDirs()
	if _, err := os.Stat(old); !os.IsNotExist(err) {
		t.Errorf("Stat of an exited process's directory = %v, want it removed", err)
	}
	if _, err := os.Stat(used); err != nil {
		t.Errorf("Stat of a running process's directory = %v, want it kept", err)
	}
}

func TestMissingProgram(t *testing.T) {
	for name, get := range servers {
		t.Run(name, func(t *testing.T) {
			err := testdb.ErrMissingProgram(get.shared(t))
			if err == nil || !regexp.MustCompile("run `.*(apt-get install|brew install|scripts/deps mysql)").MatchString(err.Error()) {
				t.Errorf("the error lacks installation instructions: %v", err)
			}
		})
	}
}

// fatalRecorder records the message of Fatal, and ends the goroutine without failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatal(args ...any) {
	r.message = fmt.Sprint(args...)
	runtime.Goexit()
}

func (r *fatalRecorder) Skip(...any) { runtime.Goexit() }

// "make test" passes -short, and in CI must still fail without PostgreSQL.
func TestFullRunRequiresPostgres(t *testing.T) {
	t.Setenv("ONCEBERG_TEST_FULL", "1")
	testdb.HidePostgres(t)
	recorder := &fatalRecorder{TB: t}
	var wg sync.WaitGroup
	wg.Go(func() { testdb.NewPostgres(recorder) })
	wg.Wait()
	if want := " install postgresql"; !strings.Contains(recorder.message, want) {
		t.Errorf("NewPostgres failed with %q, want a failure that mentions %q", recorder.message, want)
	}
}

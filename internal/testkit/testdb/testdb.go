// Package testdb starts PostgreSQL, MySQL and MariaDB servers for tests. The servers listen on
// 127.0.0.1 and keep their data in temporary directories.
//
// [Postgres] and [MySQL] return a server shared by all tests in the process, on which each test
// creates its own database with [Server.Database]. Tests that need to stop a server start their own
// with [NewPostgres] or [NewMySQL]. Commits are flushed to disk for benchmarks but not for tests.
//
// MySQL means Oracle MySQL 8.4 by default. Set ONCEBERG_TEST_MYSQL_SERVER to another version, such
// as 9.6, or to "mariadb". Every MySQL test must therefore pass on both products.
//
// [Main] stops the shared servers after the tests:
//
//	func TestMain(m *testing.M) { os.Exit(testdb.Main(m).Run()) }
//
// If the test process is killed, Linux kills the servers too, and the next run deletes their
// directories.
//
// If [testkit.Short] is true, as it is for "make test" and a plain "go test", tests that ask for
// MySQL, MariaDB or PgBouncer are skipped. Make them subtests alongside the SQLite and PostgreSQL
// ones.
//
// If a binary is missing, [testkit.Missing] ends the test with installation instructions. To use
// existing servers instead of the shared ones, set ONCEBERG_TEST_POSTGRES to a postgres:// URL or
// ONCEBERG_TEST_MYSQL to a go-sql-driver/mysql DSN. The user needs permission to create databases.
// Put any password in the DSN, because tests ignore libpq's PG* variables. Benchmarks always start
// their own servers.
package testdb

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// Runner runs the tests of a package and then stops the shared servers.
type Runner struct{ m *testing.M }

// Main returns the Runner for TestMain. It raises the default parallelism, because database tests
// spend most of their time waiting. An explicit -parallel flag takes precedence.
func Main(m *testing.M) Runner { return Runner{m} }

// Run runs the tests, stops the shared servers, and returns the exit code for os.Exit, which is 0
// only if all tests pass and all servers stop.
func (r Runner) Run() int {
	if err := raiseParallelism(); err != nil {
		fmt.Fprintln(os.Stderr, "testdb:", err)
		return 1
	}
	code := r.m.Run()
	for _, s := range sharedServers.Range {
		if err := s.(*shared).stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	return code
}

// raiseParallelism defaults -parallel to three times GOMAXPROCS.
func raiseParallelism() error {
	const name = "test.parallel"
	flag.Parse()
	set := false
	flag.Visit(func(f *flag.Flag) { set = set || f.Name == name })
	if set {
		return nil
	}
	return flag.Set(name, strconv.Itoa(3*runtime.GOMAXPROCS(0)))
}

// shared is a lazily started server.
type shared struct {
	kind    *kind
	durable bool

	once   sync.Once
	server *Server
	err    error
}

// sharedServers holds one *shared per combination of kind and durability.
var sharedServers sync.Map

// Postgres returns the shared PostgreSQL server. Tests must not stop it.
func Postgres(tb testing.TB) *Server {
	tb.Helper()
	return sharedServer(tb, postgres)
}

// MySQL returns the shared server for the selected MySQL version. Tests must not stop it.
func MySQL(tb testing.TB) *Server {
	tb.Helper()
	return sharedServer(tb, selectedMySQL())
}

// MariaDB returns the shared MariaDB server, for tests and benchmarks specific to MariaDB. Tests
// must not stop it.
func MariaDB(tb testing.TB) *Server {
	tb.Helper()
	return sharedServer(tb, mariadb)
}

func sharedServer(tb testing.TB, k *kind) *Server {
	tb.Helper()
	_, durable := tb.(*testing.B)
	s, _ := sharedServers.LoadOrStore(fmt.Sprint(k.name, durable), &shared{kind: k, durable: durable})
	return s.(*shared).get(tb)
}

// get returns the server, starting it on first use.
func (s *shared) get(tb testing.TB) *Server {
	tb.Helper()
	s.kind.skipIfShort(tb)
	s.once.Do(func() {
		if dsn := os.Getenv(s.kind.variable); dsn != "" && !s.durable {
			s.server = &Server{kind: s.kind, external: dsn}
		} else if s.server, s.err = newServer(tb, s.kind, s.durable); s.err != nil {
			return
		}
		if s.server.admin, s.err = s.server.openAdmin(); s.err == nil {
			// Parallel tests create and drop databases concurrently.
			s.server.admin.SetMaxIdleConns(8)
		}
	})
	checkStarted(tb, s.err)
	return s.server
}

func (s *shared) stop() error {
	s.once.Do(func() { s.err = errors.New("testdb: the tests have already finished") })
	if s.server == nil {
		return nil
	}
	if s.server.admin != nil {
		s.server.admin.Close()
	}
	if s.server.external != "" {
		return nil
	}
	return s.server.remove()
}

// NewPostgres starts a PostgreSQL server for one test. It is removed when the test ends.
func NewPostgres(tb testing.TB) *Server {
	tb.Helper()
	return startForTest(tb, postgres)
}

// NewMySQL starts a server of the selected MySQL version for one test. It is removed when the test
// ends.
func NewMySQL(tb testing.TB) *Server {
	tb.Helper()
	return startForTest(tb, selectedMySQL())
}

func startForTest(tb testing.TB, k *kind) *Server {
	tb.Helper()
	k.skipIfShort(tb)
	s, err := newServer(tb, k, false)
	checkStarted(tb, err)
	tb.Cleanup(func() {
		if err := s.remove(); err != nil {
			tb.Error(err)
		}
	})
	return s
}

// checkStarted ends the test if newServer returned an error.
func checkStarted(tb testing.TB, err error) {
	tb.Helper()
	if errors.Is(err, errNotInstalled) {
		testkit.Missing(tb, err)
	} else if err != nil {
		tb.Fatal(err)
	}
}

// skipIfShort skips the test if [testkit.Short] is true, unless the server is PostgreSQL.
func (k *kind) skipIfShort(tb testing.TB) {
	tb.Helper()
	if k != postgres {
		testkit.SkipIfShort(tb, fmt.Sprintf("needs %s (install it with `%s`)", k.name, k.setup))
	}
}

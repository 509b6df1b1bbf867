// Package testdb starts PostgreSQL, MySQL and MariaDB servers for tests. The servers run in temporary
// folders on 127.0.0.1.
//
// [Postgres] and [MySQL] return a server that all tests of the process share. Each test creates its
// own database with [Server.Database]. Tests that stop a server start their own with [NewPostgres] or
// [NewMySQL]. Benchmarks get servers that write each commit to disk; the servers of tests do not.
//
// MySQL is Oracle's MySQL 8.4. The environment variable ONCEBERG_TEST_MYSQL_SERVER selects another version, such
// as 9.6, or MariaDB with the value "mariadb". So each test of MySQL must pass on both products.
//
// [Main] stops the shared servers after the tests:
//
//	func TestMain(m *testing.M) { os.Exit(testdb.Main(m).Run()) }
//
// If the test process is killed, Linux kills the servers, and the next run deletes their folders.
//
// With the flag -short, which "make test" sets, a test is skipped if it asks for MySQL, MariaDB or PgBouncer.
// So such a test should be a subtest, beside those for SQLite and PostgreSQL.
//
// If a program is missing, the test fails with a message that explains how to install it. The
// environment variables ONCEBERG_TEST_POSTGRES (a postgres:// URL) and ONCEBERG_TEST_MYSQL (a DSN of
// go-sql-driver/mysql) replace the shared servers of tests. Their users need the right to create
// databases.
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
)

// Runner runs the tests of a package and then stops the shared servers.
type Runner struct{ m *testing.M }

// Main returns the Runner for TestMain. With it, more tests run in parallel than by default, because
// tests with a database mostly wait. The flag -parallel overrides that.
func Main(m *testing.M) Runner { return Runner{m} }

// Run runs the tests, stops the shared servers, and returns the exit code for os.Exit. The exit code
// is 0 if all tests pass and all servers stop.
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

// raiseParallelism sets the flag -parallel to three tests per processor if it is not set.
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

// shared is a server that starts at the first use.
type shared struct {
	kind    *kind
	durable bool

	once   sync.Once
	server *Server
	err    error
}

// sharedServers has a *shared for each name of a kind, with and without durability.
var sharedServers sync.Map

// Postgres returns the shared PostgreSQL server. Tests must not stop it.
func Postgres(tb testing.TB) *Server {
	tb.Helper()
	return sharedServer(tb, postgres)
}

// MySQL returns the shared server of the selected version of MySQL. Tests must not stop it.
func MySQL(tb testing.TB) *Server {
	tb.Helper()
	return sharedServer(tb, selectedMySQL())
}

// MariaDB returns the shared MariaDB server, for tests and benchmarks of that product only. Tests must not stop it.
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

// get returns the server. The first call starts it.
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
			s.server.admin.SetMaxIdleConns(8) // parallel tests create and drop their databases at the same time
		}
	})
	if s.err != nil {
		tb.Fatal(s.err)
	}
	return s.server
}

func (s *shared) stop() error {
	s.once.Do(func() { s.err = errors.New("testdb: the tests have ended") })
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

// NewMySQL starts a server of the selected version of MySQL for one test. It is removed when the test ends.
func NewMySQL(tb testing.TB) *Server {
	tb.Helper()
	return startForTest(tb, selectedMySQL())
}

func startForTest(tb testing.TB, k *kind) *Server {
	tb.Helper()
	k.skipIfShort(tb)
	s, err := newServer(tb, k, false)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := s.remove(); err != nil {
			tb.Error(err)
		}
	})
	return s
}

// skipIfShort skips a test if the flag -short is set and the server is not PostgreSQL.
func (k *kind) skipIfShort(tb testing.TB) {
	tb.Helper()
	if testing.Short() && k != postgres {
		tb.Skipf("the tests with %s run only without -short", k.name)
	}
}

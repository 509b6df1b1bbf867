package testdb

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const startTimeout = 90 * time.Second

// Credentials for the servers that this package starts.
const (
	userName = "onceberg"
	password = "onceberg-secret"
)

// kind captures the differences between PostgreSQL, MySQL and MariaDB.
type kind struct {
	name     string
	setup    string // command that installs the binaries
	variable string // environment variable holding an external server's DSN

	users    []string            // system users to run as when the tests run as root
	binaries map[string][]string // glob patterns for each binary's usual locations
	stop     syscall.Signal      // stops the server without waiting for its sessions
	abort    syscall.Signal      // terminates all server processes immediately

	// configure, if set, writes the files that live outside the data directory.
	configure func(s *Server) error
	// install initializes the data directory. It is nil for stateless servers.
	install func(ctx context.Context, s *Server) error
	// command returns the server's binary and arguments.
	command func(s *Server) (binary string, args []string)

	// dsn returns a database's DSN. With an empty name, it returns one for administrative
	// statements such as CREATE DATABASE.
	dsn func(addr, database string) string
	// setDatabase replaces the database name in a DSN.
	setDatabase func(dsn, database string) (string, error)
	// setAddr replaces the address in a DSN and also returns the old address.
	setAddr func(dsn, addr string) (changed, old string, err error)
	open    func(dsn string) (*sql.DB, error)
	// create returns the statement that creates a database.
	create func(s *Server, name string) string
	drop   string // format string for the statement that drops a database
}

// Server is a database server. Its methods are safe for concurrent use, except for Stop, Kill and
// Start.
type Server struct {
	kind     *kind
	durable  bool   // flushes every commit to disk
	external string // DSN from the environment; empty if this package runs the server

	dir        string
	credential *syscall.Credential // nil means the current user
	addr       string
	standby    *Server  // see Follow
	flags      []string // see Start
	// admin is the pool that exec reuses. Only shared servers have one, because they are never
	// restarted.
	admin *sql.DB

	mu      sync.Mutex
	process *testproc.Process // nil if the server is stopped
}

func (s *Server) dataDir() string { return filepath.Join(s.dir, "data") }
func (s *Server) logFile() string { return filepath.Join(s.dir, "log") }

// newServer initializes and starts a server in a new directory.
func newServer(tb testing.TB, k *kind, durable bool) (*Server, error) {
	for _, binary := range slices.Sorted(maps.Keys(k.binaries)) {
		if _, err := k.find(binary); err != nil {
			return nil, err
		}
	}
	credential, err := findSystemUser(k.users)
	if err != nil {
		return nil, err
	}
	s := &Server{kind: k, durable: durable, credential: credential}
	if s.dir, err = newServerDir(); err != nil {
		return nil, err
	}
	if err := s.initializeAndStart(tb); err != nil {
		return nil, errors.Join(fmt.Errorf("testdb: %s: %w", k.name, err), s.remove())
	}
	return s, nil
}

func (s *Server) initializeAndStart(tb testing.TB) error {
	if err := s.chown(s.dir); err != nil {
		return err
	}
	if s.kind.configure != nil {
		if err := s.kind.configure(s); err != nil {
			return err
		}
	}
	if s.kind.install != nil {
		if err := s.createDataDir(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	var err error
	for range 3 { // another process may take the port first
		s.addr = "127.0.0.1:" + testkit.FreePort(tb)
		if err = s.start(ctx); err == nil {
			return nil
		}
	}
	return err
}

// start starts the server and waits until it responds.
func (s *Server) start(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process != nil {
		return nil
	}
	p, err := s.startProcess()
	if err != nil {
		return err
	}
	if err := s.waitUntilReady(ctx, p); err != nil {
		return errors.Join(err, p.Stop(syscall.SIGKILL))
	}
	s.process = p
	return nil
}

func (s *Server) waitUntilReady(ctx context.Context, p *testproc.Process) error {
	db, err := s.openAdmin()
	if err != nil {
		return err
	}
	defer db.Close()
	var pingErr error
	err = p.WaitUntil(ctx, func() bool {
		pingErr = db.PingContext(ctx)
		return pingErr == nil
	})
	if err != nil {
		log, _ := os.ReadFile(s.logFile())
		return fmt.Errorf("%w; its log:\n%s", errors.Join(err, pingErr), log)
	}
	return nil
}

// stopProcess signals the server and waits for it to exit.
func (s *Server) stopProcess(sig syscall.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil {
		return nil
	}
	p := s.process
	s.process = nil
	return p.Stop(sig)
}

// remove stops the server and deletes its directory.
func (s *Server) remove() error {
	return errors.Join(s.stopProcess(s.kind.stop), os.RemoveAll(s.dir))
}

// Stop shuts the server down. Only the test that started the server may call it.
func (s *Server) Stop(tb testing.TB) {
	tb.Helper()
	if err := s.stopProcess(s.kind.stop); err != nil {
		tb.Fatal(err)
	}
}

// Kill terminates the server with SIGKILL. Committed data survives. Only the test that started the
// server may call it.
func (s *Server) Kill(tb testing.TB) {
	tb.Helper()
	if err := s.stopProcess(syscall.SIGKILL); err != nil {
		tb.Fatal(err)
	}
}

// Start restarts a stopped or killed server on the same address and waits until it responds. flags
// are appended to its command line.
func (s *Server) Start(tb testing.TB, flags ...string) {
	tb.Helper()
	s.flags = flags
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	var err error
	for ctx.Err() == nil {
		// After a kill, the old server's other processes may briefly keep using its files.
		if err = s.start(ctx); err == nil {
			return
		}
	}
	tb.Fatalf("testdb: restart %s: %v", s.kind.name, err)
}

// Database creates an empty database that is dropped when the test ends. It returns a postgres://
// URL or a go-sql-driver/mysql DSN.
func (s *Server) Database(tb testing.TB) string {
	tb.Helper()
	return s.createDatabase(tb, "")
}

// EncodedDatabase is like [Server.Database], but sets the encoding of a PostgreSQL database.
func (s *Server) EncodedDatabase(tb testing.TB, encoding string) string {
	tb.Helper()
	return s.createDatabase(tb, " TEMPLATE template0 LOCALE 'C' ENCODING '"+encoding+"'")
}

func (s *Server) createDatabase(tb testing.TB, options string) string {
	tb.Helper()
	name := "t_" + strings.ToLower(rand.Text()[:16])
	if err := s.exec(s.kind.create(s, name) + options); err != nil {
		tb.Fatalf("testdb: %s: create a database: %v", s.kind.name, err)
	}
	tb.Cleanup(func() {
		if s.stopped() {
			return
		}
		if err := s.exec(fmt.Sprintf(s.kind.drop, name)); err != nil {
			tb.Errorf("testdb: %s: drop database %s: %v", s.kind.name, name, err)
		}
	})
	switch {
	case s.standby != nil:
		return s.kind.dsn(s.addr+","+s.standby.addr, name) + "&target_session_attrs=read-write"
	case s.external == "":
		return s.kind.dsn(s.addr, name)
	}
	dsn, err := s.kind.setDatabase(s.external, name)
	if err != nil {
		tb.Fatalf("testdb: %s: %v", s.kind.variable, err)
	}
	return dsn
}

// Proxy starts a fault-injecting proxy in front of the database at dsn. It also returns the DSN for
// connecting through the proxy.
func (s *Server) Proxy(tb testing.TB, dsn string) (*testkit.TCPProxy, string) {
	tb.Helper()
	_, database, err := s.kind.setAddr(dsn, "")
	if err != nil {
		tb.Fatalf("testdb: proxy: %v", err)
	}
	proxy := testkit.StartTCPProxy(tb, database)
	changed, _, _ := s.kind.setAddr(dsn, proxy.Addr) // already parsed above
	return proxy, changed
}

func (s *Server) stopped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.external == "" && s.process == nil
}

// exec runs an administrative statement, outside any test's database.
func (s *Server) exec(statement string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	db := s.admin
	if db == nil {
		var err error
		if db, err = s.openAdmin(); err != nil {
			return err
		}
		defer db.Close()
	}
	_, err := db.ExecContext(ctx, statement)
	return err
}

// openAdmin opens a pool for administrative statements.
func (s *Server) openAdmin() (*sql.DB, error) {
	if s.external != "" {
		return s.kind.open(s.external)
	}
	return s.kind.open(s.kind.dsn(s.addr, ""))
}

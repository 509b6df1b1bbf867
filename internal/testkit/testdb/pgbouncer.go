package testdb

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// PgBouncer starts a PgBouncer for one test in front of the database at a postgres:// URL, and
// returns the URL for connecting through it. It pools by transaction and assigns server sessions
// round-robin.
func PgBouncer(tb testing.TB, dsn string) string {
	tb.Helper()
	target, err := url.Parse(dsn)
	if err != nil {
		tb.Fatal("testdb: PgBouncer: the DSN is not a URL")
	}
	throughPooler := func(addr, _ string) string {
		u := *target
		u.Host = addr
		return u.String()
	}
	s := startForTest(tb, &kind{
		name: "PgBouncer", setup: "apt-get install pgbouncer", variable: "PATH",
		users:    postgres.users,
		binaries: map[string][]string{"pgbouncer": {"/usr/sbin/pgbouncer"}},
		stop:     syscall.SIGKILL, abort: syscall.SIGKILL,
		configure: func(s *Server) error {
			secret, _ := target.User.Password()
			return os.WriteFile(filepath.Join(s.dir, "users"), fmt.Appendf(nil, "%q %q\n", target.User.Username(), secret), 0o644)
		},
		command: func(s *Server) (string, []string) {
			_, port, _ := net.SplitHostPort(s.addr)
			config := fmt.Appendf(nil, pgBouncerConfig, target.Hostname(), target.Port(), port)
			if err := os.WriteFile(filepath.Join(s.dir, "pgbouncer.ini"), config, 0o644); err != nil {
				tb.Error(err)
			}
			return "pgbouncer", []string{"pgbouncer.ini"}
		},
		dsn: throughPooler, open: postgres.open,
	})
	return throughPooler(s.addr, "")
}

const pgBouncerConfig = `[databases]
* = host=%s port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = plain
auth_file = users
pool_mode = transaction
server_round_robin = 1
`

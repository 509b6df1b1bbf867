package testdb

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/go-sql-driver/mysql"
)

// defaultMySQLVersion is the release with long-term support. scripts/deps has the same default.
const defaultMySQLVersion = "8.4"

// selectedMySQL returns the kind of server that ONCEBERG_TEST_MYSQL_SERVER selects. It reads the variable during a test,
// because go test notices only these reads when it decides whether a cached result is still valid.
func selectedMySQL() *kind {
	version := cmp.Or(os.Getenv("ONCEBERG_TEST_MYSQL_SERVER"), defaultMySQLVersion)
	if version == "mariadb" {
		return mariadb
	}
	// The program has an absolute path, because the mysqld in PATH is often a link to MariaDB.
	home, _ := os.UserHomeDir() // without a home, the error names the missing program
	cache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(home, ".cache"))
	mysqld := filepath.Join(cache, "onceberg", "mysql-server-"+version, "bin", "mysqld")
	// Other users often cannot read the cache folder of root. So the server keeps the user of the tests, and only root needs --user.
	flags := []string{"--user=root", "--innodb-redo-log-capacity=48M"}
	return withMySQLProtocol(kind{
		name:     "MySQL " + version,
		setup:    "scripts/deps mysql",
		binaries: map[string][]string{mysqld: nil},
		install: func(ctx context.Context, s *Server) error {
			return s.run(ctx, mysqld, append([]string{"--no-defaults", "--initialize-insecure", "--datadir=" + s.dataDir()}, flags...)...)
		},
		command: func(s *Server) (string, []string) {
			// The X Protocol would listen on a fixed port of all interfaces.
			return mysqld, append(append(commonMySQLFlags(s), flags...), "--mysqlx=OFF", "--performance-schema=OFF")
		},
	})
}

// withMySQLProtocol completes a kind with the fields that MySQL and MariaDB share.
func withMySQLProtocol(k kind) *kind {
	k.variable = "ONCEBERG_TEST_MYSQL"
	k.stop, k.abort = syscall.SIGTERM, syscall.SIGKILL
	k.configure = writeUserSQL
	k.dsn = func(addr, database string) string {
		return userName + ":" + password + "@tcp(" + addr + ")/" + database
	}
	k.setDatabase = func(dsn, database string) (string, error) {
		config, err := mysql.ParseDSN(dsn)
		if err != nil {
			return "", errors.New("not a DSN of go-sql-driver/mysql")
		}
		config.DBName = database
		return config.FormatDSN(), nil
	}
	k.setAddr = func(dsn, addr string) (string, string, error) {
		config, err := mysql.ParseDSN(dsn)
		if err != nil {
			return "", "", err
		}
		old := config.Addr
		config.Addr = addr
		return config.FormatDSN(), old, nil
	}
	k.open = func(dsn string) (*sql.DB, error) { return sql.Open("mysql", dsn) }
	k.create = func(_ *Server, name string) string { return "CREATE DATABASE " + name }
	k.drop = "DROP DATABASE IF EXISTS %s"
	return &k
}

// IsMariaDB asks a server whether it is MariaDB. Tests use it to choose between the syntax of MariaDB and that of MySQL.
func (s *Server) IsMariaDB(tb testing.TB) bool {
	tb.Helper()
	db, err := s.openAdmin()
	if err != nil {
		tb.Fatal(err)
	}
	defer db.Close()
	var version string
	if err := db.QueryRowContext(context.Background(), "SELECT version()").Scan(&version); err != nil {
		tb.Fatalf("testdb: %s: read the version: %v", s.kind.name, err)
	}
	return strings.Contains(version, "MariaDB")
}

// createUserSQL runs at each start. It names the host, because otherwise an anonymous user of the
// installation would have priority.
const createUserSQL = `CREATE USER IF NOT EXISTS '` + userName + `'@'127.0.0.1' IDENTIFIED BY '` + password + `';
GRANT ALL ON *.* TO '` + userName + `'@'127.0.0.1' WITH GRANT OPTION;
`

func writeUserSQL(s *Server) error {
	file := filepath.Join(s.dir, "user.sql")
	if err := os.WriteFile(file, []byte(createUserSQL), 0o600); err != nil {
		return err
	}
	return s.chown(file)
}

// commonMySQLFlags returns the flags that MySQL and MariaDB share.
func commonMySQLFlags(s *Server) []string {
	_, port, _ := net.SplitHostPort(s.addr)
	args := []string{
		"--no-defaults", "--datadir=" + s.dataDir(), "--bind-address=127.0.0.1", "--port=" + port,
		"--socket=" + filepath.Join(s.dir, "socket"), "--pid-file=" + filepath.Join(s.dir, "pid"),
		"--init-file=" + filepath.Join(s.dir, "user.sql"), "--tmpdir=" + s.dir,
		"--skip-name-resolve", "--skip-log-bin", "--max-connections=1000",
		// The statement for a response of 16 MiB has twice that size.
		"--max-allowed-packet=64M",
	}
	if !s.durable { // committed data survives the end of the process, but not a power failure
		args = append(args, "--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=0")
	}
	return args
}

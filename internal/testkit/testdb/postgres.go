package testdb

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/testkit"
)

var postgres = &kind{
	name:     "PostgreSQL",
	setup:    testkit.InstallCommand("postgresql"),
	variable: "ONCEBERG_TEST_POSTGRES",
	users:    []string{"postgres", "nobody"},
	stop:     syscall.SIGINT, // the "fast" shutdown
	abort:    syscall.SIGQUIT,
	binaries: map[string][]string{
		"initdb":   {"/usr/lib/postgresql/*/bin/initdb", "/usr/local/pgsql/bin/initdb"},
		"postgres": {"/usr/lib/postgresql/*/bin/postgres", "/usr/local/pgsql/bin/postgres"},

		"pg_basebackup": {"/usr/lib/postgresql/*/bin/pg_basebackup", "/usr/local/pgsql/bin/pg_basebackup"},
	},
	install: installPostgres,
	command: postgresCommand,
	dsn: func(addr, database string) string {
		if database == "" {
			database = "postgres"
		}
		return (&url.URL{
			Scheme:   "postgres",
			User:     url.UserPassword(userName, password),
			Host:     addr,
			Path:     "/" + database,
			RawQuery: "sslmode=disable",
		}).String()
	},
	setDatabase: func(dsn, database string) (string, error) {
		u, err := url.Parse(dsn)
		if err != nil || u.Host == "" {
			return "", errors.New("not a postgres:// URL")
		}
		u.Path = "/" + database
		return u.String(), nil
	},
	setAddr: func(dsn, addr string) (string, string, error) {
		u, err := url.Parse(dsn)
		if err != nil {
			return "", "", errors.New("the DSN is not a URL")
		}
		old := u.Host
		if u.Port() == "" {
			old = net.JoinHostPort(u.Hostname(), "5432")
		}
		u.Host = addr
		return u.String(), old, nil
	},
	open: func(dsn string) (*sql.DB, error) {
		if _, err := pgdriver.NewDriver().OpenConnector(dsn); err != nil {
			return nil, err
		}
		// CREATE DATABASE and DROP DATABASE can be slow on a busy machine.
		return sql.OpenDB(pgdriver.NewConnector(pgdriver.WithTimeout(startTimeout), pgdriver.WithDSN(dsn))), nil
	},
	create: createOnPostgres,
	drop:   "DROP DATABASE IF EXISTS %s WITH (FORCE)",
}

func installPostgres(ctx context.Context, s *Server) error {
	// SCRAM is deliberately slow, so the test user authenticates with MD5. Users that a test
	// creates still use SCRAM.
	auth := "md5"
	if s.durable {
		auth = "scram-sha-256"
	}
	pwfile := filepath.Join(s.dir, "password")
	if err := os.WriteFile(pwfile, []byte(password), 0o600); err != nil {
		return err
	}
	if err := s.chown(pwfile); err != nil {
		return err
	}
	return s.run(ctx, "initdb", "--pgdata="+s.dataDir(), "--username="+userName, "--pwfile="+pwfile,
		"--auth="+auth, "--encoding=UTF8", "--locale=C", "--no-sync", "--no-instructions")
}

// createOnPostgres returns the CREATE DATABASE statement. Since version 15, PostgreSQL writes every
// page of a new database to the WAL by default, which is slower than copying the files.
func createOnPostgres(s *Server, name string) string {
	if s.external == "" {
		version, _ := os.ReadFile(filepath.Join(s.dataDir(), "PG_VERSION"))
		if major, _ := strconv.Atoi(strings.TrimSpace(string(version))); major >= 15 {
			return "CREATE DATABASE " + name + " STRATEGY FILE_COPY"
		}
	}
	return "CREATE DATABASE " + name
}

func postgresCommand(s *Server) (binary string, args []string) {
	_, port, _ := net.SplitHostPort(s.addr)
	args = []string{
		"-D", s.dataDir(), "-h", "127.0.0.1", "-p", port, "-k", s.dir,
		"-c", "max_connections=1000", "-c", "password_encryption=scram-sha-256",
	}
	if !s.durable { // commits survive a process crash, but not a power failure
		args = append(args, "-c", "fsync=off", "-c", "full_page_writes=off")
	}
	return "postgres", args
}

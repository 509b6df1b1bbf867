package testdb

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"syscall"

	"github.com/uptrace/bun/driver/pgdriver"
)

var postgres = &kind{
	name:     "PostgreSQL",
	packages: "postgresql",
	variable: "ONCEBERG_TEST_POSTGRES",
	users:    []string{"postgres", "nobody"},
	stop:     syscall.SIGINT, // the "fast" shutdown
	abort:    syscall.SIGQUIT,
	programs: map[string][]string{
		"initdb":   {"/usr/lib/postgresql/*/bin/initdb", "/usr/local/pgsql/bin/initdb"},
		"postgres": {"/usr/lib/postgresql/*/bin/postgres", "/usr/local/pgsql/bin/postgres"},

		"pg_basebackup": {"/usr/lib/postgresql/*/bin/pg_basebackup", "/usr/local/pgsql/bin/pg_basebackup"},
	},
	initialize: initPostgres,
	command:    postgresCommand,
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
		// CREATE DATABASE and DROP DATABASE can take long on a busy machine.
		return sql.OpenDB(pgdriver.NewConnector(pgdriver.WithTimeout(startTimeout), pgdriver.WithDSN(dsn))), nil
	},
	drop: "DROP DATABASE IF EXISTS %s WITH (FORCE)",
}

func initPostgres(ctx context.Context, s *Server) error {
	// Logins are slow under the race detector, so tests have the fewest iterations that lib/pq accepts.
	iterations := 1000
	if s.durable {
		iterations = 4096 // PostgreSQL's default
	}
	secret, err := scramVerifier(iterations)
	if err != nil {
		return err
	}
	pwfile := filepath.Join(s.folder, "password")
	if err := os.WriteFile(pwfile, []byte(secret), 0o600); err != nil {
		return err
	}
	if err := s.chown(pwfile); err != nil {
		return err
	}
	return s.run(ctx, "initdb", "--pgdata="+s.dataFolder(), "--username="+userName, "--pwfile="+pwfile,
		"--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync", "--no-instructions")
}

// scramVerifier returns the password in PostgreSQL's stored form. Before version 16, no setting chooses the iterations.
func scramVerifier(iterations int) (string, error) {
	sign := func(key []byte, text string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	salt := []byte("salt of the test")
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	storedKey, encode := sha256.Sum256(sign(salted, "Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(storedKey[:]), encode(sign(salted, "Server Key"))), err
}

func postgresCommand(s *Server) (program string, args []string) {
	_, port, _ := net.SplitHostPort(s.addr)
	args = []string{"-D", s.dataFolder(), "-h", "127.0.0.1", "-p", port, "-k", s.folder, "-c", "max_connections=1000"}
	if !s.durable { // committed data survives the end of the process, but not a power failure
		args = append(args, "-c", "fsync=off", "-c", "full_page_writes=off")
	}
	return "postgres", args
}

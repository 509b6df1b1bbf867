//go:build interop

package interop

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/uptrace/bun/driver/pgdriver"
	_ "modernc.org/sqlite"
)

const lockTimeout = time.Minute

// Locker locks a server's database, blocking catalog changes until release is called.
type Locker func(context.Context) (release func() error, err error)

// SQLiteLocker returns a Locker that takes the database's write lock.
func SQLiteLocker(file string) Locker {
	return func(ctx context.Context) (func() error, error) {
		db, err := sql.Open("sqlite", "file:"+file+"?_pragma=busy_timeout(60000)")
		if err != nil {
			return nil, err
		}
		return lockDatabase(ctx, db, "BEGIN IMMEDIATE")
	}
}

// catalogTablesQuery selects the tables to lock. The idempotency records stay unlocked so that a
// retry can see that the first attempt is still running.
const catalogTablesQuery = `SELECT quote_ident(tablename) FROM pg_tables WHERE schemaname = current_schema()
	AND tablename NOT LIKE '%idempotency%' AND tablename NOT LIKE '%migration%'`

// PostgresLocker returns a Locker that locks all of the catalog's tables.
func PostgresLocker(dsn string) Locker {
	return func(ctx context.Context) (func() error, error) {
		connector, err := pgdriver.NewDriver().OpenConnector(dsn)
		if err != nil {
			return nil, err
		}
		db := sql.OpenDB(connector)
		tables, err := catalogTables(ctx, db)
		if err != nil {
			return nil, errors.Join(err, db.Close())
		}
		return lockDatabase(ctx, db, "BEGIN", "LOCK TABLE "+strings.Join(tables, ", ")+" IN ACCESS EXCLUSIVE MODE")
	}
}

func catalogTables(ctx context.Context, db *sql.DB) ([]string, error) {
	rows, err := db.QueryContext(ctx, catalogTablesQuery)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var names []string
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil, errors.Join(errors.New("the database has no table to lock"), rows.Err())
	}
	return names, rows.Err()
}

// lockDatabase runs the statements on a dedicated connection, which holds the lock until release is
// called.
func lockDatabase(ctx context.Context, db *sql.DB, statements ...string) (release func() error, err error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", statement, err), conn.Close(), db.Close())
		}
	}
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
		defer cancel()
		_, err := conn.ExecContext(ctx, "ROLLBACK")
		return errors.Join(err, conn.Close(), db.Close())
	}, nil
}

// databaseLock lets the Java tests lock the database over HTTP: POST locks it and DELETE unlocks
// it.
type databaseLock struct {
	hold    Locker
	mu      sync.Mutex
	release func() error
}

// serve starts an HTTP server for l and returns its URL. The lock is released when the test ends.
func (l *databaseLock) serve(t *testing.T) string {
	s := httptest.NewServer(l)
	t.Cleanup(func() {
		s.Close()
		if err := l.unlock(); err != nil {
			t.Error(err)
		}
	})
	return s.URL
}

// ServeHTTP implements http.Handler.
func (l *databaseLock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var err error
	switch r.Method {
	case http.MethodPost:
		err = l.lock(r.Context())
	case http.MethodDelete:
		err = l.unlock()
	default:
		err = fmt.Errorf("unsupported method %s", r.Method)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (l *databaseLock) lock(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.release != nil {
		return errors.New("the database is already locked")
	}
	var err error
	l.release, err = l.hold(ctx)
	return err
}

func (l *databaseLock) unlock() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.release == nil {
		return nil
	}
	release := l.release
	l.release = nil
	return release()
}

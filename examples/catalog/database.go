package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const (
	sqliteFile = "catalog.db"
	// separator joins a namespace's levels in the database.
	separator = "\x1f"
	// maxNameBytes keeps primary keys within PostgreSQL's size limit.
	maxNameBytes = 1024
)

type namespaceRow struct {
	bun.BaseModel `bun:"table:namespaces"`

	Name       string `bun:",pk"`
	Properties propertyMap
}

// propertyMap is stored as JSON. It encodes itself because bun corrupts a plain map that contains
// the text \u0000.
type propertyMap map[string]string

// Value implements driver.Valuer.
func (p propertyMap) Value() (driver.Value, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	return string(text), nil
}

// openDatabase opens the database and creates any missing tables. An empty DSN selects a SQLite
// database in file.
func openDatabase(ctx context.Context, file, dsn string) (*bun.DB, error) {
	if dsn == "" {
		dsn = "sqlite:" + (&url.URL{Path: file}).EscapedPath() + "?_pragma=foreign_keys(1)"
	}
	db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Pgx: true})
	if err != nil {
		return nil, err
	}
	if err := checkIsolation(ctx, db); err != nil {
		db.Close()
		return nil, err
	}
	if err := migrate(ctx, db); err != nil {
		db.Close()
		return nil, fmt.Errorf("create the database tables: %w", err)
	}
	return db, nil
}

// checkIsolation rejects PostgreSQL's repeatable read level. At that level, a request that waited
// for a namespace lock still checks names against its old snapshot, so a table and a view could get
// the same name, or a namespace could lose its parent.
func checkIsolation(ctx context.Context, db *bun.DB) error {
	if db.Dialect().Name() != dialect.PG {
		return nil
	}
	var level string
	if err := db.QueryRowContext(ctx, "SHOW transaction_isolation").Scan(&level); err != nil {
		return fmt.Errorf("read the isolation level: %w", err)
	}
	if level == "repeatable read" {
		return errors.New("PostgreSQL's repeatable read isolation level is not supported; " +
			"set default_transaction_isolation=read%20committed in the connection URL, or connect as the server's user and run: " +
			"ALTER ROLE CURRENT_USER SET default_transaction_isolation = 'read committed'")
	}
	return nil
}

func migrate(ctx context.Context, db *bun.DB) error {
	switch db.Dialect().Name() {
	case dialect.SQLite: // a transaction would need the write lock even if the tables exist
		return createTables(ctx, db)
	case dialect.PG: // several servers may start at the same time
		return db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
			if _, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock(hashtext('catalog-server'))"); err != nil {
				return err
			}
			if err := checkEncoding(ctx, tx); err != nil {
				return err
			}
			return createTables(ctx, tx)
		})
	default:
		return errors.New("-dsn must refer to a PostgreSQL or SQLite database")
	}
}

// checkEncoding rejects a PostgreSQL database that can't store every name, unless it already
// contains the catalog.
func checkEncoding(ctx context.Context, db bun.IDB) error {
	var encoding string
	var hasCatalog bool
	err := db.QueryRowContext(ctx, "SELECT getdatabaseencoding(), to_regclass('namespaces') IS NOT NULL").Scan(&encoding, &hasCatalog)
	if err != nil {
		return fmt.Errorf("read the database's encoding: %w", err)
	}
	if hasCatalog || encoding == "UTF8" || encoding == "SQL_ASCII" {
		return nil
	}
	return fmt.Errorf("the database's encoding is %s, which can't store every name; use a database with the encoding UTF8", encoding)
}

func createTables(ctx context.Context, db bun.IDB) error {
	if _, err := db.NewCreateTable().Model((*namespaceRow)(nil)).IfNotExists().Exec(ctx); err != nil {
		return err
	}
	for _, k := range kinds {
		_, err := db.ExecContext(ctx, `CREATE TABLE IF NOT EXISTS ? (namespace VARCHAR NOT NULL REFERENCES namespaces (name),
			name VARCHAR NOT NULL, metadata_location VARCHAR, PRIMARY KEY (namespace, name))`, k.sqlTable())
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *server) exec(ctx context.Context, statement string, args ...any) error {
	_, err := s.conn(ctx).ExecContext(ctx, statement, args...)
	return timeoutAs503(ctx, err)
}

// timeoutAs503 turns a statement's error into a 503 if the request has timed out, for example while
// queued behind large registrations. The guard rolls the request back, so the client can retry.
func timeoutAs503(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil {
		return err
	}
	return &runtime.Error{
		Status:     http.StatusServiceUnavailable,
		Message:    "The catalog is busy; nothing was changed",
		RetryAfter: time.Second,
		NotApplied: true,
		Cause:      err,
	}
}

// selectLocked builds a SELECT that, in a transaction, locks its rows until the request ends. To
// avoid deadlocks, lock a namespace before its tables.
func (s *server) selectLocked(ctx context.Context) *bun.SelectQuery {
	tx, err := sqlstore.Tx(ctx)
	query := s.conn(ctx).NewSelect().Err(err)
	if tx != nil && query.Dialect().Name() == dialect.PG { // a SQLite transaction locks the whole database
		return query.For("UPDATE")
	}
	return query
}

// findNamespace returns a namespace or a 404. In a transaction, it locks the namespace.
func (s *server) findNamespace(ctx context.Context, name string) (*namespaceRow, error) {
	row := &namespaceRow{Name: name}
	if checkName(name) == nil { // an invalid name cannot exist
		err := s.selectLocked(ctx).Model(row).WherePK().Scan(ctx)
		if err == nil {
			return row, nil
		}
		if !errors.Is(err, sql.ErrNoRows) {
			return nil, timeoutAs503(ctx, err)
		}
	}
	return nil, runtime.Errorf(http.StatusNotFound, "NoSuchNamespaceException", "Namespace does not exist: %s", withDots(name))
}

func alreadyExists(format string, args ...any) error {
	return runtime.Errorf(http.StatusConflict, "AlreadyExistsException", format, args...)
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*runtime.Error](err)
	return ok && e.Status == http.StatusNotFound
}

// checkName rejects a name that can't appear in a URL path or be stored in the database.
func checkName(name string) error {
	breaksPath := name == "" || name == "." || name == ".."
	breaksDatabase := len(name) > maxNameBytes || strings.Contains(name, "\x00") || !utf8.ValidString(name)
	if breaksPath || breaksDatabase {
		return runtime.Errorf(http.StatusBadRequest, "", "Invalid name: %.100q", name)
	}
	return nil
}

// joined returns the name under which a namespace is stored. URL paths may use a different
// separator if GetConfig advertises one.
func joined(levels []string) string { return strings.Join(levels, separator) }

// withDots formats a stored namespace name for display, such as "sales.eu".
func withDots(namespace string) string { return strings.ReplaceAll(namespace, separator, ".") }

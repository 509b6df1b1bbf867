package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const (
	sqliteFile = "catalog.db"
	// separator is between the levels of a namespace, in paths and in the database.
	separator = "\x1f"
	// maxNameBytes keeps primary keys within the limit of PostgreSQL.
	maxNameBytes = 1024
)

type namespaceRow struct {
	bun.BaseModel `bun:"table:namespaces"`

	Name       string `bun:",pk"`
	Properties map[string]string
}

// tableRow is an Iceberg table. A commit writes a new metadata file and changes MetadataLocation.
type tableRow struct {
	bun.BaseModel `bun:"table:tables"`

	Namespace        string `bun:",pk"`
	Name             string `bun:",pk"`
	MetadataLocation string
}

// openDatabase opens a database and creates its tables. An empty DSN means SQLite in the folder.
func openDatabase(ctx context.Context, folder, dsn string) (*bun.DB, error) {
	if dsn == "" {
		file := url.URL{Path: filepath.Join(folder, sqliteFile)}
		dsn = "sqlite:" + file.EscapedPath() + "?_pragma=foreign_keys(1)"
	}
	db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{})
	if err != nil {
		return nil, err
	}
	if err := db.RunInTx(ctx, nil, createTables); err != nil {
		db.Close()
		return nil, fmt.Errorf("create the tables of the database: %w", err)
	}
	return db, nil
}

func createTables(ctx context.Context, tx bun.Tx) error {
	switch tx.Dialect().Name() {
	case dialect.SQLite:
	case dialect.PG: // several servers may start at the same time
		if _, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock(hashtext('catalog-server'))"); err != nil {
			return err
		}
	default:
		return errors.New("-dsn must be a database of PostgreSQL or SQLite")
	}
	if _, err := tx.NewCreateTable().Model((*namespaceRow)(nil)).IfNotExists().Exec(ctx); err != nil {
		return err
	}
	_, err := tx.NewCreateTable().Model((*tableRow)(nil)).IfNotExists().
		ForeignKey("(namespace) REFERENCES namespaces (name)").Exec(ctx)
	return err
}

// conn returns the transaction of a request that changes the catalog, and the database for other
// requests. The guard commits the transaction if the handler succeeds.
func (s *server) conn(ctx context.Context) bun.IDB { return sqlstore.DB(ctx, s.db) }

// selectRow reads a row by its primary key. In a transaction, it locks the row until the request
// ends. Lock a namespace before a table, so that requests cannot deadlock.
func (s *server) selectRow(ctx context.Context, row any) (found bool, err error) {
	tx, err := sqlstore.Tx(ctx)
	if err != nil {
		return false, err
	}
	query := s.conn(ctx).NewSelect().Model(row).WherePK()
	if tx != nil && s.db.Dialect().Name() == dialect.PG { // a transaction of SQLite locks the whole database
		query = query.For("UPDATE")
	}
	if err = query.Scan(ctx); errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

// findNamespace returns a namespace or a 404. In a transaction, it locks the namespace.
func (s *server) findNamespace(ctx context.Context, name string) (*namespaceRow, error) {
	row := &namespaceRow{Name: name}
	if checkName(name) == nil {
		if found, err := s.selectRow(ctx, row); found || err != nil {
			return row, err
		}
	}
	return nil, runtime.Errorf(http.StatusNotFound, "NoSuchNamespaceException", "Namespace does not exist: %s", withDots(name))
}

// findTable returns a table or a 404. In a transaction, it locks the table.
func (s *server) findTable(ctx context.Context, namespace, name string) (*tableRow, error) {
	row := &tableRow{Namespace: namespace, Name: name}
	if checkName(namespace) == nil && checkName(name) == nil {
		if found, err := s.selectRow(ctx, row); found || err != nil {
			return row, err
		}
	}
	return nil, runtime.Errorf(http.StatusNotFound, "NoSuchTableException", "Table does not exist: %s.%s", withDots(namespace), name)
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*runtime.Error](err)
	return ok && e.Status == http.StatusNotFound
}

// checkName returns an error for a name that paths or the database cannot contain.
func checkName(name string) error {
	if name == "" || name == "." || name == ".." || len(name) > maxNameBytes || strings.Contains(name, "\x00") || !utf8.ValidString(name) {
		return runtime.Errorf(http.StatusBadRequest, "", "Invalid name: %.100q", name)
	}
	return nil
}

// withDots returns the name of a namespace as users write it.
func withDots(namespace string) string { return strings.ReplaceAll(namespace, separator, ".") }

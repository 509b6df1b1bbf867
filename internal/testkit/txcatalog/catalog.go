// Package txcatalog simulates an application with per-request transactions. It serves the handlers
// of package plaincatalog, stores its tables in PostgreSQL, and uses middleware to run each request
// in a database/sql transaction. Start with [New] and [Catalog.StartNode].
package txcatalog

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/metadata"
)

// PoolSize is the number of connections that all nodes of a catalog share.
const PoolSize = 10

// Catalog is the database that a catalog's nodes share.
type Catalog struct {
	t          testing.TB
	dsn, dir   string
	db         *sql.DB
	afterWrite atomic.Pointer[func(context.Context) error]
	// writers maps the Authorization header of each mutation that holds a connection to whether its
	// handler has started. Subrequests carry the same header, so concurrent clients must use
	// different tokens.
	writers           sync.Map
	secondConnections atomic.Int64
}

// New creates an empty catalog on testdb's shared PostgreSQL server. It is dropped when the test
// ends.
func New(t testing.TB) *Catalog {
	c := &Catalog{t: t, dsn: testdb.Postgres(t).Database(t), dir: t.TempDir()}
	var err error
	if c.db, err = sql.Open("pgx", c.dsn); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.db.Close() })
	c.db.SetMaxOpenConns(PoolSize)
	const create = "CREATE TABLE tables (namespace text, name text, location text, metadata bytea, PRIMARY KEY (namespace, name))"
	if _, err := c.db.ExecContext(t.Context(), create); err != nil {
		t.Fatal(err)
	}
	return c
}

// AfterNextWrite calls f once, after the next handler writes a table and while its transaction is
// still open. If f returns an error, the handler returns 400.
func (c *Catalog) AfterNextWrite(f func(context.Context) error) { c.afterWrite.Store(&f) }

// SecondConnections returns how many reads asked for a connection after a mutation's handler had
// run, while that mutation (identified by its token) still held one. Such reads fail immediately.
// Reads before the handler wait and aren't counted, because the guard sends one for any commit that
// has waited a long time, which depends on machine speed.
func (c *Catalog) SecondConnections() int64 { return c.secondConnections.Load() }

type txKey struct{}

// transact calls serve in a transaction, and commits if serve returns a status below 400.
func (c *Catalog) transact(r *http.Request, serve func(*http.Request) (status int)) error {
	token := r.Header.Get("Authorization")
	if r.Method != http.MethodGet {
		c.writers.Store(token, false)
		defer c.writers.Delete(token)
	} else if hasRun, isWriting := c.writers.Load(token); isWriting && hasRun.(bool) {
		c.secondConnections.Add(1)
		// Fail now, because waiting could last until the guard times out.
		return errors.New("the request already holds a connection")
	}
	tx, err := c.db.BeginTx(r.Context(), nil)
	if err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	defer tx.Rollback() //nolint:errcheck // it fails after a commit
	if serve(r.WithContext(context.WithValue(r.Context(), txKey{}, tx))) >= http.StatusBadRequest {
		return nil
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	return nil
}

func (c *Catalog) routes(tables map[plaincatalog.Name]*metadata.Table) []plaincatalog.Route {
	plain := &plaincatalog.Catalog{
		NewLocation: func() string { return "file://" + filepath.Join(c.dir, rand.Text()) },
		TableConfig: func() map[string]string { return map[string]string{} },
	}
	plain.KeepTablesIn(tables)
	return plain.Routes()
}

// handle runs the route with the given index in the request's transaction.
func (c *Catalog) handle(r *http.Request, route int, name plaincatalog.Name) (int, plaincatalog.Object) {
	ctx := r.Context()
	tx := ctx.Value(txKey{}).(*sql.Tx)
	if r.Method != http.MethodGet {
		c.writers.Store(r.Header.Get("Authorization"), true)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return failure(err)
	}
	before, err := loadTables(ctx, tx, r.Method != http.MethodGet)
	if err != nil {
		return failure(err)
	}
	after := maps.Clone(before)
	status, response := c.routes(after)[route].Handle(ctx, plaincatalog.Request{Name: name, Body: body})
	for name, table := range after {
		if table == before[name] {
			continue
		}
		if err := storeTable(ctx, tx, name, table); err != nil {
			return failure(err)
		}
		if f := c.afterWrite.Swap(nil); f != nil {
			if err := (*f)(ctx); err != nil {
				return plaincatalog.Failure(http.StatusBadRequest, "BadRequestException", err.Error())
			}
		}
	}
	return status, response
}

func loadTables(ctx context.Context, tx *sql.Tx, lock bool) (map[plaincatalog.Name]*metadata.Table, error) {
	query := "SELECT namespace, name, location, metadata FROM tables"
	if lock {
		query += " FOR UPDATE"
	}
	rows, err := tx.QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("load the tables: %w", err)
	}
	defer rows.Close()
	tables := map[plaincatalog.Name]*metadata.Table{}
	for err == nil && rows.Next() {
		var name plaincatalog.Name
		var location string
		var content []byte
		if err = rows.Scan(&name.Namespace, &name.Table, &location, &content); err == nil {
			tables[name], err = parseTable(ctx, location, content)
		}
	}
	return tables, errors.Join(err, rows.Err())
}

// parseTable parses the metadata file that a row stores.
func parseTable(ctx context.Context, location string, content []byte) (*metadata.Table, error) {
	open := func(_ context.Context, name string) (fs.File, error) {
		if name != location { // the catalog keeps no earlier versions
			return nil, fs.ErrNotExist
		}
		return fstest.MapFS{"f": {Data: content}}.Open("f")
	}
	return metadata.NewReader(open).ParseTable(ctx, location)
}

// storeTable upserts a table's row, or deletes it if table is nil.
func storeTable(ctx context.Context, tx *sql.Tx, name plaincatalog.Name, table *metadata.Table) (err error) {
	if table == nil {
		_, err = tx.ExecContext(ctx, "DELETE FROM tables WHERE namespace = $1 AND name = $2", name.Namespace, name.Table)
		return err
	}
	_, err = tx.ExecContext(ctx, "INSERT INTO tables VALUES ($1, $2, $3, $4) ON CONFLICT (namespace, name) DO UPDATE SET location = $3, metadata = $4",
		name.Namespace, name.Table, table.FileLocation(), table.Content())
	return err
}

func failure(err error) (int, plaincatalog.Object) {
	return plaincatalog.Failure(http.StatusInternalServerError, "InternalServerError", err.Error())
}

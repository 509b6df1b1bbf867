// Package servertest runs an Iceberg REST catalog inside a Go test. Client authors can use it to
// test how their client handles a lost response:
//
//	server := servertest.Start(t)
//	lake, err := rest.NewCatalog(t.Context(), "lake", server.URL)
//	// ...
//	server.LoseNextResponse()
//	_, err = lake.CreateTable(t.Context(), name, schema)
package servertest

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Catalog is a running catalog behind a fault-injecting proxy. It supports Idempotency-Key.
type Catalog struct {
	// URL is the address that clients should use.
	URL string

	mu     sync.Mutex
	faults []clienttest.Fault // for the next mutations
}

// Start starts a catalog that runs until the test ends. It uses SQLite and keeps all its files in
// temporary directories.
func Start(tb testing.TB) *Catalog {
	tb.Helper()
	server := httptest.NewServer(newHandler(tb))
	tb.Cleanup(server.Close)
	c := &Catalog{}
	proxy, err := clienttest.NewProxy(server.URL, c.takeFault)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = proxy.Close() })
	c.URL = proxy.URL
	return c
}

// LoseNextResponse drops the response to the next mutation. The catalog still applies the mutation.
func (c *Catalog) LoseNextResponse() {
	c.FailNextWith(clienttest.Fault{Kind: clienttest.DropResponse})
}

// FailNext makes the proxy answer the next mutation with status instead of forwarding it.
func (c *Catalog) FailNext(status int) {
	c.FailNextWith(clienttest.Fault{Kind: clienttest.RejectRequest, Status: status})
}

// FailNextWith injects one fault into each of the next mutations, in order. A retry counts as a
// mutation. Reads and metrics reports are unaffected.
func (c *Catalog) FailNextWith(faults ...clienttest.Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = append(c.faults, faults...)
}

// PendingFaults returns the faults that haven't been injected yet. If any are left at the end of a
// test, the client sent fewer mutations than the test assumed.
func (c *Catalog) PendingFaults() []clienttest.Fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.faults)
}

// takeFault dequeues the next fault if r is a mutation.
func (c *Catalog) takeFault(r *http.Request) clienttest.Fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.faults) == 0 || r.Method != http.MethodPost && r.Method != http.MethodDelete || strings.HasSuffix(r.URL.Path, "/metrics") {
		return clienttest.Fault{}
	}
	fault := c.faults[0]
	c.faults = c.faults[1:]
	return fault
}

// newHandler returns the handler of a new catalog that keeps its idempotency records in the same
// database.
func newHandler(tb testing.TB) http.Handler {
	tb.Helper()
	check := func(err error) {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
	}
	log := slog.New(slog.DiscardHandler)
	// Skip fsync for speed.
	dsn := "sqlite:" + filepath.Join(tb.TempDir(), "catalog.db") + "?_pragma=synchronous(off)"
	db, err := sqlstore.OpenDB(tb.Context(), dsn, sqlstore.Options{})
	check(err)
	tb.Cleanup(func() { check(db.Close()) })
	check(database.Migrate(tb.Context(), db))
	check(sqlstore.Migrate(tb.Context(), db))
	records, err := sqlstore.New(db, sqlstore.Options{Logger: log})
	check(err)
	c, err := catalog.New(catalog.Config{DB: db, Warehouse: "file://" + tb.TempDir(), Logger: log})
	check(err)
	guard, err := runtime.NewGuard(records, runtime.Config{
		Mode: runtime.ModeTransactional, ReadOnly: catalog.ReadOnlyOperations(), Replay: c.Replay, Reconcile: c.Reconcile, Logger: log,
	})
	check(err)
	ctx, cancel := context.WithCancel(context.Background())
	var background sync.WaitGroup
	background.Go(func() { c.RunDeletions(ctx) }) // deletes files
	tb.Cleanup(func() {
		check(guard.Close(ctx))
		cancel()
		background.Wait()
	})
	e := echo.New()
	generated.Register(e, c.API(), guard)
	return e
}

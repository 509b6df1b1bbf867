package main

import (
	"context"
	"path/filepath"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

type server struct {
	// pools holds the database connections. Handlers run their SQL on s.conn(ctx).
	pools *pools
	// registrations limits concurrent registerTable calls. Each holds its file in memory while it
	// waits for the namespace lock, so a bulk import would otherwise exhaust -limits.work.
	registrations chan struct{}
	// files reads, caches and writes the metadata files.
	files *metadata.Warehouse
	guard *runtime.Guard
}

// openServer opens a catalog's warehouse and database, creating them if necessary. Clients may
// use locations in any of the given directories; the first holds new tables and the SQLite database.
func openServer(ctx context.Context, dsn string, folders ...string) (s *server, err error) {
	s = &server{registrations: make(chan struct{}, 4)}
	file := filepath.Join(folders[0], sqliteFile)
	s.files, err = metadata.OpenWarehouse(folders, file) // no client may choose the database as a location
	if err != nil {
		return nil, err
	}

	// The handlers rely on transactional mode, in which each mutation runs in a transaction that
	// also stores its response for retries.
	config := runtime.Config{Mode: runtime.ModeTransactional}
	// A large table's commit stores only its file's location. main may still replace s.files with a bucket.
	config.ReadMetadata = func(ctx context.Context, file string) ([]byte, error) { return s.files.ReadMetadata(ctx, file) }
	s.pools, s.guard, err = openPools(ctx, file, dsn, config)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Close waits for running requests and closes the database.
func (s *server) Close() error { return s.pools.Close() }

// api returns the supported operations, which GET /v1/config advertises. Any other operation
// returns 501.
func (s *server) api() catalog.API {
	return catalog.API{
		CreateNamespace:       s.createNamespace,
		ListNamespaces:        s.listNamespaces,
		LoadNamespaceMetadata: s.loadNamespace,
		NamespaceExists:       s.namespaceExists,
		UpdateProperties:      s.updateProperties,
		DropNamespace:         s.dropNamespace,
		CreateTable:           s.createTable,
		ListTables:            s.listTables,
		LoadTable:             s.loadTable,
		TableExists:           s.tableExists,
		UpdateTable:           s.updateTable,
		RenameTable:           s.renameTable,
		DropTable:             s.dropTable,
		RegisterTable:         s.registerTable,
		CommitTransaction:     s.commitTransaction,
		CreateView:            s.createView,
		ListViews:             s.listViews,
		LoadView:              s.loadView,
		ViewExists:            s.viewExists,
		ReplaceView:           s.replaceView,
		RenameView:            s.renameView,
		DropView:              s.dropView,
		RegisterView:          s.registerView,
	}
}

// Package catalog implements an Iceberg catalog: namespaces, tables and views.
// It keeps names in a SQL database (package database). Each table and view points
// to a metadata file in the warehouse (packages below metadata).
//
// Package catalog does not handle idempotency keys. The guard in package runtime
// does that for every backend.
//
// # Changes
//
// A request changes the database in one transaction. If the guard runs in
// transactional mode, this is the guard's transaction, so that the change and the
// record of the request are committed together.
//
// A commit reads the current metadata, applies its requirements and updates, writes
// a new metadata file, and updates the pointer by compare-and-swap. After a
// conflict it starts again from the newer metadata. If the transaction is rolled
// back, the new file is deleted. Files that a commit or a purge makes useless are
// deleted later, by [Catalog.RunDeletions].
//
// # Folders
//
// The database records which folders belong to each table, view and namespace: these are its
// claims. Credentials cover the claims of one table, and deletions avoid those of all others. A new table
// gets a folder only after the purges in it have ended.
//
// # Replays
//
// For a response with metadata, the record contains the location of the metadata
// file. Metadata files never change, so [Catalog.Replay] can return the same metadata
// again. The record also has a copy of small metadata, because a purge can delete the
// file. A replay issues credentials again, because they are not stored.
//
// # Scans
//
// The catalog plans a scan part by part, while the client waits. Plan IDs and
// plan tasks contain the scan itself, so that any server can continue it.
//
// # Namespaces
//
// A namespace may be created before its parent. Lists then contain the parent, but
// it cannot be loaded, changed or dropped until it is created too.
package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/deletions"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/limits"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/cmd/server/catalog/planning"
	"github.com/onceberg/onceberg/generated"
)

// Config configures a Catalog. DB and Warehouse are required.
type Config struct {
	// DB is the catalog's database. All migrations must have been applied.
	DB *bun.DB
	// Tx returns the transaction in the context, or the fallback. OnRollback
	// calls undo if that transaction is rolled back. Set both if the guard runs in
	// transactional mode, and neither in two-phase mode.
	Tx         func(ctx context.Context, fallback bun.IDB) bun.IDB
	OnRollback func(ctx context.Context, undo func()) bool
	// Warehouse is the default location of tables and views: an absolute path or a URI.
	Warehouse string
	// Locations are the folders that the catalog may read, write and delete. They must
	// include the warehouse. Nil allows every location, like files.Anywhere.
	Locations []string
	// FileIO configures access to object stores, with iceberg-go's property names
	// such as s3.endpoint. It may contain secrets.
	FileIO map[string]string
	// CacheSize limits the memory for cached metadata, in bytes. Zero means DefaultCacheSize, and
	// a negative size disables the cache.
	CacheSize int64
	// Credentials issues storage credentials to clients; package vending has an implementation
	// for S3. With an Authorizer, folders in object stores may then overlap only within a namespace, and
	// for principals that may write all affected tables. Optional.
	Credentials Credentials
	// Warehouses are the warehouse names that clients may request. All are names of this catalog.
	// If the list is empty, every name is accepted.
	Warehouses []string
	// Separator is an additional separator between the levels of a namespace in a path.
	// It is URL-encoded. Clients can always use the default, %1F.
	Separator string
	// Limits are the limits for requests.
	Limits limits.Limits
	// OnReport is called with the type of each metrics report. It must be fast and safe
	// for concurrent use. Optional.
	OnReport func(ctx context.Context, reportType string)
	// Logger defaults to slog.Default.
	Logger *slog.Logger
	// Now defaults to time.Now.
	Now func() time.Time
}

// Catalog is an Iceberg catalog. It is safe for concurrent use.
type Catalog struct {
	config     Config
	separator  separator
	db         *database.DB
	files      *files.Store
	authorizer Authorizer // set by Authorize; nil allows everything
	cache      *metadataCache
	planner    *planning.Planner
	claims     *claims.Keeper
	deletions  *deletions.Queue
}

// New returns a catalog. Call RunDeletions too, or files are never deleted and the folders of earlier releases are never checked.
func New(config Config) (*Catalog, error) {
	s, err := newSeparator(config.Separator)
	if err != nil {
		return nil, err
	}
	if config.Warehouse == "" {
		return nil, errors.New("catalog: Config.Warehouse is missing")
	}
	store := files.NewStore(config.FileIO)
	if config.Locations != nil {
		if err := store.AllowOnly(config.Locations...); err != nil {
			return nil, fmt.Errorf("catalog: Config.Locations: %w", err)
		}
	}
	db, err := database.New(database.Config{DB: config.DB, Tx: config.Tx, OnRollback: config.OnRollback})
	if err != nil {
		return nil, err
	}
	config.Warehouse = strings.TrimRight(config.Warehouse, "/")
	config.Limits = config.Limits.WithDefaults()
	config.Logger = cmp.Or(config.Logger, slog.Default())
	if config.Now == nil {
		config.Now = time.Now
	}
	c := &Catalog{
		config: config, separator: s, db: db, files: store,
		cache:   newMetadataCache(cmp.Or(config.CacheSize, DefaultCacheSize)),
		planner: planning.NewPlanner(config.Limits.Manifests),
	}
	c.claims = claims.NewKeeper(db, store, claims.Config{
		Warehouse: config.Warehouse, Credentials: issuerOf(config), Logger: config.Logger, Now: config.Now,
		AwaitPurges: func(ctx context.Context, r *database.Reader, dir database.Claim) error {
			return c.deletions.AwaitPurges(ctx, r, dir)
		},
		PrepareRegistration: func(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (claims.LockFunc, error) {
			return c.deletions.PrepareRegistration(ctx, r, file, dirs)
		},
	})
	c.deletions = deletions.NewQueue(deletions.Config{DB: db, Pool: config.DB, Files: store, Claims: c.claims, Logger: config.Logger, Now: config.Now})
	return c, nil
}

// RunDeletions deletes the files that commits and purges have made useless, until ctx ends. It also
// checks the folders of earlier releases, and ends the claims on folders that have become empty. Several servers may run it at the same time.
func (c *Catalog) RunDeletions(ctx context.Context) {
	var upkeep sync.WaitGroup
	defer upkeep.Wait()
	upkeep.Go(func() { c.claims.Run(ctx) })
	c.deletions.Run(ctx)
}

// API returns the operations that the catalog supports.
func (c *Catalog) API() generated.API {
	return generated.API{
		GetConfig: c.getConfig,

		ListNamespaces:        c.listNamespaces,
		CreateNamespace:       c.createNamespace,
		LoadNamespaceMetadata: c.loadNamespaceMetadata,
		NamespaceExists:       c.namespaceExists,
		UpdateProperties:      c.updateProperties,
		DropNamespace:         c.dropNamespace,

		ListTables:        c.listTables,
		CreateTable:       c.createTable,
		RegisterTable:     c.registerTable,
		LoadTable:         c.loadTable,
		TableExists:       c.tableExists,
		LoadCredentials:   c.loadCredentials,
		UpdateTable:       c.updateTable,
		CommitTransaction: c.commitTransaction,
		RenameTable:       c.renameTable,
		DropTable:         c.dropTable,
		UnregisterTable:   c.unregisterTable,
		ReportMetrics:     c.reportMetrics,

		PlanTableScan:       c.planTableScan,
		FetchPlanningResult: c.fetchPlanningResult,
		CancelPlanning:      c.cancelPlanning,
		FetchScanTasks:      c.fetchScanTasks,

		ListViews:    c.listViews,
		CreateView:   c.createView,
		RegisterView: c.registerView,
		LoadView:     c.loadView,
		ViewExists:   c.viewExists,
		ReplaceView:  c.replaceView,
		RenameView:   c.renameView,
		DropView:     c.dropView,
	}
}

// getConfig returns the catalog's settings for clients. The generated code adds the
// endpoints and the lifetime of keys.
func (c *Catalog) getConfig(_ context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
	if name := in.Warehouse; name != nil && *name != "" {
		if known := c.config.Warehouses; len(known) > 0 && !slices.Contains(known, *name) {
			return nil, notFound("NoSuchWarehouseException", "Warehouse does not exist: %s", *name)
		}
	}
	config := &generated.CatalogConfig{Defaults: map[string]string{}, Overrides: map[string]string{}}
	if c.separator.decoded != unitSeparator {
		config.Overrides["namespace-separator"] = c.separator.encoded
	}
	return config, nil
}

// CheckDatabase returns an error if the database cannot be reached or lacks migrations.
func (c *Catalog) CheckDatabase(ctx context.Context) error {
	return database.CheckMigrations(ctx, c.config.DB)
}

// AwaitDurable waits until all visible changes of the catalog are durable. Use the catalog as
// runtime.Config.Durable.
func (c *Catalog) AwaitDurable(ctx context.Context) error { return c.db.AwaitDurable(ctx) }

// inTransaction runs do in a transaction and converts its error for the response.
func (c *Catalog) inTransaction(ctx context.Context, do func(tx *database.Tx) error) error {
	return responseError(c.db.Write(ctx, do))
}

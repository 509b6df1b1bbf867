// Package catalog implements an Iceberg catalog of namespaces, tables and views. Names are stored
// in a SQL database (package database), where each table and view points to a metadata file in the
// warehouse. Start with [New] and [Catalog.API], which lists the handlers.
//
// The catalog doesn't handle idempotency keys. The guard in package runtime does that for every
// backend.
//
// # Changes
//
// Each request changes the database in a single transaction. In transactional mode that is the
// guard's transaction, so the change and the request's record are committed together.
//
// A commit reads the current metadata, checks the requirements, applies the updates, writes a new
// metadata file, and moves the pointer with a compare-and-swap. On a conflict it starts over from
// the newer metadata. If the transaction rolls back, the new file is deleted. Files that a commit
// or purge makes obsolete are deleted later, by [Catalog.RunDeletions].
//
// # Claims
//
// A claim is a database row recording that a directory belongs to a table, view or namespace.
// Credentials cover the claims of one table, and deletions stay out of the claims of all others. A
// new table can claim a directory only after the purges in it have finished.
//
// # Replays
//
// For a response that contains metadata, the record stores the location of the metadata file.
// Metadata files are immutable, so [Catalog.Replay] can return the same metadata again. Small
// metadata is also copied into the record, because a purge can delete the file. Credentials are
// never stored; a replay issues them again.
//
// # Scans
//
// Scans are planned synchronously, one part at a time. Plan IDs and plan tasks encode the scan
// itself, so any server can continue it.
//
// # Namespaces
//
// A namespace may be created before its parent. The parent then appears in listings, but can't be
// loaded, changed or dropped until it is created too.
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

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/limits"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/generated"
)

// Config configures a Catalog. DB and Warehouse are required.
type Config struct {
	// DB is the catalog's database. All migrations must have been applied. In transactional mode the
	// guard's store must use it too, because changes join the request's transaction.
	DB *bun.DB
	// Warehouse is the default location of tables and views: an absolute path or a URI.
	Warehouse string
	// Locations are the directories in which the catalog may read, write and delete files. They
	// must include the warehouse. Nil allows every location, like files.Anywhere.
	Locations []string
	// FileIO configures access to object stores, with iceberg-go's property names
	// such as s3.endpoint. It may contain secrets.
	FileIO map[string]string
	// CacheSize limits the memory for cached metadata, in bytes. Zero means DefaultCacheSize, and
	// a negative size disables the cache.
	CacheSize int64
	// Credentials issues storage credentials to clients; package vending implements it for S3. When
	// it is combined with an Authorizer, directories in object stores may overlap only within a
	// namespace, and only if the principal may write all affected tables. Optional.
	Credentials Credentials
	// Warehouses lists the warehouse names that clients may request, all of which refer to this
	// catalog. If it is empty, any name is accepted.
	Warehouses []string
	// Separator is an additional, URL-encoded separator for namespace levels in paths. Clients can
	// always use the default, %1F.
	Separator string
	// RecordLifetime is how long the guard keeps a record. If it is set, a commit's record has no copy
	// of large metadata, and the deletion of such metadata files waits this long.
	RecordLifetime time.Duration
	// Limits bounds the size of requests.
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

// New returns a catalog. The caller must also run [Catalog.RunDeletions]; otherwise obsolete files
// are never deleted, and directories inherited from earlier releases are never checked.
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
	db, err := database.New(database.Config{DB: config.DB})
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
	c.deletions = deletions.NewQueue(deletions.Config{
		DB: db, Pool: config.DB, Files: store, Claims: c.claims, Logger: config.Logger, Now: config.Now, RecordLifetime: config.RecordLifetime,
	})
	return c, nil
}

// RunDeletions deletes the files that commits and purges have made obsolete, until ctx is done. It
// also checks directories inherited from earlier releases, and removes the claims on directories
// that have become empty. Several servers may run it concurrently.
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

// getConfig returns the catalog's client settings. The generated code adds the endpoints and the
// key lifetime.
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

// inTransaction runs do in a transaction and passes the error through responseError.
func (c *Catalog) inTransaction(ctx context.Context, do func(tx *database.Tx) error) error {
	return responseError(c.db.Write(ctx, do))
}

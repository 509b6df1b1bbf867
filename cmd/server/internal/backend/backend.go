// Package backend opens and migrates the catalog and the idempotency store that the settings
// describe. Start with [Open] and [OpenRecords].
package backend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	iceio "github.com/apache/iceberg-go/io"
	_ "github.com/apache/iceberg-go/io/gocloud/s3" // S3 file IO; build tags add the others
	"github.com/uptrace/bun"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/cmd/server/internal/telemetry"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Backend is a catalog together with the database that it owns.
type Backend struct {
	*catalog.Catalog
	db           *bun.DB
	stopDeleting func()
}

// Open opens the catalog and its database. A SQLite database is migrated automatically; others must
// already have been migrated with "server migrate". Purges and other background work count against
// the limit that work.WithLimit stored in ctx.
func Open(ctx context.Context, s *settings.Settings, t *telemetry.Telemetry, now func() time.Time, log *slog.Logger) (_ *Backend, err error) {
	if err := checkLocationSchemes(s); err != nil {
		return nil, err
	}
	db, err := openCatalogDatabase(ctx, s, sqlOptions(s.Catalog.SQL, log))
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, db.Close())
		}
	}()
	if databaseType(s.CatalogDSN()) == "sqlite" {
		err = migrateCatalog(ctx, s, db)
	} else {
		err = requireTables(ctx, s, db)
	}
	if err != nil {
		return nil, err
	}
	config := catalog.Config{
		DB:         db,
		Warehouse:  warehouseLocation(s),
		Locations:  allowedLocations(s),
		FileIO:     s.Catalog.IO,
		Warehouses: s.Catalog.Warehouses,
		Separator:  s.Catalog.NamespaceSeparator,
		Limits:     s.Limits,
		Logger:     log,
		Now:        now,
	}
	if s.Idempotency.Enabled {
		config.RecordLifetime = s.Idempotency.KeyLifetime + s.Idempotency.Grace
	}
	if config.OnReport, err = newMetricsReportCounter(t); err != nil {
		return nil, err
	}
	if err := observeFailingDeletions(t, db, now); err != nil {
		return nil, err
	}
	if err := configureStorage(ctx, s, &config); err != nil {
		return nil, err
	}
	c, err := catalog.New(config)
	if err != nil {
		return nil, err
	}
	return &Backend{Catalog: c, db: db, stopDeleting: runInBackground(context.WithoutCancel(ctx), c.RunDeletions)}, nil
}

// Close stops background file deletion and closes the database.
func (b *Backend) Close() error {
	b.stopDeleting()
	return b.db.Close()
}

// openCatalogDatabase connects to the catalog database. If no DSN is set, it first creates the data
// directory for the default SQLite file.
func openCatalogDatabase(ctx context.Context, s *settings.Settings, options sqlstore.Options) (*bun.DB, error) {
	key := "catalog.dsn"
	if s.Catalog.SQL.DSN == "" {
		key = "data-folder"
		if err := createDataDir(s.DataFolder); err != nil {
			return nil, fmt.Errorf("data-folder: %w", err)
		}
	}
	db, err := sqlstore.OpenDB(ctx, s.CatalogDSN(), options)
	if err != nil {
		return nil, addSettingName(key, err)
	}
	return db, nil
}

// createDataDir creates the data directory if it doesn't exist. Engines running as other users must
// be able to reach the warehouse inside it, so the directory's mode cannot protect the database.
// The database file gets a private mode instead, which SQLite copies to its journal.
func createDataDir(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil
	}
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, "catalog.db"), os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return file.Close()
}

// requireTables returns an error if the database has pending migrations.
func requireTables(ctx context.Context, s *settings.Settings, db *bun.DB) error {
	err := database.CheckMigrations(ctx, db)
	if err == nil && s.SharesDatabase() {
		err = sqlstore.CheckMigrations(ctx, db)
	}
	if err != nil {
		return fmt.Errorf("catalog.dsn: %w", addMigrateHint(err))
	}
	return nil
}

// warehouseLocation returns the base location for new tables.
func warehouseLocation(s *settings.Settings) string {
	if s.Catalog.Warehouse != "" {
		return s.Catalog.Warehouse
	}
	return "file://" + filepath.Join(s.DataFolder, "warehouse")
}

func allowedLocations(s *settings.Settings) []string {
	return append([]string{warehouseLocation(s)}, s.Catalog.Locations...)
}

// schemeTags maps URI schemes to the build tag that adds support for them.
var schemeTags = map[string]string{"gs": "gcs", "abfs": "azure", "abfss": "azure", "wasb": "azure", "wasbs": "azure"}

// checkLocationSchemes rejects configured locations whose scheme this build doesn't support.
func checkLocationSchemes(s *settings.Settings) error {
	if err := checkScheme(warehouseLocation(s)); err != nil {
		return fmt.Errorf("catalog.warehouse: %w", err)
	}
	for _, location := range s.Catalog.Locations {
		if err := checkScheme(location); err != nil {
			return fmt.Errorf("catalog.locations: %w", err)
		}
	}
	return nil
}

func checkScheme(location string) error {
	scheme, _, isURI := strings.Cut(location, "://")
	scheme = strings.ToLower(scheme)
	supported := iceio.GetRegisteredSchemes()
	if !isURI || slices.Contains(supported, scheme) {
		return nil
	}
	if tag := schemeTags[scheme]; tag != "" {
		return fmt.Errorf("this server was built without %s://: build it with -tags %s, or build an image from deploy/Dockerfile", scheme, tag)
	}
	supported = slices.DeleteFunc(supported, func(s string) bool { return s == "" || s == "mem" })
	slices.Sort(supported)
	return fmt.Errorf("%s:// is not supported; use one of %s", scheme, strings.Join(supported, ", "))
}

// newMetricsReportCounter returns a function that counts client metrics reports by type. Types that
// aren't in the spec are counted as "other".
func newMetricsReportCounter(t *telemetry.Telemetry) (func(context.Context, string), error) {
	counter, err := t.Meter().Int64Counter("onceberg.catalog.reports",
		metric.WithDescription("Metrics reports received from clients."))
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	types := []string{"scan-report", "commit-report"}
	add := func(ctx context.Context, reportType string, n int64) {
		counter.Add(ctx, n, metric.WithAttributes(attribute.String("type", reportType)))
	}
	for _, t := range types {
		add(context.Background(), t, 0) // export the series from startup
	}
	return func(ctx context.Context, reportType string) {
		if !slices.Contains(types, reportType) {
			reportType = "other"
		}
		add(ctx, reportType, 1)
	}, nil
}

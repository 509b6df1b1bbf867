package backend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/google/uuid"
	"github.com/uptrace/bun"
	"go.opentelemetry.io/otel/metric"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/cmd/server/internal/telemetry"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/purge"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Records holds the idempotency store. Store is nil if idempotency is disabled.
type Records struct {
	Store store.Store
	// Ready returns an error if the store is unavailable.
	Ready       func(context.Context) error
	stopPurging func()
}

// OpenRecords opens the configured store, which lives in the catalog database, in a separate
// database, or in memory, and starts purging expired records from it.
func OpenRecords(ctx context.Context, s *settings.Settings, b *Backend, t *telemetry.Telemetry, log *slog.Logger) (r *Records, err error) {
	i := s.Idempotency
	switch {
	case !i.Enabled:
		return &Records{Ready: alwaysReady}, nil
	case s.SharesDatabase():
		r, err = openSharedRecords(b.db, log)
	case i.StoreType == settings.StoreSQL:
		r, err = openSeparateRecords(ctx, i.SQL, log)
	default:
		r, err = openMemoryRecords(i, t, log)
	}
	if err != nil {
		return nil, err
	}
	// Readiness checks only the migrations, so a user who may not read the records would otherwise
	// go unnoticed until the first keyed request.
	if _, err := r.Store.Load(ctx, uuid.Nil.String()); err != nil && !errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("cannot read the table %s; check the database user's privileges: %w", recordsTable, err)
		return nil, errors.Join(err, r.Store.Close())
	}
	if r.stopPurging, err = startPurging(r.Store, i.CleanupInterval, t, log); err != nil {
		return nil, errors.Join(err, r.Store.Close())
	}
	return r, nil
}

func alwaysReady(context.Context) error { return nil }

// Close stops purging expired records and closes the store.
func (r *Records) Close() error {
	if r.Store == nil {
		return nil
	}
	r.stopPurging()
	return r.Store.Close()
}

func sqlOptions(s settings.SQL, log *slog.Logger) sqlstore.Options {
	return sqlstore.Options{MaxPoolSize: requestConnections(s), User: s.User, Password: s.Password, Pgx: true, ShortTransactions: true, Logger: log}
}

// requestConnections returns how many of the max-pool-size connections serve requests. On
// PostgreSQL and MySQL, the store opens two more for heartbeats and probes. Those two normally
// count toward max-pool-size, but a very small pool gets them on top, because a migration needs two
// connections at once.
func requestConnections(s settings.SQL) int {
	// An empty DSN selects SQLite in the data directory.
	if database, _ := sqlstore.DatabaseOf(s.DSN); database != "postgres" && database != "mysql" {
		return s.MaxPoolSize
	}
	return max(s.MaxPoolSize-2, min(s.MaxPoolSize, 2))
}

// migrationOptions is sqlOptions for a migration, which holds a lock while it runs.
func migrationOptions(s settings.SQL, log *slog.Logger) sqlstore.Options {
	options := sqlOptions(s, log)
	options.ShortTransactions = false
	return options
}

// addSettingName prefixes a database error with the name of the setting that it concerns.
func addSettingName(key string, err error) error {
	if invalidDSN, ok := errors.AsType[*sqlstore.DSNError](err); ok {
		err = invalidDSN // drop the prefixes that sqlstore adds
	}
	return fmt.Errorf("%s: %w", key, err)
}

// openSeparateRecords opens a store in its own database. A SQLite database is migrated
// automatically; others must already have been migrated with "server migrate".
func openSeparateRecords(ctx context.Context, s settings.SQL, log *slog.Logger) (*Records, error) {
	db, err := sqlstore.Open(ctx, s.DSN, sqlOptions(s, log))
	if err != nil {
		return nil, addSettingName("idempotency.sql.dsn", err)
	}
	if databaseType(s.DSN) == "sqlite" {
		err = db.Migrate(ctx)
	} else {
		err = addMigrateHint(db.CheckMigrations(ctx))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("idempotency.sql.dsn: %w", err), db.Close())
	}
	return &Records{Store: db, Ready: db.CheckMigrations}, nil
}

// openSharedRecords opens a store in the catalog database.
func openSharedRecords(catalog *bun.DB, log *slog.Logger) (*Records, error) {
	db, err := sqlstore.New(catalog, sqlstore.Options{Logger: log})
	if err != nil {
		return nil, fmt.Errorf("catalog.dsn: %w", err)
	}
	return &Records{Store: db, Ready: db.CheckMigrations}, nil
}

func openMemoryRecords(i settings.Idempotency, t *telemetry.Telemetry, log *slog.Logger) (*Records, error) {
	m, err := memory.New(memory.Options{MaxEntries: i.MaxEntries, MaxBytes: i.MaxBytes})
	if err != nil {
		return nil, fmt.Errorf("idempotency: %w", err)
	}
	_, err = t.Meter().Int64ObservableGauge("onceberg.store.records",
		metric.WithDescription("Records in the in-memory store."),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			o.Observe(int64(m.Len()))
			return nil
		}))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("metrics: %w", err), m.Close())
	}
	log.Warn("idempotency records are kept in memory and will be lost on restart; set idempotency.store-type to sql to persist them")
	return &Records{Store: m, Ready: alwaysReady}, nil
}

// startPurging deletes expired records every interval until stop is called.
func startPurging(s store.Store, interval time.Duration, t *telemetry.Telemetry, log *slog.Logger) (stop func(), err error) {
	meter := t.Meter()
	purged, err1 := meter.Int64Counter("onceberg.store.purged", metric.WithDescription("Expired records deleted by this node."))
	failures, err2 := meter.Int64Counter("onceberg.store.purge.failures", metric.WithDescription("Failed attempts to delete expired records."))
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	ctx := context.Background()
	purged.Add(ctx, 0) // export the series from startup
	failures.Add(ctx, 0)
	purger, err := purge.New(s, interval, purge.Options{
		OnPurged: func(n int) { purged.Add(ctx, int64(n)) },
		OnError:  func(error) { failures.Add(ctx, 1) },
		Logger:   log,
	})
	if err != nil {
		return nil, fmt.Errorf("idempotency.cleanup-interval: %w", err)
	}
	return runInBackground(ctx, purger.Run), nil
}

// runInBackground calls run in a goroutine. stop cancels its context and waits for it to return.
func runInBackground(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

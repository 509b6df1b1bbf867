// Package sqlguard sets up a guard with its records in a SQL database, in a single call. It creates
// or upgrades the table of records, and deletes expired records in the background.
//
// For other settings, use the packages sqlstore and purge with runtime.NewGuard.
package sqlguard

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/purge"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const (
	purgeInterval = 10 * time.Minute
	closeTimeout  = 30 * time.Second
)

// Open is like [New], but opens the database itself. [sqlstore.OpenDB] describes the DSN.
// closeGuard also closes the database.
func Open(ctx context.Context, dsn string, cfg runtime.Config) (guard *runtime.Guard, closeGuard func() error, err error) {
	db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Logger: cfg.Logger})
	if err != nil {
		return nil, nil, err
	}
	guard, stop, err := New(ctx, db, cfg)
	if err != nil {
		db.Close()
		return nil, nil, err
	}
	return guard, func() error { return errors.Join(stop(), db.Close()) }, nil
}

// New returns a guard that stores its records in db. ctx limits only the time of this call.
//
// Call closeGuard after the HTTP server has stopped. It waits up to 30 seconds for running
// requests, and stops the background work.
func New(ctx context.Context, db *bun.DB, cfg runtime.Config) (guard *runtime.Guard, closeGuard func() error, err error) {
	records, err := sqlstore.New(db, sqlstore.Options{Logger: cfg.Logger})
	if err != nil {
		return nil, nil, err
	}
	purger, err := purge.New(records, purgeInterval, purge.Options{Logger: cfg.Logger})
	if err == nil {
		guard, err = runtime.NewGuard(records, cfg)
	}
	if err == nil {
		err = records.Migrate(ctx)
	}
	if err != nil {
		return nil, nil, errors.Join(err, guard.Close(ctx), records.Close())
	}
	background, stopPurging := context.WithCancel(context.Background())
	var purging sync.WaitGroup
	purging.Go(func() { purger.Run(background) })
	return guard, func() error {
		stopPurging()
		purging.Wait()
		closing, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		return errors.Join(guard.Close(closing), records.Close())
	}, nil
}

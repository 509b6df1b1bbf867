// Package purge deletes expired records in the background. Stores already treat an expired record
// as absent, so purging only limits the size of the table.
//
// Every node can run a [Purger]. The first round starts after a random fraction of the interval, so
// that nodes don't all purge at once. After each batch the purger pauses for as long as the batch
// took, which reduces its load when the database is slow.
package purge

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// Options configures a Purger. The zero value is a working configuration.
type Options struct {
	// Batch is the maximum number of records to delete at a time. Zero means 500.
	Batch int

	// OnPurged is called after every batch with the number of deleted records. Optional.
	OnPurged func(records int)

	// OnError is called when a batch fails. Optional.
	OnError func(error)

	// Logger logs failures. Nil means slog.Default.
	Logger *slog.Logger
}

// Purger periodically deletes a store's expired records.
type Purger struct {
	store    store.Store
	interval time.Duration
	options  Options
}

// New returns a purger that starts a round roughly once per interval.
func New(s store.Store, interval time.Duration, options Options) (*Purger, error) {
	if interval <= 0 {
		return nil, fmt.Errorf("purge: interval must be positive, not %v", interval)
	}
	if options.Batch <= 0 {
		options.Batch = 500
	}
	if options.OnPurged == nil {
		options.OnPurged = func(int) {}
	}
	if options.OnError == nil {
		options.OnError = func(error) {}
	}
	if options.Logger == nil {
		options.Logger = slog.Default()
	}
	return &Purger{store: s, interval: interval, options: options}, nil
}

// Run purges until ctx is done or the store is closed. After a failure, it waits for the next
// round.
func (p *Purger) Run(ctx context.Context) {
	pause := rand.N(p.interval) + 1
	for wait.For(ctx, pause) == nil {
		err := p.deleteExpired(ctx)
		switch {
		case ctx.Err() != nil || errors.Is(err, store.ErrClosed):
			return
		case err != nil:
			p.options.Logger.WarnContext(ctx, "failed to purge expired idempotency records", "error", err)
			p.options.OnError(err)
		}
		pause = p.interval - p.interval/10 + rand.N(p.interval/5+1) // plus or minus 10%
	}
}

// deleteExpired deletes expired records in batches until a batch is not full.
func (p *Purger) deleteExpired(ctx context.Context) error {
	for {
		start := time.Now()
		n, err := p.store.PurgeExpired(ctx, p.options.Batch)
		if n > 0 {
			p.options.OnPurged(n)
		}
		if err != nil {
			return err
		}
		if n < p.options.Batch || wait.For(ctx, time.Since(start)) != nil {
			return nil
		}
	}
}

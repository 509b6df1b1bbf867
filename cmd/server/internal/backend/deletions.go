package backend

import (
	"context"
	"fmt"
	"time"

	"github.com/uptrace/bun"
	"go.opentelemetry.io/otel/metric"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions/deletionstate"
	"github.com/onceberg/onceberg/cmd/server/internal/telemetry"
)

// countTimeout keeps an unresponsive database from delaying the other metrics.
const countTimeout = time.Second

// observeFailingDeletions registers a gauge of failing deletions. A counter would make them easy to
// miss, because their attempts are hours apart.
func observeFailingDeletions(t *telemetry.Telemetry, db *bun.DB, now func() time.Time) error {
	_, err := t.Meter().Int64ObservableGauge("onceberg.catalog.failing_deletions",
		metric.WithDescription("Table purges and deletions of old metadata files that have failed and not yet succeeded."),
		metric.WithInt64Callback(func(ctx context.Context, o metric.Int64Observer) error {
			ctx, cancel := context.WithTimeout(ctx, countTimeout)
			defer cancel()
			// Ignore database errors here; /readyz reports them.
			if count, err := deletionstate.CountFailing(ctx, db, now()); err == nil {
				o.Observe(count)
			}
			return nil
		}))
	if err != nil {
		return fmt.Errorf("metrics: %w", err)
	}
	return nil
}

// Package deletionstate infers the state of a scheduled deletion from the time of its next attempt.
//
// While a node runs a deletion, it keeps that time slightly in the future as a lease. A time
// further out means either that the last attempt failed or that the clock of the node running it is
// ahead.
package deletionstate

import (
	"context"
	"fmt"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

const (
	// Lease is how long other nodes wait before taking over a deletion from a node that stopped.
	Lease = 5 * time.Second
	// longestLease allows for clock skew between nodes.
	longestLease = 2 * Lease
	// longestSkewedLease allows for far more skew, because a registration that overlooks a running
	// purge would lose files.
	longestSkewedLease = 11 * time.Minute
)

// IsRunning reports whether a node recently renewed the deletion's lease.
func IsRunning(d *database.Deletion, now time.Time) bool {
	rest := time.UnixMilli(d.DueAt).Sub(now)
	return d.Attempts > 0 && rest > 0 && rest <= longestLease
}

// MayBeRunning reports whether a node could still be running the deletion. Unlike IsRunning, it
// allows for a node whose clock is minutes ahead, or that failed to renew its lease.
func MayBeRunning(d *database.Deletion, now time.Time) bool {
	return d.Attempts > 0 && time.UnixMilli(d.DueAt).Sub(now) <= longestSkewedLease
}

// CountFailing returns the number of pending deletions whose first attempt did not succeed.
func CountFailing(ctx context.Context, db *bun.DB, now time.Time) (int64, error) {
	count, err := db.NewSelect().Table("iceberg_deletions").
		Where("attempts > 1 OR attempts = 1 AND due_at > ?", now.Add(longestLease).UnixMilli()).Count(ctx)
	if err != nil {
		return 0, fmt.Errorf("count failing deletions: %w", err)
	}
	return count, nil
}

// Package deletionstate derives the state of a scheduled deletion from the time of its next attempt.
//
// A node that runs a deletion keeps that time a little in the future. A later time means that the last attempt has failed, or that
// a node of release 0.6 or earlier has begun it. Such a node takes ten minutes at once, so nobody can tell whether it still runs.
package deletionstate

import (
	"context"
	"fmt"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
)

const (
	// Lease is the time after which others continue the deletion of a node that has stopped.
	Lease = 5 * time.Second
	// longestLease allows for a difference between the clocks of the nodes.
	longestLease = 2 * Lease
	// longestOldLease is the lease of release 0.6, with a minute for the difference between the clocks.
	longestOldLease = 11 * time.Minute
)

// IsRunning reports whether a node has recently renewed the lease of a deletion.
func IsRunning(d *database.Deletion, now time.Time) bool {
	rest := time.UnixMilli(d.DueAt).Sub(now)
	return d.Attempts > 0 && rest > 0 && rest <= longestLease
}

// MayBeRunning reports whether a node can be running a deletion. That node may have an earlier release or a different clock, or
// may have failed to renew its lease.
func MayBeRunning(d *database.Deletion, now time.Time) bool {
	return d.Attempts > 0 && time.UnixMilli(d.DueAt).Sub(now) <= longestOldLease
}

// CountFailing returns the number of deletions that their first attempt has not completed.
func CountFailing(ctx context.Context, db *bun.DB, now time.Time) (int64, error) {
	count, err := db.NewSelect().Table("iceberg_deletions").Where("attempts > 1 OR due_at > ?", now.Add(longestLease).UnixMilli()).Count(ctx)
	if err != nil {
		return 0, fmt.Errorf("count the failing deletions: %w", err)
	}
	return count, nil
}

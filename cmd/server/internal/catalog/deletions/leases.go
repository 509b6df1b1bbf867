package deletions

import (
	"context"
	"fmt"
	"sync"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions/deletionstate"
	"github.com/onceberg/onceberg/internal/wait"
)

// Leases only avoid duplicate work. It is safe for two nodes to run the same deletion, because each
// attempt checks that no table uses the files.

const renewalInterval = deletionstate.Lease / 5

// SQL conditions for leaseDue.
const (
	isOldFile = "what = '" + database.DeleteFile + "'"
	isPurge   = "what <> '" + database.DeleteFile + "'"
)

// leaseDue leases up to limit deletions that are due and match condition.
func (q *Queue) leaseDue(ctx context.Context, condition string, limit int64) ([]*database.Deletion, error) {
	for {
		var due []*database.Deletion
		now := q.config.Now().UnixMilli()
		err := q.config.Pool.NewSelect().Model(&due).Where(condition).Where("due_at <= ?", now).Order("due_at", "id").Limit(limit).Scan(ctx)
		if err != nil {
			return nil, fmt.Errorf("read scheduled deletions: %w", err)
		}
		if len(due) == 0 {
			return nil, nil
		}
		isLeased, err := q.lease(ctx, due, "due_at <= ?", now)
		if isLeased || err != nil {
			return due, err
		}
	}
}

// lease starts an attempt for the deletions that still match condition. It returns false if all of
// them were taken by someone else.
func (q *Queue) lease(ctx context.Context, all []*database.Deletion, condition string, value int64) (bool, error) {
	result, err := q.update(all).Set("due_at = ?", q.leaseExpiry()).Set("attempts = attempts + 1").Where(condition, value).Exec(ctx)
	if err != nil {
		return false, fmt.Errorf("lease deletions: %w", err)
	}
	for _, d := range all {
		d.Attempts++
	}
	count, err := result.RowsAffected()
	return count > 0, err
}

// keepLeased renews the leases of deletions until stop is called.
func (q *Queue) keepLeased(all ...*database.Deletion) (stop func()) {
	running, cancel := context.WithCancel(context.Background())
	var renewals sync.WaitGroup
	renewals.Go(func() {
		for wait.For(running, renewalInterval) == nil {
			ctx, cancelRenewal := recordContext()
			end := q.leaseExpiry()
			// Ignore a failure; the next renewal may succeed.
			_, _ = q.update(all).Set("due_at = ?", end).Where("due_at < ?", end).Exec(ctx)
			cancelRenewal()
		}
	})
	return func() {
		cancel()
		renewals.Wait()
	}
}

// recordContext returns a context for the statements that record an attempt. The attempt's own
// context may be done, or may carry a request's transaction.
func recordContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), recordTimeout)
}

func (q *Queue) leaseExpiry() int64 { return q.config.Now().Add(deletionstate.Lease).UnixMilli() }

func (q *Queue) update(all []*database.Deletion) *bun.UpdateQuery {
	return q.config.Pool.NewUpdate().Table("iceberg_deletions").Where("id IN (?)", bun.List(idsOf(all)))
}

func idsOf(all []*database.Deletion) (ids []string) {
	for _, d := range all {
		ids = append(ids, d.ID)
	}
	return ids
}

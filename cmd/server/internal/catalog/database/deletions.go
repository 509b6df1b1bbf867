package database

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// The kinds of deletions.
const (
	// DeleteFile deletes the file at the location.
	DeleteFile = "file"
	// DeleteTable deletes the metadata file at the location and all files of its table.
	DeleteTable = "table"
	// DeleteTableBesideDropped is like DeleteTable, but the principal that requested it may also
	// write the dropped tables that share the directory.
	DeleteTableBesideDropped = "beside"
)

// Deletion is a scheduled deletion of obsolete files.
type Deletion struct {
	bun.BaseModel `bun:"table:iceberg_deletions,alias:d"`

	ID       string `bun:"id,pk"`
	Kind     string `bun:"what"` // one of the kinds above
	Location string `bun:"location"`
	Attempts int    `bun:"attempts"`
	// DueAt is the time of the next attempt, in Unix milliseconds.
	DueAt int64 `bun:"due_at"`
}

// ScheduleDeletion schedules a deletion. It becomes visible when the transaction is committed.
func (tx *Tx) ScheduleDeletion(_ context.Context, kind, location string, due time.Time) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	tx.deletions = append(tx.deletions, &Deletion{ID: newID(), Kind: kind, Location: location, DueAt: due.UnixMilli()})
	return nil
}

// sendDeletions inserts the transaction's deletions in batches.
func (tx *Tx) sendDeletions(ctx context.Context) error {
	for batch := range slices.Chunk(tx.deletions, maxListLength) {
		if _, err := tx.writer.NewInsert().Model(&batch).Exec(ctx); err != nil {
			return tx.WrapError("schedule deletion", err)
		}
	}
	return nil
}

// DeletionsScheduled returns a channel that is signaled when this node schedules deletions. In
// transactional mode the signal arrives shortly before the guard commits the transaction.
func (d *DB) DeletionsScheduled() <-chan struct{} { return d.scheduled }

func (d *DB) signalScheduled() {
	select {
	case d.scheduled <- struct{}{}:
	default:
	}
}

// LeaseDeletions leases and returns up to limit deletions that are due. Other nodes can't lease
// them until the lease expires. The catalog itself doesn't use it, because it runs one statement
// per deletion.
func (d *DB) LeaseDeletions(ctx context.Context, limit int, now time.Time, lease time.Duration) ([]*Deletion, error) {
	var due, leased []*Deletion
	err := d.config.DB.NewSelect().Model(&due).Where("due_at <= ?", now.UnixMilli()).Order("due_at", "id").Limit(int64(limit)).Scan(ctx)
	if err != nil {
		return nil, fmt.Errorf("read scheduled deletions: %w", err)
	}
	for _, deletion := range due {
		end := now.Add(lease).UnixMilli()
		ok, err := sqlpool.HasChangedRow(d.config.DB.NewUpdate().Table("iceberg_deletions").
			Set("due_at = ?", end).Set("attempts = ?", deletion.Attempts+1).
			Where("id = ?", deletion.ID).Where("due_at = ?", deletion.DueAt).Where("attempts = ?", deletion.Attempts).Exec(ctx))
		if err != nil {
			return leased, fmt.Errorf("lease deletion: %w", err)
		}
		if ok {
			deletion.Attempts, deletion.DueAt = deletion.Attempts+1, end
			leased = append(leased, deletion)
		}
	}
	if len(due) > 0 && len(leased) == 0 { // other nodes got there first, but more may be due
		return d.LeaseDeletions(ctx, limit, now, lease)
	}
	return leased, nil
}

// RemoveDeletion removes a deletion after its files were deleted.
func (d *DB) RemoveDeletion(ctx context.Context, deletion *Deletion) error {
	if _, err := d.config.DB.NewDelete().Table("iceberg_deletions").Where("id = ?", deletion.ID).Exec(ctx); err != nil {
		return fmt.Errorf("remove deletion: %w", err)
	}
	return nil
}

// PostponeDeletion sets the time of the next attempt after a failure.
func (d *DB) PostponeDeletion(ctx context.Context, deletion *Deletion, until time.Time) error {
	_, err := d.config.DB.NewUpdate().Table("iceberg_deletions").Set("due_at = ?", until.UnixMilli()).
		Where("id = ?", deletion.ID).Where("attempts = ?", deletion.Attempts).Exec(ctx)
	if err != nil {
		return fmt.Errorf("postpone deletion: %w", err)
	}
	return nil
}

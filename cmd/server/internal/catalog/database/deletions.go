package database

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/uptrace/bun"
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

package deletions

import (
	"context"
	"fmt"
	"time"

	"github.com/uptrace/bun"
	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

// oldFilesBatch is the number of old metadata files handled per SQL statement.
const oldFilesBatch = 4 * concurrentFiles

// deleteDueFiles deletes all old metadata files that are due. It returns only database errors.
func (q *Queue) deleteDueFiles(ctx context.Context) error {
	for {
		batch, err := q.leaseDue(ctx, isOldFile, oldFilesBatch)
		if err != nil || len(batch) == 0 {
			return err
		}
		if _, err := q.attemptFiles(ctx, batch); err != nil {
			return err
		}
	}
}

// attemptFiles runs leased deletions of old metadata files and records the results. failures is
// parallel to batch; err is a database error.
func (q *Queue) attemptFiles(ctx context.Context, batch []*database.Deletion) (failures []error, err error) {
	failures, err = q.deleteOldFiles(ctx, batch)
	if err != nil {
		return nil, err
	}
	var done []*database.Deletion
	byDelay := map[time.Duration][]*database.Deletion{}
	for i, d := range batch {
		switch {
		case failures[i] == nil:
			done = append(done, d)
		case ctx.Err() != nil:
			byDelay[0] = append(byDelay[0], d)
		default:
			delay := retryDelay(d)
			q.logFailure(ctx, d, delay, failures[i])
			byDelay[delay] = append(byDelay[delay], d)
		}
	}

	recording, cancel := recordContext()
	defer cancel()
	for delay, failed := range byDelay {
		if _, err := q.update(failed).Set("due_at = ?", q.config.Now().Add(delay).UnixMilli()).Exec(recording); err != nil {
			return failures, fmt.Errorf("postpone deletions: %w", err)
		}
	}
	if len(done) == 0 {
		return failures, nil
	}
	if _, err := q.config.Pool.NewDelete().Table("iceberg_deletions").Where("id IN (?)", bun.List(idsOf(done))).Exec(recording); err != nil {
		return failures, fmt.Errorf("remove deletions: %w", err)
	}
	return failures, nil
}

// deleteOldFiles deletes the files in batch and returns the result for each. It keeps a file that a
// table or view was registered with after the deletion was scheduled, and those of a restored table.
func (q *Queue) deleteOldFiles(ctx context.Context, batch []*database.Deletion) (failures []error, _ error) {
	stop := q.keepLeased(batch...)
	defer stop()
	failures = make([]error, len(batch))
	resolved := make([]string, len(batch))
	var dirs []string
	for i, d := range batch {
		resolved[i], failures[i] = q.config.Files.Resolve(d.Location)
		if failures[i] == nil {
			dirs = append(dirs, files.ParentFolder(resolved[i]))
		}
	}
	if len(dirs) == 0 {
		return failures, nil
	}

	entries, err := q.config.DB.Read().EntriesInFolders(ctx, dirs, "")
	if err != nil {
		return nil, err
	}
	isCurrent, hasEntry := map[string]bool{}, map[string]bool{}
	for _, e := range entries {
		if file, err := q.config.Files.Resolve(e.MetadataLocation); err == nil {
			isCurrent[file], hasEntry[files.ParentFolder(file)] = true, true
		}
	}

	var running errgroup.Group
	running.SetLimit(concurrentFiles)
	for i, d := range batch {
		isKept := isCurrent[resolved[i]]
		if failures[i] == nil && !hasEntry[files.ParentFolder(resolved[i])] {
			isKept, failures[i] = q.isRestored(ctx, d)
		}
		if failures[i] == nil && !isKept {
			running.Go(func() error {
				failures[i] = q.config.Files.Delete(ctx, d.Location)
				return nil
			})
		}
	}
	return failures, running.Wait()
}

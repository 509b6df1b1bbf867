package bunstore_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/store/bunstore"
)

// slowScanner keeps its query's turn until resume is closed.
type slowScanner struct {
	ID     int
	resume chan struct{}
}

func (s *slowScanner) AfterScanRow(context.Context) error {
	<-s.resume
	return nil
}

// The handler returns while three writes are waiting for their turn, and one of them fails.
func TestPendingWritesPrecedeCommit(t *testing.T) {
	onEachOf(t, []database{driverNamed("pq"), databases[2]}, func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		synctest.Test(t, func(t *testing.T) {
			n := notebook{Store: d.open(t, dsn)}
			mustExec(t, n.Base(), "CREATE TABLE notes (note VARCHAR(20) PRIMARY KEY)")
			scanner := slowScanner{resume: make(chan struct{})}
			var all sync.WaitGroup
			var errRequest error
			var errWrites [3]error
			isQueued := make(chan struct{})
			all.Go(func() {
				errRequest = n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					defer close(isQueued)
					db := bunstore.DB(ctx, nil)
					all.Go(func() { db.NewRaw("SELECT 1 AS id").Scan(ctx, &scanner) })
					synctest.Wait()
					for i, note := range []string{"a", "a", "b"} {
						all.Go(func() { errWrites[i] = addNote(context.Background(), db, note) })
						synctest.Wait()
					}
					return nil
				})
			})
			<-isQueued
			synctest.Wait()
			close(scanner.resume)
			all.Wait()

			if err := errors.Join(errRequest, errWrites[0], errWrites[2]); err != nil || !n.isDuplicate(errWrites[1]) {
				t.Errorf("errors %v and %v", errRequest, errWrites)
			}
			n.wantNotes(t, "ab")
		})
	})
}

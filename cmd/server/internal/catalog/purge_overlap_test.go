package catalog_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// A purge has failed for so long that its directory is open. Now it deletes files, but its lease does not show that to this node.
func TestRegistrationDuringLatePurge(t *testing.T) {
	t.Parallel()
	for name, lease := range map[string]time.Duration{"clock far ahead": 10 * time.Minute, "clock ahead": time.Minute, "expired": -time.Second} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T, c tenants) {
				_, metadata, files := c.withAppends(testtable.Appends{Count: 3})
				c.drop("owner", "/owner/tables/t?purgeRequested=true")
				c.forget("iceberg_folders")
				// The ID has the time of the drop. The generator of IDs ignores a fake clock that is behind its last ID.
				_, err := c.config.DB.ExecContext(t.Context(), "UPDATE iceberg_deletions SET id = '00dc0000-0000-7000-8000-000000000000'")
				c.check(err)
				c.setLatency(roundTrip)
				c.bucket.onOpen.Store(nil)
				stop := c.startDeletions()
				defer stop()
				<-time.After(roundTrip / 2)
				_, err = c.config.DB.ExecContext(t.Context(), "UPDATE iceberg_deletions SET due_at = ?", time.Now().Add(lease).UnixMilli())
				c.check(err)

				r := send(c.handler, "owner", "POST", "/v1/namespaces/owner/register", registration("again", metadata))
				<-time.After(time.Second)
				if r.status != 404 {
					t.Errorf("register returned %d with %d of %d files remaining, want 404", r.status, c.countExisting(files...), len(files))
				}
			})
		})
	}
}

// Another node completes the purge of a slow node. The user then restores the files, which the slow node must not go on to delete.
func TestOvertakenPurgeStops(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		const count = 300
		dir, _, _ := c.withAppends(testtable.Appends{Count: count})
		c.drop("owner", "/owner/tables/t?purgeRequested=true")
		resume := make(chan struct{})
		var isDeleting atomic.Bool
		c.bucket.onRemove.Store(new(func(name string) error {
			isDeleting.Store(strings.HasSuffix(name, ".parquet"))
			<-resume
			return nil
		}))
		stop := c.startDeletions()
		defer stop()
		<-time.After(roundTrip)
		if !isDeleting.Load() {
			t.Error("the purge did not start")
		}
		c.bucket.onRemove.Store(nil)
		c.after(time.Minute).finishPurges()

		last := fmt.Sprintf("%s/data/%d.parquet", dir, count)
		c.put(last)
		close(resume)
		synctest.Wait()
		if !c.exists(last) {
			t.Error("the restored file was deleted")
		}
	})
}

package catalog_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/work"
)

// If the limit for work is full, a purge waits for room. It neither deletes files nor postpones itself in that time.
func TestPurgeUnderFullLimit(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	folder := c.config.Warehouse + "/t"
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", inFolder(folder)))
	c.put(folder + "/1")
	c.expect(200, "", "owner", "/owner/tables/t", update(setStatistics("statistics", folder+"/1")))
	for _, key := range []string{"a", "b", "c"} { // small metadata needs no room
		c.expect(200, "", "owner", "/owner/tables/t", setProperty(key, strings.Repeat("x", 30<<10)))
	}
	c.drop("owner", "/owner/tables/t?purgeRequested=true")

	ctx, cancel := context.WithCancel(work.WithLimit(t.Context(), work.NewLimit(4<<20)))
	hold := func() (release func()) {
		_, release, err := work.Hold(ctx, func(ctx context.Context) (bool, error) { return true, work.Reserve(ctx, 1<<20) })
		c.check(err)
		return release
	}
	defer hold()()
	makeRoom := hold()
	var reads atomic.Int64
	c.bucket.onCall.Store(new(func(string) { reads.Add(1) }))
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { c.catalog.RunDeletions(ctx) })

	isDeleted := func() bool {
		_, err := c.bucket.MemFS.Open(folder + "/1")
		return err != nil
	}
	testkit.Wait(t, "the second read of the metadata file", func() bool { return reads.Load() > 1 })
	if isDeleted() {
		t.Error("the purge has run without room")
	}
	makeRoom()
	testkit.Wait(t, "the purge", isDeleted)
}

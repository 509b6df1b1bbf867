package catalog_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// roundTrip is the latency of each call to remote storage, on the fake clock.
const roundTrip = 100 * time.Millisecond

// onFakeClock runs a test in a synctest bubble, where only waiting takes time.
func onFakeClock(t *testing.T, test func(t *testing.T, c tenants)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newTenants(t, "sqlite")) })
}

func (c tenants) setLatency(d time.Duration) {
	delay := func(string) error {
		<-time.After(d)
		return nil
	}
	c.bucket.onOpen.Store(&delay)
	c.bucket.onList.Store(&delay)
	c.bucket.onRemove.Store(&delay)
}

// expectRoundTrips checks that do makes at most limit sequential storage calls.
func (c tenants) expectRoundTrips(limit int, do func()) {
	c.t.Helper()
	c.setLatency(roundTrip)
	start := time.Now()
	do()
	if count := int(time.Since(start) / roundTrip); count > limit {
		c.t.Errorf("took %d sequential round trips, want at most %d", count, limit)
	}
}

// withAppends creates the table owner.t, and returns its directory, its metadata file and its other
// files.
func (c tenants) withAppends(appends testtable.Appends) (dir, metadata string, others []string) {
	dir = c.config.Warehouse + "/t"
	c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir)))
	files, commit := appends.Build(c.t, dir)
	for file, content := range files {
		c.check(c.bucket.WriteFile(file, content))
		others = append(others, file)
	}
	return dir, c.expectWithoutCredentials(200, "/owner/tables/t", commit).metadataLocation(), others
}

func (c tenants) countExisting(files ...string) (count int) {
	for _, file := range files {
		if _, err := c.bucket.MemFS.Open(file); err == nil {
			count++
		}
	}
	return count
}

func (c tenants) startDeletions() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() { c.catalog.RunDeletions(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func TestRemotePurge(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		dir, _, files := c.withAppends(testtable.Appends{Count: 200})
		c.drop("owner", "/owner/tables/t?purgeRequested=true")
		c.expectRoundTrips(30, func() { c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir))) })
		if count := c.countExisting(files...); count > 0 {
			t.Errorf("%d files remain, want 0", count)
		}
	})
}

func TestRemotePurgeOfManyTables(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		for i := range 20 {
			c.purge(fmt.Sprint(c.config.Warehouse, "/t", i))
		}
		c.expectRoundTrips(25, c.finishPurges)
	})
}

func TestRemoteIncrementalPlan(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		c.withAppends(testtable.Appends{Count: 201})
		c.expectRoundTrips(12, func() {
			r := c.expectWithoutCredentials(200, "/owner/tables/t/plan", `{"start-snapshot-id":1,"end-snapshot-id":201}`)
			if count := strings.Count(r.text, ".parquet"); count != 200 {
				t.Errorf("the plan has %d files, want 200", count)
			}
		})
	})
}

func TestRemoteSearchForImportedFile(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		c.withAppends(testtable.Appends{Count: 500, FirstFile: c.config.Warehouse + "/hive/1.parquet"})
		c.expectRoundTrips(12, func() { c.expect(200, "", "owner", "/owner/tables/t", "") })

		// If the time runs out, the client gets 503, and its retry continues the search.
		c = c.start()
		c.setLatency(3 * time.Second)
		c.expect(503, "", "owner", "/owner/tables/t", "")
		c.expect(200, "", "owner", "/owner/tables/t", "")
	})
}

func TestRemoteClaimRelease(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		c.withAppends(testtable.Appends{Count: 100})
		for _, name := range []string{"/first", "/second"} {
			c.expectWithoutCredentials(200, "/owner/tables/t", setProperty("write.data.path", c.config.Warehouse+name))
		}
		c.expectRoundTrips(10, func() {
			_, err := c.catalog.ReleaseClaim(c.t.Context(), c.config.Warehouse+"/first")
			c.check(err)
		})
	})
}

func TestRemoteDroppedTableDirectories(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		dir := c.config.Warehouse + "/many"
		for i := range 30 {
			c.purge(fmt.Sprint(dir, "/", i))
		}
		c.finishPurges()
		c.expectRoundTrips(4, func() { c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir))) })
	})
}

const keepsOneVersion = `"properties":{"write.metadata.delete-after-commit.enabled":"true","write.metadata.previous-versions-max":"1"}`

// Old metadata files wait neither for each other, nor for a purge.
func TestRemoteOldMetadataFiles(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		c.purge(c.config.Warehouse + "/purged")
		c.expectWithoutCredentials(200, "/owner/tables", newTable("t", keepsOneVersion))
		var files []string
		for i := range 120 {
			files = append(files, c.expectWithoutCredentials(200, "/owner/tables/t", setProperty("n", fmt.Sprint(i))).metadataLocation())
		}
		c.setLatency(roundTrip)
		stop := c.startDeletions()
		defer stop()
		<-time.After(2*roundTrip + roundTrip/2)
		if count := c.countExisting(files...); count != 2 {
			t.Errorf("%d files remain after two round trips, want 2", count)
		}
		<-time.After(time.Second) // the purge ends
	})
}

// A node crashes during a purge. Its lease looks long if its clock was ahead.
func TestCreationAfterCrashDuringPurge(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		for name, lease := range map[string]time.Duration{"short": 5 * time.Second, "long": 10 * time.Minute} {
			dir := c.config.Warehouse + "/" + name
			file := c.purge(dir)
			_, err := c.config.DB.ExecContext(t.Context(), "UPDATE iceberg_deletions SET attempts = 1, due_at = ?", time.Now().Add(lease).UnixMilli())
			c.check(err)
			c.expectWithoutCredentials(200, "/owner/tables", newTable(name, inDir(dir)))
			if c.exists(file) {
				t.Errorf("%s: create returned before the purge finished", name)
			}
		}
	})
}

func TestSlowPurgeKeepsItsLease(t *testing.T) {
	onFakeClock(t, func(t *testing.T, c tenants) {
		c.purge(c.config.Warehouse + "/t")
		c.setLatency(20 * time.Second)
		for _, node := range []tenants{c, c.start()} {
			stop := node.startDeletions()
			defer stop()
		}
		<-time.After(50 * time.Second)
		var attempts int
		c.check(c.config.DB.NewRaw("SELECT attempts FROM iceberg_deletions").Scan(t.Context(), &attempts))
		if attempts != 1 {
			t.Errorf("the purge took %d attempts, want 1", attempts)
		}
		<-time.After(time.Minute) // the purge ends
	})
}

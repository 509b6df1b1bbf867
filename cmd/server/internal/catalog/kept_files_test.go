package catalog_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions/deletionstate"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

const recordLifetime = time.Hour

func (c tenants) keepingFiles() tenants {
	c.config.RecordLifetime = recordLifetime
	return c.start()
}

// runDueDeletions runs the deletions that are due on c's clock.
func (c tenants) runDueDeletions() {
	now := time.Now
	if c.config.Now != nil {
		now = c.config.Now
	}
	c.runUntil(func() bool {
		// Allow for the leases of running deletions.
		isDue, err := c.config.DB.NewSelect().Table("iceberg_deletions").Where("due_at < ?", now().Add(time.Minute).UnixMilli()).Exists(c.t.Context())
		return !isDue && err == nil
	})
}

// commitWithKey commits to owner.t. checkReplay checks that a retry gets the same response.
func (c tenants) commitWithKey(commit string) (file string, checkReplay func()) {
	key := newKey()
	first := c.expect(200, "", "owner", "/owner/tables/t", commit, key...)
	return first.metadataLocation(), func() {
		c.t.Helper()
		again := send(c.handler, "owner", "POST", "/v1/namespaces/owner/tables/t", commit, key...)
		if again.text != first.text || again.header.Get("ETag") != first.header.Get("ETag") {
			c.t.Errorf("the retry returned %d %.200s, want the first response", again.status, again.text)
		}
	}
}

func (c tenants) expectExisting(want int, files ...string) {
	c.t.Helper()
	if got := c.countExisting(files...); got != want {
		c.t.Errorf("%d of %q exist, want %d", got, files, want)
	}
}

// pad returns a commit that adds about size bytes that don't compress well.
func pad(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return setProperty("padding", text.String())
}

var (
	unpad          = update(`{"action":"remove-properties","removals":["padding"]}`)
	compressFiles  = setProperty("write.metadata.compression-codec", "gzip")
	deleteOldFiles = update(setProperties(map[string]string{
		"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": "1",
	}))
)

// A large commit's record has no metadata, so only its file must outlive a purge.
func TestPurgeKeepsFilesForReplays(t *testing.T) {
	t.Parallel()
	later := setProperty("later", "1")
	for name, test := range map[string]struct {
		size          int
		before, after []string
		isKept        bool
	}{
		"small":            {size: 30 << 10},
		"small-compressed": {size: 2 << 10, before: []string{compressFiles}},
		"medium":           {size: 40_000, isKept: true},
		"large":            {size: 2 << 20, after: []string{later}, isKept: true},
		"compressed":       {size: 40_000, before: []string{compressFiles}, isKept: true},
		"shrunk":           {size: 40_000, after: []string{unpad}, isKept: true},
		"expired":          {size: 40_000, before: []string{deleteOldFiles}, after: []string{later, setProperty("later", "2")}, isKept: true},
		"shrunk-expired":   {size: 40_000, before: []string{deleteOldFiles}, after: []string{unpad, later}, isKept: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, "sqlite").keepingFiles()
			dir, _, data := c.withAppends(testtable.Appends{Count: 1})
			commitAll := func(commits []string) {
				for _, commit := range commits {
					c.expectWithoutCredentials(200, "/owner/tables/t", commit)
				}
			}
			commitAll(test.before)
			file, checkReplay := c.commitWithKey(pad(test.size))
			commitAll(test.after)
			c.rename(204, "admin", "owner.t", "owner.u")
			checkReplay()

			c.drop("owner", "/owner/tables/u?purgeRequested=true")
			created := c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir))) // runs the purge
			next, _ := c.commitWithKey(pad(test.size))
			c.runDueDeletions()
			c.expectExisting(0, data...)
			checkReplay()
			if isKept := c.countExisting(file) > 0; isKept != test.isKept {
				t.Errorf("after the purge, the commit's file exists = %v, want %v", isKept, test.isKept)
			}
			if count, err := deletionstate.CountFailing(t.Context(), c.config.DB, time.Now()); count != 0 || err != nil {
				t.Errorf("%d deletions count as failing: %v", count, err)
			}

			c.after(recordLifetime).finishPurges()
			c.expectExisting(0, file)
			c.expectExisting(2, created.metadataLocation(), next)
		})
	}
}

func TestRecordOfLargeCommitIsSmall(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").keepingFiles()
	c.withAppends(testtable.Appends{Count: 1})
	c.commitWithKey(pad(200_000))
	c.commitWithKey(update())
	var size int
	c.check(c.config.DB.NewRaw("SELECT max(length(response_summary)) FROM iceberg_idempotency_key_meta").Scan(t.Context(), &size))
	if size > 4000 {
		t.Errorf("the largest record has %d bytes, want at most 4000", size)
	}
}

// An empty commit's record can name a file that another writer, such as an earlier release, named.
func TestPurgeKeepsUnmarkedFileForReplay(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	c.withAppends(testtable.Appends{Count: 1})
	c.commitWithKey(pad(2 << 20))
	c = c.keepingFiles()
	_, checkReplay := c.commitWithKey(update())
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.runDueDeletions()
	checkReplay()
}

// The next table in the directory may reuse a file name that contains no UUID.
func TestPurgeKeepsNoReusableName(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials().keepingFiles()
	dir := c.config.Warehouse + "/t"
	staged := c.expectWithoutCredentials(200, "/owner/tables", withComment(newTable("t", inDir(dir), stageCreate), 40_000))
	file := dir + "/metadata/v1.metadata.json"
	c.check(c.bucket.WriteFile(file, []byte(toJSON(staged.metadata()))))
	c.expectWithoutCredentials(200, "/owner/register", registration("t", file))
	_, checkReplay := c.commitWithKey(update())
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.runDueDeletions()
	c.expectExisting(0, file)
	checkReplay()

	c.put(file)
	c.after(recordLifetime).finishPurges()
	c.expectExisting(1, file)
}

// A table that is registered with a kept file owns that file and its log again, even after a drop.
func TestRegistrationCancelsDelayedDeletions(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		c = c.withoutCredentials().keepingFiles()
		c.expectWithoutCredentials(200, "/owner/tables", newTable("t"))
		var files [3]string
		for i := range files {
			files[i], _ = c.commitWithKey(pad(40_000))
		}
		c.drop("owner", "/owner/tables/t?purgeRequested=true")
		c.runDueDeletions()
		c.expectWithoutCredentials(200, "/owner/register", registration("t", files[1]))
		c.drop("owner", "/owner/tables/t")
		c.after(recordLifetime).finishPurges()
		c.expectExisting(2, files[:2]...)
		c.expectExisting(0, files[2])
	})
}

// The table may be registered much later, or in another catalog.
func TestDelayedDeletionSparesRestoredTable(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials().keepingFiles()
	_, _, data := c.withAppends(testtable.Appends{Count: 1})
	logged, _ := c.commitWithKey(pad(40_000))
	file, _ := c.commitWithKey(pad(40_000))
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.runDueDeletions()
	c.expectExisting(0, data...)
	for _, location := range data {
		c.put(location)
	}
	c.after(recordLifetime).finishPurges()
	c.expectExisting(2, logged, file)
}

// A kept file doesn't make a table without its data registrable.
func TestKeptFileOfPurgedTableIsNotRegistered(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials().keepingFiles()
	c.withAppends(testtable.Appends{Count: 1})
	file, _ := c.commitWithKey(pad(40_000))
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.runDueDeletions()
	c.expectWithoutCredentials(404, "/owner/register", registration("t", file))
}

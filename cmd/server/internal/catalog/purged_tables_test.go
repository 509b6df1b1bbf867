package catalog_test

import (
	"io"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// purgedTable is the table owner.t after a drop with a purge.
type purgedTable struct {
	tenants
	dir, olderFile, lastFile string
	metadata                 map[string]any
	backup                   map[string][]byte
}

// dropWithBackup creates a table with count data files, backs them up, and schedules its purge.
func (c tenants) dropWithBackup(count int) purgedTable {
	c = c.withoutCredentials()
	dir, older, files := c.withAppends(testtable.Appends{Count: count})
	last := c.expectWithoutCredentials(200, "/owner/tables/t", setProperty("a", "b"))
	p := purgedTable{c, dir, older, last.metadataLocation(), last.metadata(), map[string][]byte{}}
	for _, name := range append(files, p.olderFile, p.lastFile) {
		file, err := c.bucket.MemFS.Open(name)
		c.check(err)
		p.backup[name], err = io.ReadAll(file)
		c.check(err)
	}
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	return p
}

// failAttempt advances the clock and runs a purge attempt that fails, after deleting all data files
// but the first.
func (p purgedTable) failAttempt(after time.Duration) {
	p.bucket.onRemove.Store(new(func(name string) error {
		if strings.HasSuffix(name, "/1.parquet") {
			return os.ErrPermission
		}
		return nil
	}))
	p.after(after).expectWithoutCredentials(503, "/owner/tables", newTable("next", inDir(p.dir)))
}

func (p purgedTable) restore() {
	for name, content := range p.backup {
		p.check(p.bucket.WriteFile(name, content))
	}
}

func (p purgedTable) expectAllFiles() {
	p.t.Helper()
	for name := range p.backup {
		if !p.exists(name) {
			p.t.Errorf("%s is missing", name)
		}
	}
}

// copyWith writes a copy of the metadata with one field changed, and returns its location.
func (p purgedTable) copyWith(field string, value any) string {
	metadata := maps.Clone(p.metadata)
	metadata[field] = value
	file := p.config.Warehouse + "/copies/" + uuid.NewString() + ".metadata.json"
	p.check(p.bucket.WriteFile(file, []byte(toJSON(metadata))))
	return file
}

// expectRejections tries several ways to register the table on a new node, and expects all to fail.
func (p purgedTable) expectRejections(after time.Duration) {
	p.t.Helper()
	node := p.after(after)
	live := uuid.NewString()
	node.expectWithoutCredentials(200, "/owner/tables", newTable(live))
	for _, file := range []string{
		p.lastFile, p.olderFile, p.copyWith("location", p.dir+"/"), p.copyWith("location", p.dir+"-moved"),
		p.copyWith("table-uuid", uuid.NewString()), p.copyWith("table-uuid", strings.ToUpper(p.metadata["table-uuid"].(string))),
	} {
		for _, body := range []string{registration("again", file), registration(live, file, `"overwrite":true`)} {
			if r := node.expect(404, "", "admin", "/owner/register", body); !strings.Contains(r.text, "has run a purge") {
				p.t.Errorf("register %s returned %s, want a message about the purge", body, r.text)
			}
		}
	}
}

func (p purgedTable) execute(statement string, args ...any) {
	_, err := p.config.DB.ExecContext(p.t.Context(), statement, args...)
	p.check(err)
}

// followManual runs the manual's DELETE statement for the given SQL table.
func (p purgedTable) followManual(table string) {
	page, err := os.ReadFile("../../../../docs/server/storage.md")
	p.check(err)
	statement := regexp.MustCompile(`DELETE FROM ` + table + ` .*;`).Find(page)
	values := strings.NewReplacer("METADATA_FILE", p.lastFile, "TABLE_UUID", p.metadata["table-uuid"].(string), "LOCATION", p.dir)
	p.execute(values.Replace(string(statement)))
}

func TestRegistrationBetweenPurgeAttempts(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		p := c.dropWithBackup(3)
		p.failAttempt(0)
		p.expectRejections(0)

		p.execute("UPDATE iceberg_deletions SET attempts = 9")
		p.failAttempt(time.Hour) // it opens the directory
		p.expectRejections(time.Hour)

		p.forget("iceberg_purges") // as if nodes of release 0.7 had run all attempts
		p.after(time.Hour).expectWithoutCredentials(404, "/owner/register", registration("again", p.lastFile))
	})
}

// A node has died in its attempt, so the registration completes the purge.
func TestRegistrationAfterCrashInPurge(t *testing.T) {
	t.Parallel()
	p := newTenants(t, "sqlite").dropWithBackup(3)
	p.failAttempt(0)
	p.execute("UPDATE iceberg_deletions SET attempts = attempts + 1, due_at = 0")
	p.bucket.onRemove.Store(nil)
	p.start().expect(404, "", "admin", "/owner/register", registration("again", p.copyWith("location", p.dir+"-moved")))
}

// A new table in the opened directory ends the purge, which leaves the manifests and the metadata files.
func TestRegistrationAfterIncompletePurge(t *testing.T) {
	t.Parallel()
	p := newTenants(t, "sqlite").dropWithBackup(3)
	p.failAttempt(time.Hour)
	later := p.after(2 * time.Hour)
	later.expectWithoutCredentials(200, "/owner/tables", newTable("next", inDir(p.dir)))
	later.finishPurges()
	p.expectRejections(2 * time.Hour)

	// The purge has not caused the missing manifest list of the new table.
	later.expectWithoutCredentials(200, "/owner/tables/next", update(addSnapshot(1, p.dir+"/none.avro")))
	file := later.expectWithoutCredentials(200, "/owner/tables/next", setProperty("a", "b")).metadataLocation()
	later.expectWithoutCredentials(200, "/owner/register", registration("twin", file))
}

func TestRegistrationOfRestoredTable(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		p := c.dropWithBackup(3)
		p.finishPurges()
		for _, missing := range []string{"/data/2.parquet", "/metadata/manifest-2.avro", "/metadata/list-1.avro"} {
			p.restore()
			p.check(p.bucket.Remove(p.dir + missing))
			p.expectRejections(0)
		}
		p.restore()
		p.expectWithoutCredentials(200, "/owner/register", registration("again", p.lastFile))
		p.expectAllFiles()
	})
}

// The registration starts no further attempt, and ends the purge for good.
func TestRestoreBetweenPurgeAttempts(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		p := c.dropWithBackup(3)
		p.failAttempt(0)
		p.restore()
		p.bucket.onRemove.Store(nil)
		c.expect(200, "write", "admin", "/owner/register", registration("again", p.lastFile))
		p.drop("owner", "/owner/tables/again")
		p.after(time.Hour).finishPurges()
		p.expectAllFiles()
	})
}

func TestDocumentedRestoreOfPurgedTable(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		p := c.dropWithBackup(3)
		p.failAttempt(0)
		p.followManual("iceberg_deletions")
		p.expectRejections(0)
		p.restore()
		p.bucket.onRemove.Store(nil)
		p.after(time.Hour).finishPurges()
		p.expectWithoutCredentials(200, "/owner/register", registration("restored", p.lastFile))
		p.expectAllFiles()

		p.check(p.bucket.Remove(p.dir + "/data/2.parquet"))
		p.followManual("iceberg_purges")
		p.expectWithoutCredentials(200, "/owner/register", registration("incomplete", p.lastFile))
	})
}

func TestRestoredTableCheckOnRemoteStorage(t *testing.T) {
	onFakeClock(t, func(_ *testing.T, c tenants) {
		p := c.dropWithBackup(200)
		p.finishPurges()
		p.restore()
		key := newKey()
		p.bucket.onOpen.Store(new(func(name string) error {
			if strings.HasSuffix(name, ".parquet") {
				return errUnreachable
			}
			return nil
		}))
		p.expect(503, "", "owner", "/owner/register", registration("again", p.lastFile), key...)
		p.expectRoundTrips(30, func() { p.expect(200, "", "owner", "/owner/register", registration("again", p.lastFile), key...) })
	})
}

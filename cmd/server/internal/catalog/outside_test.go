package catalog_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// importFile creates the table ns.t and imports hive/1.parquet from the warehouse into it, as
// add_files does. The first snapshot has only the table's own files.
func importFile(t *testing.T, c tenants) *table.Table {
	plain := c.config
	plain.Credentials = nil
	l := newLake(t, startServer(t, plain, "").withNamespace())
	tx := l.appendFiles(l.table("t", false, nil), 3).NewTransaction()
	c.expect(200, "write", "admin", "/ns/tables/t", "")

	imported, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData,
		c.config.Warehouse+"/hive/1.parquet", iceberg.ParquetFile, nil, nil, nil, 1, 100)
	c.check(err)
	c.check(tx.AddDataFiles(t.Context(), []iceberg.DataFile{imported.Build()}, nil))
	return l.append(l.commit(tx), row(1, "a", "2024-01-01"))
}

// includeImportedDir adds the imported directory to ns.t's claims by setting and removing
// write.data.path. The claim outlives the property.
func (c tenants) includeImportedDir() {
	c.expect(200, "", "admin", "/ns/tables/t", setProperty("write.data.path", c.config.Warehouse+"/hive"))
	c.expect(200, "", "admin", "/ns/tables/t", update(`{"action":"remove-properties","removals":["write.data.path"]}`))
}

// Credentials that cover only a part of a table must not replace the client's own keys.
func TestFilesOutsideTableDirectories(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	importFile(t, c)
	if r := c.expect(200, "", "admin", "/ns/tables/t", ""); r.body["config"] != nil {
		t.Errorf("load returned %s, want no config", r.text)
	}
	if r := c.expect(200, "write", "admin", "/ns/tables/t", "", "X-Client-Version", "Apache Iceberg 1.11.0"); r.body["config"] != nil {
		t.Errorf("load by Java returned %s, want no config", r.text)
	}
	c.expect(200, "write", "admin", "/ns/tables/t/credentials", "")
	c.includeImportedDir()
	if r := c.expect(200, "write", "admin", "/ns/tables/t", ""); r.body["config"] == nil {
		t.Errorf("load returned %s, want a config", r.text)
	}
	c.expect(200, "", "admin", "/ns/tables", newTable("far", withProperty("write.data.path", "test://elsewhere/data")))
}

// A manifest that arrives late is still searched.
func TestFilesOutsideOnSlowStorage(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	list := importFile(t, c).CurrentSnapshot().ManifestList
	c.bucket.onCall.Store(new(func(name string) {
		if strings.HasSuffix(name, ".avro") && name != list {
			<-time.After(3 * time.Second) // on the fake clock
		}
	}))
	synctest.Test(t, func(t *testing.T) {
		c.t = t
		c.expect(200, "", "admin", "/ns/tables/t", "")
	})
}

// A manifest that the server cannot read may list any file.
func TestFilesOutsideAfterFailedRead(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir, _, _ := c.withAppends(testtable.Appends{Count: 1})
	files, _ := testtable.Appends{Count: 1}.Build(t, dir)
	for _, file := range []string{dir + "/metadata/list-1.avro", dir + "/metadata/manifest-1.avro"} {
		c = c.start()
		for failure, status := range map[error]int{errUnreachable: 503, os.ErrPermission: 200} {
			c.failFrom(file, failure)
			c.expect(status, "", "owner", "/owner/tables/t", "")
			c.restoreBucket()
		}
		content := files[file]
		c.check(c.bucket.WriteFile(file, content[:len(content)-20]))
		c.expect(200, "", "owner", "/owner/tables/t", "")
		// Other writers don't use Java's record names.
		c.check(c.bucket.WriteFile(file, bytes.Replace(content, []byte(`"r508"`), []byte(`"item"`), 1)))
		c.expect(200, "write", "owner", "/owner/tables/t", "")
	}
}

// A missing manifest lists no files, but only until somebody restores it.
func TestFilesOutsideAfterRestore(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir, _, _ := c.withAppends(testtable.Appends{Count: 1, FirstFile: c.config.Warehouse + "/hive/1.parquet"})
	c.failFrom(dir+"/metadata/manifest-1.avro", os.ErrNotExist)
	c.expect(200, "write", "owner", "/owner/tables/t", "")
	c.restoreBucket()
	c.expect(200, "", "owner", "/owner/tables/t", "")
}

// failFrom makes the bucket fail from the first access to file onward.
func (c tenants) failFrom(file string, failure error) {
	c.bucket.onCall.Store(new(func(name string) {
		if name == file {
			c.bucket.fail(failure)
		}
	}))
}

func (c tenants) restoreBucket() {
	c.bucket.onCall.Store(nil)
	c.bucket.fail(nil)
}

// A directory is released only with the proof that no snapshot has files in it.
func TestReleaseClaimOnDirectoryWithData(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir, imported := c.config.Warehouse+"/hive", importFile(t, c)
	c.includeImportedDir()
	expectRejection := func(want string) {
		t.Helper()
		if _, err := c.catalog.ReleaseClaim(t.Context(), dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want an error with %q", err, want)
		}
	}
	expectRejection("still uses " + dir + "/1.parquet")

	list := imported.CurrentSnapshot().ManifestList
	for _, failure := range []error{errUnreachable, os.ErrPermission, os.ErrNotExist} {
		c.failFrom(list, failure)
		expectRejection("read " + list)
		c.restoreBucket()
	}

	snapshots := imported.Metadata().Snapshots()
	c.expect(200, "", "admin", "/ns/tables/t",
		update(fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, snapshots[0].SnapshotID)))
	expectRejection("still uses " + dir + "/1.parquet")

	c.expect(200, "", "admin", "/ns/tables/t",
		update(fmt.Sprintf(`{"action":"remove-snapshots","snapshot-ids":[%d,%d]}`, snapshots[1].SnapshotID, snapshots[2].SnapshotID)))

	// A commit adds statistics while the server reads the manifests.
	commitDuringCheck := func(change string) {
		c.bucket.onCall.Store(new(func(name string) {
			if name == snapshots[0].ManifestList {
				c.bucket.onCall.Store(nil)
				c.expect(200, "", "admin", "/ns/tables/t", change)
			}
		}))
	}
	commitDuringCheck(update(fmt.Sprintf(`{"action":"set-statistics","statistics":{"snapshot-id":%d,"statistics-path":%q,`+
		`"file-size-in-bytes":9,"file-footer-size-in-bytes":1,"blob-metadata":[]}}`, snapshots[0].SnapshotID, dir+"/1.stats")))
	expectRejection("still uses " + dir + "/1.stats")

	c.expect(200, "", "admin", "/ns/tables/t", update(fmt.Sprintf(`{"action":"remove-statistics","snapshot-id":%d}`, snapshots[0].SnapshotID)))
	commitDuringCheck(setProperty("a", "b"))
	_, err := c.catalog.ReleaseClaim(t.Context(), dir)
	c.check(err)
}

package iceberggo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	purger "github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/purge"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// diskTable is a table with manifests on disk.
type diskTable struct {
	dir   string
	table *tables.Table
}

// newDiskTable returns a table with two snapshots. The first adds data-1 and data-2. The second
// deletes data-1 and data-0, which belongs to an expired snapshot, and adds a position delete file.
func newDiskTable(t *testing.T, properties string) *diskTable {
	t.Helper()
	l := &diskTable{dir: t.TempDir()}
	request, err := tables.ParseCreate([]byte(`{"name":"t","schema":` + twoColumns + `,"properties":` + properties + `}`))
	if err != nil {
		t.Fatal(err)
	}
	base, err := request.Build("file:"+l.dir, at(start), metadatatest.UUIDs())
	if err != nil {
		t.Fatal(err)
	}
	added := l.manifest(t, "m-added.avro", 1, iceberg.ManifestContentData,
		entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentData, 1, l.uri("data-1.parquet")),
		entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentData, 1, l.uri("data-2.parquet")))
	deleted := l.manifest(t, "m-deleted.avro", 2, iceberg.ManifestContentData,
		entry(t, iceberg.EntryStatusDELETED, iceberg.EntryContentData, 1, l.uri("data-1.parquet")),
		entry(t, iceberg.EntryStatusDELETED, iceberg.EntryContentData, 1, l.uri("data-0.parquet")))
	deletes := l.manifest(t, "m-deletes.avro", 2, iceberg.ManifestContentDeletes,
		entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentPosDeletes, 2, l.uri("delete-1.parquet")))
	l.list(t, "list-1.avro", 1, added)
	// Only manifests that are read from a list have a sequence number.
	inherited, err := iceberg.ReadManifestList(bytes.NewReader(l.get(t, "list-1.avro")))
	if err != nil {
		t.Fatal(err)
	}
	l.list(t, "list-2.avro", 2, append(inherited, deleted, deletes)...)
	l.table = apply(t, base, join(l.snapshot(1, 0), setRef("main", 1, "")))
	l.table = apply(t, l.table, join(l.snapshot(2, 1), setRef("main", 2, ""),
		`{"action":"set-statistics","statistics":{"snapshot-id":2,"statistics-path":"`+l.uri("s.puffin")+`","file-size-in-bytes":1,
			"file-footer-size-in-bytes":1,"blob-metadata":[]}}`,
		`{"action":"set-partition-statistics","partition-statistics":{"snapshot-id":2,"statistics-path":"`+l.uri("p.parquet")+`","file-size-in-bytes":1}}`))
	return l
}

func (l *diskTable) uri(name string) string { return "file:" + filepath.Join(l.dir, name) }

func (l *diskTable) snapshot(id, parent int64) string {
	more := ""
	if parent != 0 {
		more = fmt.Sprintf(`,"parent-snapshot-id":%d`, parent)
	}
	return fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":%d,"timestamp-ms":%d,
		"manifest-list":%q,"summary":{"operation":"append"}%s}}`, id, id, start+id, l.uri(fmt.Sprintf("list-%d.avro", id)), more)
}

func entry(t *testing.T, status iceberg.ManifestEntryStatus, content iceberg.ManifestEntryContent, sequence int64, path string) iceberg.ManifestEntry {
	t.Helper()
	builder, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, content, path, iceberg.ParquetFile, nil, nil, nil, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	id := sequence
	return iceberg.NewManifestEntryBuilder(status, &id, builder.Build()).SequenceNum(sequence).FileSequenceNum(sequence).Build()
}

func (l *diskTable) manifest(
	t *testing.T, name string, snapshot int64, content iceberg.ManifestContent, entries ...iceberg.ManifestEntry,
) iceberg.ManifestFile {
	t.Helper()
	var out bytes.Buffer
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.Int64Type{}, Required: true})
	writer, err := iceberg.NewManifestWriter(2, &out, *iceberg.UnpartitionedSpec, schema, snapshot, iceberg.WithManifestWriterContent(content))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		add := writer.Add
		if e.Status() == iceberg.EntryStatusDELETED {
			add = writer.Delete
		}
		if err := add(e); err != nil {
			t.Fatal(err)
		}
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	file, err := writer.ToManifestFile(l.uri(name), int64(out.Len()), iceberg.WithManifestFileContent(content))
	if err != nil {
		t.Fatal(err)
	}
	l.put(t, name, out.Bytes())
	return file
}

func (l *diskTable) list(t *testing.T, name string, id int64, manifests ...iceberg.ManifestFile) {
	t.Helper()
	var out bytes.Buffer
	if err := iceberg.WriteManifestList(2, &out, id, nil, &id, 0, manifests); err != nil {
		t.Fatal(err)
	}
	l.put(t, name, out.Bytes())
}

func (l *diskTable) put(t *testing.T, name string, content []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(l.dir, name), content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (l *diskTable) get(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(l.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// purge returns the files that a purge removes.
func purge(ctx context.Context, table *tables.Table, storage iceio.IO) (removed []string, err error) {
	err = purger.Table(ctx, table, storage, func(string) {}, func(locations []string) error {
		removed = append(removed, locations...)
		return nil
	})
	return removed, err
}

func TestPurge(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{}`)
	store := files.NewStore(nil)
	got, err := purge(t.Context(), l.table, store.IO(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		l.uri("data-1.parquet"), l.uri("data-2.parquet"), l.uri("data-0.parquet"), l.uri("delete-1.parquet"),
		l.uri("m-added.avro"), l.uri("m-deleted.avro"), l.uri("m-deletes.avro"),
		l.uri("list-1.avro"), l.uri("list-2.avro"),
		l.uri("metadata/00000-00000000-0000-4000-8000-000000000002.metadata.json"),
		l.uri("metadata/00001-00000000-0000-4000-8000-000000000001.metadata.json"),
		l.uri("s.puffin"), l.uri("p.parquet"),
		l.uri("metadata/00002-00000000-0000-4000-8000-000000000001.metadata.json"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("purged files differ (-want +got):\n%s", diff)
	}
}

// If the limit for work is full, a purge waits at a large manifest, and then finds the same files as without a limit.
func TestPurgeWaitsAtLargeManifest(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{}`)
	l.manifest(t, "m-added.avro", 1, iceberg.ManifestContentData,
		entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentData, 1, l.uri(strings.Repeat("x", 2<<20))),
		entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentData, 1, l.uri("data-2.parquet")))
	want, err := purge(t.Context(), l.table, files.NewStore(nil).IO(t.Context()))
	if err != nil || !slices.Contains(want, l.uri("data-2.parquet")) {
		t.Fatalf("purge removed %q, %v, want data-2.parquet among the files", want, err)
	}
	synctest.Test(t, func(t *testing.T) {
		ctx := work.WithLimit(t.Context(), work.NewLimit(4<<20))
		hold := func() (release func()) {
			_, release, _ = work.Hold(ctx, func(ctx context.Context) (bool, error) { return true, work.Reserve(ctx, 1<<20) })
			return release
		}
		defer hold()() // like the table's metadata, which a purge holds until its end
		const busy = 5 * time.Second
		begin := time.Now()
		time.AfterFunc(busy, hold())
		got, err := purge(ctx, l.table, files.NewStore(nil).IO(ctx))
		if waited := time.Since(begin); err != nil || waited != busy || !slices.Equal(got, want) {
			t.Errorf("after %v, the purge removed %q, %v; want %q after %v", waited, got, err, want, busy)
		}
	})
}

func TestPurgeWithoutGarbageCollection(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{"gc.enabled":"no"}`)
	got, err := purge(t.Context(), l.table, files.NewStore(nil).IO(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	if got[0] != l.uri("m-added.avro") {
		t.Errorf("the first removed file is %s, want m-added.avro", got[0])
	}
}

func TestPurgeWithMissingManifests(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{}`)
	for _, name := range []string{"list-2.avro", "m-added.avro"} {
		if err := os.Remove(filepath.Join(l.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	got, err := purge(t.Context(), l.table, files.NewStore(nil).IO(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	if got[0] != l.uri("m-added.avro") || got[1] != l.uri("list-1.avro") || got[2] != l.uri("list-2.avro") {
		t.Errorf("purge removed %v, want m-added.avro, list-1.avro and list-2.avro first", got)
	}
}

// If the deletion of any one file fails, a second purge still removes all files.
func TestPurgeAfterFailure(t *testing.T) {
	t.Parallel()
	for _, busy := range []string{"data-1.parquet", "delete-1.parquet", "m-added.avro", "m-deletes.avro", "list-2.avro", "s.puffin"} {
		l := newDiskTable(t, `{}`)
		for _, name := range []string{"data-0.parquet", "data-1.parquet", "data-2.parquet", "delete-1.parquet", "s.puffin"} {
			l.put(t, name, nil)
		}
		store := files.NewStore(nil)
		errBusy := errors.New("busy")
		for _, want := range []error{errBusy, nil} {
			err := purger.Table(t.Context(), l.table, store.IO(t.Context()), func(string) {}, func(locations []string) error {
				if i := slices.Index(locations, l.uri(busy)); i >= 0 && want != nil {
					return errors.Join(want, store.Delete(t.Context(), slices.Delete(locations, i, i+1)...))
				}
				return store.Delete(t.Context(), locations...)
			})
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", busy, err, want)
			}
		}
		if left := filesUnder(t, l.dir); len(left) > 0 {
			t.Errorf("%s: the purge left %q behind", busy, left)
		}
	}
}

// A snapshot of format version 1 can name its manifests itself. A missing manifest does not hide the others.
func TestPurgeWithoutManifestList(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{}`)
	var out bytes.Buffer
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.Int64Type{}})
	data := entry(t, iceberg.EntryStatusADDED, iceberg.EntryContentData, 1, l.uri("old.parquet"))
	if _, err := iceberg.WriteManifest(l.uri("old.avro"), &out, 1, *iceberg.UnpartitionedSpec, schema, 1, []iceberg.ManifestEntry{data}); err != nil {
		t.Fatal(err)
	}
	l.put(t, "old.avro", out.Bytes())
	old := tables.NewTable(l.uri("v1.json"), fmt.Appendf(nil, `{"format-version":1,"location":%q,"last-updated-ms":1,"last-column-id":2,
		"schema":%s,"partition-spec":[],"snapshots":[{"snapshot-id":1,"timestamp-ms":1,"manifests":[%q,%q]}]}`,
		l.dir, twoColumns, l.uri("none.avro"), l.uri("old.avro")))
	got, err := purge(t.Context(), old, files.NewStore(nil).IO(t.Context()))
	if want := []string{l.uri("old.parquet"), l.uri("none.avro"), l.uri("old.avro"), l.uri("v1.json")}; err != nil || !slices.Equal(got, want) {
		t.Errorf("purge removed %q, %v, want %q", got, err, want)
	}
}

func TestPurgeErrors(t *testing.T) {
	t.Parallel()
	l := newDiskTable(t, `{}`)
	l.put(t, "m-added.avro", []byte("no avro"))
	if got, err := purge(t.Context(), l.table, files.NewStore(nil).IO(t.Context())); err == nil {
		t.Errorf("the purge ignored a damaged manifest: %v", got)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := purge(canceled, newDiskTable(t, `{}`).table, iceio.LocalFS{}); !errors.Is(err, context.Canceled) {
		t.Errorf("purge with a canceled context = %v, want context.Canceled", err)
	}
}

func filesUnder(t *testing.T, dir string) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

package tables_test

import (
	"bytes"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"weak"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// A node that has cached the result of a commit, and a node that reads its file, write the same next file.
func TestCachedTableEqualsItsFile(t *testing.T) {
	t.Parallel()
	bases := baseTables(t)
	rapid.Check(t, func(t *rapid.T) {
		cached := rapid.SampledFrom(bases[:len(bases)-1]).Draw(t, "base")
		for _, update := range rapid.SliceOfN(rapid.SampledFrom(validUpdates()), 2, 8).Draw(t, "updates") {
			body := `{"updates":[` + update + `]}`
			want, wantErr := tryApply(tables.NewTable(cached.MetadataLocation, cached.Metadata), body)
			got, err := tryApply(cached, body)
			if (err == nil) != (wantErr == nil) {
				t.Fatalf("%s: got error %v, want %v", update, err, wantErr)
			}
			if err != nil {
				continue
			}
			if cached = got.Table; !bytes.Equal(cached.Metadata, want.Table.Metadata) {
				t.Fatalf("%s:\n got %s\nwant %s", update, cached.Metadata, want.Table.Metadata)
			}
		}
	})
}

func appendAfter(snapshots int, id int64) string {
	return join(snapshot(id, metadatatest.SnapshotID(snapshots), int64(snapshots)+id, start), setRef("main", id, ""))
}

func TestConcurrentUseOfOneTable(t *testing.T) {
	t.Parallel()
	base := tables.NewTable("first", metadatatest.WithSnapshots(location, 2, 3))
	var group sync.WaitGroup
	for id := range int64(8) {
		group.Go(func() {
			next := apply(t, base, appendAfter(3, id+1))
			expect(t, next, fmt.Sprint(id+1), "current-snapshot-id")
			expect(t, next, fmt.Sprint(id+1), "snapshots", 3, "snapshot-id")
			expect(t, next, "", "snapshots", 4)
			if _, err := base.MetadataFor(tables.ReferencedSnapshots); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
}

// Size counts only the table's own text.
func TestNewVersionFreesTheOldText(t *testing.T) {
	t.Parallel()
	current := apply(t, register(t, newest), `{"action":"set-properties","updates":{"write.metadata.previous-versions-max":"1"}}`)
	old := weak.Make(&current.Metadata[0])
	current = apply(t, current, `{"action":"remove-properties","removals":["k"]},`+addSchema(threeColumns))
	for range 3 { // pools keep their values for two collections
		runtime.GC()
	}
	if old.Value() != nil {
		t.Error("the text of the old version is still in memory")
	}
	runtime.KeepAlive(current)
}

func TestAppendDoesNotParseOldSnapshots(t *testing.T) {
	allocations := func(snapshots int) float64 {
		base := tables.NewTable("first", metadatatest.WithSnapshots(location, 2, snapshots))
		return testing.AllocsPerRun(2, func() {
			result, err := tryApply(base, `{"updates":[`+appendAfter(snapshots, 1)+`]}`)
			if err != nil {
				t.Fatal(err)
			}
			result.Table.Identity()
			result.Table.MetadataFor(tables.ReferencedSnapshots)
		})
	}
	if few, many := allocations(10), allocations(2000); many > few+200 {
		t.Errorf("%v allocations with 10 snapshots, but %v with 2,000", few, many)
	}
}

func TestAssignedTextIsParsed(t *testing.T) {
	t.Parallel()
	changed := *create(t, 2)
	changed.Metadata = metadatatest.WithSnapshots("file:/other", 1, 1)
	if identity, err := changed.Identity(); err != nil || identity.Location != "file:/other" {
		t.Errorf("Identity() = %v, %v; want location file:/other", identity, err)
	}
}

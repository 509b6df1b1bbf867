package tables_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func tableWithSnapshots(b *testing.B, snapshots int) *tables.Table {
	b.Helper()
	return register(b, string(metadatatest.WithSnapshots(location, 2, snapshots)))
}

// BenchmarkCommit measures a commit that appends a snapshot.
func BenchmarkCommit(b *testing.B) {
	for _, snapshots := range []int{1, 1000, 5000} {
		b.Run(fmt.Sprint("snapshots=", snapshots), func(b *testing.B) {
			base := tableWithSnapshots(b, snapshots)
			last := metadatatest.SnapshotID(snapshots)
			body := []byte(`{"requirements":[{"type":"assert-table-uuid","uuid":"0b1a2c3d-4e5f-4789-abcd-ef0123456789"},` +
				fmt.Sprintf(`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%d}],"updates":[`, last) +
				join(snapshot(7, last, int64(snapshots+1), start+int64(snapshots)), setRef("main", 7, "")) + `]}`)
			b.SetBytes(int64(len(base.Metadata)))
			b.ReportAllocs()
			for b.Loop() {
				commit, err := tables.ParseCommit(body)
				if err != nil {
					b.Fatal(err)
				}
				if _, err := commit.Apply(b.Context(), base, at(start+int64(snapshots)), metadatatest.UUIDs()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkCopy is the least work for a new version of a table with 5,000 snapshots.
func BenchmarkCopy(b *testing.B) {
	text := metadatatest.WithSnapshots(location, 2, 5000)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		text = bytes.Clone(text)
	}
}

// BenchmarkFirstUse measures the parsing of a table with 5,000 snapshots that is not in a cache.
func BenchmarkFirstUse(b *testing.B) {
	text := metadatatest.WithSnapshots(location, 2, 5000)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := tables.NewTable(location, text).Identity(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkMetadataFor measures the response of loadTable with snapshots=refs.
func BenchmarkMetadataFor(b *testing.B) {
	for _, snapshots := range []int{1000, 5000} {
		b.Run(fmt.Sprint("snapshots=", snapshots), func(b *testing.B) {
			base := tableWithSnapshots(b, snapshots)
			b.SetBytes(int64(len(base.Metadata)))
			for b.Loop() {
				if _, err := base.MetadataFor(tables.ReferencedSnapshots); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkCreate makes a table.
func BenchmarkCreate(b *testing.B) {
	for b.Loop() {
		create(b, 2)
	}
}

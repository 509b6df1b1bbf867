//go:build interop

package gocatalog_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/table"
)

// newPartitionedTable returns a table with partitions, deletes and several snapshots.
func newPartitionedTable(t *testing.T) *table.Table {
	t.Helper()
	c := connect(t)
	spec := iceberg.NewPartitionSpec(iceberg.PartitionField{
		SourceIDs: []int{1}, FieldID: 1000, Name: "bucket", Transform: iceberg.BucketTransform{NumBuckets: 3},
	})
	tbl := newTable(t, c, identifier(newNamespace(t, c), "t"), catalog.WithPartitionSpec(&spec),
		catalog.WithProperties(iceberg.Properties{table.WriteDeleteModeKey: table.WriteModeMergeOnRead}))
	for _, some := range [][]int{{1, 2, 3, 4}, {5, 6}, {7, 8, 9}} {
		var err error
		if tbl, err = tbl.AppendTable(t.Context(), rows(t, some...), 1024, nil); err != nil {
			t.Fatal(err)
		}
	}
	tbl, err := tbl.Delete(t.Context(), iceberg.IsIn(iceberg.Reference("id"), int64(2), int64(8)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return tbl
}

// TestEqualPlans compares scans that the server plans with those that the client plans: their files,
// deletes and rows.
func TestEqualPlans(t *testing.T) {
	t.Parallel()
	tbl := newPartitionedTable(t)
	id, name := iceberg.Reference("id"), iceberg.Reference("name")
	scans := map[string][]table.ScanOption{
		"everything":   nil,
		"equal":        {table.WithRowFilter(iceberg.EqualTo(id, int64(6)))},
		"in":           {table.WithRowFilter(iceberg.IsIn(id, int64(1), int64(9)))},
		"or":           {table.WithRowFilter(iceberg.NewOr(iceberg.LessThan(id, int64(2)), iceberg.EqualTo(name, "row 7")))},
		"not":          {table.WithRowFilter(iceberg.NewNot(iceberg.NewAnd(iceberg.GreaterThan(id, int64(3)), iceberg.NotNull(name))))},
		"nothing":      {table.WithRowFilter(iceberg.IsNull(name))},
		"any case":     {table.WithCaseSensitive(false), table.WithRowFilter(iceberg.EqualTo(iceberg.Reference("ID"), int64(1)))},
		"some columns": {table.WithSelectedFields("id"), table.WithRowFilter(iceberg.GreaterThan(name, "row 3"))},
	}
	for i, snapshot := range tbl.Metadata().Snapshots() {
		scans[fmt.Sprintf("snapshot %d", i)] = []table.ScanOption{table.WithSnapshotID(snapshot.SnapshotID)}
	}
	for what, asked := range scans {
		remote := append(slices.Clone(asked), table.WithScanPlanningMode(table.ScanPlanningRemote))
		here, there := tasks(t, tbl, asked...), tasks(t, tbl, remote...)
		if !slices.Equal(here, there) {
			t.Errorf("%s: the server planned\n%q\nwant\n%q", what, there, here)
		}
		if here, there := ids(t, tbl, asked...), ids(t, tbl, remote...); !slices.Equal(here, there) {
			t.Errorf("%s: the rows of the server's plan are %v, want %v", what, there, here)
		}
	}
}

// tasks returns the sorted tasks of a scan as text.
func tasks(t *testing.T, tbl *table.Table, asked ...table.ScanOption) []string {
	t.Helper()
	planned, err := tbl.Scan(asked...).PlanFiles(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, task := range planned {
		text := fmt.Sprintf("%s %v %d rows of %d bytes from %d to %d", task.File.FilePath(), task.File.Partition(),
			task.File.Count(), task.File.FileSizeBytes(), task.Start, task.Length)
		for _, deletes := range [][]iceberg.DataFile{task.DeleteFiles, task.EqualityDeleteFiles, task.DeletionVectorFiles} {
			for _, d := range deletes {
				text += " without " + d.FilePath()
			}
		}
		texts = append(texts, text)
	}
	slices.Sort(texts)
	return texts
}

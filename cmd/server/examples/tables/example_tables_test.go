// Package tables_test shows how a catalog can read a table's manifests with iceberg-go.
package tables_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/metadatatest"
	"github.com/onceberg/onceberg/metadata"
)

// dataFiles returns the data files of a table's current snapshot.
func dataFiles(ctx context.Context, t *metadata.Table) ([]table.FileScanTask, error) {
	parsed, err := table.ParseMetadataBytes(t.JSON())
	if err != nil {
		return nil, err
	}
	return table.New(nil, parsed, t.FileLocation(), io.LoadFSFunc(nil, t.Location()), nil).Scan().PlanFiles(ctx)
}

// Planning scans and purging files require reading a table's manifests, which package metadata
// doesn't do. Pass the table to iceberg-go 0.7 instead, as dataFiles does. This adds Arrow and gRPC
// to your build.
//
//   - Clients choose manifest locations. If you don't trust them, pass an io.IO that opens only the
//     table's own files.
//   - iceberg-go rejects some tables that Java reads, such as one partitioned by a column with ID
//     0.
//   - Keep using package metadata for commits. iceberg-go's metadata builder drops unknown JSON
//     fields and accepts some schemas that Java cannot load.
func Example() {
	orders, err := metadata.CreateTable([]byte(`{"name": "orders",
		"schema": {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": true}]}}`), "/lake/orders")
	if err != nil {
		panic(err)
	}
	files, err := dataFiles(context.Background(), orders)
	if err != nil {
		panic(err)
	}
	fmt.Println("a new table has", len(files), "data files") // TestDataFiles uses a table with a manifest
	// Output: a new table has 0 data files
}

func TestDataFiles(t *testing.T) {
	dir := t.TempDir()
	orders, err := metadata.CreateTable([]byte(`{"name": "orders",
		"schema": {"type": "struct", "fields": [{"id": 1, "name": "amount", "type": "decimal(38,2)", "required": true}]},
		"partition-spec": {"fields": [{"name": "amount", "transform": "identity", "source-id": 1}]}}`), dir)
	commit, parseErr := metadata.ParseCommit(fmt.Appendf(nil, `{"updates": [
		{"action": "add-snapshot", "snapshot": {"snapshot-id": 1, "sequence-number": 1, "timestamp-ms": 1, "manifest-list": %q}},
		{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": 1}]}`, dir+"/list.avro"))
	if err := errors.Join(err, parseErr,
		os.WriteFile(dir+"/manifest.avro", metadatatest.Manifest(t, make([]byte, 16)), 0o600),
		os.WriteFile(dir+"/list.avro", metadatatest.ManifestList(t, dir+"/manifest.avro", 1), 0o600)); err != nil {
		t.Fatal(err)
	}
	if orders, err = commit.Apply(t.Context(), orders); err != nil {
		t.Fatal(err)
	}
	if files, err := dataFiles(t.Context(), orders); err != nil || len(files) != 1 || files[0].File.FilePath() != "/w/data/1.parquet" {
		t.Errorf("dataFiles = %v, %v, want only /w/data/1.parquet", files, err)
	}
}

package snapshots_test

import (
	"bytes"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/snapshots"
)

func TestManifestWithoutContentInItsHeader(t *testing.T) {
	t.Parallel()
	const path = "s3://lake/t/data/1.parquet"
	data, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData, path, iceberg.ParquetFile, nil, nil, nil, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	entries := []iceberg.ManifestEntry{iceberg.NewManifestEntry(iceberg.EntryStatusADDED, new(int64(1)), nil, nil, data.Build())}
	var file bytes.Buffer
	if _, err := iceberg.WriteManifest("m.avro", &file, 2, *iceberg.UnpartitionedSpec, iceberg.NewSchema(0), 1, entries); err != nil {
		t.Fatal(err)
	}
	listed := func(content iceberg.ManifestContent) iceberg.ManifestFile {
		return iceberg.NewManifestFile(2, "m.avro", 0, 0, 1).Content(content).SequenceNum(1, 1).Build()
	}
	withoutKey := bytes.Replace(file.Bytes(), []byte("content\x08data"), []byte("comment\x08data"), 1)
	for _, content := range []iceberg.ManifestContent{iceberg.ManifestContentData, iceberg.ManifestContentDeletes} {
		reader, err := snapshots.NewEntryReader(listed(content), bytes.NewReader(withoutKey))
		if err != nil {
			t.Fatalf("NewEntryReader for content %v: %v", content, err)
		}
		if content == iceberg.ManifestContentData {
			if entry, err := reader.ReadEntry(); err != nil || entry.DataFile().FilePath() != path {
				t.Errorf("ReadEntry = %v, %v, want the entry for %s", entry, err, path)
			}
		}
	}
	if _, err := snapshots.NewEntryReader(listed(iceberg.ManifestContentDeletes), &file); err == nil {
		t.Error("a header that contradicts the manifest list was accepted")
	}
}

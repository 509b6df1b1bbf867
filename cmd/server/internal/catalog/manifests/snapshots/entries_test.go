package snapshots_test

import (
	"bytes"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
)

func TestListDecidesContent(t *testing.T) {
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
	for _, header := range []string{"content\x08data", "comment\x08data", "content\x0edeletes"} {
		changed := bytes.Replace(file.Bytes(), []byte("content\x08data"), []byte(header), 1)
		for _, content := range []iceberg.ManifestContent{iceberg.ManifestContentData, iceberg.ManifestContentDeletes} {
			plain := manifests.NewReader(bytes.NewReader(changed), manifests.Limits{Size: manifests.MaxSize, Records: 1})
			t.Cleanup(plain.Close)
			reader, err := snapshots.NewEntryReader(listed(content), plain)
			if err != nil {
				t.Fatalf("NewEntryReader for %v with %q: %v", content, header, err)
			}
			entry, err := reader.ReadEntry()
			if (err == nil) != (content == iceberg.ManifestContentData) || err == nil && entry.DataFile().FilePath() != path {
				t.Errorf("ReadEntry for %v with %q = %v, %v, want %s for data and an error for deletes", content, header, entry, err, path)
			}
		}
	}
}

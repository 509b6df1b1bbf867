// Package metadatatest generates manifests for catalog tests.
package metadatatest

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// ManifestList returns a manifest list that references one manifest, at location, and declares that
// it has addedFiles files.
func ManifestList(t testing.TB, location string, addedFiles int32) []byte {
	t.Helper()
	var list bytes.Buffer
	sequence := int64(1)
	entry := iceberg.NewManifestFile(2, location, 1000, 0, 1).AddedFiles(addedFiles).AddedRows(1).Build()
	if err := iceberg.WriteManifestList(2, &list, 1, nil, &sequence, 0, []iceberg.ManifestFile{entry}); err != nil {
		t.Fatal(err)
	}
	return list.Bytes()
}

// Manifest returns a manifest with one data file. Its partition value is a decimal with the given
// unscaled value, which may be longer than Iceberg allows.
func Manifest(t testing.TB, unscaled []byte) []byte {
	t.Helper()
	const schema = `{"type":"record","name":"manifest_entry","fields":[{"name":"status","type":"int","field-id":0},` +
		`{"name":"snapshot_id","type":["null","long"],"field-id":1},{"name":"sequence_number","type":["null","long"],"field-id":3},` +
		`{"name":"data_file","field-id":2,"type":{"type":"record","name":"r2","fields":[` +
		`{"name":"content","type":"int","field-id":134},{"name":"file_path","type":"string","field-id":100},` +
		`{"name":"file_format","type":"string","field-id":101},{"name":"partition","field-id":102,"type":{"type":"record","name":"r102",` +
		`"fields":[{"name":"amount","field-id":1000,"type":{"type":"fixed","name":"amount_fixed","size":%d%s}}]}},` +
		`{"name":"record_count","type":"long","field-id":103},{"name":"file_size_in_bytes","type":"long","field-id":104}]}}]}`
	plain, err := avro.Parse(fmt.Sprintf(schema, len(unscaled), ""))
	if err != nil {
		t.Fatal(err)
	}
	var manifest bytes.Buffer
	w, err := ocf.NewWriter(&manifest, plain,
		ocf.WithSchema(fmt.Sprintf(schema, len(unscaled), `,"logicalType":"decimal","precision":38,"scale":2`)),
		ocf.WithMetadata(map[string][]byte{"format-version": []byte("2"), "content": []byte("data")}))
	if err != nil {
		t.Fatal(err)
	}
	entry := map[string]any{
		"status": 1, "snapshot_id": nil, "sequence_number": nil,
		"data_file": map[string]any{
			"content": 0, "file_path": "/w/data/1.parquet", "file_format": "PARQUET",
			"partition": map[string]any{"amount": unscaled}, "record_count": 1, "file_size_in_bytes": 1,
		},
	}
	if err := w.Encode(entry); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return manifest.Bytes()
}

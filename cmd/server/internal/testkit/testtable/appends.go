package testtable

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
)

// Appends describes the history of an unpartitioned table in which each append adds a data file, a
// manifest and a manifest list.
type Appends struct {
	Count int
	// FirstFile, if set, overrides the location of the first data file.
	FirstFile string
}

// Build returns the files of a table in dir, keyed by location, and a commit that adds snapshots 1
// to Count. Only the last snapshot lists the earlier manifests, which keeps the total size linear
// in Count.
func (a Appends) Build(tb testing.TB, dir string) (files map[string][]byte, commit string) {
	tb.Helper()
	files = map[string][]byte{}
	var newestFirst []iceberg.ManifestFile
	var updates []string
	parent := ""
	for id := int64(1); id <= int64(a.Count); id++ {
		data := fmt.Sprintf("%s/data/%d.parquet", dir, id)
		if id == 1 && a.FirstFile != "" {
			data = a.FirstFile
		}
		files[data] = []byte("rows")
		manifest := fmt.Sprintf("%s/metadata/manifest-%d.avro", dir, id)
		files[manifest] = manifestOf(tb, id, data)

		listed := []iceberg.ManifestFile{iceberg.NewManifestFile(2, manifest, int64(len(files[manifest])), 0, id).AddedFiles(1).SequenceNum(id, id).Build()}
		newestFirst = append(listed, newestFirst...)
		if id == int64(a.Count) {
			listed = newestFirst
		}
		var text bytes.Buffer
		check(tb, iceberg.WriteManifestList(2, &text, id, nil, &id, 0, listed))
		list := fmt.Sprintf("%s/metadata/list-%d.avro", dir, id)
		files[list] = text.Bytes()

		updates = append(updates, fmt.Sprintf(`{"action":"add-snapshot","snapshot":{%s"snapshot-id":%d,"sequence-number":%d,"timestamp-ms":%d,`+
			`"schema-id":0,"manifest-list":%q,"summary":{"operation":"append"}}}`, parent, id, id, time.Now().UnixMilli(), list))
		parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, id)
	}
	updates = append(updates, fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, a.Count))
	return files, `{"requirements":[],"updates":[` + strings.Join(updates, ",") + "]}"
}

func manifestOf(tb testing.TB, snapshot int64, data string) []byte {
	file, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData, data, iceberg.ParquetFile, nil, nil, nil, 1, 4)
	check(tb, err)
	var text bytes.Buffer
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
	w, err := iceberg.NewManifestWriter(2, &text, *iceberg.UnpartitionedSpec, schema, snapshot)
	check(tb, err)
	check(tb, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &snapshot, nil, nil, file.Build())))
	check(tb, w.Close())
	return text.Bytes()
}

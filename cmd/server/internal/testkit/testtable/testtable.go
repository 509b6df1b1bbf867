// Package testtable writes manifests for large tables in tests and benchmarks. It doesn't write
// real data files.
package testtable

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// Shape describes a table with columns c1, c2 and so on, all of type long. Every file has
// statistics and is in the partition c1 = 7.
type Shape struct {
	Files, PerManifest, Columns int
	// Deletes adds a position delete file for each data file, at the same path plus ".deletes".
	Deletes bool
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// Write writes the manifests of snapshot 1 into dir and returns the table metadata.
func (s Shape) Write(tb testing.TB, dir string) string {
	tb.Helper()
	fields := make([]string, s.Columns)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"id":%d,"name":"c%[1]d","required":false,"type":"long"}`, i+1)
	}
	text := fmt.Sprintf(`{"format-version":2,"table-uuid":"9c12d441-03fe-4693-9a96-a0705ddf69c1","location":%q,"last-sequence-number":1,`+
		`"last-updated-ms":1,"last-column-id":%d,"current-schema-id":0,"schemas":[{"type":"struct","schema-id":0,"fields":[%s]}],`+
		`"default-spec-id":0,"partition-specs":[{"spec-id":0,"fields":[{"name":"p","transform":"identity","source-id":1,"field-id":1000}]}],`+
		`"last-partition-id":1000,"default-sort-order-id":0,"sort-orders":[{"order-id":0,"fields":[]}],"current-snapshot-id":1,`+
		`"snapshots":[{"snapshot-id":1,"sequence-number":1,"timestamp-ms":1,"schema-id":0,"summary":{"operation":"append"},"manifest-list":%q}]}`,
		dir, s.Columns, strings.Join(fields, ","), dir+"/list.avro")
	metadata, err := table.ParseMetadataString(text)
	check(tb, err)
	var all []iceberg.ManifestFile
	for first := 0; first < s.Files; first += s.PerManifest {
		if all = append(all, s.writeManifest(tb, metadata, first, iceberg.ManifestContentData)); s.Deletes {
			all = append(all, s.writeManifest(tb, metadata, first, iceberg.ManifestContentDeletes))
		}
	}
	var list bytes.Buffer
	check(tb, iceberg.WriteManifestList(2, &list, 1, nil, new(int64(1)), 0, all))
	check(tb, os.WriteFile(dir+"/list.avro", list.Bytes(), 0o600))
	return text
}

func (s Shape) writeManifest(tb testing.TB, m table.Metadata, first int, content iceberg.ManifestContent) iceberg.ManifestFile {
	counts, nulls, lower, upper := map[int]int64{}, map[int]int64{}, map[int][]byte{}, map[int][]byte{}
	for id := 1; id <= s.Columns; id++ {
		counts[id], nulls[id], lower[id], upper[id] = 1000, 0, make([]byte, 8), bytes.Repeat([]byte{1}, 8)
	}
	var text bytes.Buffer
	spec, count := m.PartitionSpec(), min(s.PerManifest, s.Files-first)
	w, err := iceberg.NewManifestWriter(2, &text, spec, m.CurrentSchema(), 1, iceberg.WithManifestWriterContent(content))
	check(tb, err)
	for i := range count {
		// The hash makes the name as random as a UUID.
		path := fmt.Sprintf("%s/data/p=7/%.16x.parquet", m.Location(), sha256.Sum256(fmt.Append(nil, first+i)))
		kind, suffix := iceberg.EntryContentData, ""
		if content == iceberg.ManifestContentDeletes {
			kind, suffix = iceberg.EntryContentPosDeletes, ".deletes"
		}
		file, err := iceberg.NewDataFileBuilder(spec, kind, path+suffix, iceberg.ParquetFile, map[int]any{1000: int64(7)}, nil, nil, 1000, 1e8)
		check(tb, err)
		if kind == iceberg.EntryContentData {
			file.ColumnSizes(counts).ValueCounts(counts).NullValueCounts(nulls).LowerBoundValues(lower).UpperBoundValues(upper)
		} else {
			const pathColumn = 2147483546
			bounds := map[int][]byte{pathColumn: []byte(path)}
			file.LowerBoundValues(bounds).UpperBoundValues(bounds)
		}
		check(tb, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, new(int64(1)), nil, nil, file.Build())))
	}
	check(tb, w.Close())
	location := fmt.Sprintf("%s/%s-%d.avro", m.Location(), content, first)
	check(tb, os.WriteFile(location, text.Bytes(), 0o600))
	return iceberg.NewManifestFile(2, location, int64(text.Len()), 0, 1).AddedFiles(int32(count)).SequenceNum(1, 1).Content(content).Build()
}

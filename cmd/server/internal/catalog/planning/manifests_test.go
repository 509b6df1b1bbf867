package planning_test

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"testing"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/purge"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

const (
	listLocation     = "/w/metadata/list.avro"
	manifestLocation = "/w/metadata/manifest.avro"
	// partitioned is the metadata of a table with one snapshot and partitions by a decimal.
	partitioned = `{"format-version":2,"table-uuid":"9c12d441-03fe-4693-9a96-a0705ddf69c1","location":"/w","last-sequence-number":1,` +
		`"last-updated-ms":1,"last-column-id":1,"current-schema-id":0,"schemas":[{"type":"struct","schema-id":0,"fields":[` +
		`{"id":1,"name":"amount","required":false,"type":"decimal(38, 2)"}]}],"default-spec-id":0,"partition-specs":[{"spec-id":0,` +
		`"fields":[{"name":"amount","transform":"identity","source-id":1,"field-id":1000}]}],"last-partition-id":1000,` +
		`"default-sort-order-id":0,"sort-orders":[{"order-id":0,"fields":[]}],"properties":{},"current-snapshot-id":1,` +
		`"refs":{"main":{"snapshot-id":1,"type":"branch"}},"snapshots":[{"snapshot-id":1,"sequence-number":1,"timestamp-ms":1,` +
		`"schema-id":0,"summary":{"operation":"append"},"manifest-list":"` + listLocation + `"}],"snapshot-log":[],"metadata-log":[]}`
)

// partitionValue is the decimal 2.00 in binary: 200 hundredths in 16 bytes.
var partitionValue = append(make([]byte, 15), 200)

// planAndPurge plans two scans of a table with these files, then purges it. It returns the number
// of planned files.
func planAndPurge(t *testing.T, list, manifest []byte) (planned int, planErr, purgeErr error) {
	t.Helper()
	storage := iceio.NewMemFS()
	for location, content := range map[string][]byte{listLocation: list, manifestLocation: manifest} {
		if err := storage.WriteFile(location, content); err != nil {
			t.Fatal(err)
		}
	}
	of := &tables.Table{MetadataLocation: "/w/metadata/0.metadata.json", Metadata: []byte(partitioned)}
	metadata, err := table.ParseMetadataBytes(of.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{`{"filter":` + predicate("gt", "amount", `,"value":"1.00"`) + `}`, `{}`} {
		scan, err := parseScan(metadata, body)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := scan.PlanTable(t.Context(), metadata, storage, 10)
		if err != nil {
			planErr = err
			continue
		}
		first, err := plan.FirstPart()
		if err != nil {
			planErr = err
			continue
		}
		planned = len(first.FileScanTasks)
	}
	return planned, planErr, purge.Table(t.Context(), of, storage, func(string) {}, func([]string) error { return nil })
}

// TestMaliciousManifests checks that planning returns an error instead of panicking.
func TestMaliciousManifests(t *testing.T) {
	t.Parallel()
	valid := metadatatest.Manifest(t, partitionValue)
	for _, c := range []struct {
		name           string
		list, manifest []byte
		planned        int
		purged         bool
	}{
		{"valid", metadatatest.ManifestList(t, manifestLocation, 1), valid, 1, true},
		{"a wrong count", metadatatest.ManifestList(t, manifestLocation, 9), valid, 1, true},
		{"a huge count", metadatatest.ManifestList(t, manifestLocation, math.MaxInt32), valid, 0, true},
		{"a long decimal", metadatatest.ManifestList(t, manifestLocation, 1), metadatatest.Manifest(t, bytes.Repeat([]byte{1}, 40)), 0, true},
		{"a list that names itself", metadatatest.ManifestList(t, listLocation, 1), valid, 0, false},
	} {
		planned, planErr, purgeErr := planAndPurge(t, c.list, c.manifest)
		if planned != c.planned || (planErr == nil) != (c.planned > 0) || planErr != nil && !fault.Is(planErr, fault.Unsupported) {
			t.Errorf("%s: planned %d files with error %v, want %d files (Unsupported if 0)", c.name, planned, planErr, c.planned)
		}
		if (purgeErr == nil) != c.purged {
			t.Errorf("%s: purge = %v, want success = %v", c.name, purgeErr, c.purged)
		}
	}
}

func FuzzManifest(f *testing.F) {
	f.Add(metadatatest.Manifest(f, partitionValue))
	f.Add(metadatatest.ManifestList(f, manifestLocation, 1))
	for _, form := range writerForms() {
		f.Add(form.files(f)[manifestLocation])
	}
	f.Fuzz(func(t *testing.T, manifest []byte) {
		_, err, _ := planAndPurge(t, metadatatest.ManifestList(t, manifestLocation, 1), manifest)
		if err != nil && !fault.Is(err, fault.Unsupported) {
			t.Fatal(err)
		}
	})
}

func FuzzManifestList(f *testing.F) {
	list := manifests.NewReader(bytes.NewReader(metadatatest.ManifestList(f, manifestLocation, 1)), manifests.Limits{Size: manifests.MaxSize, Records: manifests.MaxRecords})
	defer list.Close()
	plain, err := io.ReadAll(list)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(plain)
	f.Add(metadatatest.Manifest(f, partitionValue))
	for _, form := range writerForms() {
		f.Add(form.files(f)[listLocation])
	}
	f.Fuzz(func(t *testing.T, list []byte) {
		_, err, _ := planAndPurge(t, list, metadatatest.Manifest(t, partitionValue))
		if err != nil && !fault.Is(err, fault.Unsupported) && !fault.Is(err, fault.NotFound) {
			t.Fatal(err)
		}
	})
}

// A bound that is too long for its type excludes neither the data file nor its deletes.
func TestLongBounds(t *testing.T) {
	t.Parallel()
	of := &tables.Table{Metadata: []byte(partitioned)}
	metadata, err := table.ParseMetadataBytes(of.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	storage := iceio.NewMemFS()
	var named []iceberg.ManifestFile
	for sequence, content := range []iceberg.ManifestEntryContent{iceberg.EntryContentData, iceberg.EntryContentEqDeletes} {
		file, err := iceberg.NewDataFileBuilder(metadata.PartitionSpec(), content, "/w/data/1.parquet", iceberg.ParquetFile,
			map[int]any{1000: iceberg.Decimal{Scale: 2}}, nil, nil, 1, 1)
		if err != nil {
			t.Fatal(err)
		}
		bounds := map[int][]byte{1: {1}}
		if content == iceberg.EntryContentData {
			bounds[1] = bytes.Repeat([]byte{1}, 40)
		} else {
			file.EqualityFieldIDs([]int{1})
		}
		file.LowerBoundValues(bounds).UpperBoundValues(bounds).NullValueCounts(map[int]int64{1: 0})
		var manifest bytes.Buffer
		w, err := iceberg.NewManifestWriter(2, &manifest, metadata.PartitionSpec(), metadata.CurrentSchema(), 1,
			iceberg.WithManifestWriterContent(iceberg.ManifestContent(sequence)))
		if err != nil {
			t.Fatal(err)
		}
		id, at := int64(1), int64(sequence+1)
		if err := w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &id, &at, &at, file.Build())); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		location := fmt.Sprint("/w/metadata/", sequence)
		if err := storage.WriteFile(location, manifest.Bytes()); err != nil {
			t.Fatal(err)
		}
		named = append(named, iceberg.NewManifestFile(2, location, 1, 0, 1).AddedFiles(1).SequenceNum(at, at).Content(iceberg.ManifestContent(sequence)).Build())
	}
	var list bytes.Buffer
	sequence := int64(2)
	if err := iceberg.WriteManifestList(2, &list, 1, nil, &sequence, 0, named); err != nil {
		t.Fatal(err)
	}
	if err := storage.WriteFile(listLocation, list.Bytes()); err != nil {
		t.Fatal(err)
	}
	scan, err := parseScan(metadata, `{}`)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := scan.PlanTable(t.Context(), metadata, storage, 10)
	if err != nil {
		t.Fatal(err)
	}
	if first, err := plan.FirstPart(); err != nil || len(first.FileScanTasks) != 1 || first.DeleteFiles == nil {
		t.Errorf("FirstPart = %+v, %v, want one task with delete files", first, err)
	}
}

package snapshots_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
)

type sample struct {
	listed  iceberg.ManifestFile
	content []byte
}

// writeManifest returns a manifest with an added file, a deleted one, one with its own row ID, and
// another added one. Each is in partition 7 of the given transform.
func writeManifest(t *testing.T, version int, transform iceberg.Transform, fieldID int, content iceberg.ManifestContent) []byte {
	t.Helper()
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "at", Type: iceberg.PrimitiveTypes.Timestamp})
	spec := iceberg.NewPartitionSpec(iceberg.PartitionField{SourceIDs: []int{1}, FieldID: fieldID, Name: "p", Transform: transform})
	var text bytes.Buffer
	w, err := iceberg.NewManifestWriter(version, &text, spec, schema, 1, iceberg.WithManifestWriterContent(content))
	if err != nil {
		t.Fatal(err)
	}
	kind := iceberg.EntryContentData
	if content == iceberg.ManifestContentDeletes {
		kind = iceberg.EntryContentPosDeletes
	}
	for i, add := range []func(iceberg.ManifestEntry) error{w.Add, w.Delete, w.Add, w.Add} {
		file, err := iceberg.NewDataFileBuilder(spec, kind, fmt.Sprint(i, ".parquet"), iceberg.ParquetFile, map[int]any{fieldID: int32(7)}, nil, nil, 10, 1)
		if err != nil {
			t.Fatal(err)
		}
		if i == 2 && version == 3 {
			file.FirstRowID(5000)
		}
		var sequence *int64 // inherited
		if i == 1 {
			sequence = new(int64(1))
		}
		if err := add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, new(int64(1)), sequence, sequence, file.Build())); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return text.Bytes()
}

type withFirstRowID struct {
	iceberg.ManifestFile
	id int64
}

func (m withFirstRowID) FirstRowID() *int64 { return &m.id }

func listed(version int, id int64, content iceberg.ManifestContent) iceberg.ManifestFile {
	return iceberg.NewManifestFile(version, "m.avro", 0, int32(id), id).Content(content).SequenceNum(id, id).Build()
}

// describe reads up to limit entries with d, or with NewEntryReader if d is nil.
func (s sample) describe(d *snapshots.Decoder, limit int) (lines []string) {
	file := manifests.NewReader(bytes.NewReader(s.content), manifests.Limits{Size: manifests.MaxSize, Records: 10})
	defer file.Close()
	var err error
	var entries interface {
		ReadEntry() (iceberg.ManifestEntry, error)
	} = d
	if d == nil {
		entries, err = snapshots.NewEntryReader(s.listed, file)
	} else {
		err = d.Start(s.listed, file)
	}
	for err == nil && len(lines) < limit {
		var e iceberg.ManifestEntry
		if e, err = entries.ReadEntry(); err == nil {
			f := e.DataFile()
			line := fmt.Sprintf("%v %d %d %s %d %#v %[7]T", e.Status(), e.SnapshotID(), e.SequenceNum(), f.FilePath(), f.SpecID(), f.Partition(), f.Partition()[1000])
			if id := f.FirstRowID(); id != nil {
				line += fmt.Sprint(" from row ", *id)
			}
			lines = append(lines, line)
		}
	}
	if err != nil && !errors.Is(err, io.EOF) || file.Err() != nil {
		lines = append(lines, "error")
	}
	return lines
}

func TestDecoderIgnoresEarlierManifests(t *testing.T) {
	t.Parallel()
	const data, deletes = iceberg.ManifestContentData, iceberg.ManifestContentDeletes
	hours := func(version int) []byte { return writeManifest(t, version, iceberg.HourTransform{}, 1000, data) }
	v2, v3 := hours(2), hours(3)
	samples := map[string]sample{
		"v1":                    {listed(1, 1, data), hours(1)},
		"v2":                    {listed(2, 2, data), v2},
		"another sync marker":   {listed(2, 3, data), hours(2)},
		"another field ID":      {listed(2, 4, data), writeManifest(t, 2, iceberg.HourTransform{}, 1001, data)},
		"days":                  {listed(2, 5, data), writeManifest(t, 2, iceberg.DayTransform{}, 1000, data)},
		"only the spec differs": {listed(2, 6, data), bytes.Replace(v2, []byte(`"hour"`), []byte(` "day"`), 1)},
		"deletes":               {withFirstRowID{listed(3, 7, deletes), 1}, writeManifest(t, 2, iceberg.HourTransform{}, 1000, deletes)},
		"listed as deletes":     {listed(2, 8, deletes), v2},
		"newer than its list":   {listed(1, 9, data), v2},
		"truncated":             {listed(2, 10, data), v2[:len(v2)-20]},
		"without a header":      {listed(2, 11, data), nil},
		"upgraded":              {withFirstRowID{listed(3, 12, data), 300}, v2},
		"v3":                    {withFirstRowID{listed(3, 13, data), 200}, v3},
		"earlier rows":          {withFirstRowID{listed(3, 14, data), 0}, v3},
		"no row IDs":            {listed(3, 15, data), v3},
		"negative row ID":       {withFirstRowID{listed(3, 16, data), -1}, v3},
		"last row ID":           {withFirstRowID{listed(3, 17, data), math.MaxInt64 - 10}, v3},
	}
	for name, s := range samples {
		want := s.describe(nil, 10)
		for earlierName, earlier := range samples {
			for _, limit := range []int{1, 10} {
				var d snapshots.Decoder
				earlier.describe(&d, limit)
				if got := s.describe(&d, 10); !slices.Equal(got, want) {
					t.Errorf("%s after up to %d entries of %s:\ngot  %q\nwant %q", name, limit, earlierName, got, want)
				}
			}
		}
	}
}

func TestDecoderCompilesSchemaOnce(t *testing.T) {
	s := sample{withFirstRowID{listed(3, 1, iceberg.ManifestContentData), 0}, writeManifest(t, 3, iceberg.HourTransform{}, 1000, iceberg.ManifestContentData)}
	var d snapshots.Decoder
	separate, shared := testing.AllocsPerRun(3, func() { s.describe(nil, 10) }), testing.AllocsPerRun(3, func() { s.describe(&d, 10) })
	if shared > separate/2 {
		t.Errorf("a manifest takes %.0f allocations with a Decoder, want at most half of %.0f", shared, separate)
	}
}

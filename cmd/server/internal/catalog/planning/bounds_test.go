package planning_test

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// oneFile is a table with the column c and one data file.
type oneFile struct {
	// columnType is the current type of c. If it is empty, c was dropped.
	columnType, transform string
	// declared is the Avro type of the partition value in the header, and written is the type in the record.
	declared, written string
	partition         any
	// lower and upper are the bounds of c in the manifest, and with the identity transform also in its list.
	lower, upper string
}

func (f oneFile) manifest(t *testing.T) []byte {
	const bounds = `{"name":"%s_bounds","type":["null",{"type":"array","items":{"type":"record","name":"%[1]s","fields":[` +
		`{"name":"key","type":"int"},{"name":"value","type":"bytes"}]}}]}`
	schema := func(name, partitionType string) string {
		return `{"type":"record","name":"entry","fields":[{"name":"status","type":"int"},{"name":"data_file","type":{"type":"record",` +
			`"name":"r2","fields":[{"name":"file_path","type":"string"},{"name":"partition","type":{"type":"record","name":"r102","fields":[` +
			`{"name":"` + name + `","type":["null",` + cmp.Or(partitionType, f.declared, `"int"`) + `],"field-id":1000}]}},` +
			`{"name":"record_count","type":"long"},` + fmt.Sprintf(bounds, "lower") + "," + fmt.Sprintf(bounds, "upper") + `]}}]}`
	}
	var manifest bytes.Buffer
	w, err := ocf.NewWriter(&manifest, avro.MustParse(schema("p", f.written)), ocf.WithSchema(schema("größe", f.declared)),
		ocf.WithMetadata(map[string][]byte{"format-version": []byte("2"), "content": []byte("data"), "iceberg.schema": []byte("{}")}))
	if err != nil {
		t.Fatal(err)
	}
	file := map[string]any{"file_path": "/w/1.parquet", "partition": map[string]any{"p": f.partition}, "record_count": 1}
	for name, bound := range map[string]string{"lower_bounds": f.lower, "upper_bounds": f.upper} {
		if file[name] = nil; bound != "" {
			file[name] = []any{map[string]any{"key": 1, "value": *unhex(bound)}}
		}
	}
	if err := errors.Join(w.Encode(map[string]any{"status": 1, "data_file": file}), w.Close()); err != nil {
		t.Fatal(err)
	}
	return manifest.Bytes()
}

func unhex(text string) *[]byte {
	decoded, _ := hex.DecodeString(text)
	return &decoded
}

// plan returns the file's partition as JSON, or "" if the plan omits the file.
func (f oneFile) plan(t *testing.T, filter string) string {
	t.Helper()
	entry := iceberg.NewManifestFile(2, manifestLocation, 1, 0, 1).AddedFiles(1)
	if f.transform == "identity" && f.lower != "" {
		entry.Partitions([]iceberg.FieldSummary{{LowerBound: unhex(f.lower), UpperBound: unhex(f.upper)}})
	}
	var list bytes.Buffer
	storage := iceio.NewMemFS()
	err := errors.Join(iceberg.WriteManifestList(2, &list, 1, nil, new(int64(1)), 0, []iceberg.ManifestFile{entry.Build()}),
		storage.WriteFile(listLocation, list.Bytes()), storage.WriteFile(manifestLocation, f.manifest(t)))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("amount", "c", "decimal(38, 2)", cmp.Or(f.columnType, "int"), "identity", cmp.Or(f.transform, "void")).Replace(partitioned)
	if f.columnType == "" {
		text = strings.Replace(text, `{"id":1`, `{"id":2`, 1)
	}
	scanned, err := icebergtypes.NewScanMetadata(tables.NewTable("", []byte(text)))
	if err != nil {
		t.Fatal(err)
	}
	scan, err := (&planning.Request{Filter: []byte(filter)}).ResolveTable(scanned)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := scan.PlanTable(t.Context(), scanned, storage, 1)
	if err != nil {
		t.Fatalf("plan: %v (cause: %v)", err, errors.Unwrap(err))
	}
	first, err := plan.FirstPart()
	if err != nil {
		t.Fatal(err)
	}
	if len(first.FileScanTasks) == 0 {
		return ""
	}
	partition, _ := json.Marshal(first.FileScanTasks[0].DataFile.Partition)
	return string(partition)
}

func TestBoundsAndPartitions(t *testing.T) {
	t.Parallel()
	const (
		low, middle, high = "10000000000040008000000000000001", "20000000000040008000000000000001", "f0000000000040008000000000000002"
		uuidType          = `{"type":"fixed","name":"uuid_fixed","size":16,"logicalType":"uuid"}`
		fixedType         = `{"type":"fixed","name":"fixed_2","size":2}`
	)
	for name, c := range map[string]struct {
		file oneFile
		// The filter keeps the file with one literal, and omits it with the other.
		operation, keeps, omits string
		partition               string
	}{
		"signed UUID bounds":      {oneFile{"uuid", "identity", uuidType, "", *unhex(low), high, low}, "eq", `"` + low + `"`, `"` + high + `"`, `"10000000-0000-4000-8000-000000000001"`},
		"UUID bounds of one sign": {oneFile{columnType: "uuid", lower: low, upper: middle}, "eq", `"` + middle + `"`, `"` + high + `"`, "null"},
		"int to long":             {oneFile{"long", "identity", `"int"`, "", 22, "16000000", "16000000"}, "eq", `22`, `23`, `22`},
		"float to double":         {oneFile{"double", "identity", `"float"`, "", float32(0.1), "cdcccc3d", "cdcccc3d"}, "gt", `0.1`, `"0.2"`, `0.10000000149011612`},
		"negative zero":           {oneFile{columnType: "float", lower: "00000080", upper: "00000080"}, "eq", `0`, `1`, "null"},
		"infinity":                {oneFile{"double", "identity", `"double"`, "", math.Inf(1), "", ""}, "eq", `"Infinity"`, `1`, `1e999`},
		"fraction for an int":     {oneFile{columnType: "int", lower: "02000000", upper: "02000000"}, "gt", `"1.5"`, `"2.5"`, "null"},
		"exponent for a decimal":  {oneFile{columnType: "decimal(18,8)", lower: "06", upper: "06"}, "gt", `"5E-8"`, `"6E-8"`, "null"},
		"no offset":               {oneFile{"timestamptz", "hour", "", "", 1, "", ""}, "lt", `"1970-01-01T01:00:01"`, `"1970-01-01T01:00:00"`, `1`},
		"rounded up before 1970":  {oneFile{"date", "month", "", "", 0, "", ""}, "eq", `"1969-12-15"`, `"1969-11-15"`, `0`},
		"year 10000":              {oneFile{"date", "day", "", "", 2932897, "", ""}, "gt", `"9999-12-31"`, `"+10000-01-01"`, `"+10000-01-01"`},
		"fixed":                   {oneFile{"fixed[2]", "identity", fixedType, "", []byte{4, 2}, "", ""}, "eq", `"0402"`, `"0202"`, `"0402"`},
		"binary as a string":      {oneFile{"binary", "identity", `"string"`, `"bytes"`, []byte{255, 0}, "", ""}, "eq", `"FF00"`, `"FF"`, `"FF00"`},
		"fixed after its length":  {oneFile{"fixed[2]", "identity", fixedType, `"bytes"`, []byte{128, 128}, "", ""}, "eq", `"8080"`, `"0480"`, `"8080"`},
	} {
		if got := c.file.plan(t, predicate(c.operation, "c", `,"value":`+c.keeps)); got != "["+c.partition+"]" {
			t.Errorf("%s: got the partition %q, want [%s]", name, got, c.partition)
		}
		if c.file.plan(t, predicate(c.operation, "c", `,"value":`+c.omits)) != "" {
			t.Errorf("%s: filter %s %s kept the file, want it skipped", name, c.operation, c.omits)
		}
	}
	if got := (oneFile{transform: "identity", partition: 7}).plan(t, "true"); got != "[null]" {
		t.Errorf("partition for a dropped column = %s, want [null]", got)
	}
}

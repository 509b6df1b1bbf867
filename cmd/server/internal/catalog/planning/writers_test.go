package planning_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	iceio "github.com/apache/iceberg-go/io"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/purge"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// A schema and its records as JSON, separated by newlines. Required types are in angle brackets.
const (
	listText = `{"type":"record","name":"manifest_file","fields":[{"name":"manifest_path","type":<"string">},` +
		`{"name":"manifest_length","type":<"long">},{"name":"partition_spec_id","type":<"int">},` + listFieldsOfV2 +
		`{"name":"added_snapshot_id","type":<"long">},{"name":"added_files_count","type":<"int">},` +
		`{"name":"existing_files_count","type":<"int">},{"name":"deleted_files_count","type":<"int">},` +
		`{"name":"added_rows_count","type":<"long">},{"name":"existing_rows_count","type":<"long">},{"name":"deleted_rows_count","type":<"long">},` +
		`{"name":"partitions","type":["null",{"type":"array","items":<{"type":"record","name":"r508","fields":[` +
		`{"name":"contains_null","type":<"boolean">},{"name":"lower_bound","type":["null","bytes"]},` +
		`{"name":"upper_bound","type":["null","bytes"]}]}>}]}]}` +
		"\n" + `{"manifest_path":"` + manifestLocation + `","content":0,"sequence_number":1,` + listValues + listedDeletes
	listFieldsOfV2 = `{"name":"content","type":<"int">},{"name":"sequence_number","type":<"long">},{"name":"min_sequence_number","type":<"long">},`
	listedDeletes  = "\n" + `{"manifest_path":"/w/deletes.avro","content":1,"sequence_number":2,` + listValues
	listValues     = `"manifest_length":1,"partition_spec_id":0,"min_sequence_number":1,"added_snapshot_id":1,"added_files_count":1,` +
		`"existing_files_count":0,"deleted_files_count":0,"added_rows_count":1,"existing_rows_count":0,"deleted_rows_count":0,` +
		`"partitions":[{"contains_null":true,"lower_bound":"a","upper_bound":"a"}]}`

	partitionField = `{"name":"c","field-id":1000,"type":["null","string"]}`
	manifestText   = `{"type":"record","name":"manifest_entry","fields":[{"name":"status","type":<"int">},` +
		`{"name":"data_file","type":<{"type":"record","name":"r2","fields":[{"name":"content","type":<"int">},` +
		`{"name":"file_path","type":<"string">},{"name":"file_format","type":<"string">},` +
		`{"name":"partition","type":<{"type":"record","name":"r102","fields":[` + partitionField + `]}>},` +
		`{"name":"record_count","type":<"long">},{"name":"file_size_in_bytes","type":<"long">},` +
		`{"name":"value_counts","type":["null",{"type":"array","items":<{"type":"record","name":"k119_v120","fields":[` +
		`{"name":"key","type":<"int">},{"name":"value","type":<"long">}]}>}]},` +
		`{"name":"equality_ids","type":["null",{"type":"array","items":<"int">}]},{"name":"referenced_data_file","type":["null","string"]}]}>}]}` +
		"\n" + `{"status":1,"data_file":{"content":%d,"file_path":%q,"file_format":"PARQUET","partition":{"c":"a"},"record_count":1,` +
		`"file_size_in_bytes":1,"value_counts":[{"key":1,"value":1}],"equality_ids":[9],"referenced_data_file":null}}`
)

// edits holds pairs of old and new text.
type edits []string

// and returns edits that apply more first, and then e.
func (e edits) and(more ...string) edits { return slices.Concat(more, e) }

func (e edits) apply(t testing.TB, text string) string {
	for pair := range slices.Chunk(e, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("cannot find %s in %s", pair[0], text)
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}

// encode returns the edited text as an Avro file.
func (e edits) encode(t testing.TB, text string, header map[string][]byte) []byte {
	lines := strings.Split(strings.NewReplacer("<", "", ">", "").Replace(e.apply(t, text)), "\n")
	schema, err := avro.Parse(lines[0], avro.WithLaxNames(nil))
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w, err := ocf.NewWriter(&file, schema, ocf.WithMetadata(header))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines[1:] {
		var record map[string]any
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(line, `"NaN"`) {
			record["data_file"].(map[string]any)["partition"] = map[string]any{"c": math.NaN()}
		}
		if err := errors.Join(w.Encode(record), w.Flush()); err != nil {
			t.Fatalf("encode %s: %v", line, err)
		}
	}
	return file.Bytes()
}

// writerForm is a variation of a table with a data file and a position delete file, both in
// partition c = "a".
type writerForm struct {
	table, list, data, deletes edits
	// version is the manifests' format version, and content is what the delete manifest's header says.
	version, content string
	filter           string
	// isForJava plans for Java. The default is PyIceberg, the only client that accepts files without
	// partition values.
	isForJava bool
	// want is part of the planner's result or error. By default, the delete applies.
	want      string
	isCorrupt bool
}

func (f writerForm) files(t testing.TB) map[string][]byte {
	header := func(content string) map[string][]byte {
		return map[string][]byte{"format-version": []byte(cmp.Or(f.version, "2")), "content": []byte(content)}
	}
	return map[string][]byte{
		listLocation:      f.list.encode(t, listText, nil),
		manifestLocation:  f.data.encode(t, fmt.Sprintf(manifestText, 0, "/w/1.parquet"), header("data")),
		"/w/deletes.avro": f.deletes.encode(t, fmt.Sprintf(manifestText, 1, "/w/2.parquet"), header(cmp.Or(f.content, "deletes"))),
	}
}

func writerForms() map[string]writerForm {
	const noValue, noDeletes, noFiles = `no valid value for partition field "c"`, "1 data file, has deletes: false", "0 data file"
	var (
		isA       = predicate("eq", "c", `,"value":"a"`)
		nan       = edits{`1000,"type":["null","string"]`, `1000,"type":"double"`, `"a"`, `"NaN"`}
		nullable  = edits{"<", `["null",`, ">", "]"}
		nullLast  = edits{"<", "[", ">", `,{"type":"null"}]`}
		otherID   = edits{"1000", "2"}
		otherType = edits{`1000,"type":["null","string"]`, `1000,"type":"int"`, `"a"`, "1"}
		nullValue = edits{`"a"`, "null"}
		equality  = edits{`"content":1`, `"content":2`}
		dropped   = edits{`{"id":1`, `{"id":2`}
		void      = edits{"identity", "void"}
		binary    = edits{`"string"`, `"binary"`}
		asBytes   = edits{`1000,"type":["null","string"]`, `1000,"type":"bytes"`}
		double    = edits{`"string"`, `"double"`}
		onlyNaN   = nullValue.and("true", "false")
		deniesNaN = edits{`{"name":"lower_bound"`, `{"name":"contains_nan","type":"boolean"},{"name":"lower_bound"`, "true", `true,"contains_nan":false`}
		imported  = edits{`"key":1`, `"key":2`}
		onlySizes = edits{"value_counts", "column_sizes"}
		belowB    = predicate("lt", "c", `,"value":"b"`)
		aboveOne  = predicate("gt", "c", `,"value":1`)
	)
	// fixed gives c a type that another field defines.
	fixed := func(name, reference string) edits {
		return edits{
			partitionField, `{"name":"d","type":{"type":"fixed","size":1,"name":"` + name + `"}},{"name":"c","field-id":1000,"type":"` + reference + `"}`,
			`{"c":"a"}`, `{"c":"a","d":"b"}`,
		}
	}
	forms := map[string]writerForm{
		"Java":                        {},
		"another partition":           {deletes: edits{`"a"`, `"b"`}, want: noDeletes},
		"no bounds":                   {list: nullValue, filter: isA},
		"other bounds":                {list: edits{`"a"`, `"b"`}, filter: isA, want: noFiles},
		"other record names":          {list: edits{"manifest_file", "root", "r508", "element0"}, data: edits{"r2", "data-file"}},
		"reserved record names":       {list: edits{"r508", "record"}, data: edits{"r2", "array"}},
		"swapped record names":        {list: edits{"r508", "a.manifest_file", `"manifest_file"`, `"r508","namespace":"b"`}},
		"names of fixed types":        {table: binary, data: fixed("a-b", "a-b"), deletes: fixed("f", "n.f").and("r102", "n.r2")},
		"nullable fields":             {list: nullable, data: nullable, deletes: nullable},
		"null as the second branch":   {list: nullLast, data: nullLast},
		"a null default":              {data: nullable.and(`"partition",`, `"partition","default":null,`)},
		"data in the deletes' header": {content: "data"},
		"a null, empty partition":     {table: void, data: nullable.and(partitionField, "", `{"c":"a"}`, "null")},
		"nulls in a version 1 list": {
			list:    nullable.and(listFieldsOfV2, "", listedDeletes, "", `count":0`, `count":null`, `count":1`, `count":null`, `id":1`, `id":null`),
			version: "1", want: noDeletes,
		},

		"only null, <":         {list: nullValue, data: nullValue, filter: belowB, isForJava: true, want: noFiles},
		"only null, not >":     {list: nullValue, data: nullValue, filter: `{"type":"not","child":` + predicate("gt", "c", `,"value":"b"`) + "}", isForJava: true, want: noFiles},
		"only null, truncated": {table: edits{"identity", "truncate[1]"}, list: nullValue, data: nullValue, filter: belowB, isForJava: true, want: noFiles},
		"only null, < or null": {list: nullValue, data: nullValue, deletes: nullValue, filter: `{"type":"or","left":` + belowB + `,"right":` + predicate("is-null", "c", "") + "}"},
		"only NaN, >":          {table: double, list: onlyNaN, data: nan, deletes: nan, filter: aboveOne, isForJava: true, want: noFiles},
		"only NaN, <=":         {table: double, list: onlyNaN, data: nan, deletes: nan, filter: predicate("lt-eq", "c", `,"value":1`), isForJava: true, want: noFiles},
		"only NaN, not <":      {table: double, list: nullValue.and(deniesNaN...), data: nan, deletes: nan, filter: `{"type":"not","child":` + predicate("lt", "c", `,"value":1`) + "}"},
		"no bounds, <":         {list: nullValue, filter: belowB},
		"null among values, <": {data: nullValue, deletes: nullValue, filter: belowB},
		"NaN among values, >":  {table: double, data: nan, deletes: nan, filter: aboveOne},
		"only null deletes, <": {list: edits{listedDeletes, strings.ReplaceAll(listedDeletes, `"a"`, "null")}, data: nullValue, deletes: nullValue, filter: belowB},

		"imported null, <":       {data: imported.and(nullValue...), filter: belowB, want: noFiles},
		"imported null, not >":   {table: double, data: imported.and(nullValue...), deletes: nullValue, filter: `{"type":"not","child":` + aboveOne + "}", want: noFiles},
		"imported NaN, >":        {table: double, data: imported.and(nan...), deletes: nan, filter: aboveOne, want: noFiles},
		"imported NaN, not >":    {table: double, data: imported.and(nan...), deletes: nan, filter: `{"type":"not","child":` + aboveOne + "}"},
		"imported null, Java, <": {data: imported.and(nullValue...), deletes: nullValue, filter: belowB, isForJava: true},
		"null with a size, <":    {data: onlySizes.and(nullValue...), deletes: imported.and(nullValue...), filter: belowB},

		"binary as a string":         {table: binary, filter: predicate("eq", "c", `,"value":"61"`)},
		"binary in both forms":       {table: binary, deletes: equality.and(asBytes...)},
		"other binary as a string":   {table: binary, deletes: edits{`"a"`, `"b"`}, want: noDeletes},
		"fixed as a string":          {table: edits{`"string"`, `"fixed[1]"`}, data: fixed("f", "f")},
		"a string of another length": {table: edits{`"string"`, `"fixed[2]"`}, want: noValue},
		"a string as bytes":          {data: asBytes, filter: isA},
		"binary truncated as text": {
			table: binary.and("identity", "truncate[1]"), filter: predicate("eq", "c", `,"value":"C3A961"`),
			list: edits{`"a"`, `"é"`}, data: edits{`"a"`, `"é"`}, deletes: edits{`"a"`, `"é"`},
		},

		"NaN that the summary denies": {
			table: double, data: nan, deletes: nan, filter: predicate("is-nan", "c", ""),
			list: deniesNaN,
		},
		"a missing data value":           {data: otherID, want: noValue},
		"a missing delete value":         {deletes: otherID, want: noValue},
		"an invalid data value":          {data: otherType, deletes: equality, want: noValue},
		"an invalid delete value":        {deletes: equality.and(otherType...), want: noValue},
		"a missing value, no deletes":    {list: edits{listedDeletes, ""}, data: otherID, want: noDeletes},
		"a missing value, older deletes": {list: edits{`"sequence_number":2`, `"sequence_number":1`}, data: otherID, deletes: equality, want: noDeletes},
		"missing values, delete by path": {data: otherID, deletes: otherID.and(`file":null`, `file":"/w/1.parquet"`)},
		"null values":                    {data: nullValue, deletes: nullValue},
		"NaN":                            {table: double, data: nan, deletes: nan},
		"a void field":                   {table: void, deletes: otherID},
		"a dropped column":               {table: dropped, deletes: equality},
		"a dropped column's lost value":  {table: dropped, deletes: nullValue},
		"a data file's lost value":       {table: dropped, data: otherID},
		"two lost values":                {table: dropped, data: nullValue, deletes: otherID},
		"equal intact values":            {table: dropped},
		"different intact values":        {table: dropped, deletes: edits{`"a"`, `"b"`}, want: noDeletes},
		"a lost value, equality deletes": {table: dropped, deletes: equality.and(otherID...), want: noValue},
		"a dropped column, other value":  {table: dropped, deletes: equality.and(`"a"`, `"b"`), want: noDeletes},

		"data in a delete manifest":  {deletes: edits{`"content":1`, `"content":0`}, content: "data", want: "data file found", isCorrupt: true},
		"deletes in a data manifest": {list: edits{`"content":1`, `"content":0`}, want: "delete file found", isCorrupt: true},
		"no record count":            {data: edits{"record_count", "rows"}, want: "record_count is missing", isCorrupt: true},
		"a count of type null":       {data: edits{`count","type":<"long">`, `count","type":"null"`, `count":1`, `count":null`}, want: "record_count", isCorrupt: true},
		"a null item":                {deletes: nullable.and("[9]", "[null]"), want: "equality_ids contains null", isCorrupt: true},
	}
	for _, name := range []string{"event-type", "1st", "a.b c", `a\/\"é`, "partition", "record_count"} {
		forms["a field named "+name] = writerForm{data: edits{`"c"`, `"` + name + `"`}}
	}
	null := func(field string) edits { return nullable.and(`"`+field+`":`, `"`+field+`":null,"ignored":`) }
	for _, field := range []string{"manifest_path", "partition_spec_id", "content", "sequence_number", "added_files_count", "contains_null"} {
		forms["a list with null "+field] = writerForm{list: null(field), want: field + " contains null", isCorrupt: true}
	}
	for _, field := range []string{"status", "data_file", "content", "file_path", "partition", "record_count", "key", "value"} {
		forms["an entry with null "+field] = writerForm{data: null(field), want: field + " contains null", isCorrupt: true}
	}
	return forms
}

func TestFormsOfOtherWriters(t *testing.T) {
	t.Parallel()
	for name, form := range writerForms() {
		storage := iceio.NewMemFS()
		for location, content := range form.files(t) {
			if err := storage.WriteFile(location, content); err != nil {
				t.Fatal(err)
			}
		}
		metadata := form.table.and("amount", "c", "decimal(38, 2)", "string").apply(t, partitioned)
		of := tables.NewTable("/w/0.metadata.json", []byte(metadata))
		client := planning.PyIceberg
		if form.isForJava {
			client = planning.Java
		}
		got, err := describePlan(t, of, storage, client, cmp.Or(form.filter, "true"))
		if fault.Is(err, fault.Unsupported) {
			got = fmt.Sprint(err, errors.Unwrap(err))
		}
		if want := cmp.Or(form.want, "1 data file, has deletes: true"); !strings.Contains(got, want) {
			t.Errorf("%s: plan = %q, %v, want %q", name, got, err, want)
		}

		var removed []string
		err = purge.Table(t.Context(), of, storage, func(string) {}, func(batch []string) error {
			removed = append(removed, batch...)
			return nil
		})
		if form.isCorrupt && (err == nil || removed != nil) || !form.isCorrupt && (err != nil || !slices.Contains(removed, "/w/1.parquet")) {
			t.Errorf("%s: the purge removed %q with error %v, want failure = %v", name, removed, err, form.isCorrupt)
		}
	}
}

// describePlan plans a scan, and summarizes its files.
func describePlan(t *testing.T, of *tables.Table, storage iceio.IO, client planning.Client, filter string) (string, error) {
	scanned, err := icebergtypes.NewScanMetadata(of)
	if err != nil {
		t.Fatal(err)
	}
	scan, err := (&planning.Request{Filter: []byte(filter)}).ResolveTable(scanned)
	if err != nil {
		t.Fatal(err)
	}
	part, err := planning.NewPlanner(2).FirstPart(t.Context(), scan, planning.Source{Table: scanned, Files: storage, Client: client})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d data file, has deletes: %v", len(part.FileScanTasks), part.DeleteFiles != nil), nil
}

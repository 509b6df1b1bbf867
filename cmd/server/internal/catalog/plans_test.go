package catalog_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/iceberg-go"
	iceberggo "github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// The plan lacks the files that cannot match the filter.
func TestPlanWithFilter(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	created := l.table("t", false, nil)
	created = l.append(created, row(1, "a", "2024-01-01"), row(2, "ab", "2024-01-31"))
	created = l.append(created, row(3, "b", "2024-02-01"), row(4, "bb", "2024-02-02"))
	l.append(created, `{"id":5}`, `{"id":6}`)
	for filter, want := range map[string][]int{
		`true`:                                                       {1, 3, 5},
		`false`:                                                      {},
		`{"type":"true"}`:                                            {1, 3, 5},
		`{"type":"false"}`:                                           {},
		`{"type":"is-null","term":"kind"}`:                           {5},
		`{"type":"not-null","term":"kind"}`:                          {1, 3},
		`{"type":"is-nan","term":"value"}`:                           {1, 3},
		`{"type":"not-nan","term":"value"}`:                          {1, 3, 5},
		`{"type":"lt","term":"id","value":3}`:                        {1},
		`{"type":"lt-eq","term":"id","value":3}`:                     {1, 3},
		`{"type":"gt","term":"id","value":4}`:                        {5},
		`{"type":"gt-eq","term":"id","value":4}`:                     {3, 5},
		`{"type":"eq","term":"value","value":2.5}`:                   {1},
		`{"type":"not-eq","term":"id","value":3}`:                    {1, 3, 5},
		`{"type":"in","term":"id","values":[2,6]}`:                   {1, 5},
		`{"type":"not-in","term":"id","values":[2,6]}`:               {1, 3, 5},
		`{"type":"starts-with","term":"kind","value":"b"}`:           {3},
		`{"type":"not-starts-with","term":"kind","value":"b"}`:       {1, 5},
		`{"type":"eq","term":"day","value":"2024-01-31"}`:            {1},
		`{"type":"not","child":{"type":"lt","term":"id","value":5}}`: {5},
		`{"type":"and","left":{"type":"gt","term":"id","value":2},"right":{"type":"lt","term":"id","value":5}}`: {3},
		`{"type":"or","left":{"type":"lt","term":"id","value":2},"right":{"type":"gt","term":"id","value":5}}`:  {1, 5},
		`{"type":"gt","left":{"type":"reference","name":"id"},"right":4}`:                                       {5},
		// unsupported predicates exclude no files
		`{"type":"gt","left":3,"right":{"type":"reference","id":1}}`:                                                                                                      {1, 3, 5},
		`{"type":"eq","term":{"type":"transform","transform":"bucket[4]","term":"id"},"value":9}`:                                                                         {1, 3, 5},
		`{"type":"not","child":{"type":"eq","term":{"type":"transform","transform":"bucket[4]","term":"id"},"value":9}}`:                                                  {1, 3, 5},
		`{"type":"and","left":{"type":"gt","term":"id","value":4},"right":{"type":"eq","term":{"type":"transform","transform":"day","term":"day"},"value":"1999-01-01"}}`: {5},
		`{"type":"or","left":{"type":"gt","term":"id","value":4},"right":{"type":"eq","left":{"type":"apply","function":"f","arguments":[]},"right":1}}`:                  {1, 3, 5},
	} {
		if got := l.plannedIDs("t", `{"stats-fields":["id"],"filter":`+filter+`}`); !slices.Equal(got, want) {
			t.Errorf("plan with filter %s = %v, want %v", filter, got, want)
		}
	}
}

// The residual filter lacks the conditions that the partition fulfils.
func TestResidualFilters(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	l.append(l.table("t", true, nil),
		row(1, "a", "2024-01-01"), row(2, "b", "2024-02-01"), row(7, "b", "2024-02-03"), `{"id":3,"day":"2024-03-01"}`, `{"id":4,"kind":"a"}`)
	large := `{"type":"lt","term":"id","value":9007199254740993}`
	opaque := `{"term":{"term":"id","transform":"bucket[4]","type":"transform"},"type":"eq","value":9}`
	for filter, want := range map[string]map[string]string{
		``: {`["a",648]`: `true`, `["b",649]`: `true`, `[null,650]`: `true`, `["a",null]`: `true`},
		`{"type":"eq","term":"kind","value":"a"}`: {`["a",648]`: `true`, `["a",null]`: `true`},
		`{"type":"and","left":{"type":"eq","term":"kind","value":"b"},"right":{"type":"gt","term":"value","value":1.0}}`: {
			`["b",649]`: `{"type":"gt","term":"value","value":1.0}`,
		},
		`{"type":"is-null","term":"kind"}`:                   {`[null,650]`: `true`},
		`{"type":"gt-eq","term":"day","value":"2024-02-01"}`: {`["b",649]`: `true`, `[null,650]`: `true`},
		`{"type":"gt-eq","term":"day","value":"2024-02-02"}`: {`["b",649]`: `{"type":"gt-eq","term":"day","value":"2024-02-02"}`, `[null,650]`: `true`},
		`{"type":"gt","term":"value","value":8.0}`:           {},
		large:  {`["a",648]`: large, `["b",649]`: large, `[null,650]`: large, `["a",null]`: large},
		opaque: {`["a",648]`: opaque, `["b",649]`: opaque, `[null,650]`: opaque, `["a",null]`: opaque},
	} {
		body := `{}`
		if filter != "" {
			body = `{"filter":` + filter + `}`
		}
		got := map[string]string{}
		for _, task := range l.plan("t", body).Tasks {
			got[string(task.File["partition"])] = string(task.Residual)
		}
		if !maps.Equal(got, want) {
			t.Errorf("residuals for filter %s = %v, want %v", filter, got, want)
		}
	}
}

// A planned file has all members that the spec requires, and statistics only if the client asks
// for them. Its path is not escaped for HTML.
func TestPlannedFile(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	const name = "a&b"
	created := l.append(l.table(name, false, iceberg.Properties{"format-version": "3"}), row(1, "a", "2024-01-01"), row(258, "b", "2024-01-02"))
	l.must(406, l.post(tablePath(name)+"/plan", `{"select":["_last_updated_sequence_number"]}`))
	file := l.plan(name, `{}`).Tasks[0].File
	for field, want := range map[string]string{
		"content": `"data"`, "file-format": `"parquet"`, "spec-id": `0`, "partition": `[]`, "record-count": `2`, "first-row-id": `0`,
	} {
		if string(file[field]) != want {
			t.Errorf("%s is %s, want %s", field, file[field], want)
		}
	}
	if !strings.Contains(string(file["file-path"]), diskPath(created.Location())) || !strings.Contains(created.Location(), name) {
		t.Errorf("file-path is %s; the location of the table is %s", file["file-path"], created.Location())
	}
	for _, statistic := range []string{"column-sizes", "value-counts", "null-value-counts", "nan-value-counts", "lower-bounds", "upper-bounds"} {
		if file[statistic] != nil {
			t.Errorf("the client did not ask for %s: %s", statistic, file[statistic])
		}
	}
	file = l.plan(name, `{"stats-fields":["id","kind"]}`).Tasks[0].File
	for field, want := range map[string]string{
		"value-counts": `{"keys":[1,2],"values":[2,2]}`, "null-value-counts": `{"keys":[1,2],"values":[0,0]}`,
		"lower-bounds": `{"keys":[1,2],"values":["0100000000000000","61"]}`,
		"upper-bounds": `{"keys":[1,2],"values":["0201000000000000","62"]}`,
	} {
		if string(file[field]) != want {
			t.Errorf("%s is %s, want %s", field, file[field], want)
		}
	}
}

func TestPlanOfEmptyTable(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	l.table("t", true, nil)
	for _, body := range []string{``, `{}`, `{"filter":{"type":"eq","term":"id","value":1},"select":["id"],"use-snapshot-schema":true}`} {
		r := l.plan("t", body)
		fetched := l.result(l.get(tablePath("t") + "/plan/" + r.ID))
		if len(r.Tasks)+len(r.PlanTasks)+len(r.DeleteFiles)+len(fetched.Tasks) != 0 || fetched.Status != "completed" {
			t.Errorf("plan %s = %+v, fetched as %+v; want a completed, empty plan", body, r, fetched)
		}
		l.must(204, l.do("DELETE", tablePath("t")+"/plan/"+r.ID, ""))
	}
}

// A range of snapshots has the files that were appended after the first of them.
func TestPlanOfSnapshots(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.table("t", false, nil)
	var ids []int64
	for i := range 3 {
		changed = l.append(changed, row(i+1, "a", "2024-01-01"))
		ids = append(ids, changed.CurrentSnapshot().SnapshotID)
	}
	changed = l.delete(changed, 2)
	deleted := changed.CurrentSnapshot().SnapshotID
	l.append(changed, row(5, "a", "2024-01-01"))
	between := func(start, end int64, more string) string {
		return fmt.Sprintf(`{"stats-fields":["id"],"start-snapshot-id":%d,"end-snapshot-id":%d%s}`, start, end, more)
	}
	for body, want := range map[string][]int{
		between(ids[0], ids[2], ""):  {2, 3},
		between(ids[1], ids[2], ""):  {3},
		between(ids[0], deleted, ""): {2, 3},
		between(ids[2], deleted, ""): {},
		between(ids[0], ids[2], `,"filter":{"type":"gt","term":"id","value":2}`): {3},
		fmt.Sprintf(`{"stats-fields":["id"],"snapshot-id":%d}`, ids[1]):          {1, 2},
		fmt.Sprintf(`{"stats-fields":["id"],"snapshot-id":%d}`, deleted):         {1, 3},
		`{"stats-fields":["id"]}`: {1, 3, 5},
	} {
		if got := l.plannedIDs("t", body); !slices.Equal(got, want) {
			t.Errorf("plan %s = %v, want %v", body, got, want)
		}
	}
	for body, want := range map[string]string{
		between(ids[2], ids[0], ""):                 "Field /start-snapshot-id: snapshot",
		between(ids[0], ids[0], ""):                 "Field /start-snapshot-id: snapshot",
		between(7, ids[0], ""):                      "Field /start-snapshot-id: snapshot 7 is not an ancestor",
		between(ids[0], 7, ""):                      "Field /end-snapshot-id: the table has no snapshot 7",
		between(ids[0], ids[1], `,"snapshot-id":1`): "Field /snapshot-id: cannot be combined with start-snapshot-id",
		`{"filter":null}`:                           "Field /filter: must not be null",
		`{"select":["nix"]}`:                        `Field /select: column "nix" does not exist`,
	} {
		if r := l.post(tablePath("t")+"/plan", body); r.status != 400 || !strings.HasPrefix(r.message(), "BadRequestException: "+want) {
			t.Errorf("plan %s returned %d %s, want 400 %s", body, r.status, r.text, want)
		}
	}
}

// The client chooses whether names are looked up in the schema of the snapshot or in the current one.
func TestPlanWithSnapshotSchema(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.append(l.table("t", false, nil), row(1, "a", "2024-01-01"))
	changed = l.append(changed, row(2, "b", "2024-01-01"))
	old := changed.CurrentSnapshot().SnapshotID
	tx := changed.NewTransaction()
	if err := tx.UpdateSchema(true, false).RenameColumn([]string{"kind"}, "sort").Commit(); err != nil {
		t.Fatal(err)
	}
	l.commit(tx)
	body := `{"snapshot-id":%d,"use-snapshot-schema":%v,"stats-fields":["id"],"filter":{"type":"eq","term":%q,"value":"b"}}`
	for column, ofSnapshot := range map[string]bool{"kind": true, "sort": false} {
		if got := l.plannedIDs("t", fmt.Sprintf(body, old, ofSnapshot, column)); !slices.Equal(got, []int{2}) {
			t.Errorf("plan with a filter on %s = %v, want [2]", column, got)
		}
		l.must(400, l.post(tablePath("t")+"/plan", fmt.Sprintf(body, old, !ofSnapshot, column)))
	}
}

// A plan ends when its files have as many rows as the client asks for.
func TestPlanWithMinRowsRequested(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.table("t", true, iceberg.Properties{table.WriteDeleteModeKey: table.WriteModeMergeOnRead})
	for i := range 4 {
		changed = l.append(changed, row(10*i, "a", "2024-01-01"), row(10*i+1, "a", "2024-01-01"))
	}
	for body, want := range map[string]int{
		`{"min-rows-requested":0}`: 4, `{"min-rows-requested":1}`: 1, `{"min-rows-requested":2}`: 1,
		`{"min-rows-requested":3}`: 2, `{"min-rows-requested":100}`: 4,
		`{"min-rows-requested":3,"filter":{"type":"eq","term":"kind","value":"a"}}`:  2,
		`{"min-rows-requested":3,"filter":{"type":"gt","term":"value","value":0.0}}`: 4, // not every row matches
		`{"min-rows-requested":3,"filter":true}`:                                     2,
		`{"min-rows-requested":3,"filter":{"type":"true"}}`:                          2,
	} {
		if got := len(l.plan("t", body).Tasks); got != want {
			t.Errorf("plan %s has %d files, want %d", body, got, want)
		}
	}
	l.delete(changed, 0, 10, 20, 30)
	if got := len(l.plan("t", `{"min-rows-requested":1}`).Tasks); got != 4 {
		t.Errorf("%d files with deleted rows, want 4", got)
	}
}

// The plan contains delete files, and each task refers to those for its data file.
func TestPlanWithDeletes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ version, content, format string }{
		{"2", "position-deletes", "parquet"}, {"3", "position-deletes", "puffin"}, {"2", "equality-deletes", "parquet"},
	} {
		t.Run(c.version+c.content, func(t *testing.T) {
			t.Parallel()
			l := newLake(t, start(t, catalog.Config{}).withNamespace())
			changed := l.table("t", false, iceberg.Properties{
				"format-version": c.version, table.WriteDeleteModeKey: table.WriteModeMergeOnRead,
			})
			changed = l.append(changed, row(1, "a", "2024-01-01"), row(2, "a", "2024-01-01"))
			changed = l.append(changed, row(3, "a", "2024-01-01"), row(4, "a", "2024-01-01"))
			if c.content == "equality-deletes" {
				changed = l.deleteByEquality(changed, 2)
			} else {
				changed = l.delete(changed, 2)
			}
			changed = l.append(changed, row(2, "new", "2024-01-01"), row(5, "a", "2024-01-01"))

			r := l.plan("t", `{"stats-fields":["id"]}`)
			if len(r.Tasks) != 3 || len(r.DeleteFiles) != 1 || r.DeleteFiles[0].Content != c.content || r.DeleteFiles[0].Format != c.format {
				t.Fatalf("plan = %+v, want 3 tasks and one %s file in format %s", r, c.content, c.format)
			}
			for _, task := range r.Tasks {
				first := task.firstID(t)
				if first == 1 != slices.Equal(task.Deletes, []int{0}) && first != 3 {
					t.Errorf("the file that starts at ID %d has unexpected deletes %v", first, task.Deletes)
				}
				if c.format == "puffin" && first == 1 && r.DeleteFiles[0].Referenced != task.path() {
					t.Errorf("the deletion vector references %s, want %s", r.DeleteFiles[0].Referenced, task.path())
				}
			}
			if c.content == "equality-deletes" && !slices.Equal(r.DeleteFiles[0].EqualityIDs, []int{1}) {
				t.Errorf("equality IDs = %v, want [1]", r.DeleteFiles[0].EqualityIDs)
			}
			read, err := changed.Scan(table.WithScanPlanningMode(table.ScanPlanningRemote)).ToArrowTable(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer read.Release()
			if read.NumRows() != 5 {
				t.Errorf("the client read %d rows, want 5", read.NumRows())
			}
		})
	}
}

// A client can't apply a delete file without these fields, which the generated model lacks.
func TestPlannedDeleteFileKeepsItsFields(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.table("t", false, iceberg.Properties{"format-version": "3", table.WriteDeleteModeKey: table.WriteModeMergeOnRead})
	changed = l.append(changed, row(1, "a", "2024-01-01"), row(2, "a", "2024-01-01"), row(3, "a", "2024-01-01"))
	changed = l.delete(changed, 1)
	l.deleteByEquality(changed, 2)

	plan := l.plan("t", `{}`)
	if len(plan.Tasks) != 1 || len(plan.DeleteFiles) != 2 {
		t.Fatalf("plan = %+v, want one task and two delete files", plan)
	}
	equalityIDs, referenced := map[string][]int{}, map[string]string{}
	for _, file := range plan.DeleteFiles {
		equalityIDs[file.Content] = file.EqualityIDs
		referenced[file.Content] = file.Referenced
	}
	if got := equalityIDs["equality-deletes"]; !slices.Equal(got, []int{1}) {
		t.Errorf("equality-ids = %v, want [1]", got)
	}
	if got, want := referenced["position-deletes"], plan.Tasks[0].path(); got != want {
		t.Errorf("referenced-data-file = %q, want %q", got, want)
	}
}

// delete deletes rows by their IDs.
func (l *lake) delete(from *table.Table, ids ...int64) *table.Table {
	l.t.Helper()
	deleted, err := from.Delete(l.t.Context(), iceberg.IsIn(iceberg.Reference("id"), ids...), nil)
	if err != nil {
		l.t.Fatal(err)
	}
	return deleted
}

// deleteByEquality deletes the row with the given ID using an equality delete file.
func (l *lake) deleteByEquality(from *table.Table, id int64) *table.Table {
	l.t.Helper()
	keys, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(rowArrowSchema.Fields()[:1], nil),
		strings.NewReader(fmt.Sprintf(`[{"id":%d}]`, id)))
	if err != nil {
		l.t.Fatal(err)
	}
	defer keys.Release()
	tx := from.NewTransaction()
	records := func(yield func(arrow.RecordBatch, error) bool) { yield(keys, nil) }
	if err := tx.CommitEqualityDeletes(l.t.Context(), []int{1}, records, nil); err != nil {
		l.t.Fatal(err)
	}
	return l.commit(tx)
}

// allTypes has a column of each type that can be used for partitions.
var allTypes = iceberg.NewSchema(0,
	iceberg.NestedField{ID: 1, Name: "bool", Type: iceberg.PrimitiveTypes.Bool},
	iceberg.NestedField{ID: 2, Name: "int", Type: iceberg.PrimitiveTypes.Int32},
	iceberg.NestedField{ID: 3, Name: "long", Type: iceberg.PrimitiveTypes.Int64},
	iceberg.NestedField{ID: 4, Name: "float", Type: iceberg.PrimitiveTypes.Float32},
	iceberg.NestedField{ID: 5, Name: "double", Type: iceberg.PrimitiveTypes.Float64},
	iceberg.NestedField{ID: 6, Name: "decimal", Type: iceberg.DecimalTypeOf(9, 2)},
	iceberg.NestedField{ID: 7, Name: "date", Type: iceberg.PrimitiveTypes.Date},
	iceberg.NestedField{ID: 8, Name: "time", Type: iceberg.PrimitiveTypes.Time},
	iceberg.NestedField{ID: 9, Name: "ts", Type: iceberg.PrimitiveTypes.Timestamp},
	iceberg.NestedField{ID: 10, Name: "tstz", Type: iceberg.PrimitiveTypes.TimestampTz},
	iceberg.NestedField{ID: 11, Name: "text", Type: iceberg.PrimitiveTypes.String},
	iceberg.NestedField{ID: 12, Name: "uuid", Type: iceberg.PrimitiveTypes.UUID},
	iceberg.NestedField{ID: 13, Name: "binary", Type: iceberg.PrimitiveTypes.Binary})

// tableOfAllTypes creates the table t with one file, whose partition values are keyed by column ID.
func (l *lake) tableOfAllTypes(values map[int]any) *table.Table {
	l.t.Helper()
	var options []iceberg.PartitionOption
	for _, field := range allTypes.Fields() {
		options = append(options, iceberg.AddPartitionFieldByName(field.Name, field.Name+"_part", iceberg.IdentityTransform{}, allTypes, nil))
	}
	spec, err := iceberg.NewPartitionSpecOpts(options...)
	if err != nil {
		l.t.Fatal(err)
	}
	created, err := l.client.CreateTable(l.t.Context(), table.Identifier{"ns", "t"}, allTypes, iceberggo.WithPartitionSpec(&spec))
	if err != nil {
		l.t.Fatal(err)
	}
	partition, logicalTypes := map[int]any{}, map[int]string{}
	spec = created.Spec()
	for _, field := range spec.Fields() {
		partition[field.FieldID] = values[field.SourceID()]
		if name := map[int]string{
			6: "decimal", 7: "date", 8: "time-micros", 9: "timestamp-micros", 10: "timestamp-micros", 12: "uuid",
		}[field.SourceID()]; name != "" {
			logicalTypes[field.FieldID] = name
		}
	}
	b, err := iceberg.NewDataFileBuilder(spec, iceberg.EntryContentData, created.Location()+"/data/x.parquet", iceberg.ParquetFile,
		partition, logicalTypes, map[int]int{}, 1, 100)
	if err != nil {
		l.t.Fatal(err)
	}
	tx := created.NewTransaction()
	if err := tx.AddDataFiles(l.t.Context(), []iceberg.DataFile{b.Build()}, nil); err != nil {
		l.t.Fatal(err)
	}
	return l.commit(tx)
}

// Partition values have the JSON form that the spec requires.
func TestPlannedPartitions(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	amount, err := iceberg.StringLiteral("14.20").To(iceberg.DecimalTypeOf(9, 2))
	if err != nil {
		t.Fatal(err)
	}
	created := l.tableOfAllTypes(map[int]any{
		1: true, 2: int32(-7), 3: int64(math.MaxInt64), 4: float32(1.5), 5: 0.1, 6: amount.Any(), 7: iceberg.Date(19218),
		8: iceberg.Time(81068123456), 9: iceberg.Timestamp(1660471872123000), 10: iceberg.Timestamp(-1000000), 11: "ü \"",
		12: uuid.MustParse("f79c3e09-677c-4bbd-a479-3f349cb785e7"), 13: []byte{0, 0xff},
	})
	want := `[true,-7,9223372036854775807,1.5,0.1,"14.20","2022-08-14","22:31:08.123456","2022-08-14T10:11:12.123",` +
		`"1969-12-31T23:59:59+00:00","ü \"","f79c3e09-677c-4bbd-a479-3f349cb785e7","00FF"]`
	if got := string(l.plan("t", `{}`).Tasks[0].File["partition"]); got != want {
		t.Errorf("the partition is\n%s, want\n%s", got, want)
	}
	tasks, err := created.Scan(table.WithScanPlanningMode(table.ScanPlanningRemote)).PlanFiles(t.Context())
	if err != nil || len(tasks) != 1 {
		t.Fatalf("the client planned %v, %v, want one task", tasks, err)
	}
	spec := created.Spec()
	if bytes := tasks[0].File.Partition()[spec.Field(12).FieldID]; !slices.Equal(bytes.([]byte), []byte{0, 0xff}) {
		t.Errorf("the client read partition value %v, want [0 255]", bytes)
	}
}

// PyIceberg refuses a null in a partition, and Java refuses a float without a point.
func TestPartitionsForEachClient(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	l.tableOfAllTypes(map[int]any{1: true, 4: float32(2)})
	for agent, want := range map[string]string{"PyIceberg/0.12.0": `[true]`, "Apache-HttpClient/5": `[true,null,null,2.0,`} {
		if got := string(l.plan("t", `{}`, "User-Agent", agent).Tasks[0].File["partition"]); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", agent, got, want)
		}
	}
}

package planning_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

// schema has a column of each type.
var schema = iceberg.NewSchema(0,
	iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64, Required: true},
	iceberg.NestedField{ID: 2, Name: "i", Type: iceberg.PrimitiveTypes.Int32},
	iceberg.NestedField{ID: 3, Name: "b", Type: iceberg.PrimitiveTypes.Bool},
	iceberg.NestedField{ID: 4, Name: "f", Type: iceberg.PrimitiveTypes.Float32},
	iceberg.NestedField{ID: 5, Name: "d", Type: iceberg.PrimitiveTypes.Float64},
	iceberg.NestedField{ID: 6, Name: "dec", Type: iceberg.DecimalTypeOf(9, 2)},
	iceberg.NestedField{ID: 7, Name: "date", Type: iceberg.PrimitiveTypes.Date},
	iceberg.NestedField{ID: 8, Name: "time", Type: iceberg.PrimitiveTypes.Time},
	iceberg.NestedField{ID: 9, Name: "ts", Type: iceberg.PrimitiveTypes.Timestamp},
	iceberg.NestedField{ID: 10, Name: "tstz", Type: iceberg.PrimitiveTypes.TimestampTz},
	iceberg.NestedField{ID: 11, Name: "ns", Type: iceberg.TimestampNsType{}},
	iceberg.NestedField{ID: 12, Name: "nstz", Type: iceberg.TimestampTzNsType{}},
	iceberg.NestedField{ID: 13, Name: "s", Type: iceberg.PrimitiveTypes.String},
	iceberg.NestedField{ID: 14, Name: "u", Type: iceberg.PrimitiveTypes.UUID},
	iceberg.NestedField{ID: 15, Name: "fix", Type: iceberg.FixedTypeOf(2)},
	iceberg.NestedField{ID: 16, Name: "bin", Type: iceberg.PrimitiveTypes.Binary},
	iceberg.NestedField{ID: 17, Name: "st", Type: &iceberg.StructType{FieldList: []iceberg.NestedField{
		{ID: 18, Name: "x", Type: iceberg.PrimitiveTypes.Int32},
	}}},
	iceberg.NestedField{ID: 19, Name: "list", Type: &iceberg.ListType{ElementID: 20, Element: iceberg.PrimitiveTypes.String}},
	iceberg.NestedField{ID: 21, Name: "var", Type: iceberg.VariantType{}},
	iceberg.NestedField{ID: 22, Name: "Twin", Type: iceberg.PrimitiveTypes.Int32},
	iceberg.NestedField{ID: 23, Name: "tWIN", Type: iceberg.PrimitiveTypes.Int32},
)

// emptyTable returns the metadata of a table without snapshots.
func emptyTable(t testing.TB) table.Metadata {
	t.Helper()
	m, err := table.NewMetadata(schema, iceberg.UnpartitionedSpec, table.UnsortedSortOrder, "file:/t", iceberg.Properties{"format-version": "3"})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// parseScan parses the body of a planTableScan request and returns its scan.
func parseScan(m table.Metadata, body string) (*planning.Scan, error) {
	r, err := planning.ParseRequest([]byte(body))
	if err != nil {
		return nil, err
	}
	return r.ResolveTable(m)
}

// predicate returns the JSON of a predicate on a column. fields is JSON text to append to the
// object.
func predicate(kind, column, fields string) string {
	return fmt.Sprintf(`{"type":%q,"term":%q%s}`, kind, column, fields)
}

// validFilters covers every type of predicate and every type of column.
var validFilters = []string{
	`true`, `false`, `{"type":"true"}`, `{"type":"false"}`, `{"type":"literal","value":true}`,
	predicate("is-null", "i", ""), predicate("not-null", "i", ""), predicate("is-nan", "d", ""), predicate("not-nan", "f", ""),
	predicate("is-null", "st", ""), predicate("not-null", "list", ""), predicate("is-null", "var", ""), predicate("is-null", "st.x", ""),
	predicate("lt", "id", `,"value":5`), predicate("lt-eq", "i", `,"value":5`), predicate("gt", "i", `,"value":99999999999`),
	predicate("not-eq", "b", `,"value":false`),
	predicate("eq", "f", `,"value":1.5`), predicate("lt", "d", `,"value":1e10`), predicate("eq", "st.x", `,"value":1`),
	predicate("eq", "dec", `,"value":"14.20"`), predicate("eq", "dec", `,"value":14.2`),
	predicate("eq", "date", `,"value":"2022-08-14"`), predicate("gt", "date", `,"value":19218`), predicate("eq", "time", `,"value":"22:31:08.123456"`),
	predicate("lt", "ts", `,"value":"2022-08-14T10:11:12.123456"`), predicate("lt", "tstz", `,"value":"2022-08-14T10:11:12.123456+00:00"`),
	predicate("gt", "ns", `,"value":"2022-08-14T10:11:12.123456789"`), predicate("gt", "nstz", `,"value":"2022-08-14T10:11:12.123456789+00:00"`),
	predicate("eq", "s", `,"value":""`), predicate("starts-with", "s", `,"value":"ab"`), predicate("not-starts-with", "s", `,"value":"ab"`),
	predicate("eq", "u", `,"value":"f79c3e09-677c-4bbd-a479-3f349cb785e7"`), predicate("eq", "fix", `,"value":"00FF"`), predicate("eq", "bin", `,"value":"0a"`),
	predicate("in", "i", `,"values":[1,2,99999999999]`), predicate("not-in", "s", `,"values":["a","b"]`), predicate("in", "id", `,"values":[]`),
	`{"type":"and","left":` + predicate("is-null", "i", "") + `,"right":{"type":"not","child":` + predicate("eq", "s", `,"value":"x"`) + `}}`,
	`{"type":"or","left":true,"right":false}`,
	// literals that clients round or convert
	predicate("eq", "i", `,"value":1.5`),
	predicate("eq", "i", `,"value":"7"`),
	predicate("eq", "id", `,"value":99999999999999999999`),
	predicate("eq", "d", `,"value":1e999`),
	predicate("eq", "dec", `,"value":1.005`),
	predicate("eq", "dec", `,"value":"12345678.90"`),
	predicate("lt", "ts", `,"value":"2022-08-14T10:11:12.1234567"`),
	predicate("lt", "ns", `,"value":"3000-08-14T10:11:12"`),
	// the newer form of operands
	`{"type":"is-null","child":{"type":"reference","name":"i"}}`, `{"type":"not-null","child":{"type":"reference","id":2}}`,
	`{"type":"eq","left":{"type":"reference","name":"s"},"right":"i"}`,
	`{"type":"lt","left":5,"right":{"type":"reference","id":1}}`,
	`{"type":"eq","left":{"type":"reference","name":"i"},"right":{"type":"literal","value":5,"data-type":"long"}}`,
	`{"type":"eq","left":{"type":"reference","name":"ts"},"right":{"type":"literal","value":"2022-08-14","data-type":"date"}}`,
	`{"type":"in","child":{"type":"reference","name":"i"},"values":{"type":"literals","data-type":"int","values":[1,2]}}`,
	`{"type":"lt","left":{"type":"reference","name":"i"},"right":{"type":"reference","name":"id"}}`,
	`{"type":"starts-with","left":"abc","right":{"type":"reference","name":"s"}}`,
	// transforms and functions
	`{"type":"eq","term":{"type":"transform","transform":"bucket[16]","term":"id"},"value":3}`,
	`{"type":"gt","term":{"type":"transform","transform":"identity","term":"id"},"value":3}`,
	`{"type":"in","term":{"type":"reference","term":"id"},"values":[3]}`,
	`{"type":"not-null","child":{"type":"apply","function":"upper","arguments":[{"type":"reference","name":"s"}]}}`,
}

func TestValidFilters(t *testing.T) {
	t.Parallel()
	m := emptyTable(t)
	for _, filter := range validFilters {
		scan, err := parseScan(m, `{"filter":`+filter+`}`)
		if err != nil {
			t.Errorf("resolve filter %s: %v", filter, err)
			continue
		}
		if string(scan.Filter) != filter || scan.Snapshot != nil {
			t.Errorf("filter %s resolved to %+v, want the same filter and no snapshot", filter, scan)
		}
		plan, err := scan.PlanTable(t.Context(), m, nil, 0)
		if err != nil {
			t.Errorf("plan with filter %s: %v", filter, err)
			continue
		}
		if first, err := plan.FirstPart(); err != nil || len(first.FileScanTasks) != 0 || first.PlanTasks != nil {
			t.Errorf("filter %s: FirstPart = %+v, %v, want no tasks", filter, first, err)
		}
	}
}

func TestInvalidFilters(t *testing.T) {
	t.Parallel()
	m := emptyTable(t)
	deep := strings.Repeat(`{"type":"not","child":`, 1002) + "true" + strings.Repeat("}", 1002)
	for filter, want := range map[string]string{
		`null`:                                 "must not be null",
		`1`:                                    "expected a predicate, got 1",
		`{}`:                                   "unknown type null",
		`{"type":"between","term":"i"}`:        `unknown type "between"`,
		`{"type":"not"}`:                       "expected a predicate, got null",
		`{"type":"and","left":true}`:           "expected a predicate, got null",
		`{"type":"literal","value":null}`:      `unknown type "literal"`,
		`{"type":"is-null"}`:                   "a predicate has no operand",
		deep:                                   "is nested more than 1000 levels deep",
		predicate("is-null", "none", ""):       `column "none" does not exist in schema 0`,
		predicate("is-null", "I", ""):          `column "I" does not exist`,
		predicate("eq", "i", ""):               `column "i": null is not a value of type int`,
		predicate("eq", "i", `,"value":true`):  "true is not",
		predicate("eq", "b", `,"value":1`):     "1 is not",
		predicate("eq", "d", `,"value":"NaN"`): `"NaN" is not`,
		predicate("eq", "dec", `,"value":1e999999999`):                                "is not",
		predicate("eq", "dec", `,"value":"1/3"`):                                      "is not",
		predicate("eq", "date", `,"value":"14.8.2022"`):                               `"14.8.2022" is not`,
		predicate("lt", "ts", `,"value":"2022-08-14T10:11:12+00:00"`):                 "is not",
		predicate("eq", "s", `,"value":5`):                                            "5 is not",
		predicate("starts-with", "i", `,"value":5`):                                   "StartsWith",
		predicate("eq", "u", `,"value":"x"`):                                          "is not",
		predicate("eq", "fix", `,"value":"00"`):                                       "is not",
		predicate("eq", "bin", `,"value":"zz"`):                                       "is not",
		predicate("in", "i", `,"value":1`):                                            "expected a list of literals, got 1",
		predicate("in", "i", `,"values":[1,null]`):                                    "null is not",
		`{"type":"eq","left":{"type":"reference","id":99},"right":1}`:                 "column 99 does not exist",
		`{"type":"and","left":true,"right":` + predicate("is-null", "none", "") + `}`: `column "none" does not exist`,
	} {
		_, err := parseScan(m, `{"filter":`+filter+`}`)
		if !fault.Is(err, fault.Invalid) || !strings.HasPrefix(err.Error(), "Field /filter: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("filter %.200s: got error %v, want Invalid containing %q", filter, err, want)
		}
	}
}

func TestRequests(t *testing.T) {
	t.Parallel()
	m := emptyTable(t)
	for body, want := range map[string]string{
		`{"case-sensitive":false,"select":["ID","ST.X","_POS"],"stats-fields":["Dec"],"filter":` + predicate("is-null", "I", "") + `}`: "",
		`{"case-sensitive":false,"filter":` + predicate("eq", "twin", `,"value":1`) + `}`:                                              `column "twin" is ambiguous`,
		`{"case-sensitive":false,"select":["none"]}`:                                                                                   `/select: column "none" does not exist`,
		`{"case-sensitive":true,"filter":` + predicate("eq", "Twin", `,"value":1`) + `}`:                                               "",
		`{"select":["ID"]}`:                     `/select: column "ID" does not exist`,
		`{"select":["_row_id","_file","st"]}`:   "",
		`{"stats-fields":["id","_file"]}`:       `/stats-fields: column "_file" does not exist`,
		`{"min-rows-requested":-1}`:             "/min-rows-requested: must not be negative",
		`{"snapshot-id":1}`:                     "/snapshot-id: the table has no snapshot 1",
		`{"snapshot-id":1,"end-snapshot-id":1}`: "/snapshot-id: cannot be combined with start-snapshot-id",
		`{"start-snapshot-id":1}`:               "/end-snapshot-id: is required",
		`{"end-snapshot-id":1}`:                 "/start-snapshot-id: is required",
		`{"snapshot-id":"1"}`:                   "Invalid planTableScan request",
		``:                                      "",
		`{"snapshot-id":null,"select":null,"use-snapshot-schema":true}`: "",
	} {
		_, err := parseScan(m, body)
		if want == "" && err != nil || want != "" && (!fault.Is(err, fault.Invalid) || !strings.Contains(err.Error(), want)) {
			t.Errorf("request %s: got error %v, want %q (empty for none)", body, err, want)
		}
	}
}

func TestTokens(t *testing.T) {
	t.Parallel()
	snapshot := int64(5)
	scan := planning.Scan{Table: "uuid", Snapshot: &snapshot, Schema: 2, Filter: json.RawMessage(`{"type":"true"}`), Stats: []int{1, 3}}
	id := scan.PlanID()
	parsedScan, ok := planning.ParsePlanID(id)
	if !ok || !reflect.DeepEqual(*parsedScan, scan) {
		t.Errorf("plan ID of %+v parsed as %+v, %v, want the same scan", scan, parsedScan, ok)
	}
	task := planning.Task{Scan: scan, From: 2, To: 4, Digest: math.MaxUint64}
	parsedTask, ok := planning.ParseTask(task.Token())
	if !ok || !reflect.DeepEqual(*parsedTask, task) {
		t.Errorf("token of %+v parsed as %+v, %v, want the same task", task, parsedTask, ok)
	}
	if _, ok := planning.ParsePlanID(task.Token()); ok {
		t.Error("ParsePlanID accepted a plan task")
	}
	if _, ok := planning.ParseTask(id); ok {
		t.Error("ParseTask accepted a plan ID")
	}
	for i := range id {
		for _, damaged := range []string{id[:i], id[:i] + "-" + id[i+1:], id[:i] + "/" + id[i+1:]} {
			if _, ok := planning.ParsePlanID(damaged); ok && damaged != id {
				t.Errorf("ParsePlanID accepted the damaged ID %s", damaged)
			}
		}
	}
	reversed := planning.Task{Scan: scan, From: 4, To: 2}
	if _, ok := planning.ParseTask(reversed.Token()); ok {
		t.Error("ParseTask accepted a task that ends before it starts")
	}
}

// TestLongFilter checks that a plan ID, which is a part of URLs, does not contain a long filter, but a task does.
func TestLongFilter(t *testing.T) {
	t.Parallel()
	var values strings.Builder
	for i := range 10000 {
		fmt.Fprintf(&values, ",%d", i*i*7919)
	}
	m := emptyTable(t)
	scan, err := parseScan(m, `{"filter":{"type":"in","term":"id","values":[0`+values.String()+`]}}`)
	if err != nil {
		t.Fatal(err)
	}
	id := scan.PlanID()
	parsed, ok := planning.ParsePlanID(id)
	if len(id) > 4096 || !ok || parsed.Table != scan.Table {
		t.Errorf("the plan ID has %d bytes and parses as %+v, %v; want at most 4096 bytes and the same table", len(id), parsed, ok)
	}
	if _, err := parsed.PlanTable(t.Context(), m, nil, 0); !errors.Is(err, planning.ErrExpired) {
		t.Errorf("Plan of a scan without its filter = %v, want ErrExpired", err)
	}
	task := planning.Task{Scan: *scan, To: 1}
	if parsed, ok := planning.ParseTask(task.Token()); !ok || string(parsed.Filter) != string(scan.Filter) {
		t.Error("the task lacks its filter")
	}
}

func FuzzRequest(f *testing.F) {
	for _, filter := range validFilters {
		f.Add(`{"filter":` + filter + `}`)
		f.Add(`{"case-sensitive":false,"filter":{"type":"not","child":` + filter + `}}`)
	}
	f.Add(`{"snapshot-id":1,"select":["id"],"stats-fields":["s"],"min-rows-requested":3}`)
	m := emptyTable(f)
	f.Fuzz(func(t *testing.T, body string) {
		scan, err := parseScan(m, body)
		if err != nil {
			if !fault.Is(err, fault.Invalid) {
				t.Fatalf("request %s: got error %v, want Invalid", body, err)
			}
			return
		}
		parsed, ok := planning.ParsePlanID(scan.PlanID())
		if !ok {
			t.Fatalf("%s: the plan ID cannot be parsed", body)
		}
		if _, err := parsed.PlanTable(t.Context(), m, nil, 0); err != nil && !parsed.FilterRemoved {
			t.Fatalf("request %s: plan the parsed ID: %v", body, err)
		}
	})
}

func FuzzTokens(f *testing.F) {
	task := planning.Task{Table: "t", From: 1, To: 2}
	f.Add(task.Token())
	f.Add(task.Scan.PlanID())
	f.Add("")
	f.Fuzz(func(t *testing.T, token string) {
		if task, ok := planning.ParseTask(token); ok && (task.From < 0 || task.To < task.From) {
			t.Fatalf("ParseTask accepted a task with an invalid range: %+v", task)
		}
		planning.ParsePlanID(token)
	})
}

package catalog_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/iceberg-go"
	iceberggo "github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"
)

// lake is a server with an iceberg-go client that writes real tables.
type lake struct {
	server
	t      *testing.T
	client *rest.Catalog
}

func newLake(t *testing.T, s server) *lake {
	t.Helper()
	client, err := rest.NewCatalog(t.Context(), "lake", s.url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return &lake{server: s, t: t, client: client}
}

var (
	rowSchema = iceberg.NewSchema(0,
		iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64, Required: true},
		iceberg.NestedField{ID: 2, Name: "kind", Type: iceberg.PrimitiveTypes.String},
		iceberg.NestedField{ID: 3, Name: "value", Type: iceberg.PrimitiveTypes.Float64},
		iceberg.NestedField{ID: 4, Name: "day", Type: iceberg.PrimitiveTypes.Date})
	rowArrowSchema = arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "kind", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "value", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
		{Name: "day", Type: arrow.FixedWidthTypes.Date32, Nullable: true},
	}, nil)
)

// table creates a table with rowSchema, optionally partitioned by kind and month(day).
func (l *lake) table(name string, partitioned bool, properties iceberg.Properties) *table.Table {
	l.t.Helper()
	options := []iceberggo.CreateTableOpt{iceberggo.WithProperties(properties)}
	if partitioned {
		spec, err := iceberg.NewPartitionSpecOpts(
			iceberg.AddPartitionFieldByName("kind", "kind", iceberg.IdentityTransform{}, rowSchema, nil),
			iceberg.AddPartitionFieldByName("day", "month", iceberg.MonthTransform{}, rowSchema, nil))
		if err != nil {
			l.t.Fatal(err)
		}
		options = append(options, iceberggo.WithPartitionSpec(&spec))
	}
	created, err := l.client.CreateTable(l.t.Context(), table.Identifier{"ns", name}, rowSchema, options...)
	if err != nil {
		l.t.Fatal(err)
	}
	return created
}

// row returns a row as JSON. Its value column is id + 0.5.
func row(id int, kind, day string) string {
	return fmt.Sprintf(`{"id":%d,"kind":%q,"value":%d.5,"day":%q}`, id, kind, id, day)
}

// append writes rows to one file per partition, and returns the updated table.
func (l *lake) append(to *table.Table, rows ...string) *table.Table {
	l.t.Helper()
	records, err := array.TableFromJSON(memory.DefaultAllocator, rowArrowSchema, []string{"[" + strings.Join(rows, ",") + "]"})
	if err != nil {
		l.t.Fatal(err)
	}
	defer records.Release()
	appended, err := to.AppendTable(l.t.Context(), records, 1024, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	return appended
}

// appendFiles adds n data files that don't exist, which works because planning never opens them.
func (l *lake) appendFiles(to *table.Table, n int) *table.Table {
	l.t.Helper()
	files := make([]iceberg.DataFile, n)
	for i := range files {
		b, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData,
			fmt.Sprintf("%s/data/%06d.parquet", to.Location(), i), iceberg.ParquetFile, nil, nil, nil, 1, 100)
		if err != nil {
			l.t.Fatal(err)
		}
		files[i] = b.Build()
	}
	tx := to.NewTransaction()
	if err := tx.AddDataFiles(l.t.Context(), files, nil); err != nil {
		l.t.Fatal(err)
	}
	return l.commit(tx)
}

func (l *lake) commit(tx *table.Transaction) *table.Table {
	l.t.Helper()
	committed, err := tx.Commit(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	return committed
}

// manifestsOf returns the locations of a table's manifest list and of its first manifest.
func manifestsOf(t *testing.T, of *table.Table) (list, manifest string) {
	t.Helper()
	fs, err := of.FS(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	manifests, err := of.CurrentSnapshot().Manifests(fs)
	if err != nil {
		t.Fatal(err)
	}
	return of.CurrentSnapshot().ManifestList, manifests[0].FilePath()
}

// planResult is the response body of the planning operations.
type planResult struct {
	Status      string     `json:"status"`
	ID          string     `json:"plan-id"`
	Tasks       []scanTask `json:"file-scan-tasks"`
	PlanTasks   []string   `json:"plan-tasks"`
	DeleteFiles []struct {
		Content     string `json:"content"`
		Path        string `json:"file-path"`
		Format      string `json:"file-format"`
		EqualityIDs []int  `json:"equality-ids"`
		Referenced  string `json:"referenced-data-file"`
	} `json:"delete-files"`
}

type scanTask struct {
	File     map[string]json.RawMessage `json:"data-file"`
	Deletes  []int                      `json:"delete-file-references"`
	Residual json.RawMessage            `json:"residual-filter"`
}

func (t scanTask) path() string {
	var p string
	_ = json.Unmarshal(t.File["file-path"], &p)
	return p
}

// firstID returns the lowest ID in a file, from its statistics.
func (t scanTask) firstID(tb testing.TB) (id int) {
	tb.Helper()
	var bounds struct {
		Keys   []int    `json:"keys"`
		Values []string `json:"values"`
	}
	if err := json.Unmarshal(t.File["lower-bounds"], &bounds); err != nil || !slices.Equal(bounds.Keys, []int{1}) {
		tb.Fatalf("lower bounds = %s, want bounds for field 1 only", t.File["lower-bounds"])
	}
	if _, err := fmt.Sscanf(bounds.Values[0], "%02X", &id); err != nil {
		tb.Fatal(err)
	}
	return id
}

// result returns the body of a successful response.
func (l *lake) result(r response) (parsed planResult) {
	l.t.Helper()
	l.must(200, r)
	if err := json.Unmarshal([]byte(r.text), &parsed); err != nil {
		l.t.Fatal(err)
	}
	return parsed
}

// plan plans a scan.
func (l *lake) plan(name, body string, headers ...string) planResult {
	l.t.Helper()
	r := l.result(l.do("POST", tablePath(name)+"/plan", body, headers...))
	if r.Status != "completed" || r.ID == "" || r.Tasks == nil {
		l.t.Fatalf("plan %s = %+v, want a completed plan with an ID and tasks", body, r)
	}
	return r
}

// fetchAll returns all files of a plan.
func (l *lake) fetchAll(name string, r planResult) []scanTask {
	l.t.Helper()
	tasks := r.Tasks
	for _, task := range r.PlanTasks {
		more := l.result(l.post(tablePath(name)+"/tasks", toJSON(map[string]string{"plan-task": task})))
		if more.PlanTasks != nil {
			l.t.Fatalf("the response to a plan task contains plan tasks: %v", more.PlanTasks)
		}
		tasks = append(tasks, more.Tasks...)
	}
	return tasks
}

// plannedIDs returns the first ID in each planned file. The request must ask for statistics on id.
func (l *lake) plannedIDs(name, body string) []int {
	l.t.Helper()
	ids := []int{}
	for _, task := range l.fetchAll(name, l.plan(name, body)) {
		ids = append(ids, task.firstID(l.t))
	}
	slices.Sort(ids)
	return ids
}

package planning_test

import (
	"encoding/json"
	"hash/fnv"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

type countingIO struct {
	iceio.LocalFS
	opened atomic.Int64
}

func (c *countingIO) Open(location string) (iceio.File, error) {
	c.opened.Add(1)
	return c.LocalFS.Open(location)
}

func resolve(t *testing.T, text, body string, client planning.Client) (*planning.Scan, planning.Source) {
	t.Helper()
	metadata, err := icebergtypes.NewScanMetadata(tables.NewTable("", []byte(text)))
	request, requestErr := planning.ParseRequest([]byte(body))
	if err != nil || requestErr != nil {
		t.Fatalf("parse the metadata: %v; parse the request: %v", err, requestErr)
	}
	scan, err := request.ResolveTable(metadata)
	if err != nil {
		t.Fatal(err)
	}
	return scan, planning.Source{Table: metadata, Files: new(countingIO), Client: client}
}

// fetchPaths returns the data files of a part and of its plan tasks, in order. It fetches the tasks
// concurrently.
func fetchPaths(t *testing.T, metadata string, planner *planning.Planner, source planning.Source, part generated.ScanTasks, deletes bool) (paths []string) {
	for _, task := range part.FileScanTasks {
		if paths = append(paths, task.DataFile.FilePath); deletes {
			text, _ := part.DeleteFiles[task.DeleteFileReferences[0]].MarshalJSON()
			if !strings.Contains(string(text), task.DataFile.FilePath+".deletes") {
				t.Errorf("%s has delete files %s, want its own", task.DataFile.FilePath, text)
			}
		}
	}
	if part.PlanTasks == nil {
		return paths
	}
	var fetches sync.WaitGroup
	results := make([][]string, len(part.PlanTasks))
	for i, token := range part.PlanTasks {
		_, own := resolve(t, metadata, "", source.Client) // the table is not safe for concurrent use
		own.Files = source.Files
		fetches.Go(func() {
			task, _ := planning.ParseTask(token)
			next, err := planner.Part(t.Context(), task, own)
			if err != nil || source.Client == planning.DuckDB && next.PlanTasks != nil {
				t.Errorf("fetch a plan task: error %v, nested plan tasks %v; want no error, and no nested tasks for DuckDB", err, next.PlanTasks)
				return
			}
			results[i] = fetchPaths(t, metadata, planner, source, next, deletes)
		})
	}
	fetches.Wait()
	for _, more := range results {
		paths = append(paths, more...)
	}
	return paths
}

func TestLargePlans(t *testing.T) {
	t.Parallel()
	longFilter := `{"filter":` + predicate("in", "c2", `,"values":[`+strings.Repeat("1000000000000,", 2000)+`1]`) + `}`
	for name, c := range map[string]struct {
		shape  testtable.Shape
		body   string
		client planning.Client
		opened int64
	}{
		"sections":    {shape: testtable.Shape{Files: 10_200, PerManifest: 3400, Columns: 2}, opened: 4},
		"deletes":     {shape: testtable.Shape{Files: 2100, PerManifest: 210, Columns: 2, Deletes: true}, opened: 21},
		"long filter": {testtable.Shape{Files: 200, PerManifest: 200, Columns: 2}, longFilter, planning.Java, 2},
		"DuckDB":      {testtable.Shape{Files: 200, PerManifest: 200, Columns: 2}, longFilter, planning.DuckDB, 2},
	} {
		metadata := c.shape.Write(t, t.TempDir())
		scan, source := resolve(t, metadata, c.body, c.client)
		planner := planning.NewPlanner(100)
		first, err := planner.FirstPart(t.Context(), scan, source)
		if err != nil || first.PlanTasks == nil {
			t.Fatalf("%s: want a first part with plan tasks, got error %v", name, err)
		}
		paths, distinct, digest := fetchPaths(t, metadata, planner, source, first, c.shape.Deletes), map[string]bool{}, fnv.New64a()
		for _, path := range paths {
			distinct[path] = true
			io.WriteString(digest, path+"\x00")
		}
		if opened := source.Files.(*countingIO).opened.Load(); len(paths) != c.shape.Files || len(distinct) != len(paths) || opened != c.opened {
			t.Errorf("%s: got %d files (%d distinct) in %d reads, want %d distinct files in %d reads",
				name, len(paths), len(distinct), opened, c.shape.Files, c.opened)
		}
		// Another node gets the same tasks, and a task without a section, as a small plan has.
		unsectioned := &planning.Task{Scan: *scan, From: 150, To: 200, Digest: digest.Sum64()}
		first.PlanTasks = append(first.PlanTasks, unsectioned.Token())
		again := fetchPaths(t, metadata, planning.NewPlanner(100), source, first, c.shape.Deletes)
		if strings.Join(again, " ") != strings.Join(append(paths, paths[150:200]...), " ") {
			t.Errorf("%s: another node returned different files", name)
		}
		source.Authorize = func(string) error { return fault.New(fault.Forbidden, "revoked") }
		if _, err := planner.Part(t.Context(), unsectioned, source); !fault.Is(err, fault.Forbidden) {
			t.Errorf("%s: Part of a cached plan without permission = %v, want Forbidden", name, err)
		}
	}
}

func TestScansThatClientsMisread(t *testing.T) {
	t.Parallel()
	text := testtable.Shape{Files: 1, PerManifest: 1, Columns: 2}.Write(t, t.TempDir())
	evolved := func(first, second, required string) string {
		return strings.Replace(text, `"current-schema-id":0,"schemas":[`, `"current-schema-id":1,"schemas":[{"type":"struct","schema-id":1,"fields":[`+
			`{"id":1,"name":"`+first+`","required":false,"type":"long"},{"id":2,"name":"`+second+`","required":`+required+`,"type":"long"}]},`, 1)
	}
	imported := strings.NewReplacer(`"source-id":1`, `"source-id":3`, `"last-column-id":2`, `"last-column-id":3`,
		`{"id":1,`, `{"id":3,"name":"day","required":false,"type":"date"},{"id":1,`).Replace(text)
	equal, bucket := predicate("eq", "c2", `,"value":1`), `{"type":"eq","term":{"type":"transform","transform":"bucket[8]","term":"c1"},"value":3}`
	for _, c := range []struct {
		metadata, filter string
		client           planning.Client
		want             string
	}{
		{evolved("c2", "old", "false"), equal, planning.Java, "later renamed or dropped"},
		{evolved("c2", "old", "false"), equal, planning.OtherClient, equal},
		{evolved("new", "c2", "false"), predicate("eq", "c1", `,"value":7`), planning.Java, `"residual-filter":true`},
		{evolved("c1", "c2", "true"), equal, planning.Java, "later made required"},
		{text, bucket, planning.Java, "ignores a transform"},
		{strings.Replace(text, "identity", "bucket[8]", 1), bucket, planning.Java, `"file-scan-tasks":[]`},
		{text, equal + `,"select":["c1","c2"]`, planning.Java, `"transform":"identity"`},
		{text, equal + `,"select":["c1"]`, planning.Java, equal},
		{text, predicate("eq", "c1", `,"value":7.5`) + `,"select":["c1","c2"]`, planning.Java, "may skip a planned file"},
		{imported, "true", planning.PyIceberg, "PyIceberg misreads"},
		{imported, "true", planning.Java, "1970-01-08"},
		{
			testtable.Shape{Files: 1100, PerManifest: 1100, Columns: 2}.Write(t, t.TempDir()),
			`{"type":"is-null","child":{"type":"apply","function":"` + strings.Repeat("f", 1<<20) + `"}}`, planning.Java, "1024 MiB. Use client planning",
		},
	} {
		scan, source := resolve(t, c.metadata, `{"snapshot-id":1,"use-snapshot-schema":true,"filter":`+c.filter+`}`, c.client)
		part, err := planning.NewPlanner(1).FirstPart(t.Context(), scan, source)
		got, _ := json.Marshal(part)
		if fault.Is(err, fault.Unsupported) {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("got %.500s, %v; want %s", got, err, c.want)
		}
	}
}

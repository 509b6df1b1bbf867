package catalog_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

// A large plan has several parts. Any server can return them, also after later commits.
func TestPlanInParts(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	l := newLake(t, startServer(t, config, "").withNamespace())
	const files = 4100
	changed := l.appendFiles(l.table("t", false, nil), files)
	r := l.plan("t", `{}`)
	if len(r.Tasks) != 2000 || len(r.PlanTasks) != 2 {
		t.Fatalf("the plan has %d files and %d plan tasks, want 2000 and 2", len(r.Tasks), len(r.PlanTasks))
	}
	l.append(changed, row(1, "a", "2024-01-01"))
	other := &lake{server: startServer(t, config, ""), t: t}
	found := map[string]bool{}
	for _, task := range other.fetchAll("t", r) {
		found[task.path()] = true
	}
	for i := range files {
		if path := fmt.Sprintf("%s/data/%06d.parquet", changed.Location(), i); !found[path] {
			t.Fatalf("no part contains %s", path)
		}
	}
	if len(found) != files {
		t.Errorf("the parts contain %d files, want %d", len(found), files)
	}
	again := other.result(other.get(tablePath("t") + "/plan/" + r.ID))
	if len(again.Tasks) != 2000 || !slices.Equal(again.PlanTasks, r.PlanTasks) {
		t.Errorf("fetching the plan again returned %d files and %d plan tasks, want 2000 and the same tasks", len(again.Tasks), len(again.PlanTasks))
	}
}

func TestUnknownPlans(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.appendFiles(l.table("t", false, nil), 2001)
	r := l.plan("t", `{}`)
	l.table("other", false, nil)
	random := rand.New(rand.NewPCG(1, 2))
	value := make([]byte, 8<<10) // that cannot be compressed
	for i := range value {
		value[i] = 'a' + byte(random.IntN(26))
	}
	long := l.plan("t", `{"filter":{"type":"not-eq","term":"kind","value":"`+string(value)+`"}}`)
	expire := l.append(changed, row(1, "a", "2024-01-01")).NewTransaction()
	if err := expire.ExpireSnapshots(table.WithOlderThan(0), table.WithRetainLast(1)); err != nil {
		t.Fatal(err)
	}
	l.commit(expire)
	task := func(text string) string { return toJSON(map[string]string{"plan-task": text}) }
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", tablePath("t") + "/plan/x", "", "404 NoSuchPlanIdException: Plan does not exist: it was not issued by this server"},
		{"DELETE", tablePath("t") + "/plan/x", "", "404 NoSuchPlanIdException"},
		{"POST", tablePath("t") + "/tasks", task("x"), "404 NoSuchPlanTaskException: Plan task does not exist: it was not issued"},
		{"GET", tablePath("t") + "/plan/" + r.ID, "", "404 NoSuchPlanIdException"},
		{"GET", tablePath("t") + "/plan/" + long.ID, "", "404 NoSuchPlanIdException: Plan does not exist: the scan cannot be planned again: its filter is too long"},
		{"POST", tablePath("t") + "/tasks", task(r.PlanTasks[0]), "404 NoSuchPlanTaskException"},
		{"GET", tablePath("other") + "/plan/" + r.ID, "", "404 NoSuchPlanIdException"},
		{"DELETE", tablePath("other") + "/plan/" + r.ID, "", "404 NoSuchPlanIdException: Plan does not exist: it belongs to another table"},
		{"POST", tablePath("other") + "/tasks", task(r.PlanTasks[0]), "404 NoSuchPlanTaskException"},
		{"DELETE", tablePath("t") + "/plan/" + r.ID, "", "204 "},
		{"GET", tablePath("none") + "/plan/x", "", "404 NoSuchTableException"},
		{"DELETE", tablePath("none") + "/plan/x", "", "404 NoSuchTableException"},
		{"POST", tablePath("none") + "/plan", "{}", "404 NoSuchTableException"},
		{"POST", tablePath("none") + "/tasks", task("x"), "404 NoSuchTableException"},
	} {
		r := l.do(c.method, c.path, c.body)
		if got := fmt.Sprint(r.status, " ", r.message()); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s %s returned %s, want %s", c.method, c.path, got, c.want)
		}
	}
}

// Plan IDs also work for tables whose UUID is in upper case or missing.
func TestPlanIDsOfOldTables(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	created := l.table("t", false, iceberg.Properties{"format-version": "1"})
	text, err := os.ReadFile(diskPath(created.MetadataLocation()))
	if err != nil {
		t.Fatal(err)
	}
	id := created.Metadata().TableUUID().String()
	unchecked := l.server // the spec requires a UUID
	unchecked.client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for name, changed := range map[string]string{
		"upper": strings.Replace(string(text), id, strings.ToUpper(id), 1), "none": strings.Replace(string(text), `"table-uuid":"`+id+`",`, "", 1),
	} {
		file := diskPath(created.Location()) + "/metadata/" + name + ".metadata.json"
		if changed == string(text) || os.WriteFile(file, []byte(changed), 0o600) != nil {
			t.Fatalf("%s: the metadata is unchanged or could not be written: %s", name, changed)
		}
		l.must(200, unchecked.post("/v1/namespaces/ns/register", registration(name, "file:"+file)))
		r := l.plan(name, `{}`)
		l.must(200, l.get(tablePath(name)+"/plan/"+r.ID))
		l.must(204, l.do("DELETE", tablePath(name)+"/plan/"+r.ID, ""))
	}
}

// Retries of planning operations get the original response, even after later commits. Their records
// are small: they hold the table's metadata, but not its 2,001 files.
func TestPlansAreReplayed(t *testing.T) {
	onSQLite(t, catalog.Config{Credentials: &fakeCredentials{}}, func(t *testing.T, s server) {
		l := newLake(t, s)
		changed := l.appendFiles(l.table("t", false, nil), 2001)
		planKey, tasksKey, cancelKey := append(newKey(), wantCredentials...), newKey(), newKey()
		body := `{"filter":{"type":"not-null","term":"id"}}`
		plan := l.plan("t", body, planKey...)
		task := toJSON(map[string]string{"plan-task": plan.PlanTasks[0]})
		requests := map[string]func() response{
			"plan":   func() response { return l.do("POST", tablePath("t")+"/plan", body, planKey...) },
			"tasks":  func() response { return l.do("POST", tablePath("t")+"/tasks", task, tasksKey...) },
			"cancel": func() response { return l.do("DELETE", tablePath("t")+"/plan/"+plan.ID, "", cancelKey...) },
		}
		before := map[string]response{}
		for name, send := range requests {
			before[name] = send()
		}
		l.append(changed, row(1, "a", "2024-01-01"))
		withoutSecret := func(r response) string { return strings.Replace(r.text, r.secret(), "", 1) }
		for name, send := range requests {
			after := send()
			if after.status != before[name].status || withoutSecret(after) != withoutSecret(before[name]) || !after.replayed() {
				t.Errorf("%s: first response %d %.300s\nretry %d %v %.300s\nwant a replay of the first",
					name, before[name].status, before[name].text, after.status, after.header, after.text)
			}
		}
		if one, two := before["plan"].secret(), requests["plan"]().secret(); one == "" || two == "" || one == two {
			t.Errorf("got credentials %q and then %q, want fresh ones for the replay", one, two)
		}
		l.must(204, l.do("DELETE", tablePath("t"), ""))
		if r := l.must(200, requests["tasks"]()); r.text != before["tasks"].text {
			t.Errorf("retry after a drop returned %.300s, want the original tasks", r.text)
		}
		l.must(422, l.do("POST", tablePath("t")+"/plan", `{}`, planKey...))
		if s.mode == runtime.ModeTransactional {
			if largest := s.query("SELECT MAX(LENGTH(response_summary)) FROM iceberg_idempotency_key_meta"); largest == 0 || largest > 3000 {
				t.Errorf("the largest record has %d bytes, want 1 to 3000", largest)
			}
		}
	})
}

// While a plan waits for the storage, other requests can write. SQLite has only one writer at a time.
func TestSlowPlan(t *testing.T) {
	t.Parallel()
	l := newLake(t, startServer(t, newConfig(t, catalog.Config{}, "sqlite"), runtime.ModeTransactional).withNamespace())
	bucket, location := newBucket(t)
	l.must(200, l.post(tablesPath, `{"name":"t","location":"`+location+`/t","schema":`+toJSON(rowSchema)+`}`))
	created, err := l.client.LoadTable(t.Context(), table.Identifier{"ns", "t"})
	if err != nil {
		t.Fatal(err)
	}
	l.append(created, row(1, "a", "2024-01-01"))

	p := &pause{reached: make(chan struct{}, 100), resume: make(chan struct{})}
	bucket.pause.Store(p)
	key := newKey()
	plan := func() response { return l.do("POST", tablePath("t")+"/plan", `{}`, key...) }
	var first response
	var planning sync.WaitGroup
	planning.Go(func() { first = plan() })
	<-p.reached
	namespace := l.do("POST", "/v1/namespaces", `{"namespace":["other"]}`, newKey()...)
	close(p.resume)
	planning.Wait()
	l.must(200, namespace)
	l.must(200, first)
	if again := plan(); again.text != first.text || !again.replayed() {
		t.Errorf("first response %s\nretry %v %s\nwant a replay of the first", first.text, again.header, again.text)
	}
}

// The error for a corrupt manifest names the file but doesn't reveal its content.
func TestPlanOfDamagedManifests(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.append(l.table("t", false, nil), row(1, "a", "2024-01-01"))
	id := l.plan("t", `{}`).ID
	list, manifest := manifestsOf(t, changed)
	content := map[string][]byte{}
	for _, file := range []string{list, manifest} {
		text, err := os.ReadFile(diskPath(file))
		if err != nil {
			t.Fatal(err)
		}
		content[file] = text
	}
	garbage := []byte("secret: this is not Avro")
	for _, c := range []struct {
		name, file string
		content    []byte // nil for a missing file
		status     int
	}{
		{"garbage as list", list, garbage, 406},
		{"an empty list", list, []byte{}, 406},
		{"half a list", list, content[list][:len(content[list])/2], 406},
		{"a manifest as list", list, content[manifest], 406},
		{"no list", list, nil, 503},
		{"garbage as manifest", manifest, garbage, 406},
		{"half a header", manifest, content[manifest][:20], 406},
		{"a list as manifest", manifest, content[list], 406},
		{"an old list as manifest", manifest, oldList(t), 406},
		{"no manifest", manifest, nil, 503},
	} {
		if err := os.Remove(diskPath(c.file)); err != nil {
			t.Fatal(err)
		}
		if c.content != nil {
			writeFile(t, c.file, c.content)
		}
		planned, fetched := l.post(tablePath("t")+"/plan", `{}`), l.get(tablePath("t")+"/plan/"+id)
		if planned.status != c.status || fetched.status != 404 || !strings.HasPrefix(fetched.message(), "NoSuchPlanIdException: ") {
			t.Errorf("%s: plan returned %d and fetch %d %s, want %d and 404 NoSuchPlanIdException",
				c.name, planned.status, fetched.status, fetched.text, c.status)
		}
		for _, r := range []response{planned, fetched} {
			if !strings.Contains(r.message(), c.file) || strings.Contains(r.text, "secret") {
				t.Errorf("%s: got %s, want a message that names %s without quoting its content", c.name, r.text, c.file)
			}
		}
		writeFile(t, c.file, content[c.file])
	}
	// For a manifest that ends within its entries, the name of the file is unknown.
	writeFile(t, manifest, content[manifest][:len(content[manifest])-40])
	if r := l.post(tablePath("t")+"/plan", `{}`); r.status != 406 || !strings.Contains(r.message(), "cannot be decoded") {
		t.Errorf(`plan with a truncated manifest returned %d %s, want 406 "cannot be decoded"`, r.status, r.text)
	}
}

func writeFile(t *testing.T, location string, content []byte) {
	t.Helper()
	if err := os.WriteFile(diskPath(location), content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// oldList returns a v1 manifest list. Read as a manifest, it lacks fields that iceberg-go expects.
func oldList(t *testing.T) []byte {
	t.Helper()
	var list bytes.Buffer
	if err := iceberg.WriteManifestList(1, &list, 1, nil, nil, 0, nil); err != nil {
		t.Fatal(err)
	}
	return list.Bytes()
}

// A purge that finds a damaged manifest keeps the table's files and logs the error. Other purges
// continue.
func TestPurgeWithDamagedManifest(t *testing.T) {
	t.Parallel()
	var log testLog
	l := newLake(t, start(t, catalog.Config{Logger: log.logger()}).withNamespace())
	damaged := l.append(l.table("damaged", false, nil), row(1, "a", "2024-01-01"))
	_, manifest := manifestsOf(t, damaged)
	writeFile(t, manifest, oldList(t))
	other := l.must(200, l.createTable("other")).metadataLocation()
	for _, name := range []string{"damaged", "other"} {
		l.must(204, l.do("DELETE", tablePath(name)+"?purgeRequested=true", ""))
	}
	testkit.Wait(t, "the purge of the other table, and the error in the log", func() bool {
		_, err := os.Stat(diskPath(other))
		return os.IsNotExist(err) && strings.Contains(log.String(), "a manifest cannot be decoded")
	})
	if _, err := os.Stat(diskPath(damaged.MetadataLocation())); err != nil {
		t.Error(err)
	}
}

// Metadata can contain any path. A plan does not show whether a file outside of the catalog's
// locations exists.
func TestPlanOutsideAllowedLocations(t *testing.T) {
	t.Parallel()
	s, _, outside := startConfined(t, &testLog{})
	for i, file := range []string{outside + "/m.metadata.json", outside + "/none"} {
		s.must(200, s.post(tablePath("t"), update(addSnapshot(i+1, file))))
		r := s.post(tablePath("t")+"/plan", fmt.Sprintf(`{"snapshot-id":%d}`, i+1))
		if r.status != 406 || !strings.Contains(r.message(), "outside the locations") || !strings.Contains(r.message(), file) {
			t.Errorf("plan with %s returned %d %s, want 406 naming the file as outside the allowed locations", file, r.status, r.text)
		}
	}
}

func TestPlanWithStorageFailure(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	bucket, location := newBucket(t)
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), update(addSnapshot(1, location+"/list.avro"))))
	for _, c := range storageFailures {
		bucket.fail(c.err)
		r := s.mustBe(c.outcome, s.post(tablePath("t")+"/plan", `{"snapshot-id":1}`))
		if !strings.Contains(r.message(), location+"/list.avro") || strings.Contains(r.text, "secret") {
			t.Errorf("plan returned %s, want a message that names list.avro without the secret", r.text)
		}
	}
}

// JSON cannot contain NaN.
func TestPlanWithNaN(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	l.tableOfAllTypes(map[int]any{5: math.NaN()})
	r := l.must(406, l.post(tablePath("t")+"/plan", `{}`))
	if !strings.HasPrefix(r.message(), "UnsupportedOperationException: Partition field double_part of ") {
		t.Errorf("plan returned %s, want UnsupportedOperationException for double_part", r.text)
	}
}

// Without the name of its data file, a deletion vector cannot be planned. Its rows would not be deleted.
func TestPlanWithDamagedDeletionVector(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	changed := l.table("t", false, iceberg.Properties{
		"format-version": "3", table.WriteDeleteModeKey: table.WriteModeMergeOnRead,
	})
	changed = l.append(changed, row(1, "a", "2024-01-01"), row(2, "a", "2024-01-01"))
	before := changed.CurrentSnapshot().SnapshotID
	changed = l.delete(changed, 2)
	l.plan("t", `{}`)

	l.removeDataFileNames(changed)
	r := l.must(406, l.post(tablePath("t")+"/plan", `{}`))
	if !strings.Contains(r.message(), "does not reference a data file") {
		t.Errorf("plan returned %s, want an error about the missing data file reference", r.message())
	}
	if r := l.plan("t", fmt.Sprintf(`{"snapshot-id":%d}`, before)); len(r.Tasks) != 1 {
		t.Errorf("plan of the snapshot before the delete = %+v, want one task", r)
	}
}

// removeDataFileNames rewrites the manifests of a table's deletion vectors so that they no longer
// name their data files.
func (l *lake) removeDataFileNames(from *table.Table) {
	l.t.Helper()
	fs, err := from.FS(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	manifests, err := from.CurrentSnapshot().Manifests(fs)
	if err != nil {
		l.t.Fatal(err)
	}
	spec := from.Spec()
	for _, m := range manifests {
		if m.ManifestContent() != iceberg.ManifestContentDeletes {
			continue
		}
		var content bytes.Buffer
		tx, err := iceberg.NewManifestWriter(3, &content, spec, from.Schema(), m.SnapshotID(),
			iceberg.WithManifestWriterContent(iceberg.ManifestContentDeletes))
		if err != nil {
			l.t.Fatal(err)
		}
		for e, err := range m.Entries(fs, true) {
			if err != nil {
				l.t.Fatal(err)
			}
			old := e.DataFile()
			b, err := iceberg.NewDataFileBuilder(spec, old.ContentType(), old.FilePath(), old.FileFormat(), nil, nil, nil, old.Count(), old.FileSizeBytes())
			if err != nil {
				l.t.Fatal(err)
			}
			b.ContentOffset(*old.ContentOffset()).ContentSizeInBytes(*old.ContentSizeInBytes())
			id := e.SnapshotID()
			if err := tx.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &id, nil, nil, b.Build())); err != nil {
				l.t.Fatal(err)
			}
		}
		if err := tx.Close(); err != nil {
			l.t.Fatal(err)
		}
		writeFile(l.t, m.FilePath(), content.Bytes())
	}
}

// A large plan's cached files aren't reused after the partition spec is repaired.
func TestPlanAfterRepairedSpec(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	dir := diskPath(l.table("old", false, nil).Location()) + "-large"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	text := testtable.Shape{Files: 2001, PerManifest: 2001, Columns: 2}.Write(t, dir)
	for _, c := range []struct{ source, residual string }{{"1", "true"}, {"2", `{"type":"eq","term":"c1","value":7}`}} {
		file := dir + "/" + c.source + ".metadata.json"
		if err := os.WriteFile(file, []byte(strings.Replace(text, `"source-id":1`, `"source-id":`+c.source, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		l.must(200, l.post("/v1/namespaces/ns/register", registration("t", "file:"+file, `"overwrite":true`)))
		if got := string(l.plan("t", `{"filter":{"type":"eq","term":"c1","value":7}}`).Tasks[0].Residual); got != c.residual {
			t.Errorf("partitioned by column %s: residual filter = %s, want %s", c.source, got, c.residual)
		}
	}
}

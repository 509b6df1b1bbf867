package catalog_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

// call is a request for an operation.
type call struct {
	operation, method, path, body string
	status                        int
}

// mutations returns one call for each operation that accepts a key. They must run in order, and
// need the table t and the view v.
func (s server) mutations() []call {
	droppedTable := s.must(200, s.createTable("dropped")).metadataLocation()
	s.must(204, s.do("DELETE", tablePath("dropped"), ""))
	droppedView := s.must(200, s.createView("dropped")).metadataLocation()
	s.must(204, s.do("DELETE", viewPath("dropped"), ""))
	plan, _ := s.must(200, s.post(tablePath("t")+"/plan", "{}")).body["plan-id"].(string)
	return []call{
		{"createNamespace", "POST", "/v1/namespaces", `{"namespace":["more"]}`, 200},
		{"updateProperties", "POST", namespacePath("more") + "/properties", `{"updates":{"a":"b"}}`, 200},
		{"createTable", "POST", tablesPath, newTable("n"), 200},
		{"registerTable", "POST", "/v1/namespaces/ns/register", registration("r", droppedTable), 200},
		{"planTableScan", "POST", tablePath("t") + "/plan", "{}", 200},
		// A final refusal is replayed like a success.
		{"fetchScanTasks", "POST", tablePath("t") + "/tasks", `{"plan-task":"none"}`, 404},
		{"cancelPlanning", "DELETE", tablePath("t") + "/plan/" + plan, "", 204},
		{"updateTable", "POST", tablePath("t"), setProperty("a", "b"), 200},
		{"commitTransaction", "POST", "/v1/transactions/commit", `{"table-changes":[` + tableChange("t", appendSnapshot(1)) + `]}`, 204},
		{"renameTable", "POST", "/v1/tables/rename", renaming("t", "t2"), 204},
		{"unregisterTable", "POST", tablePath("t2") + "/unregister", "", 200},
		{"dropTable", "DELETE", tablePath("n"), "", 204},
		{"createView", "POST", viewsPath, newView("v1"), 200},
		{"replaceView", "POST", viewPath("v"), setProperty("a", "b"), 200},
		{"registerView", "POST", "/v1/namespaces/ns/register-view", registration("rv", droppedView), 200},
		{"renameView", "POST", "/v1/views/rename", renaming("v", "v2"), 204},
		{"dropView", "DELETE", viewPath("v2"), "", 204},
		{"dropNamespace", "DELETE", namespacePath("more"), "", 204},
	}
}

// Each mutation runs once. Retries get the first response, also after later changes.
func TestReplays(t *testing.T) {
	onAllDatabases(t, modes[1:], func(t *testing.T, s server) {
		s.must(200, s.createTable("t"))
		s.must(200, s.createView("v"))
		all := s.mutations()
		for _, op := range generated.Operations {
			if op.Idempotent != slices.ContainsFunc(all, func(c call) bool { return c.operation == op.ID && c.method == op.Method }) {
				t.Errorf("%s: accepts a key = %v, but called by this test = %v", op.ID, op.Idempotent, !op.Idempotent)
			}
		}
		for _, c := range all {
			key := newKey()
			first := s.must(c.status, s.do(c.method, c.path, c.body, key...))
			if first.replayed() {
				t.Errorf("%s: the first response is a replay", c.operation)
			}
			for range 2 {
				again := s.do(c.method, c.path, c.body, key...)
				if again.status != first.status || again.text != first.text || !again.replayed() || again.header.Get("ETag") != first.header.Get("ETag") {
					t.Errorf("%s: first response %d %v %s\nretry %d %v %s\nwant a replay of the first", c.operation,
						first.status, first.header, first.text, again.status, again.header, again.text)
				}
			}
		}
	})
}

// Reads ignore keys. They neither use nor create records.
func TestReadsIgnoreKeys(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		used := newKey()
		s.must(200, s.createTable("t", used...))
		s.must(200, s.createView("v"))
		plan, _ := s.must(200, s.post(tablePath("t")+"/plan", "{}")).body["plan-id"].(string)
		records := func() int {
			if s.mode != runtime.ModeTransactional {
				return 0
			}
			return s.query(`SELECT count(*) FROM iceberg_idempotency_key_meta`)
		}
		before := records()
		reads := []call{
			{"getConfig", "GET", "/v1/config", "", 200},
			{"listNamespaces", "GET", "/v1/namespaces", "", 200},
			{"loadNamespaceMetadata", "GET", namespacePath("ns"), "", 200},
			{"namespaceExists", "HEAD", namespacePath("ns"), "", 204},
			{"listTables", "GET", tablesPath, "", 200},
			{"loadTable", "GET", tablePath("t"), "", 200},
			{"tableExists", "HEAD", tablePath("t"), "", 204},
			{"loadCredentials", "GET", tablePath("t") + "/credentials", "", 200},
			{"fetchPlanningResult", "GET", tablePath("t") + "/plan/" + plan, "", 200},
			{"listViews", "GET", viewsPath, "", 200},
			{"loadView", "GET", viewPath("v"), "", 200},
			{"viewExists", "HEAD", viewPath("v"), "", 204},
			{"listFunctions", "GET", namespacePath("ns") + "/functions", "", 501},
			{"loadFunction", "GET", namespacePath("ns") + "/functions/f", "", 501},
		}
		for _, op := range generated.Operations {
			isRead := op.Method == http.MethodGet || op.Method == http.MethodHead
			if isRead && !slices.ContainsFunc(reads, func(c call) bool { return c.operation == op.ID }) {
				t.Errorf("the test does not call %s", op.ID)
			}
		}
		for _, c := range reads {
			plain := s.must(c.status, s.do(c.method, c.path, ""))
			for _, key := range [][]string{used, newKey(), {"Idempotency-Key", "no key"}, {"Idempotency-Key", ""}} {
				r := s.do(c.method, c.path, "", key...)
				if r.status != plain.status || r.text != plain.text || r.replayed() {
					t.Errorf("%s with key %q returned %d %s, want %d %s as without a key",
						c.operation, key[1], r.status, r.text, plain.status, plain.text)
				}
			}
		}
		if after := records(); after != before {
			t.Errorf("%d records after the reads, want %d", after, before)
		}
	})
}

// Concurrent duplicates run once, and all of them get the same response.
func TestConcurrentDuplicates(t *testing.T) {
	onAllDatabases(t, modes[1:], func(t *testing.T, s server) {
		for _, send := range []func(key []string) response{
			func(key []string) response { return s.createTable("t", key...) },
			func(key []string) response { return s.createView("v", key...) },
			func(key []string) response { return s.do("POST", tablePath("t"), appendSnapshot(1), key...) },
			func(key []string) response { return s.do("DELETE", tablePath("t"), "", key...) },
		} {
			key := newKey()
			responses := concurrently(8, func(int) response { return send(key) })
			first, executed := responses[0], 0
			for _, r := range responses {
				if r.status != first.status || r.text != first.text || r.status > 204 {
					t.Errorf("duplicates returned %d %s and %d %s, want the same successful response", first.status, first.text, r.status, r.text)
				}
				if !r.replayed() {
					executed++
				}
			}
			if executed != 1 {
				t.Errorf("the request was executed %d times, want 1", executed)
			}
		}
		if files := s.metadataFiles(); len(files) != 3 {
			t.Errorf("got %d metadata files %q, want 3", len(files), files)
		}
	})
}

// fakeCredentials issues a different secret each time.
type fakeCredentials struct{ count atomic.Int64 }

func (v *fakeCredentials) Vend(_ context.Context, storage catalog.Storage) ([]generated.StorageCredential, error) {
	return []generated.StorageCredential{{
		Prefix: storage.Location, Config: map[string]string{"s3.secret-access-key": fmt.Sprintf("s3cr3t-%d", v.count.Add(1))},
	}}, nil
}

// secret returns the secret access key in a response, or "".
func (r response) secret() string {
	list, _ := r.body["storage-credentials"].([]any)
	if len(list) == 0 {
		return ""
	}
	return list[0].(map[string]any)["config"].(map[string]any)["s3.secret-access-key"].(string)
}

var wantCredentials = []string{"X-Iceberg-Access-Delegation", "remote-signing,vended-credentials"}

// Clients that ask for credentials get them, and each replay has new credentials. Records do
// not contain them.
func TestCredentials(t *testing.T) {
	onSQLite(t, catalog.Config{Credentials: &fakeCredentials{}}, func(t *testing.T, s server) {
		for _, body := range []string{newTable("t"), newTable("n", `"stage-create":true`)} {
			key := append(newKey(), wantCredentials...)
			first := s.must(200, s.do("POST", tablesPath, body, key...))
			again := s.must(200, s.do("POST", tablesPath, body, key...))
			if one, two := first.secret(), again.secret(); one == "" || two == "" || one == two {
				t.Errorf("got credentials %q and then %q, want fresh ones for the replay", one, two)
			}
			if !again.replayed() || toJSON(again.body["metadata"]) != toJSON(first.body["metadata"]) {
				t.Errorf("retry returned %s, want a replay with the same metadata", again.text)
			}
		}
		for _, c := range []struct {
			path    string
			headers []string
			want    bool
		}{{tablePath("t"), wantCredentials, true}, {tablePath("t"), nil, false}, {tablePath("t") + "/credentials", nil, true}} {
			if r := s.must(200, s.do("GET", c.path, "", c.headers...)); (r.secret() != "") != c.want {
				t.Errorf("GET %s with headers %v returned %s, want credentials = %v", c.path, c.headers, r.text, c.want)
			}
		}
		if s.mode == runtime.ModeTransactional {
			if n := s.query(`SELECT count(*) FROM iceberg_idempotency_key_meta WHERE instr(response_summary, 's3cr3t') > 0`); n != 0 {
				t.Errorf("%d records contain a secret", n)
			}
		}
	})
}

func TestWithoutCredentials(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	s.must(200, s.createTable("t"))
	if r := s.must(200, s.get(tablePath("t")+"/credentials")); r.text != `{"storage-credentials":[]}` {
		t.Errorf("GET credentials returned %s, want an empty list", r.text)
	}
}

// A replay issues credentials only to the original principal, and only while it still has
// permission.
func TestCredentialsOfAnotherPrincipal(t *testing.T) {
	t.Parallel()
	for _, mode := range modes[1:] {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			allowed := map[string]bool{"alice": true, "bob": true}
			config := newConfig(t, catalog.Config{Credentials: &fakeCredentials{}}, "sqlite")
			handler, _ := newHandler(t, config, mode, newRecords(t, config.DB, mode), &authorizer{
				allow: func(principal string, _ catalog.Access) (bool, error) { return allowed[principal], nil },
			})
			if r := send(handler, "alice", "POST", "/v1/namespaces", `{"namespace":["ns"]}`); r.status != 200 {
				t.Fatalf("create namespace returned %s, want 200", r.text)
			}
			headers := append(newKey(), wantCredentials...)
			for _, c := range []struct {
				principal string
				status    int
				secret    string
			}{
				{"alice", 200, "s3cr3t-1"}, {"bob", 422, ""}, {"carol", 403, ""}, {"alice", 200, "s3cr3t-2"}, {"alice", 403, ""},
			} {
				allowed["alice"] = c.status == 200 || c.principal != "alice"
				r := send(handler, c.principal, "POST", tablesPath, newTable("t"), headers...)
				if r.status != c.status || r.secret() != c.secret || c.secret == "" && strings.Contains(r.text, "s3cr3t") {
					t.Errorf("%s: %d %s; want %d %s", c.principal, r.status, r.text, c.status, c.secret)
				}
			}
		})
	}
}

// If a later commit has deleted the metadata file of the first response, the replay for a large table returns the
// current metadata.
func TestReplayOfExpiredMetadata(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		create, commit := newKey(), newKey()
		body := newLargeTable("t", `"properties":{"write.metadata.delete-after-commit.enabled":"true","write.metadata.previous-versions-max":"2"}`)
		retries := []func() response{
			func() response { return s.do("POST", tablesPath, body, create...) },
			func() response { return s.do("POST", tablePath("t"), setProperty("a", "b"), commit...) },
		}
		s.must(200, retries[0]())
		old := s.must(200, retries[1]()).metadataLocation()
		for _, value := range []string{"1", "2", "3"} {
			s.must(200, s.post(tablePath("t"), setProperty("later", value)))
		}
		testkit.Wait(t, "the deletion of the old files", func() bool { return len(s.metadataFiles()) == 3 })
		if _, err := os.Stat(diskPath(old)); !os.IsNotExist(err) {
			t.Fatal(err)
		}
		now := s.must(200, s.get(tablePath("t")))
		for _, retry := range retries {
			r := s.must(200, retry())
			if !r.replayed() || r.metadataLocation() != now.metadataLocation() || r.header.Get("ETag") != now.header.Get("ETag") ||
				toJSON(r.metadata()) != toJSON(now.metadata()) {
				t.Errorf("retry returned %v %s, want a replay with the current metadata and ETag", r.header, r.text)
			}
		}
	})
}

// removeFiles deletes files from the disk.
func removeFiles(t *testing.T, files []string) {
	t.Helper()
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

// A replay also returns the current metadata for large views, registrations and plans.
func TestReplaysWithoutOldMetadata(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		s.must(200, s.post(tablesPath, newLargeTable("t")))
		dropped := s.must(200, s.post(tablesPath, newLargeTable("r"))).metadataLocation()
		s.must(204, s.do("DELETE", tablePath("r"), ""))
		calls := map[string]func(key []string) response{
			"view": func(key []string) response {
				return s.do("POST", viewsPath, withComment(newView("v"), largeMetadata), key...)
			},
			"register": func(key []string) response {
				return s.do("POST", "/v1/namespaces/ns/register", registration("r", dropped), key...)
			},
			"plan": func(key []string) response { return s.do("POST", tablePath("t")+"/plan", `{}`, key...) },
		}
		keys := map[string][]string{}
		for name, send := range calls {
			keys[name] = newKey()
			s.must(200, send(keys[name]))
		}
		old := s.metadataFiles()
		for _, path := range []string{tablePath("t"), tablePath("r"), viewPath("v")} {
			s.must(200, s.post(path, setProperty("later", "1")))
		}
		removeFiles(t, old)
		for name, send := range calls {
			r := s.must(200, send(keys[name]))
			if !r.replayed() || name != "plan" && !strings.Contains(r.text, `"later":"1"`) {
				t.Errorf("%s: retry returned %v %s, want a replay with the current metadata", name, r.header, r.text)
			}
		}
	})
}

// If no metadata of a large table is left, the response to a retry says that the change was applied. It
// does not contain a different table with this name, nor the same table under a new name.
func TestReplayWithoutTable(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		create, commit := newKey(), newKey()
		check := func(when string) {
			t.Helper()
			for errorType, r := range map[string]response{
				"InternalServerException":     s.do("POST", tablesPath, newLargeTable("t"), create...),
				"CommitStateUnknownException": s.do("POST", tablePath("t"), setProperty("a", "b"), commit...),
			} {
				if r.status != 500 || !strings.HasPrefix(r.message(), errorType+": This request was already executed and will not be executed again") {
					t.Errorf("%s: retry returned %d %s, want 500 %s saying that the request already ran", when, r.status, r.text, errorType)
				}
			}
		}
		s.must(200, s.do("POST", tablesPath, newLargeTable("t"), create...))
		s.must(200, s.do("POST", tablePath("t"), setProperty("a", "b"), commit...))
		old := s.metadataFiles()
		s.must(200, s.post(tablePath("t"), setProperty("later", "1")))
		removeFiles(t, old)
		s.must(204, s.post("/v1/tables/rename", renaming("t", "t2")))
		check("renamed")
		s.must(204, s.do("DELETE", tablePath("t2")+"?purgeRequested=true", ""))
		testkit.Wait(t, "the deletion of the files", func() bool { return len(s.metadataFiles()) == 0 })
		check("purged")
		s.must(200, s.createTable("t"))
		check("created again")
	})
}

const (
	manySnapshots = 5000
	manyCommits   = 100
)

// recordSizes holds queries for the total size of all records and their indexes. In SQLite that is
// the whole file. In PostgreSQL it excludes dead rows, which VACUUM removes.
var recordSizes = map[string]string{
	"sqlite":   "SELECT page_count * page_size FROM pragma_page_count(), pragma_page_size()",
	"postgres": "SELECT coalesce(sum(pg_column_size(r)), 0) + pg_indexes_size('iceberg_idempotency_key_meta') FROM iceberg_idempotency_key_meta AS r",
}

// The response to a commit to a large table has megabytes, but its record has less
// than a KiB. With snapshots=refs, the response lacks snapshots but has the whole snapshot log.
func TestRecordsStaySmall(t *testing.T) {
	testkit.SkipWithRaceDetector(t, "one large commit after another would take minutes")
	t.Parallel()
	for name, size := range recordSizes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t, newConfig(t, catalog.Config{}, name), runtime.ModeTransactional).withNamespace()
			transport := &http.Transport{} // checking megabytes against the spec takes too long
			t.Cleanup(transport.CloseIdleConnections)
			s.client = &http.Client{Transport: transport}
			file := t.TempDir() + "/00000-a.metadata.json"
			if err := os.WriteFile(file, metadatatest.WithSnapshots(strings.TrimSuffix(file, "/00000-a.metadata.json"), 2, manySnapshots), 0o600); err != nil {
				t.Fatal(err)
			}
			s.must(200, s.post("/v1/namespaces/ns/register", registration("t", file)))
			before := s.query(size)
			var body string
			var key []string
			var first response
			for i := 1; i <= manyCommits; i++ {
				number := manySnapshots + i
				body = appendAfter(int(metadatatest.SnapshotID(number-1)), int(metadatatest.SnapshotID(number)), number)
				key = newKey()
				first = s.must(200, s.doWithoutDecoding("POST", tablePath("t"), body, key...))
			}
			perRecord := (s.query(size) - before) / manyCommits
			t.Logf("%d bytes in a response, %d bytes in its record", len(first.text), perRecord)
			if perRecord >= 1024 {
				t.Errorf("a record takes %d bytes, want less than 1024", perRecord)
			}
			if again := s.do("POST", tablePath("t"), body, key...); !again.replayed() || again.text != first.text {
				t.Errorf("the replay differs from the first response: %d and %d bytes", len(again.text), len(first.text))
			}
			refs := s.must(200, s.get(tablePath("t")+"?snapshots=refs")).metadata()
			snapshots, _ := refs["snapshots"].([]any)
			log, _ := refs["snapshot-log"].([]any)
			if len(snapshots) != 1 || len(log) != manySnapshots+manyCommits {
				t.Errorf("snapshots=refs returned %d snapshots and %d log entries, want 1 and %d",
					len(snapshots), len(log), manySnapshots+manyCommits)
			}
		})
	}
}

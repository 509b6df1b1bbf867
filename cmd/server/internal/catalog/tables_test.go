package catalog_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/limits"
	"github.com/onceberg/onceberg/runtime"
)

func TestTableLifecycle(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		created := s.must(200, s.createTable("t", newKey()...))
		if created.metadataLocation() == "" || created.header.Get("ETag") == "" {
			t.Errorf("create returned %v %s, want a metadata location and an ETag", created.header, created.text)
		}
		loaded := s.must(200, s.get(tablePath("t")))
		if loaded.text != created.text || loaded.header.Get("ETag") != created.header.Get("ETag") {
			t.Errorf("load returned %s, want the body and ETag of the create: %s", loaded.text, created.text)
		}
		updated := s.must(200, s.do("POST", tablePath("t"), setProperty("a", "b"), newKey()...))
		location := updated.metadataLocation()
		if location == created.metadataLocation() || updated.properties()["a"] != "b" || updated.metadata()["table-uuid"] != created.metadata()["table-uuid"] {
			t.Errorf("update returned %s, want a new metadata location, property a=b and the same UUID", updated.text)
		}
		if unchanged := s.must(200, s.do("POST", tablePath("t"), update(), newKey()...)); unchanged.metadataLocation() != location {
			t.Errorf("a commit without changes wrote %s", unchanged.metadataLocation())
		}
		s.must(204, s.do("POST", "/v1/tables/rename", renaming("t", "u"), newKey()...))
		s.must(404, s.get(tablePath("t")))
		renamed := s.must(200, s.get(tablePath("u")))
		unregistered := s.must(200, s.do("POST", tablePath("u")+"/unregister", "", newKey()...))
		registered := s.must(200, s.do("POST", "/v1/namespaces/ns/register", registration("t", location), newKey()...))
		for _, r := range []response{renamed, unregistered, registered} {
			if r.metadataLocation() != location {
				t.Errorf("got %s, want metadata location %s", r.text, location)
			}
		}
		if registered.header.Get("ETag") != renamed.header.Get("ETag") {
			t.Errorf("register returned headers %v, want the renamed table's ETag", registered.header)
		}
		s.must(204, s.do("DELETE", tablePath("t"), "", newKey()...))
		s.must(404, s.do("DELETE", tablePath("t"), "", newKey()...))
		if len(s.metadataFiles()) != 2 {
			t.Errorf("a drop without purge must keep the files: %q", s.metadataFiles())
		}
		s.must(204, s.do("DELETE", namespacePath("ns"), "", newKey()...))
	})
}

// concurrently calls send n times at once and returns the responses.
func concurrently(n int, send func(i int) response) []response {
	responses := make([]response, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { responses[i] = send(i) })
	}
	wg.Wait()
	return responses
}

// If twenty commits start from the same version at the same time, a single commit is
// applied. The rest get a conflict and leave no files behind.
func TestConflictingCommits(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		s.must(200, s.createTable("t"))
		applied := 0
		for _, r := range concurrently(20, func(i int) response { return s.do("POST", tablePath("t"), appendSnapshot(2*i+1), newKey()...) }) {
			switch {
			case r.status == 200:
				applied++
			case r.status != 409 || !strings.HasPrefix(r.message(), "CommitFailedException: Requirement failed: branch main was created concurrently"):
				t.Errorf("conflicting commit returned %d %s, want 409 CommitFailedException", r.status, r.text)
			}
		}
		if files := s.metadataFiles(); applied != 1 || len(files) != 2 {
			t.Errorf("%d commits were applied, leaving files %q; want 1 commit and 2 files", applied, files)
		}
	})
}

// If clients load the table again after a conflict, each of their commits is applied once.
func TestCommitsAfterConflicts(t *testing.T) {
	t.Parallel()
	s := startServer(t, newConfig(t, catalog.Config{}, "postgres"), runtime.ModeTransactional).withNamespace()
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), appendSnapshot(1)))
	const clients = 30
	for _, r := range concurrently(clients, func(i int) response {
		for {
			metadata := s.get(tablePath("t") + "?snapshots=refs").metadata()
			parent, _ := metadata["current-snapshot-id"].(float64)
			sequence, _ := metadata["last-sequence-number"].(float64)
			r := s.do("POST", tablePath("t"), appendAfter(int(parent), i+2, int(sequence)+1), newKey()...)
			if r.status != 409 {
				return r
			}
		}
	}) {
		s.must(200, r)
	}
	metadata := s.get(tablePath("t")).metadata()
	snapshots, _ := metadata["snapshots"].([]any)
	log, _ := metadata["snapshot-log"].([]any)
	if len(snapshots) != clients+1 || len(log) != clients+1 || metadata["last-sequence-number"] != float64(clients+1) {
		t.Errorf("got %d snapshots, %d log entries and last sequence number %v, want %d for each",
			len(snapshots), len(log), metadata["last-sequence-number"], clients+1)
	}
}

// Concurrent commits without conflicting requirements are all applied.
func TestCompatibleCommits(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		want := s.must(200, s.createTable("t")).properties()
		const callers = 8
		for i := range callers {
			want[fmt.Sprint("key", i)] = "x"
		}
		for _, r := range concurrently(callers, func(i int) response {
			return s.do("POST", tablePath("t"), setProperty(fmt.Sprint("key", i), "x"), newKey()...)
		}) {
			s.must(200, r)
		}
		if diff := cmp.Diff(want, s.get(tablePath("t")).properties()); diff != "" {
			t.Errorf("properties differ (-want +got):\n%s", diff)
		}
	})
}

// If several requests create a table or view with the same name, a single request succeeds. A namespace is not
// dropped while a table is created in it.
func TestConcurrentCreates(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		count := map[int]int{}
		for _, r := range concurrently(10, func(i int) response {
			if i%2 == 0 {
				return s.createTable("x", newKey()...)
			}
			return s.createView("x", newKey()...)
		}) {
			count[r.status]++
		}
		if count[200] != 1 || count[409] != 9 || len(s.metadataFiles()) != 1 {
			t.Errorf("got statuses %v and files %q, want one 200, nine 409s and one file", count, s.metadataFiles())
		}
		for i := range 5 {
			namespace := namespacePath(fmt.Sprint("n", i))
			s.must(200, s.create(fmt.Sprint("n", i)))
			responses := concurrently(2, func(i int) response {
				if i == 0 {
					return s.do("POST", namespace+"/tables", newTable("t"), newKey()...)
				}
				return s.do("DELETE", namespace, "", newKey()...)
			})
			created, dropped, exists := responses[0].status, responses[1].status, s.get(namespace+"/tables/t").status == 200
			if !(created == 200 && dropped == 409 && exists) && !(created == 404 && dropped == 204 && !exists) {
				t.Errorf("create returned %d %s, drop returned %d %s, table exists = %v; want exactly one of them to succeed",
					created, responses[0].text, dropped, responses[1].text, exists)
			}
		}
	})
}

// A transaction changes either all of its tables or none. It can also create a table.
func TestTransaction(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		before := s.must(200, s.createTable("t1"))
		s.must(200, s.createTable("t2"))
		stale := `{"requirements":[{"type":"assert-current-schema-id","current-schema-id":7}],"updates":[]}`
		key := newKey()
		for range 2 {
			r := s.must(409, s.commitTransaction([]string{tableChange("t1", setProperty("a", "b")), tableChange("t2", stale)}, key...))
			if r.message() != "CommitFailedException: Requirement failed: current schema changed: expected id 7 != 0" {
				t.Errorf("transaction returned %s, want a failed schema requirement", r.text)
			}
		}
		if now := s.get(tablePath("t1")); now.text != before.text || len(s.metadataFiles()) != 2 {
			t.Errorf("half of the transaction was applied: %s, files %q", now.text, s.metadataFiles())
		}
		stage := func() string {
			return creationOf(s.must(200, s.post(tablesPath, newTable("n", `"stage-create":true`))))
		}
		creation, late := stage(), stage()
		s.must(204, s.commitTransaction([]string{tableChange("n", creation), tableChange("t1", setProperty("a", "b"))}, newKey()...))
		s.must(200, s.get(tablePath("n")))
		r := s.must(409, s.commitTransaction([]string{tableChange("t1", setProperty("a", "c")), tableChange("n", late)}, newKey()...))
		if !strings.HasPrefix(r.message(), "CommitFailedException: Requirement failed: table already exists") {
			t.Errorf(`transaction returned %s, want "table already exists"`, r.text)
		}
		if now := s.get(tablePath("t1")); now.properties()["a"] != "b" {
			t.Errorf("load t1 returned %s, want property a=b", now.text)
		}
		unknown := `{"requirements":[{"type":"unknown"}],"updates":[]}`
		for _, c := range []struct {
			status  int
			changes []string
		}{
			{400, nil},
			{400, []string{setProperty("a", "b")}},
			{400, []string{tableChange("t1", setProperty("a", "b")), tableChange("t2", unknown)}},
			{404, []string{tableChange("none", setProperty("a", "b"))}},
		} {
			s.must(c.status, s.commitTransaction(c.changes, newKey()...))
		}
	})
}

// Transactions with the same tables in a different order do not deadlock.
func TestConcurrentTransactions(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		names := []string{"a", "b", "c"}
		for _, name := range names {
			s.must(200, s.createTable(name))
		}
		for _, r := range concurrently(6, func(i int) response {
			var changes []string
			for j := range names {
				name := names[(i+j)%3]
				if i%2 == 0 {
					name = names[(i-j+6)%3]
				}
				changes = append(changes, tableChange(name, setProperty(fmt.Sprint("k", i), "v")))
			}
			return s.commitTransaction(changes, newKey()...)
		}) {
			s.must(204, r)
		}
		for _, name := range names {
			properties := s.get(tablePath(name)).properties()
			for i := range 6 {
				if key := fmt.Sprint("k", i); properties[key] != "v" {
					t.Errorf("%s lacks the property %s: %v", name, key, properties)
				}
			}
		}
	})
}

// creationOf returns the commit that creates a staged table.
func creationOf(staged response) string {
	m := staged.metadata()
	return toJSON(map[string]any{
		"requirements": []any{map[string]any{"type": "assert-create"}},
		"updates": []any{
			map[string]any{"action": "assign-uuid", "uuid": m["table-uuid"]},
			map[string]any{"action": "upgrade-format-version", "format-version": 2},
			map[string]any{"action": "add-schema", "schema": m["schemas"].([]any)[0], "last-column-id": 1},
			map[string]any{"action": "set-current-schema", "schema-id": -1},
			map[string]any{"action": "add-spec", "spec": m["partition-specs"].([]any)[0]},
			map[string]any{"action": "set-default-spec", "spec-id": -1},
			map[string]any{"action": "add-sort-order", "sort-order": m["sort-orders"].([]any)[0]},
			map[string]any{"action": "set-default-sort-order", "sort-order-id": -1},
			map[string]any{"action": "set-location", "location": m["location"]},
		},
	})
}

// A staged table has no file and does not exist until it is committed.
func TestStagedCreate(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		key, body := newKey(), newTable("n", `"stage-create":true`)
		staged := s.must(200, s.do("POST", tablesPath, body, key...))
		if staged.metadataLocation() != "" || staged.header.Get("ETag") != "" || len(s.metadataFiles()) != 0 {
			t.Errorf("staged create returned %v %s, want no metadata location, ETag or file", staged.header, staged.text)
		}
		s.must(404, s.get(tablePath("n")))
		// Before the commit, clients write manifests and report metrics.
		dir, _ := staged.metadata()["location"].(string)
		if info, err := os.Stat(diskPath(dir) + "/metadata"); err != nil || !info.IsDir() {
			t.Errorf("the directory for manifests is missing: %v", err)
		}
		s.must(204, s.post(tablePath("n")+"/metrics", scanReport))
		if s.mode != "" {
			if again := s.must(200, s.do("POST", tablesPath, body, key...)); again.text != staged.text {
				t.Errorf("retry returned %s, want the first response %s", again.text, staged.text)
			}
		}
		other := s.must(200, s.do("POST", tablesPath, body, newKey()...))
		created := s.must(200, s.do("POST", tablePath("n"), creationOf(staged), newKey()...))
		if created.metadataLocation() == "" || created.metadata()["table-uuid"] != staged.metadata()["table-uuid"] {
			t.Errorf("commit of the staged table returned %s, want a metadata location and the staged UUID", created.text)
		}
		s.must(409, s.post(tablesPath, body))
		if again := s.must(200, s.do("POST", tablePath("n"), creationOf(staged), newKey()...)); again.metadataLocation() != created.metadataLocation() {
			t.Errorf("a repeated commit created the table again: %s", again.text)
		}
		r := s.must(409, s.do("POST", tablePath("n"), creationOf(other), newKey()...))
		if !strings.HasPrefix(r.message(), "CommitFailedException: Requirement failed: table already exists") {
			t.Errorf(`commit returned %s, want "table already exists"`, r.text)
		}
	})
}

// scanReport is the body of reportMetrics.
const scanReport = `{"report-type":"scan-report","table-name":"t","snapshot-id":1,"filter":true,"schema-id":0,` +
	`"projected-field-ids":[],"projected-field-names":[],"metrics":{}}`

// A client gets 304 only for the same version in the same mode, and only if the file exists.
func TestConditionalLoad(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), appendSnapshot(1)))
	all := s.must(200, s.get(tablePath("t")+"?snapshots=all"))
	refs := s.must(200, s.get(tablePath("t")+"?snapshots=refs"))
	tag := all.header.Get("ETag")
	if tag == "" || tag == refs.header.Get("ETag") || all.metadataLocation() != refs.metadataLocation() {
		t.Fatalf("headers are %v for all snapshots and %v for refs, want different ETags for the same metadata location", all.header, refs.header)
	}
	for given, status := range map[string]int{
		tag: 304, "W/" + tag: 304, `"x", ` + tag: 304, "*": 304, `"x"`: 200, refs.header.Get("ETag"): 200,
	} {
		if r := s.do("GET", tablePath("t"), "", "If-None-Match", given); r.status != status || status == 304 && r.text != "" {
			t.Errorf("load with If-None-Match %s returned %d, want %d (with no body if 304)", given, r.status, status)
		}
	}
	s.must(400, s.get(tablePath("t")+"?snapshots=some"))
	s.must(200, s.post(tablePath("t"), setProperty("a", "b")))
	changed := s.must(200, s.do("GET", tablePath("t"), "", "If-None-Match", tag))
	if err := os.Remove(diskPath(changed.metadataLocation())); err != nil {
		t.Fatal(err)
	}
	for _, headers := range [][]string{nil, {"If-None-Match", changed.header.Get("ETag")}} {
		// Only newer Java clients can distinguish a 404 from a missing table.
		for _, client := range []string{"", "PyIceberg 0.12.0", "Apache Iceberg 1.9.2 (commit 1)"} {
			s.must(503, s.do("GET", tablePath("t"), "", append(headers, "X-Client-Version", client)...))
		}
		r := s.must(404, s.do("GET", tablePath("t"), "", append(headers, "X-Client-Version", "Apache Iceberg 1.11.0 (commit 1)")...))
		if r.message() != "NotFoundException: Failed to open input stream for file: "+changed.metadataLocation() {
			t.Errorf("got %s, want NotFoundException for the missing metadata file", r.text)
		}
	}
}

// While a table changes, each load returns a complete version that is not older than the last
// commit before the request.
func TestLoadDuringCommits(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), setProperty("n", "0")))
	commits, stop := make(chan int, 100), make(chan struct{})
	var loading sync.WaitGroup
	for range 4 {
		loading.Go(func() {
			atLeast := 0
			for {
				r := s.get(tablePath("t"))
				if n, err := strconv.Atoi(fmt.Sprint(r.properties()["n"])); err != nil || n < atLeast {
					t.Errorf("load returned stale metadata %d %s after %d commits", r.status, r.text, atLeast)
				}
				select {
				case <-stop:
					return
				case atLeast = <-commits:
				default:
				}
			}
		})
	}
	for n := 1; n <= 20; n++ {
		s.must(200, s.post(tablePath("t"), setProperty("n", strconv.Itoa(n))))
		for range 4 {
			commits <- n
		}
	}
	close(stop)
	loading.Wait()
}

func TestCommitLimits(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{Limits: limits.Limits{Updates: 2, Depth: 2}}).withNamespace()
	s.must(200, s.createTable("t"))
	s.must(200, s.createView("v"))
	set := setProperties(map[string]string{"a": "b"})
	schema := func(innermost string) string {
		return `"schema":{"type":"struct","fields":[{"id":1,"name":"a","required":false,"type":{"type":"list","element-id":2,"element-required":false,` +
			`"element":{"type":"struct","fields":[{"id":3,"name":"b","required":false,"type":` + innermost + `}]}}}]}`
	}
	allowed, tooDeep := schema(`"int"`), schema(`{"type":"struct","fields":[]}`)
	addSchema := func(schema string) string { return update(`{"action":"add-schema",` + schema + `}`) }
	transaction := func(changes ...string) string { return `{"table-changes":[` + strings.Join(changes, ",") + `]}` }
	for _, c := range []struct{ path, accepted, refused, message string }{
		{tablePath("t"), update(set, set), update(set, set, set), "more than 2 elements in a list"},
		{viewPath("v"), update(set, set), update(set, set, set), "more than 2 elements in a list"},
		{
			"/v1/transactions/commit", transaction(tableChange("t", update(set)), tableChange("t", update(set))),
			transaction(tableChange("t", update(set)), tableChange("t", update(set, set))), "has 3 updates; at most 2 are allowed",
		},
		{tablesPath, newTable("a", allowed), newTable("b", tooDeep), "nested 3 levels deep; at most 2"},
		{viewsPath, newView("c", allowed), newView("d", tooDeep), "nested 3 levels deep"},
		{tablePath("t"), addSchema(allowed), addSchema(tooDeep), "nested 3 levels deep"},
	} {
		if refused := s.must(400, s.post(c.path, c.refused)); !strings.Contains(refused.message(), c.message) {
			t.Errorf("%s: got %s; want %s", c.path, refused.message(), c.message)
		}
		if accepted := s.post(c.path, c.accepted); accepted.status >= 300 {
			t.Errorf("POST %s within the limit returned %d %s, want success", c.path, accepted.status, accepted.text)
		}
	}
	s = start(t, catalog.Config{}).withNamespace()
	s.must(200, s.createTable("t"))
	many := strings.Split(strings.Repeat(tableChange("t", update())+"\n", 1001), "\n")[:1001]
	if r := s.must(400, s.commitTransaction(many)); !strings.Contains(r.message(), "has 1001 elements") {
		t.Errorf(`oversized transaction returned %s, want "has 1001 elements"`, r.text)
	}
}

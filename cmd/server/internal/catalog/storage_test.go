package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

// testBucket is an in-memory object store. Its locations start with test:// and the bucket name.
type testBucket struct {
	*iceio.MemFS
	failure  atomic.Pointer[error] // returned by all calls
	pause    atomic.Pointer[pause]
	onCall   atomic.Pointer[func(name string)]       // runs before each read and write
	onOpen   atomic.Pointer[func(name string) error] // runs before each read, and can make it fail
	onList   atomic.Pointer[func(root string) error] // runs before each listing, and can make it fail
	onRemove atomic.Pointer[func(name string) error] // runs before each deletion, and can make it fail
}

// pause blocks Open, which sends on reached and then waits for resume.
type pause struct{ reached, resume chan struct{} }

func (b *testBucket) fail(err error) { b.failure.Store(&err) }

func (b *testBucket) notify(name string) {
	if f := b.onCall.Load(); f != nil {
		(*f)(name)
	}
}

func (b *testBucket) Open(name string) (iceio.File, error) {
	b.notify(name)
	if err := b.failure.Load(); err != nil && *err != nil {
		return nil, *err
	}
	if f := b.onOpen.Load(); f != nil {
		if err := (*f)(name); err != nil {
			return nil, err
		}
	}
	if p := b.pause.Load(); p != nil {
		p.reached <- struct{}{}
		<-p.resume
	}
	return b.MemFS.Open(name)
}

func (b *testBucket) WriteFile(name string, content []byte) error {
	b.notify(name)
	if err := b.failure.Load(); err != nil && *err != nil {
		return *err
	}
	return b.MemFS.WriteFile(name, content)
}

func (b *testBucket) WalkDir(root string, visit fs.WalkDirFunc) error {
	if f := b.onList.Load(); f != nil {
		if err := (*f)(root); err != nil {
			return err
		}
	}
	return b.MemFS.WalkDir(root, visit)
}

func (b *testBucket) Remove(name string) error {
	if f := b.onRemove.Load(); f != nil {
		if err := (*f)(name); err != nil {
			return err
		}
	}
	return b.MemFS.Remove(name)
}

var buckets sync.Map

// newBucket returns the bucket for a test and its location.
func newBucket(t *testing.T) (*testBucket, string) {
	name := strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name()))
	registerBuckets()
	bucket, _ := buckets.LoadOrStore(name, &testBucket{MemFS: iceio.NewMemFS()})
	t.Cleanup(func() { buckets.Delete(name) }) // with -count, the next run needs an empty bucket
	return bucket.(*testBucket), "test://" + name
}

var registerBuckets = sync.OnceFunc(func() {
	iceio.Register("test", func(_ context.Context, root *url.URL, _ map[string]string) (iceio.IO, error) {
		bucket, ok := buckets.Load(root.Host)
		if !ok {
			return nil, errors.New("unknown bucket")
		}
		return bucket.(*testBucket), nil
	})
})

var errUnreachable = errors.New("dial secret@10.0.0.1: refused")

// accessDenied is an error like that of an AWS client.
type accessDenied struct{}

func (accessDenied) Error() string     { return "AccessDenied: arn:aws:iam::1:user/secret" }
func (accessDenied) ErrorCode() string { return "AccessDenied" }

// storageFailures pairs storage errors with the responses they cause.
var storageFailures = []struct {
	err error
	outcome
}{
	{errUnreachable, outcome{503, "ServiceUnavailableException: Cannot "}},
	// The client has every permission, and retrying does not help.
	{accessDenied{}, serverError("InternalServerException: Cannot ")},
}

// A request that fails because of the storage changes nothing, and later succeeds with the same
// key.
func TestStorageFailures(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		bucket, location := newBucket(t)
		for i, c := range storageFailures {
			name := fmt.Sprint("t", i)
			for _, request := range []struct{ path, body string }{
				{tablesPath, newTable(name, `"location":"`+location+`/`+name+`"`)},
				{tablePath(name), setProperty("a", "b")},
				{tablePath(name), setLocation(location + "/other" + name)},
			} {
				key := newKey()
				bucket.fail(c.err)
				r := s.mustBe(c.outcome, s.do("POST", request.path, request.body, key...))
				if !strings.Contains(r.text, location) || strings.Contains(r.text, "secret") ||
					(r.header.Get("Retry-After") != "") != (c.status == 503) {
					t.Errorf("request %s returned %v %s, want the location, no secret, and Retry-After only on a 503", request.body, r.header, r.text)
				}
				bucket.fail(nil)
				s.must(200, s.do("POST", request.path, request.body, key...))
			}
			bucket.fail(c.err)
			s.must(200, s.get(tablePath(name))) // from the cache
			bucket.fail(nil)
		}
	})
}

// While the storage is unreachable, a replay fails. It does not return a different version.
func TestReplayWithoutStorage(t *testing.T) {
	onSQLite(t, catalog.Config{CacheSize: -1}, func(t *testing.T, s server) {
		bucket, location := newBucket(t)
		key := newKey()
		create := func() response { return s.do("POST", tablesPath, newTable("t", `"location":"`+location+`/t"`), key...) }
		first := s.must(200, create())
		bucket.fail(errUnreachable)
		if r := s.must(503, create()); r.header.Get("Retry-After") == "" {
			t.Errorf("503 has headers %v and body %s, want Retry-After", r.header, r.text)
		}
		bucket.fail(nil)
		if r := s.must(200, create()); r.text != first.text {
			t.Errorf("retry returned %s, want the first response %s", r.text, first.text)
		}
	})
}

// A commit while the storage is not mounted succeeds later with the same key.
func TestCommitWithoutMetadataFile(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		s.must(200, s.createTable("t"))
		s.must(200, s.createView("v"))
		for _, path := range []string{tablePath("t"), viewPath("v")} {
			file := diskPath(s.must(200, s.get(path)).metadataLocation())
			key := newKey()
			if err := os.Rename(file, file+".away"); err != nil {
				t.Fatal(err)
			}
			s.must(503, s.do("POST", path, setProperty("a", "1"), key...))
			if err := os.Rename(file+".away", file); err != nil {
				t.Fatal(err)
			}
			s.must(200, s.do("POST", path, setProperty("a", "1"), key...))
		}
	})
}

// testLog is a log that is safe for concurrent use.
type testLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *testLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *testLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *testLog) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// startConfined starts a catalog that may use its warehouse and the directory more. It may not use
// the directory outside, which contains a file and is the target of a symbolic link in the
// warehouse.
func startConfined(t *testing.T, log *testLog) (s server, more, outside string) {
	t.Helper()
	home, more, outside := t.TempDir(), t.TempDir(), t.TempDir()
	if err := errors.Join(
		os.WriteFile(outside+"/m.metadata.json", []byte("{}"), 0o600), os.Symlink(outside, home+"/link"),
	); err != nil {
		t.Fatal(err)
	}
	config := catalog.Config{Warehouse: "file:" + home, Locations: []string{"file:" + home, more}, Logger: log.logger()}
	s = start(t, config).withNamespace()
	s.must(200, s.createTable("t"))
	return s, more, outside
}

// checkOutside fails the test if the directory outside has changed.
func checkOutside(t *testing.T, outside string) {
	t.Helper()
	if found, err := os.ReadDir(outside); err != nil || len(found) != 1 {
		t.Errorf("the outside directory contains %v, %v, want only its original file", found, err)
	}
}

// checkLocationRejected sends every kind of request that contains a location, and expects a 400
// with the given message.
func (s server) checkLocationRejected(t *testing.T, location, message string) {
	t.Helper()
	field := `"location":` + toJSON(location)
	for name, r := range map[string]response{
		"create":                 s.post(tablesPath, newTable("x", field)),
		"stage":                  s.post(tablesPath, newTable("x", field, `"stage-create":true`)),
		"create with metadata":   s.post(tablesPath, newTable("x", `"properties":{"write.metadata.path":`+toJSON(location)+`}`)),
		"move":                   s.post(tablePath("t"), setLocation(location)),
		"change metadata folder": s.post(tablePath("t"), setProperty("write.metadata.path", location)),
		"create view":            s.post(viewsPath, newView("x", field)),
		"register":               s.post("/v1/namespaces/ns/register", registration("x", location+"/m.metadata.json")),
		"register view":          s.post("/v1/namespaces/ns/register-view", registration("x", location+"/m.metadata.json")),
	} {
		if r.status != 400 || !strings.Contains(r.message(), message) {
			t.Errorf("%s at %s returned %d %s, want 400 with %q", name, location, r.status, r.text, message)
		}
	}
}

// Clients cannot make the server read or write files outside of its locations, also not by a link.
func TestDisallowedLocations(t *testing.T) {
	t.Parallel()
	var log testLog
	s, more, outside := startConfined(t, &log)
	for _, location := range []string{outside, "file://" + outside, more + "beside", "s3://bucket/x", diskPath(s.warehouse) + "/link"} {
		s.checkLocationRejected(t, location, "outside the locations that this catalog may use (the warehouse and catalog.locations)")
	}
	s.must(400, s.post(tablePath("t"), update(`{"action":"set-location","location":`+toJSON(outside)+`}`,
		setProperties(map[string]string{"write.metadata.path": more + "/m"}))))
	s.must(200, s.post(tablesPath, newTable("elsewhere", `"location":"file://`+more+`/elsewhere"`)))
	s.must(200, s.post(viewsPath, newView("x", `"location":"`+more+`/v"`)))
	checkOutside(t, outside)
	if log.String() != "" {
		t.Errorf("unexpected log output: %s", &log)
	}
}

// Locations with the segments . and .. are refused, because a disk follows them and an object store
// does not. Locations that no storage supports are refused too.
func TestInvalidLocations(t *testing.T) {
	t.Parallel()
	var log testLog
	s := start(t, catalog.Config{Logger: log.logger()}).withNamespace()
	s.must(200, s.createTable("t"))
	_, bucket := newBucket(t)
	dir := diskPath(s.warehouse)
	for _, location := range []string{
		dir + "/a/../x", "file:" + dir + "/./x", bucket + "/a/../x", bucket + "/./x", "relative", "mem://x/y",
	} {
		s.checkLocationRejected(t, location, location)
	}
	s.must(400, s.post(tablesPath, newTable("x", `"location":"gopher://x/y"`)))
	s.must(400, s.post(tablePath("t"), setLocation("gopher://x/y")))
	if log.String() != "" {
		t.Errorf("unexpected log output: %s", &log)
	}
	for _, locations := range [][]string{{}, {"relative"}, {"/a/../b"}, {"s3:bucket"}} {
		if _, err := catalog.New(newConfig(t, catalog.Config{Locations: locations}, "sqlite")); err == nil {
			t.Errorf("the configuration %q was accepted", locations)
		}
	}
}

// setStatistics returns an update that sets a snapshot's statistics file. kind is "statistics" or
// "partition-statistics".
func setStatistics(kind, path string) string {
	return fmt.Sprintf(`{"action":"set-%s","%s":{"snapshot-id":7,"statistics-path":%q,`+
		`"file-size-in-bytes":1,"file-footer-size-in-bytes":1,"blob-metadata":[]}}`, kind, kind, path)
}

// purge drops a table and waits until its files are deleted.
func (s server) purge(t *testing.T, table string) {
	t.Helper()
	s.must(204, s.do("DELETE", tablePath(table)+"?purgeRequested=true", "", newKey()...))
	testkit.Wait(t, "the end of the deletions", func() bool { return s.query("SELECT count(*) FROM iceberg_deletions") == 0 })
}

// A purge deletes the files that the table's metadata contains, and keeps other files in the directory.
func TestPurge(t *testing.T) {
	onAllDatabases(t, modes, func(t *testing.T, s server) {
		dir := filepath.Dir(diskPath(s.must(200, s.createTable("t")).metadataLocation()))
		s.must(200, s.post(tablePath("t"), setProperty("a", "b")))
		if err := os.WriteFile(dir+"/other.txt", []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		kept := s.must(200, s.createTable("kept")).metadataLocation()
		s.must(204, s.do("DELETE", tablePath("kept")+"?purgeRequested=false", "", newKey()...))
		s.purge(t, "t")
		if left := s.metadataFiles(); len(left) != 1 || left[0] != diskPath(kept) {
			t.Errorf("remaining metadata files = %q, want only %s", left, kept)
		}
		if _, err := os.Stat(dir + "/other.txt"); err != nil {
			t.Error(err)
		}
	})
}

// Metadata can contain any path. A purge deletes no files outside of the catalog's locations, and
// logs them.
func TestPurgeSkipsDisallowedLocations(t *testing.T) {
	t.Parallel()
	var log testLog
	s, _, outside := startConfined(t, &log)
	file, link := outside+"/m.metadata.json", diskPath(s.warehouse)+"/link/m.metadata.json"
	s.must(200, s.post(tablePath("t"), update(setStatistics("statistics", link),
		setStatistics("partition-statistics", "file://"+file), addSnapshot(1, file))))
	s.purge(t, "t")
	checkOutside(t, outside)
	unquoted := strings.ReplaceAll(log.String(), `"`, "") // slog quotes a path with spaces
	if left := s.metadataFiles(); len(left) != 0 || !strings.Contains(unquoted, "files=3 first="+file) {
		t.Errorf("remaining metadata files = %q, want none and a warning about the 3 kept files; log: %s", left, &log)
	}
}

// The warehouse can be a link, and can be created after the catalog.
func TestWarehouseBehindLink(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	if err := os.Symlink(home, home+"/alias"); err != nil {
		t.Fatal(err)
	}
	warehouse := home + "/alias/w/x"
	s := start(t, catalog.Config{Warehouse: warehouse, Locations: []string{warehouse}}).withNamespace()
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), setProperty("a", "b")))
	s.must(200, s.get(tablePath("t")))
	s.purge(t, "t")
	s.warehouse = home + "/w"
	if left := s.metadataFiles(); len(left) != 0 {
		t.Errorf("remaining metadata files = %q, want none", left)
	}
}

// Commits and purges never delete other tables' files, whatever the table's metadata says.
func TestFilesOfOtherTablesAreKept(t *testing.T) {
	t.Parallel()
	l := newLake(t, start(t, catalog.Config{}).withNamespace())
	victim := l.append(l.table("victim", false, nil), row(1, "a", "2024-01-01"))
	list, manifest := manifestsOf(t, victim)
	outside := t.TempDir()
	apart := l.table("apart", false, map[string]string{"write.metadata.path": outside})
	files := []string{
		victim.MetadataLocation(), list, manifest, l.plan("victim", `{}`).Tasks[0].path(), apart.MetadataLocation(),
	}
	home, warehouse := diskPath(victim.Location()), diskPath(l.warehouse)
	if err := os.Symlink(home, warehouse+"/link"); err != nil {
		t.Fatal(err)
	}
	register := func() {
		l.must(200, l.post("/v1/namespaces/ns/register", registration("thief", victim.MetadataLocation())))
	}
	for _, c := range []struct{ name, location, update string }{
		{"metadata as statistics", warehouse + "/thief", setStatistics("statistics", diskPath(victim.MetadataLocation()))},
		{"a manifest as partition statistics", warehouse + "/thief", setStatistics("partition-statistics", manifest)},
		{"the manifest list", warehouse + "/thief", addSnapshot(1, list)},
		{"the same location", home, addSnapshot(1, list)},
		{"a location around", filepath.Dir(home), addSnapshot(1, list)},
		{"a location inside", home + "/metadata", addSnapshot(1, list)},
		{"a link", warehouse + "/link", setStatistics("statistics", warehouse+"/link/metadata/"+filepath.Base(list))},
		{"the folder of the metadata", outside, setStatistics("statistics", "file://"+diskPath(apart.MetadataLocation()))},
		{"the registered metadata", "", setProperties(map[string]string{"a": "b"})},
	} {
		if c.location == "" {
			register()
		} else {
			l.must(200, l.post(tablesPath, newTable("thief", `"location":`+toJSON(c.location))))
		}
		l.must(200, l.post(tablePath("thief"), update(c.update)))
		l.purge(t, "thief")
		for _, file := range files {
			if _, err := os.Stat(diskPath(file)); err != nil {
				t.Fatalf("%s: the other table's file is gone: %v", c.name, err)
			}
		}
	}
	register()
	l.must(200, l.post(tablePath("thief"), update(setProperties(map[string]string{
		"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": "1",
	}))))
	for _, value := range []string{"1", "2"} {
		l.must(200, l.post(tablePath("thief"), setProperty("a", value)))
	}
	l.purge(t, "thief")
	l.must(200, l.get(tablePath("victim")))
	l.purge(t, "victim")
	if _, err := os.Stat(diskPath(victim.MetadataLocation())); !os.IsNotExist(err) {
		t.Errorf("the purge of the last table with these files did not delete them: %v", err)
	}
}

// A principal can't read a table without permission by naming its files, either in a request or in
// its own table's metadata.
func TestFilesOfOtherTablesAreNotShown(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	warehouse := diskPath(config.Warehouse)
	handler, _ := newHandler(t, config, runtime.ModeTwoPhase, newRecords(t, nil, runtime.ModeTwoPhase), &authorizer{
		allow: func(who string, a catalog.Access) (bool, error) {
			return who == "owner" || a.Namespace[0] == who || who == "reader" && a.Action == catalog.ActionRead, nil
		},
	})
	post := func(principal, path, body string) response {
		t.Helper()
		r := send(handler, principal, "POST", "/v1/namespaces"+path, body)
		if r.status != 200 {
			t.Fatalf("POST %s returned %d %s, want 200", path, r.status, r.text)
		}
		return r
	}
	for _, name := range []string{"owner", "reader", "thief", "new"} {
		post("owner", "", `{"namespace":["`+name+`"]}`)
	}
	victim := post("owner", "/owner/tables", newTable("t"))
	file := victim.metadataLocation()
	home := diskPath(victim.metadata()["location"].(string))
	for _, who := range []string{"reader", "thief"} {
		post(who, "/"+who+"/tables", newTable("own"))
		post(who, "/"+who+"/tables/own", update(addSnapshot(1, home+"/metadata/list.avro")))
		for _, c := range []struct {
			name, path, body string
			status           int // for the reader, who has a right on the table
		}{
			{"register", "/register", registration("a", file), 200},
			{"register with another spelling", "/register", registration("b", "file://"+diskPath(file)), 200},
			{"register as a view", "/register-view", registration("c", file), 400},
			{"register a missing file", "/register", registration("d", home+"/none"), 404},
			{"the same location", "/tables", newTable("e", `"location":"`+home+`"`), 200},
			{"a location around", "/tables", newTable("f", `"location":"`+warehouse+`/owner"`), 200},
			{"a location inside", "/tables", newTable("g", `"location":"`+home+`/metadata"`), 200},
			{"a staged table", "/tables", newTable("h", `"stage-create":true,"location":"`+home+`"`), 200},
			{"a new location", "/tables/own", setLocation(home), 200},
			{"a scan of its manifests", "/tables/own/plan", `{"snapshot-id":1}`, 503},
		} {
			want := c.status
			if who == "thief" {
				want = 403
			}
			r := send(handler, who, "POST", "/v1/namespaces/"+who+c.path, c.body)
			if r.status != want || want == 403 && strings.Contains(r.text, "owner.t") {
				t.Errorf("%s, %s: got %d %s, want %d without the other table's name in a 403", who, c.name, r.status, r.text, want)
			}
		}
	}
	// A table in the directory of a namespace does not prevent other principals from creating tables there.
	post("thief", "/thief/tables", newTable("wide", `"location":"`+warehouse+`/new"`))
	post("new", "/new/tables", newTable("t"))
	post("new", "/new/tables/s", creationOf(post("new", "/new/tables", newTable("s", `"stage-create":true`))))
	if r := send(handler, "owner", "GET", "/v1/namespaces/owner/tables/t", ""); r.status != 200 {
		t.Errorf("the owner's load returned %s, want 200", r.text)
	}
}

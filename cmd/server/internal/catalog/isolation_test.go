package catalog_test

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// accessAsSecret issues credentials whose secret is "read" or "write".
type accessAsSecret struct{}

func (accessAsSecret) Vend(_ context.Context, s catalog.Storage) ([]generated.StorageCredential, error) {
	secret := map[bool]string{false: "read", true: "write"}[s.Writable]
	var issued []generated.StorageCredential
	for _, dir := range append([]string{s.Location}, s.Folders...) {
		issued = append(issued, generated.StorageCredential{Prefix: dir, Config: map[string]string{"s3.secret-access-key": secret, "s3.session-token": "t"}})
	}
	return issued, nil
}

func (accessAsSecret) Lifetime() time.Duration { return time.Hour }

func (accessAsSecret) Check(s catalog.Storage) error {
	if len(s.Folders) > 4 {
		return errors.New("too many folders")
	}
	return nil
}

// prefixes returns the sorted prefixes of the response's credentials, relative to dir.
func (r response) prefixes(dir string) string {
	var all []string
	issued, _ := r.body["storage-credentials"].([]any)
	for _, credential := range issued {
		all = append(all, strings.TrimPrefix(credential.(map[string]any)["prefix"].(string), dir))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// tenants is a catalog that vends credentials. Each principal may do anything in the namespace
// named after it. In every namespace, admin may do anything, reader may read, and creator may
// create.
type tenants struct {
	t       *testing.T
	handler http.Handler
	config  catalog.Config
	bucket  *testBucket
	catalog *catalog.Catalog
}

func newTenants(t *testing.T, databaseKind string) tenants {
	bucket, root := newBucket(t)
	c := tenants{t: t, bucket: bucket, config: newConfig(t, catalog.Config{
		Warehouse: root + "/w", Locations: []string{root}, Credentials: accessAsSecret{}, CacheSize: -1,
	}, databaseKind)}.start()
	for _, name := range []string{"owner", "reader", "stranger"} {
		c.expect(200, "", "admin", "", `{"namespace":["`+name+`"]}`)
	}
	return c
}

// start returns another node on the same database.
func (c tenants) start() tenants {
	c.handler, c.catalog = newHandler(c.t, c.config, runtime.ModeTransactional, newRecords(c.t, c.config.DB, runtime.ModeTransactional), patternAuthorizer{&authorizer{
		allow: func(who string, a catalog.Access) (bool, error) {
			return who == "admin" || len(a.Namespace) > 0 && a.Namespace[0] == who ||
				who == "reader" && a.Action == catalog.ActionRead || who == "creator" && a.Action == catalog.ActionCreate, nil
		},
	}})
	return c
}

// patternAuthorizer treats a pattern like a name, as the server's rules do.
type patternAuthorizer struct{ catalog.Authorizer }

func (p patternAuthorizer) AllowsAll(ctx context.Context, principal string, access catalog.Access) (bool, error) {
	return p.Allows(ctx, principal, access)
}

// after returns a node whose clock is ahead by d.
func (c tenants) after(d time.Duration) tenants {
	c.config.Now = func() time.Time { return time.Now().Add(d) }
	return c.start()
}

// withoutCredentials returns a node that issues no credentials, and therefore accepts overlaps.
func (c tenants) withoutCredentials() tenants {
	c.config.Credentials = nil
	return c.start()
}

// onAllTenants runs a test on each kind of database.
func onAllTenants(t *testing.T, test func(t *testing.T, c tenants), moreKinds ...string) {
	t.Parallel()
	for _, kind := range slices.AppendSeq(moreKinds, maps.Keys(databases)) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newTenants(t, kind))
		})
	}
}

func (c tenants) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// forget empties the given SQL tables, to simulate an earlier release that doesn't write them.
func (c tenants) forget(tables ...string) {
	c.t.Helper()
	for _, table := range tables {
		_, err := c.config.DB.ExecContext(c.t.Context(), "DELETE FROM "+table)
		c.check(err)
	}
}

func (c tenants) put(file string) { c.check(c.bucket.WriteFile(file, []byte("rows"))) }

func (c tenants) drop(who, table string) {
	c.t.Helper()
	if r := send(c.handler, who, "DELETE", "/v1/namespaces"+table, ""); r.status != 204 {
		c.t.Fatalf("drop %s returned %d %s, want 204", table, r.status, r.text)
	}
}

// rename renames a table such as "owner.t".
func (c tenants) rename(status int, who, from, to string) {
	c.t.Helper()
	name := func(table string) string {
		return `{"namespace":["` + strings.Replace(table, ".", `"],"name":"`, 1) + `"}`
	}
	if r := send(c.handler, who, "POST", "/v1/tables/rename", `{"source":`+name(from)+`,"destination":`+name(to)+`}`); r.status != status {
		c.t.Fatalf("rename %s to %s returned %d %s, want %d", from, to, r.status, r.text, status)
	}
}

// expect sends a request for a path below /v1/namespaces that asks for credentials, and checks the
// status and the access granted. An empty body means GET.
func (c tenants) expect(status int, access, who, path, body string, headers ...string) response {
	c.t.Helper()
	method := map[bool]string{false: "POST", true: "GET"}[body == ""]
	r := send(c.handler, who, method, "/v1/namespaces"+path, body, append(headers, wantCredentials...)...)
	if r.status != status || r.secret() != access {
		c.t.Fatalf("%s: %s %s: got %d %s; want %d with access %q", who, path, body, r.status, r.text, status, access)
	}
	return r
}

func inDir(location string) string { return `"location":` + toJSON(location) }

const stageCreate = `"stage-create":true`

func withProperty(key, value string) string {
	return `"properties":` + toJSON(map[string]string{key: value})
}

// expectRejected tries every request by which a principal could claim dir, and expects each to be
// rejected. The principal must have a table named "own".
func (c tenants) expectRejected(who, dir string) {
	c.t.Helper()
	tables := "/" + who + "/tables"
	c.expect(403, "", who, tables, newTable("t", inDir(dir)))
	c.expect(403, "", who, tables, newTable("t", inDir(dir), stageCreate))
	c.expect(403, "", who, tables+"/own", setLocation(dir))
	c.expect(403, "", who, "/"+who+"/views", newView("v", inDir(dir)))
	for _, key := range []string{"write.data.path", "write.metadata.path", "write.object-storage.path", "write.folder-storage.path"} {
		c.expect(403, "", who, tables+"/own", setProperty(key, dir))
		c.expect(403, "", who, tables, newTable("t", withProperty(key, dir), stageCreate))
	}
}

// No request lets a principal choose a directory that overlaps with a table that it may not write, or with future tables.
func TestOverlappingLocationsAreRejected(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		w := c.config.Warehouse
		for _, location := range []string{w, strings.TrimSuffix(w, "/w")} { // still without tables
			c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(location)))
		}
		home, long := w+"/ü/t", w+"/"+strings.Repeat("long/", 250)
		file := c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(home))).metadataLocation()
		c.expect(200, "write", "owner", "/owner/tables", newTable("apart", withProperty("write.metadata.path", w+"/apart/m")))
		c.expect(200, "write", "owner", "/owner/tables", newTable("data", withProperty("write.data.path", w+"/data/d")))
		c.expect(200, "write", "owner", "/owner/tables", newTable("staged", inDir(w+"/staged"), stageCreate))
		c.expect(200, "write", "owner", "/owner/tables", newTable("long", inDir(long+"t")))
		c.expect(200, "", "owner", "/owner/properties", `{"updates":{`+inDir(w+"/future/tables")+`}}`)
		c.put(w + "/foreign/a/file")
		for _, who := range []string{"reader", "stranger"} {
			tables := "/" + who + "/tables"
			c.expect(200, "write", who, tables, newTable("own", inDir(home+who)))
			for _, location := range []string{home, w + "/data/d/new", w + "/staged"} {
				c.expectRejected(who, location)
			}
			for _, location := range []string{
				home + "/", home + "/data", w + "/ü", w + "//ü", w + "/apart", w + "/data", w + "/future", w + "/future/tables/new",
				w + "/foreign", w + "/foreign/a", long, long + "t/data", w + "/long",
			} {
				c.expect(403, "", who, tables, newTable("t", inDir(location), stageCreate))
			}
			c.expect(403, "", who, "/"+who+"/register", registration("t", file))
			c.expect(403, "", who, "/"+who+"/properties", `{"updates":{`+inDir(w+"/future/tables")+`}}`)
		}
		c.expect(200, "", "stranger", "/stranger/properties", `{"updates":{`+inDir(home)+`}}`)
		c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(home+"/data")))
		c.expect(403, "", "stranger", "/stranger/tables", newTable("t"))
		// These are other directories, although a collation may find them equal.
		for i, dir := range []string{w + "/u/t", w + "/Ü/t", w + "/u\u0308/t", home + " ", home + "0", home + ".", long + "u", w + "/foreign/b"} {
			c.expect(200, "write", "stranger", "/stranger/tables", newTable(strings.Repeat("t", i+1), inDir(dir)))
		}
		c.expect(200, "write", "owner", "/owner/tables/t", "")
		c.expect(200, "read", "reader", "/owner/tables/t", "")
		c.expect(200, "write", "admin", "/owner/tables", newTable("imported", inDir(w+"/foreign/a")))
	})
}

// Credentials for the directory of a future namespace do not cover its tables, and an existing namespace keeps others out.
func TestNamespaceDirectories(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w := c.config.Warehouse
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("own", inDir(w+"/late"), stageCreate))
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("own"))
	for _, name := range []string{`"late"`, `"owner","child"`} {
		c.expect(200, "", "admin", "", `{"namespace":[`+name+`]}`)
	}
	for who, want := range map[string][2]string{"late": {"late", w}, "owner": {"owner%1Fchild", w + "/owner/child"}} {
		location := c.expect(200, "", who, "/"+want[0], "").body["properties"].(map[string]any)["location"]
		table := c.expect(200, "write", who, "/"+want[0]+"/tables", newTable("t")).metadata()["location"].(string)
		if location != want[1] || !strings.HasPrefix(table, want[1]+"/t-") {
			t.Errorf("%s: namespace location = %s and table location = %s, want %s and a directory inside it", who, location, table, want[1])
		}
		// These are Trino's requests.
		staged := c.expect(200, "write", who, "/"+want[0]+"/tables", newTable("s", inDir(want[1]+"/s-1"), stageCreate))
		c.put(want[1] + "/s-1/data/1")
		c.expect(200, "", who, "/"+want[0]+"/tables/s", creationOf(staged))
	}
	for _, dir := range []string{"/owner", "/owner/new", "/owner/child/new"} {
		c.expectRejected("stranger", w+dir)
	}
	c.expect(200, "write", "admin", "/stranger/tables", newTable("guest", inDir(w+"/owner/guest")))
	c.drop("admin", "/reader")
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("free", inDir(w+"/reader")))
}

// If tables overlap, credentials allow only what the principal may do with all of them.
func TestCredentialsForOverlappingTables(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	before := c.withoutCredentials()
	for name, dirs := range map[string][2]string{"same": {"/a", "/a"}, "above": {"/b", "/b/t"}, "inside": {"/c/data", "/c"}} {
		for who, access := range map[string]string{"reader": "read", "stranger": ""} {
			root, table := c.config.Warehouse+"/"+who, "/"+who+"/tables/"+name
			c.expect(200, "write", who, "/"+who+"/tables", newTable(name, inDir(root+dirs[0])))
			c.expect(200, "write", who, table, "")
			other := newTable(name+who, inDir(root+dirs[1]))
			c.expect(403, "", "admin", "/owner/tables", other) // it would take the credentials from the first table
			before.expect(200, "", "admin", "/owner/tables", other)
			c.expect(200, access, who, table, "")
			c.expect(map[string]int{"read": 200, "": 403}[access], access, who, table+"/credentials", "")
			// The files of the other table stay in the shared directory.
			before.expect(200, "", "admin", "/owner/tables/"+name+who, setLocation(root+"/away/"+name))
			c.expect(200, access, who, table, "")
			c.drop("admin", "/owner/tables/"+name+who)
			c.expect(200, access, who, table, "")
			c.expect(200, "", who, table, setLocation(root+"/moved/"+name))
			if got := c.expect(200, "write", who, table, "").prefixes(root); got != "/moved/"+name {
				t.Errorf("table %s as %s: credentials cover %s, want /moved/%s", name, who, got, name)
			}
		}
	}
}

// Tables of one namespace can share a directory, but then cannot leave the namespace.
func TestSharedDirectoryInNamespace(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	shared := c.config.Warehouse + "/shared"
	for _, name := range []string{"a", "b"} {
		c.expect(200, "write", "owner", "/owner/tables", newTable(name, withProperty("write.data.path", shared)))
	}
	c.put(shared + "/1")
	c.rename(204, "admin", "owner.a", "owner.c")
	c.rename(403, "admin", "owner.c", "stranger.c")
	c.drop("owner", "/owner/tables/b")
	c.rename(403, "admin", "owner.c", "stranger.c")
	c.check(c.bucket.Remove(shared + "/1"))
	c.rename(204, "admin", "owner.c", "stranger.c")
	c.put(shared + "/2")
	c.expect(200, "write", "stranger", "/stranger/tables/c", "")

	move := setLocation(c.config.Warehouse + "/both")[1:]
	c.expect(200, "write", "owner", "/owner/tables", newTable("c"))
	r := send(c.handler, "admin", "POST", "/v1/transactions/commit", `{"table-changes":[`+
		`{"identifier":{"namespace":["owner"],"name":"c"},`+move+`,{"identifier":{"namespace":["stranger"],"name":"c"},`+move+`]}`)
	if r.status != 403 {
		t.Errorf("moving two tables to one directory in a transaction returned %d %s, want 403", r.status, r.text)
	}
}

// A replay has the access of today, not that of the first response.
func TestReplayedCredentialsUseCurrentAccess(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	key, body := newKey(), newTable("t", `"stage-create":true`)
	c.expect(200, "", "creator", "/owner/tables/t", creationOf(c.expect(200, "write", "creator", "/owner/tables", body, key...)))
	c.expect(200, "write", "owner", "/owner/tables/t", "")
	c.expect(200, "", "creator", "/owner/tables", body, key...)
	c.expect(200, "", "creator", "/owner/tables", newTable("empty"))

	key = newKey()
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("t"), key...)
	c.expect(200, "write", "stranger", "/stranger/tables/t", "")
	c.rename(204, "admin", "stranger.t", "owner.given")
	c.expect(200, "", "stranger", "/stranger/tables", newTable("t"), key...)
}

// The location in a metadata file that was changed in the object store gives no access.
func TestAlteredMetadataFileGrantsNoAccess(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	home := c.expect(200, "write", "owner", "/owner/tables", newTable("t")).metadata()["location"].(string)
	own := c.expect(200, "write", "stranger", "/stranger/tables", newTable("t"))
	c.expect(200, "write", "stranger", "/stranger/tables/t", "")
	for location, commitStatus := range map[string]int{home: 403, c.config.Warehouse: 403, "test://elsewhere/t": 400} {
		own.metadata()["location"] = location
		if err := c.bucket.WriteFile(own.metadataLocation(), []byte(toJSON(own.metadata()))); err != nil {
			t.Fatal(err)
		}
		c.expect(200, "", "stranger", "/stranger/tables/t", "")
		c.expect(commitStatus, "", "stranger", "/stranger/tables/t", setProperty("a", "b"))
	}
}

// The files of a table stay in its old location after a move, and after a drop.
func TestEarlierLocationsAreProtected(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, table := c.config.Warehouse, "/owner/tables/t"
		key, body := newKey(), newTable("t", inDir(w+"/ü/first"), stageCreate)
		first := c.expect(200, "", "creator", table, creationOf(c.expect(200, "write", "creator", "/owner/tables", body, key...)))
		c.forget("iceberg_folders", "iceberg_claims")
		second := c.expect(200, "", "owner", table, setLocation(w+"/second"))
		c.expect(200, "", "owner", table, setLocation(w+"/third"))
		registered := c.expect(200, "write", "owner", "/owner/register", registration("t", second.metadataLocation(), `"overwrite":true`))
		c.expect(200, "write", "reader", "/reader/tables", newTable("own", inDir(w+"/third2")))
		expectProtected := func() {
			t.Helper()
			for _, location := range []string{w + "/ü", w + "/ü/first", w + "/ü/first/data", w + "/third"} {
				c.expect(403, "", "reader", "/reader/tables", newTable("t", inDir(location), stageCreate))
				c.expect(403, "", "reader", "/reader/tables/own", setLocation(location))
			}
			c.expect(403, "", "stranger", "/stranger/register", registration("t", first.metadataLocation()))
			c.expect(200, "", "creator", "/owner/tables", body, key...)
		}
		expectProtected()
		c.drop("owner", table)
		expectProtected()
		c.expect(403, "", "admin", "/stranger/tables", newTable("t", inDir(w+"/second")))

		again := c.expect(200, "write", "owner", "/owner/register", registration("again", second.metadataLocation()))
		c.drop("owner", "/owner/tables/again")
		given := c.expect(200, "write", "admin", "/stranger/register", registration("t", second.metadataLocation()))
		for _, r := range []response{registered, again, given, c.expect(200, "write", "stranger", "/stranger/tables/t", "")} {
			if got := r.prefixes(w); got != "/second /third /ü/first" {
				t.Errorf("credentials cover %s, want /second /third /ü/first", got)
			}
		}
		if got := c.expect(200, "write", "stranger", "/stranger/tables/t/credentials", "").prefixes(w); got != "/" {
			t.Errorf("credentials cover %s, want /, because Java needs a single credential for all directories", got)
		}
	})
}

// Credentials can replace a file with another name, and a purge would trust the location in the new content.
func TestReplaceableFilesAreNotRegistered(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	staged := c.expect(200, "write", "owner", "/owner/tables", newTable("t", `"stage-create":true`)).metadata()
	file := staged["location"].(string) + "/t"
	for _, suffix := range []string{".json", ".metadata.json.gz", ".metadata.json"} {
		if err := c.bucket.WriteFile(file+suffix, []byte(toJSON(staged))); err != nil {
			t.Fatal(err)
		}
	}
	c.expect(400, "", "owner", "/owner/register", registration("t", file+".json"))
	c.expect(400, "", "owner", "/owner/register", registration("t", file+".metadata.json.gz"))
	c.expect(200, "write", "owner", "/owner/register", registration("t", file+".metadata.json"))
}

package catalog_test

import (
	"context"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// accessAsSecret issues credentials with the secret "read" or "write".
type accessAsSecret struct{}

func (accessAsSecret) Vend(_ context.Context, s catalog.Storage) ([]generated.StorageCredential, error) {
	secret := map[bool]string{false: "read", true: "write"}[s.Writable]
	return []generated.StorageCredential{{Prefix: s.Location, Config: map[string]string{"s3.secret-access-key": secret}}}, nil
}

// tenants is a catalog with credentials. Each principal may do everything in the namespace with its name. In all
// namespaces, admin may do everything, reader may read, and creator may create.
type tenants struct {
	t       *testing.T
	handler http.Handler
	config  catalog.Config
	bucket  *testBucket
}

func newTenants(t *testing.T, databaseKind string) tenants {
	bucket, root := newBucket(t)
	config := newConfig(t, catalog.Config{
		Warehouse: root + "/w", Locations: []string{root}, Credentials: accessAsSecret{}, CacheSize: -1,
	}, databaseKind)
	handler, _ := newHandler(t, config, runtime.ModeTransactional, newRecords(t, config.DB, runtime.ModeTransactional), &authorizer{
		allow: func(who string, a catalog.Access) (bool, error) {
			return who == "admin" || len(a.Namespace) > 0 && a.Namespace[0] == who ||
				who == "reader" && a.Action == catalog.ActionRead || who == "creator" && a.Action == catalog.ActionCreate, nil
		},
	})
	c := tenants{t, handler, config, bucket}
	for _, name := range []string{"owner", "reader", "stranger"} {
		c.expect(200, "", "admin", "", `{"namespace":["`+name+`"]}`)
	}
	return c
}

// expect asks for credentials below /v1/namespaces, with GET if the body is empty. It checks the status and the access.
func (c tenants) expect(status int, access, who, path, body string, headers ...string) response {
	c.t.Helper()
	method := map[bool]string{false: "POST", true: "GET"}[body == ""]
	r := send(c.handler, who, method, "/v1/namespaces"+path, body, append(headers, wantCredentials...)...)
	if r.status != status || r.secret() != access {
		c.t.Fatalf("%s: %s %s: got %d %s; want %d with access %q", who, path, body, r.status, r.text, status, access)
	}
	return r
}

func inFolder(location string) string { return `"location":` + toJSON(location) }

// No request lets a principal choose a location that overlaps with a table that it may not write, or with future tables.
func TestOverlappingLocationsAreRefused(t *testing.T) {
	t.Parallel()
	for kind := range databases {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, kind)
			w := c.config.Warehouse
			for _, location := range []string{w, strings.TrimSuffix(w, "/w")} { // still without tables
				c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inFolder(location)))
			}
			home := w + "/ü/t"
			file := c.expect(200, "write", "owner", "/owner/tables", newTable("t", inFolder(home))).metadataLocation()
			c.expect(200, "write", "owner", "/owner/tables", newTable("apart", `"properties":{"write.metadata.path":"`+w+`/apart/m"}`))
			c.expect(200, "", "owner", "/owner/properties", `{"updates":{`+inFolder(w+"/future/tables")+`}}`)
			for _, who := range []string{"reader", "stranger"} {
				tables := "/" + who + "/tables"
				c.expect(200, "write", who, tables, newTable("own", inFolder(home+who)))
				for _, location := range []string{home, home + "/", home + "/data", w + "/ü", w + "//ü", w + "/apart", w + "/future"} {
					c.expect(403, "", who, tables, newTable("t", inFolder(location)))
					c.expect(403, "", who, tables, newTable("t", inFolder(location), `"stage-create":true`))
					c.expect(403, "", who, tables+"/own", setLocation(location))
					c.expect(403, "", who, "/"+who+"/views", newView("v", inFolder(location)))
				}
				c.expect(403, "", who, tables+"/own", setProperty("write.metadata.path", home))
				c.expect(403, "", who, "/"+who+"/register", registration("t", file))
				c.expect(200, "", who, "/"+who+"/properties", `{"updates":{`+inFolder(home)+`}}`)
				c.expect(403, "", who, tables, newTable("t", inFolder(home+"/data")))
			}
			c.expect(200, "write", "owner", "/owner/tables/t", "")
			c.expect(200, "read", "reader", "/owner/tables/t", "")
			// Tables of the first release have no stored folders.
			if _, err := c.config.DB.ExecContext(t.Context(), "DELETE FROM iceberg_folders"); err != nil {
				t.Fatal(err)
			}
			c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inFolder(home+"/data")))
			c.expect(200, "write", "stranger", "/stranger/tables/own", "")
		})
	}
}

// Credentials for the folder of a namespace do not cover its later tables.
func TestCredentialsBeforeOtherTables(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("t", inFolder(c.config.Warehouse+"/owner"), `"stage-create":true`))
	location := c.expect(200, "write", "owner", "/owner/tables", newTable("t")).metadata()["location"].(string)
	if path.Dir(location) != path.Clean(c.config.Warehouse) {
		t.Errorf("the location is %s", location)
	}
}

// If tables overlap, credentials allow only what the principal may do with all of them.
func TestCredentialsOfOverlappingTables(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	for name, folders := range map[string][2]string{"same": {"/a", "/a"}, "above": {"/b", "/b/t"}, "inside": {"/c/data", "/c"}} {
		for who, access := range map[string]string{"reader": "read", "stranger": ""} {
			root, table := c.config.Warehouse+"/"+who, "/"+who+"/tables/"+name
			c.expect(200, "write", who, "/"+who+"/tables", newTable(name, inFolder(root+folders[0])))
			c.expect(200, "write", who, table, "")
			c.expect(200, "write", "admin", "/owner/tables", newTable(name+who, inFolder(root+folders[1])))
			c.expect(200, access, who, table, "")
			c.expect(map[string]int{"read": 200, "": 403}[access], access, who, table+"/credentials", "")
			c.expect(200, "", who, table, setLocation(root+"/moved/"+name))
			c.expect(200, "write", who, table, "")
		}
	}
}

// A replay has the access of today, not that of the first response.
func TestCredentialsOfOldRequests(t *testing.T) {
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
	send(c.handler, "admin", "POST", "/v1/tables/rename",
		`{"source":{"namespace":["stranger"],"name":"t"},"destination":{"namespace":["owner"],"name":"given"}}`)
	c.expect(200, "", "stranger", "/stranger/tables", newTable("t"), key...)
}

// The location in a metadata file that was changed in the object store gives no access.
func TestCredentialsOfChangedFile(t *testing.T) {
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

// The files of a table stay in its old location after a move, so that location is protected until the table is dropped.
func TestEarlierLocationsAreProtected(t *testing.T) {
	t.Parallel()
	for kind := range databases {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, kind)
			w, table := c.config.Warehouse, "/owner/tables/t"
			key, body := newKey(), newTable("t", inFolder(w+"/ü/first"), `"stage-create":true`)
			first := c.expect(200, "", "creator", table, creationOf(c.expect(200, "write", "creator", "/owner/tables", body, key...)))
			// Tables of the first release have no stored folders.
			if _, err := c.config.DB.ExecContext(t.Context(), "DELETE FROM iceberg_folders"); err != nil {
				t.Fatal(err)
			}
			second := c.expect(200, "", "owner", table, setLocation(w+"/second"))
			c.expect(200, "", "owner", table, setLocation(w+"/third"))
			c.expect(200, "write", "owner", "/owner/register",
				`{"name":"t","overwrite":true,"metadata-location":`+toJSON(second.metadataLocation())+`}`)
			c.expect(200, "write", "reader", "/reader/tables", newTable("own", inFolder(w+"/third2")))
			for _, location := range []string{w + "/ü", w + "/ü/first", w + "/ü/first/data", w + "/third"} {
				c.expect(403, "", "reader", "/reader/tables", newTable("t", inFolder(location), `"stage-create":true`))
				c.expect(403, "", "reader", "/reader/tables/own", setLocation(location))
			}
			c.expect(403, "", "stranger", "/stranger/register", registration("t", first.metadataLocation()))
			c.expect(200, "", "creator", "/owner/tables", body, key...)

			send(c.handler, "owner", "DELETE", "/v1/namespaces"+table, "")
			c.expect(200, "", "reader", "/reader/tables/own", setLocation(w+"/third"))
			send(c.handler, "reader", "DELETE", "/v1/namespaces/reader/tables/own", "")
			if rows, err := c.config.DB.NewSelect().Table("iceberg_folders").Count(t.Context()); rows != 0 || err != nil {
				t.Errorf("%d folders remain without a table, error %v", rows, err)
			}
		})
	}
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

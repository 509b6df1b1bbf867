package catalog_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// A write.data.path set under an earlier release is claimed only if nothing indicates another
// owner. Other tables keep their credentials.
func TestUncheckedDirectories(t *testing.T) {
	for name, upgrade := range map[string]func(c tenants){
		"from a release without claims":     func(c tenants) { c.forget("iceberg_claims") },
		"from a server without credentials": func(tenants) {},
	} {
		t.Run(name, func(t *testing.T) { testUncheckedDirs(t, upgrade) })
	}
}

func testUncheckedDirs(t *testing.T, upgrade func(c tenants)) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, before := c.config.Warehouse, c.withoutCredentials()
		create := func(who, name, dir string, files ...string) {
			before.expect(200, "", who, "/"+who+"/tables", newTable(name, withProperty("write.data.path", w+dir)))
			for _, file := range files {
				c.put(w + dir + file)
				before.expect(200, "", who, "/"+who+"/tables/"+name, update(setStatistics("statistics", w+dir+file)))
			}
		}
		before.expect(200, "", "owner", "/owner/tables", newTable("pay", inDir(w+"/gold/pay")))
		for _, name := range []string{"archive/leavers", "gone"} {
			before.expect(200, "", "owner", "/owner/tables", newTable("dropped", inDir(w+"/"+name)))
			before.drop("owner", "/owner/tables/dropped")
		}
		c.put(w + "/raw/1")
		create("owner", "common", "/common", "/1")
		refused := map[string]string{
			"above_live": "/gold", "inside_live": "/gold/pay/data", "above_dropped": "/archive", "inside_dropped": "/gone/data",
			"common": "/common", "namespace": "/reader", "warehouse": "",
		}
		for name, dir := range refused {
			create("stranger", name, dir, "/"+name)
		}
		create("stranger", "raw", "/raw")
		refused["raw"] = "/raw"
		create("stranger", "empty", "/empty")
		create("stranger", "without_files", "/used")
		create("stranger", "with_files", "/used", "/1")
		upgrade(c)

		for round := range 3 { // a commit, a second start and rows that release 0.4 rewrote must change nothing
			if round == 2 {
				c.updateClaims("state = 'current' WHERE state = 'refused'") // release 0.4 did this on a commit
			} else {
				c.runUpkeep()
			}
			c.expect(200, "write", "owner", "/owner/tables/pay", "")
			for name := range refused {
				c.expect(200, "", "stranger", "/stranger/tables/"+name, "")
				if got := c.expect(200, "write", "stranger", "/stranger/tables/"+name+"/credentials", "").prefixes(w); !strings.HasPrefix(got, "/stranger/"+name) {
					t.Errorf("credentials for %s cover %s, want its own directory first", name, got)
				}
				c.expect(200, "", "stranger", "/stranger/tables/"+name, setProperty("a", newKey()[1]))
			}
			for name, dir := range map[string]string{"empty": "/empty", "without_files": "/used", "with_files": "/used"} {
				if got := c.expect(200, "write", "stranger", "/stranger/tables/"+name, "").prefixes(w); !slices.Contains(strings.Fields(got), dir) {
					t.Errorf("credentials for %s cover %s, want %s among them", name, got, dir)
				}
			}
			listed, err := c.catalog.CheckFolders(t.Context())
			c.check(err)
			for _, dir := range listed {
				_, name, _ := strings.Cut(dir.Owner, ".")
				if want, ok := refused[name]; !ok || dir.Location != w+want || len(listed) != len(refused)+1 {
					t.Errorf("CheckFolders listed %d directories, including %+v; want only the rejected ones", len(listed), dir)
				}
			}
			if len(listed) == 0 {
				t.Error("CheckFolders listed no directory")
			}
		}

		// A refused directory keeps nobody out, and an administrator can grant it.
		c.expect(200, "write", "owner", "/owner/tables", newTable("new", inDir(w+"/gold/new")))
		c.expect(200, "", "stranger", "/stranger/tables/raw", update(`{"action":"remove-properties","removals":["write.data.path"]}`))
		c.expect(403, "", "stranger", "/stranger/tables/raw", setProperty("write.data.path", w+"/raw"))
		c.expect(200, "", "admin", "/stranger/tables/raw", setProperty("write.data.path", w+"/raw"))
		c.expect(200, "write", "stranger", "/stranger/tables/raw", "")
		c.drop("stranger", "/stranger/tables/above_live")
		c.expect(200, "write", "owner", "/owner/tables/pay", "")
	})
}

func (c tenants) updateClaims(change string) {
	c.t.Helper()
	_, err := c.config.DB.ExecContext(c.t.Context(), "UPDATE iceberg_claims SET "+change)
	c.check(err)
}

// A table that was created under release 0.4 keeps its directories, unless they have a table of another namespace or an unknown table.
func TestClaimsFromRelease04(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, trusting := c.config.Warehouse, c.withoutCredentials()
		dataIn := func(dir string) string { return withProperty("write.data.path", w+dir) }
		for _, name := range []string{"a", "b"} {
			c.expect(200, "write", "owner", "/owner/tables", newTable(name, inDir(w+"/shared/"+name), dataIn("/shared")))
			c.put(w + "/shared/uncommitted")
		}
		c.expect(200, "write", "owner", "/owner/tables", newTable("pay", inDir(w+"/gold/pay")))
		c.put(w + "/archive/leavers/metadata/1.metadata.json")
		for _, name := range []string{"gold", "archive"} {
			trusting.expect(200, "", "stranger", "/stranger/tables", newTable(name, dataIn("/"+name)))
		}
		dropped := trusting.expect(200, "", "stranger", "/stranger/tables", newTable("dropped", dataIn("/gold"))).metadataLocation()
		trusting.drop("stranger", "/stranger/tables/dropped")
		c.updateClaims("check_result = ''")
		c.expect(200, "", "owner", "/owner/tables/pay", "")

		listed, err := trusting.catalog.CheckFolders(t.Context()) // "server migrate" issues no credentials
		if c.check(err); len(listed) != 3 {
			t.Errorf("CheckFolders = %+v, want 3 directories", listed)
		}
		c.expect(200, "write", "owner", "/owner/tables/pay", "")
		if got := c.expect(200, "write", "owner", "/owner/tables/b", "").prefixes(w); got != "/shared /shared/b" {
			t.Errorf("credentials for b cover %s, want /shared /shared/b", got)
		}
		c.expect(200, "", "stranger", "/stranger/tables/archive", "")
		c.expect(403, "", "stranger", "/stranger/register", registration("dropped", dropped))
		if n := c.countClaims("purpose = 'data' AND check_result = ''"); n != 0 {
			t.Errorf("%d claims would be checked again, want 0", n)
		}

		// Release 0.4 kept a refused claim when it dropped the table.
		file := c.expect(200, "", "stranger", "/stranger/tables/gold", "").metadataLocation()
		c.updateClaims("state = 'current', check_result = 'passed' WHERE state = 'refused'")
		c.drop("stranger", "/stranger/tables/gold")
		c.updateClaims("check_result = 'refused' WHERE state = 'dropped' AND purpose = 'data'")
		c.expect(403, "", "stranger", "/stranger/register", registration("gold", file))
	})
}

// covers reports whether the credentials for a table in the principal's namespace cover dir.
func (c tenants) covers(who, table, dir string) bool {
	r := send(c.handler, who, "GET", "/v1/namespaces/"+who+"/tables/"+table, "", wantCredentials...)
	return slices.Contains(strings.Fields(r.prefixes("")), dir)
}

// A node serves before the check. Until then, an unchecked claim gives no credentials, and no permission for another directory.
func TestRequestsBeforeCheck(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]string{"release 0.4": "", "no credentials": "skipped"} {
		t.Run(strings.ReplaceAll(name, ".", ""), func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, "sqlite")
			w, trusting, table := c.config.Warehouse, c.withoutCredentials(), "/stranger/tables/t"
			c.put(w + "/archive/leavers/metadata/1.metadata.json")
			trusting.expect(200, "", "stranger", "/stranger/tables", newTable("t", withProperty("write.data.path", w+"/archive")))
			c.updateClaims("check_result = '" + check + "'")
			expectUncovered := func() {
				t.Helper()
				if c.covers("stranger", "t", w+"/archive") {
					t.Fatal("the credentials cover the dropped table's directory")
				}
			}
			expectUncovered()
			c.expect(503, "", "stranger", "/stranger/tables", newTable("other", inDir(w+"/archive/leavers")))
			c.expect(503, "", "stranger", table, setLocation(w+"/archive"))
			file := c.expect(200, "", "stranger", table, setLocation(w+"/moved")).metadataLocation()
			c.expect(200, "", "stranger", "/stranger/register", registration("t", file, `"overwrite":true`))
			expectUncovered()

			// The check refuses the directory while a commit that keeps it writes its metadata file.
			c.bucket.onCall.Store(new(func(name string) {
				if strings.HasPrefix(name, w+"/again") {
					c.bucket.onCall.Store(nil)
					c.runUpkeep()
				}
			}))
			c.expect(403, "", "stranger", table, setLocation(w+"/again"))
			expectUncovered()
		})
	}
}

// A drop does not give a table the files that the check has refused.
func TestDropAfterRejectedClaim(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	raw := c.config.Warehouse + "/raw"
	c.put(raw + "/1")
	file := c.withoutCredentials().expect(200, "", "stranger", "/stranger/tables", newTable("t", withProperty("write.data.path", raw))).metadataLocation()
	c.runUpkeep()
	c.drop("stranger", "/stranger/tables/t")
	c.expect(403, "", "stranger", "/stranger/register", registration("t", file))
}

// A drop waits for the check, so the next table of the namespace can use the data path with the remaining files.
func TestDropBeforeCheck(t *testing.T) {
	t.Parallel()
	for name, forgotten := range map[string][]string{"no claims": {"iceberg_claims"}, "no credentials": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, "sqlite")
			dir := c.config.Warehouse + "/data"
			c.createWithData("owner", "t", dir)
			c.forget(forgotten...)
			c = c.start()
			drop := func() response { return send(c.handler, "owner", "DELETE", "/v1/namespaces/owner/tables/t", "") }
			if r := drop(); r.status != 503 || r.header.Get("Retry-After") == "" {
				t.Fatalf("drop returned %d %s, want 503 with Retry-After", r.status, r.text)
			}
			c.runUntil(func() bool { return drop().status == 204 })
			c.expect(200, "write", "owner", "/owner/tables", newTable("t", withProperty("write.data.path", dir)))
		})
	}
}

// createWithData creates a table with one file in its data path, on a node without credentials.
func (c tenants) createWithData(who, name, dir string) {
	c.t.Helper()
	before, file := c.withoutCredentials(), dir+"/"+who+name
	before.expect(200, "", who, "/"+who+"/tables", newTable(name, withProperty("write.data.path", dir)))
	c.put(file)
	before.expect(200, "", who, "/"+who+"/tables/"+name, update(setStatistics("statistics", file)))
}

// Metadata files that stay unavailable stop no later table, and no credentials reach the files of their tables.
func TestCheckWithUnavailableMetadata(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 30} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, "sqlite")
			w, before := c.config.Warehouse, c.withoutCredentials()
			c.createWithData("owner", "archived", w+"/common")
			for i := range count - 1 {
				before.expect(200, "", "owner", "/owner/tables", newTable(fmt.Sprint("archived", i)))
			}
			c.createWithData("stranger", "common", w+"/common")
			c.createWithData("stranger", "own", w+"/own")
			c.forget("iceberg_claims")
			c.bucket.onOpen.Store(new(func(name string) error {
				return map[bool]error{true: errUnreachable}[strings.Contains(name, "/archived")]
			}))
			runRound := c.upkeepNode()
			for range 1 + count/16 {
				runRound()
			}
			if !c.covers("stranger", "own", w+"/own") || c.covers("stranger", "common", w+"/common") {
				t.Error("want credentials that cover /own but not /common")
			}
			c.bucket.onOpen.Store(nil)
			runRound()
			if n := c.countClaims("check_result = 'refused'"); n != 2 {
				t.Errorf("the shared directory was rejected for %d tables, want 2", n)
			}
		})
	}
}

// A table of release 0.4 never gets credentials that lack its data path. If the listing is denied, the log says what to do.
func TestCredentialsWhileListingIsDenied(t *testing.T) {
	t.Parallel()
	c, log := newTenants(t, "sqlite").withLog()
	dir := c.config.Warehouse + "/data"
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", withProperty("write.data.path", dir)))
	c.updateClaims("check_result = ''")
	c.bucket.onList.Store(new(func(string) error { return os.ErrPermission }))
	c.runUntil(func() bool {
		for _, path := range []string{"/owner/tables/t", "/owner/tables/t/credentials"} {
			if r := c.expect(503, "", "owner", path, ""); r.header.Get("Retry-After") == "" {
				t.Errorf("%s: 503 has headers %v, want Retry-After", path, r.header)
			}
		}
		return strings.Contains(log.String(), "allow the server to list")
	})
	c.bucket.onList.Store(nil)
	c.runUntil(func() bool { return c.covers("owner", "t", dir) })
}

// A new node protects the locations of a release without claims from its first request on.
func TestRequestsBeforeClaimsAreRecorded(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		w, before := c.config.Warehouse, c.withoutCredentials()
		before.expect(200, "", "owner", "/owner/tables", newTable("pay", inDir(w+"/gold/pay")))
		before.expect(200, "", "admin", "/stranger/tables", newTable("above", inDir(w+"/gold")))
		c.forget("iceberg_claims")
		c.start().expect(403, "", "stranger", "/stranger/tables/above/credentials", "")
		c.forget("iceberg_claims")
		c.start().expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+"/owner/new")))
	})
}

// Directories that fail stop no other directory, and the check reports them.
func TestCheckWithFailingDirectories(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w, before := c.config.Warehouse, c.withoutCredentials()
	for name := range strings.FieldsSeq("fails1 a fails2 b fails3 c") {
		before.expect(200, "", "owner", "/owner/tables", newTable(name, withProperty("write.data.path", w+"/data/"+name)))
	}
	c.bucket.onList.Store(new(func(root string) error { return map[bool]error{true: errUnreachable}[strings.Contains(root, "/fails")] }))
	if _, err := c.catalog.CheckFolders(t.Context()); err == nil || !strings.Contains(err.Error(), "/data/fails") {
		t.Errorf("CheckFolders = %v, want an error that names /data/fails", err)
	}
	if n := c.countClaims("purpose = 'data' AND check_result = 'passed'"); n != 3 {
		t.Errorf("%d directories passed the check, want 3", n)
	}
}

// If silent directories occupy the check, a table that a client loads still gets its directory.
func TestRequestedDirectoryIsCheckedFirst(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w, before := c.config.Warehouse, c.withoutCredentials()
	create := func(name string) {
		before.expect(200, "", "owner", "/owner/tables", newTable(name, withProperty("write.data.path", w+"/"+name)))
	}
	for i := range 10 {
		create(fmt.Sprint("silent", i))
	}
	var waiting atomic.Int32
	c.bucket.onList.Store(new(func(root string) error {
		if strings.Contains(root, "/silent") {
			waiting.Add(1)
			<-t.Context().Done()
		}
		return nil
	}))
	created := false
	c.runUntil(func() bool {
		if !created && waiting.Load() > 0 { // the check has chosen its directories
			created = true
			create("small")
		}
		return created && c.covers("owner", "small", w+"/small")
	})
}

// The check of many tables with one data path lists it once, and does not read all their claims for each table.
func TestSharedDirectoryCheckCost(t *testing.T) {
	t.Parallel()
	const count = 120
	c := newTenants(t, "sqlite")
	shared, before := c.config.Warehouse+"/shared", c.withoutCredentials()
	for i := range count {
		before.expect(200, "", "owner", "/owner/tables", newTable(fmt.Sprint("t", i), withProperty("write.data.path", shared)))
	}
	c.put(shared + "/1")
	before.expect(200, "", "owner", fmt.Sprint("/owner/tables/t", count-1), update(setStatistics("statistics", shared+"/1")))
	var listings atomic.Int32
	c.bucket.onList.Store(new(func(string) error { listings.Add(1); return nil }))
	cost := new(costCounter)
	c.config.DB = c.config.DB.WithQueryHook(cost)
	c.runUpkeep()
	if n := c.countClaims("purpose = 'data' AND check_result = 'passed'"); n != count || listings.Load() != 1 || cost.rows.Load() > 10*count {
		t.Errorf("%d claims passed after %d listings and %d rows, want %d after 1 listing and at most %d rows",
			n, listings.Load(), cost.rows.Load(), count, 10*count)
	}
}

package catalog_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/internal/testkit"
)

// Of several principals that ask two nodes for overlapping directories at the same time, exactly one succeeds.
func TestClaimsAreAtomic(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		nodes := []tenants{c, c.start()}
		for round := range 12 {
			dir, name := fmt.Sprint(c.config.Warehouse, "/race-", round), fmt.Sprint("t", round)
			c.expect(200, "write", "reader", "/reader/tables", newTable(name))
			var winners atomic.Int32
			var requests sync.WaitGroup
			for i, r := range [][3]string{
				{"owner", "/owner/tables", newTable(name, inDir(dir))},
				{"stranger", "/stranger/tables", newTable(name, inDir(dir+"/a"), stageCreate)},
				{"reader", "/reader/tables/" + name, setProperty("write.data.path", dir+"/a/b")},
			} {
				requests.Go(func() {
					switch got := send(nodes[(i+round)%2].handler, r[0], "POST", "/v1/namespaces"+r[1], r[2], wantCredentials...); got.status {
					case 200:
						winners.Add(1)
					case 403:
					default:
						t.Errorf("create by %s returned %d %s, want 200 or 403", r[0], got.status, got.text)
					}
				})
			}
			requests.Wait()
			if winners.Load() != 1 {
				t.Errorf("round %d: %d requests got the directory, want 1", round, winners.Load())
			}
		}
	})
}

// A concurrent writer claims the directory after the check, while the first request writes its metadata file.
func TestClaimAfterCheck(t *testing.T) {
	onAllTenants(t, func(_ *testing.T, c tenants) {
		dir := c.config.Warehouse + "/contested"
		concurrentRequest := func(string) {
			c.bucket.onCall.Store(nil)
			c.expect(200, "write", "stranger", "/stranger/tables", newTable("t", inDir(dir+"/data"), stageCreate))
		}
		c.bucket.onCall.Store(&concurrentRequest)
		c.expect(403, "", "owner", "/owner/tables", newTable("t", inDir(dir)))
	})
}

// The directories of tables that an earlier release has written are protected, and their owners get credentials for them.
func TestDirectoriesFromEarlierReleases(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w := c.config.Warehouse
		c.expect(200, "write", "stranger", "/stranger/tables", newTable("own"))
		c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(w+"/first"), withProperty("write.data.path", w+"/data")))
		c.expect(200, "", "owner", "/owner/tables/t", setLocation(w+"/second"))
		c.expect(200, "", "owner", "/owner/views", newView("v", inDir(w+"/view")))
		for _, forgotten := range [][]string{{"iceberg_claims"}, {"iceberg_claims", "iceberg_folders"}} {
			c.forget(forgotten...)
			if len(forgotten) == 1 { // the stored locations protect the directories until they have claims
				c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+"/second/data")))
			}
			c.expect(200, "", "owner", "/owner/tables/t", "") // nobody has checked its write.data.path yet
			for range 2 {
				c.runUpkeep()
				if got := c.expect(200, "write", "owner", "/owner/tables/t", "").prefixes(w); got != "/data /first /second" {
					t.Errorf("without %s: credentials cover %s, want /data /first /second", forgotten, got)
				}
			}
			for _, dir := range []string{"/first/data", "/second/data", "/data", "/view/new", "/owner/new"} {
				c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+dir)))
			}
		}
		c.forget("iceberg_claims")
		c.bucket.fail(errUnreachable)
		c.runUpkeep()
		c.bucket.fail(nil)
		c.runUntil(func() bool { return c.countClaims("purpose = 'data' AND state = 'current'") == 1 })
		// An earlier release drops a table and leaves its claims.
		_, err := c.config.DB.ExecContext(t.Context(), "DELETE FROM iceberg_tables WHERE name = 't'")
		c.check(err)
		c.expectRejected("stranger", w+"/second/data")
		c.expect(200, "write", "admin", "/stranger/tables", newTable("t", inDir(w+"/second")))
		c.expect(200, "write", "stranger", "/stranger/tables/t", "")
	})
}

// If the storage refuses access to a metadata file, the server starts, and reads the file later.
func TestDeniedMetadataFileIsReadLater(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", withProperty("write.data.path", c.config.Warehouse+"/data")))
	c.forget("iceberg_claims")
	c, log := c.withLog()
	c.bucket.fail(os.ErrPermission)
	c.runUntil(func() bool { return strings.Contains(log.String(), "the server will retry") })
	c.bucket.fail(nil)
	c.runUntil(func() bool { return c.countClaims("purpose = 'data' AND state = 'current'") == 1 })
}

func (c tenants) countClaims(where string) int {
	n, err := c.config.DB.NewSelect().Table("iceberg_claims").Where(where).Count(c.t.Context())
	c.check(err)
	return int(n)
}

// runUntil runs the catalog's background work until done returns true.
func (c tenants) runUntil(done func() bool) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { c.catalog.RunDeletions(ctx) })
	testkit.Wait(c.t, "the claims", done)
}

// upkeepNode starts another node, and returns a function that runs one round of its background work.
func (c tenants) upkeepNode() (runRound func()) {
	reviews := new(reviewCounter)
	c.config.DB = c.config.DB.WithQueryHook(reviews)
	c = c.start()
	return func() {
		before := reviews.Load()
		c.runUntil(func() bool { return reviews.Load() > before })
	}
}

// runUpkeep runs the first round of a new node's background work, as after an upgrade.
func (c tenants) runUpkeep() { c.upkeepNode()() }

// reviewCounter counts the queries for claims to review, which is the last step of a round.
type reviewCounter struct{ atomic.Int64 }

func (*reviewCounter) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }

func (n *reviewCounter) AfterQuery(_ context.Context, event *bun.QueryEvent) {
	if strings.Contains(event.Query, "c.review_at > 0") {
		n.Add(1)
	}
}

func (c tenants) finishPurges() {
	c.runUntil(func() bool {
		n, err := c.config.DB.NewSelect().Table("iceberg_deletions").Count(c.t.Context())
		return n == 0 && err == nil
	})
}

// The claims of staged and dropped tables end when their files are gone.
func TestClaimsEndWhenFilesAreGone(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w := c.config.Warehouse
	for _, name := range []string{"failed", "unused"} {
		c.expect(200, "write", "owner", "/owner/tables", newTable(name, inDir(w+"/"+name), stageCreate))
	}
	c.put(w + "/failed/data/1")
	for range 3 {
		c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(w+"/daily")))
		c.rename(204, "admin", "owner.t", "owner.daily")
		c.drop("owner", "/owner/tables/daily")
	}
	for _, name := range []string{"purged", "reused"} {
		c.expect(200, "write", "owner", "/owner/tables", newTable(name, inDir(w+"/"+name)))
		c.drop("owner", "/owner/tables/"+name+"?purgeRequested=true")
	}
	c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+"/reused")))
	c.finishPurges()
	c.after(62*time.Minute).expect(200, "write", "stranger", "/stranger/tables", newTable("own", inDir(w+"/reused")))

	c = c.after(25 * time.Hour)
	c.runUntil(func() bool { return c.countClaims("review_at > 0") == 0 })
	if n := c.countClaims("state <> 'current'"); n != 2 {
		t.Errorf("%d claims remain, want 2 (failed and daily)", n)
	}
	c.expectRejected("stranger", w+"/failed")
	c.expectRejected("stranger", w+"/daily")
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("t", inDir(w+"/unused")))
	c.expect(200, "write", "owner", "/owner/tables", newTable("failed", inDir(w+"/failed"), stageCreate))
}

// A move is refused if credentials could not cover the table afterwards. An administrator can release an earlier directory.
func TestTooManyDirectories(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w, table := c.config.Warehouse, "/owner/tables/t"
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(w+"/0")))
	for i := 1; i < 5; i++ {
		c.expect(200, "", "owner", table, setLocation(fmt.Sprint(w, "/", i)))
	}
	c.expect(400, "", "owner", table, setLocation(w+"/5"))
	staged := c.expect(200, "write", "owner", "/owner/tables", newTable("s", inDir(w+"/other"), stageCreate))
	c.check(c.bucket.WriteFile(w+"/other/1.metadata.json", []byte(toJSON(staged.metadata()))))
	c.expect(400, "", "owner", "/owner/register", registration("t", w+"/other/1.metadata.json", `"overwrite":true`))
	c.expect(200, "", "owner", table, setLocation(w+"/1"))
	for argument, want := range map[string]string{w + "/1": "owner.t still uses", w + "/9": "no claim", "x": "no claim"} {
		if _, err := c.catalog.ReleaseClaim(t.Context(), argument); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ReleaseClaim(%q) = %v, want an error containing %q", argument, err, want)
		}
	}
	_, id, _ := strings.Cut(c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+"/2"))).message(), "(claim ")
	for _, argument := range []string{w + "/0", strings.TrimSuffix(id, ")")} {
		_, err := c.catalog.ReleaseClaim(t.Context(), argument)
		c.check(err)
	}
	c.expect(200, "", "owner", table, setProperty("a", "b"))
	c.expect(200, "", "owner", table, setLocation(w+"/5"))
	if got := c.expect(200, "write", "owner", table, "").prefixes(w); got != "/1 /3 /4 /5" {
		t.Errorf("credentials cover %s, want /1 /3 /4 /5", got)
	}
}

// A purge deletes no files in the directories of another table, also without credentials, and after that table was dropped.
func TestPurgeSkipsOtherTablesDirectories(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials()
	w := c.config.Warehouse
	purge := func(who, dir string) (isKept bool) {
		fields := []string{inDir(dir)}
		if dir == "" {
			fields = nil
		}
		file := c.expect(200, "", who, "/"+who+"/tables", newTable("purged", fields...)).metadata()["location"].(string) + "/1"
		c.put(file)
		c.expect(200, "", who, "/"+who+"/tables/purged", update(setStatistics("statistics", file)))
		c.drop(who, "/"+who+"/tables/purged?purgeRequested=true")
		c.finishPurges()
		_, err := c.bucket.Open(file)
		return err == nil
	}
	c.expect(200, "", "owner", "/owner/tables", newTable("t", inDir(w+"/first"), withProperty("write.data.path", w+"/data")))
	c.expect(200, "", "owner", "/owner/tables/t", setLocation(w+"/second"))
	for _, isDropped := range []bool{false, true} {
		if isDropped {
			c.drop("owner", "/owner/tables/t")
		}
		for _, dir := range []string{"/first", "/second", "/data", "/data/day=1"} {
			if !purge("reader", w+dir) {
				t.Errorf("the purge deleted another table's file in %s (dropped: %v)", dir, isDropped)
			}
		}
	}
	c.expect(403, "", "stranger", "/stranger/tables", newTable("t", inDir(w+"/second")))
	c.expect(200, "", "stranger", "/stranger/tables", newTable("t", withProperty("write.data.path", w+"/owner")))
	c.expect(200, "", "owner", "/owner/tables", newTable("purged", inDir(w+"/again")))
	c.drop("owner", "/owner/tables/purged")
	if purge("owner", "") || purge("owner", w+"/again") {
		t.Error("the owner's purge left its files behind")
	}
}

// No spelling and no later setting gives a table files that nobody has checked.
func TestUncheckedDirectoriesCannotBeClaimed(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	w := c.config.Warehouse
	c.expect(200, "write", "stranger", "/stranger/tables", newTable("own", inDir(w+"//later")))
	for _, dir := range []string{"/foreign", "/later"} {
		c.put(w + dir + "/1")
	}
	for _, dir := range []string{w + "//foreign", w + "/foreign", w + "/later"} {
		c.expectRejected("stranger", dir)
	}
	c.expect(403, "", "stranger", "/stranger/tables/own", setProperty("write.data.path", "test://not-allowed-yet/finance"))
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(w+"/external/t")))
	c.expect(403, "", "stranger", "/stranger/properties", `{"updates":{`+inDir(w+"/external")+`}}`)
}

// The metadata file of an attempt that has not committed does not keep its retry out of the directory.
func TestFailedAttemptDoesNotBlockRetry(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir, table := c.config.Warehouse+"/new", "/owner/tables/t"
	c.expect(200, "write", "owner", "/owner/tables", newTable("t"))
	other := c.start()
	concurrentRequest := func(name string) {
		if strings.HasPrefix(name, dir) {
			c.bucket.onCall.Store(nil)
			other.expect(200, "", "owner", table, setProperty("a", "b"))
		}
	}
	c.bucket.onCall.Store(&concurrentRequest)
	c.expect(200, "", "owner", table, setLocation(dir)) // nothing deletes the file of its first run
	if c.bucket.onCall.Load() != nil {
		t.Error("the concurrent writer did not commit")
	}
}

// After an upgrade, the log of a copied table does not take the credentials from the original.
func TestTableCopiedUnderEarlierRelease(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	before := c.withoutCredentials()
	file := c.expect(200, "write", "owner", "/owner/tables", newTable("t")).metadataLocation()
	before.expect(200, "", "reader", "/reader/register", registration("copy", file))
	before.expect(200, "", "reader", "/reader/tables/copy", setLocation(c.config.Warehouse+"/copy"))
	c.forget("iceberg_claims", "iceberg_folders WHERE entry_id NOT IN (SELECT id FROM iceberg_tables)")
	c.runUpkeep()
	c.expect(200, "write", "owner", "/owner/tables/t", "")
}

// The path for renewing credentials has the configured separator, and leads to the table.
func TestCredentialsPath(t *testing.T) {
	t.Parallel()
	for _, separator := range []string{"%2E", ".", "%24", "$"} {
		config := newConfig(t, catalog.Config{Separator: separator}, "sqlite")
		handler, _ := newHandler(t, config, "", nil, nil)
		for _, levels := range [][]string{{"a", "b"}, {"a.b", "c$d"}, {"a.b$c"}, {"a b", "ü+"}} {
			send(handler, "", "POST", "/v1/namespaces", toJSON(map[string]any{"namespace": levels}))
			path := "/" + catalog.Storage{Namespace: levels, Name: "t/+", Separator: separator}.CredentialsPath()
			namespace, _, _ := strings.Cut(path, "/tables/")
			loaded := send(handler, "", "GET", namespace, "")
			send(handler, "", "POST", namespace+"/tables", newTable("t/+"))
			if r := send(handler, "", "GET", path, ""); r.status != 200 || strings.Contains(path, "%1F") || toJSON(loaded.body["namespace"]) != toJSON(levels) {
				t.Errorf("namespace %q with separator %s: GET %s returned %d %s, want 200 and the same namespace",
					levels, separator, path, r.status, r.text)
			}
		}
	}
}

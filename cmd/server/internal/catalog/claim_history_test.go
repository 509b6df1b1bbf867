package catalog_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/runtime"
)

// Parallel creations in one directory all succeed, and none of them runs twice.
func TestParallelCreatesInSharedDirectory(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		const count = 12
		nodes, shared := []tenants{c, c.start()}, withProperty("write.data.path", c.config.Warehouse+"/shared")
		var writes atomic.Int32
		allChecked := make(chan struct{})
		var names sync.Map
		wait := func(name string) { // each request has checked the directory before the first one claims it
			if _, isKnown := names.LoadOrStore(name, true); !isKnown && writes.Add(1) == count {
				close(allChecked)
			}
			select {
			case <-allChecked:
			case <-time.After(testTimeout):
			}
		}
		c.bucket.onCall.Store(&wait)
		var requests sync.WaitGroup
		for i := range count {
			requests.Go(func() {
				got := send(nodes[i%2].handler, "owner", "POST", "/v1/namespaces/owner/tables", newTable(fmt.Sprint("t", i), shared), wantCredentials...)
				if got.secret() != "write" {
					t.Errorf("create returned %d %s, want write credentials", got.status, got.text)
				}
			})
		}
		requests.Wait()
		if writes.Load() != count {
			t.Errorf("%d creations wrote %d metadata files, want one each", count, writes.Load())
		}
	})
}

// A table may delete its own files in a directory that another table has left, if the principal may
// write that table.
func TestDeletionsInReusedDirectory(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials()
	const deletes = `"properties":{"write.metadata.delete-after-commit.enabled":"true","write.metadata.previous-versions-max":"1"}`
	for i, test := range []struct {
		who, name string
		isMoved   bool
		isDeleted bool
	}{
		{"owner", "old", false, true},
		{"owner", "new", false, true},
		{"owner", "new", true, true},
		{"reader", "new", false, false},
		{"reader", "new", true, false},
	} {
		dir, old, name := fmt.Sprint(c.config.Warehouse, "/", i), fmt.Sprint("old", i), fmt.Sprint(test.name, i)
		foreign := c.expect(200, "", "owner", "/owner/tables", newTable(old, inDir(dir))).metadataLocation()
		if test.isMoved {
			c.expect(200, "", "owner", "/owner/tables/"+old, setLocation(dir+"-moved"))
		} else {
			c.drop("owner", "/owner/tables/"+old)
		}
		table := "/" + test.who + "/tables/" + name
		first := c.expect(200, "", test.who, "/"+test.who+"/tables", newTable(name, inDir(dir), deletes)).metadataLocation()
		c.expect(200, "", test.who, table, setProperty("a", "1"))
		last := c.expect(200, "", test.who, table, setProperty("a", "2")).metadataLocation()
		c.finishPurges()
		if c.exists(first) == test.isDeleted {
			t.Errorf("%+v: the commit did not handle the first metadata file as isDeleted specifies", test)
		}
		c.drop(test.who, table+"?purgeRequested=true")
		c.finishPurges()
		if c.exists(last) == (test.isDeleted && !test.isMoved) || !c.exists(foreign) {
			t.Errorf("%+v: after the purge, its own file exists = %v and the other table's = %v, want %v and true",
				test, c.exists(last), c.exists(foreign), !test.isDeleted || test.isMoved)
		}
	}
}

// The files of a dropped table stay protected after the purge of a later table with the same name and directory.
func TestPurgeKeepsPredecessorClaim(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials()
	table := newTable("t", inDir(c.config.Warehouse+"/t"))
	kept := c.expect(200, "", "owner", "/owner/tables", table).metadataLocation()
	c.drop("owner", "/owner/tables/t")
	purged := c.expect(200, "", "owner", "/owner/tables", table).metadataLocation()
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.finishPurges()
	if c.exists(purged) {
		t.Error("the purge did not delete its own file")
	}
	c.expect(403, "", "stranger", "/stranger/register", registration("t", kept))
	c.expect(200, "", "owner", "/owner/register", registration("t", kept))
}

func (c tenants) exists(file string) bool {
	_, err := c.bucket.Open(file)
	return err == nil
}

// Credentials that were issued for a directory never reach the next table of another namespace.
func TestDirectoriesStayReserved(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, key := c.config.Warehouse, newKey()
		c.expect(200, "write", "stranger", "/stranger/tables", newTable("own"))
		for _, name := range []string{"purged", "divided", "late", "staged"} {
			c.expect(200, "write", "owner", "/owner/tables", newTable(name, inDir(w+"/"+name)))
			c.drop("owner", "/owner/tables/"+name+"?purgeRequested=true")
		}
		c.expect(200, "write", "owner", "/owner/tables", newTable("replayed", inDir(w+"/replayed")), key...)
		c.drop("owner", "/owner/tables/replayed")
		c.expect(200, "", "owner", "/owner/tables", newTable("replayed", inDir(w+"/replayed")), key...)
		c.finishPurges()
		c.expect(200, "write", "owner", "/owner/tables", newTable("part", inDir(w+"/divided/a")))
		first := c.expect(200, "write", "owner", "/owner/tables", newTable("moved", inDir(w+"/released"))).metadataLocation()
		c.expect(200, "", "owner", "/owner/tables/moved", setLocation(w+"/moved"))
		_, err := c.catalog.ReleaseClaim(t.Context(), w+"/released")
		c.check(err)
		c.check(c.bucket.Remove(first))

		reserved := []string{"/purged", "/divided/b", "/released/a"}
		early := c.after(59 * time.Minute)
		for _, dir := range reserved {
			early.expectRejected("stranger", w+dir)
		}
		if r := c.expect(403, "", "admin", "/stranger/tables", newTable("t", inDir(w+"/purged"))); !strings.Contains(r.text, "until then") {
			t.Errorf("403 body = %s, want it to say until when the directory is reserved", r.text)
		}
		c.expect(200, "write", "admin", "/owner/tables", newTable("staged", inDir(w+"/staged"), stageCreate))
		c.expect(403, "", "admin", "/stranger/tables", newTable("t", inDir(w+"/staged")))
		c.expect(200, "", "hr", "", `{"namespace":["hr"],"properties":{`+inDir(w+"/purged")+`}}`)
		c.expect(403, "", "hr", "/hr/tables", newTable("t"))
		c.expect(200, "", "late", "", `{"namespace":["late"]}`)
		if location := c.expect(200, "write", "late", "/late/tables", newTable("t")).metadata()["location"].(string); strings.HasPrefix(location, w+"/late/") {
			t.Errorf("default table location = %s, want one outside the namespace's default directory", location)
		}

		c = c.after(62 * time.Minute)
		c.expect(200, "write", "hr", "/hr/tables", newTable("t"))
		for i, dir := range reserved[1:] {
			c.expect(200, "write", "stranger", "/stranger/tables", newTable(fmt.Sprint("t", i), inDir(w+dir)))
		}
	})
}

// costCounter counts statements, and the rows that they return or change.
type costCounter struct{ statements, rows atomic.Int64 }

func (*costCounter) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }

func (n *costCounter) AfterQuery(_ context.Context, event *bun.QueryEvent) {
	if !strings.Contains(event.Query, "iceberg_claims") && !strings.Contains(event.Query, "iceberg_folders") {
		return
	}
	n.statements.Add(1)
	if event.Result != nil {
		rows, _ := event.Result.RowsAffected()
		n.rows.Add(rows)
	}
}

// expectConstantCost runs round 30 times, and checks that the last run costs the same as an earlier
// one by which all limits had been reached.
func (c tenants) expectConstantCost(name string, round func(c tenants, i int)) {
	n := new(costCounter)
	c.config.DB = c.config.DB.WithQueryHook(n)
	c = c.start()
	var costs [][2]int64
	for i := range 30 {
		round(c, i)
		costs = append(costs, [2]int64{n.statements.Swap(0), n.rows.Swap(0)})
	}
	early, last := costs[12], costs[len(costs)-1]
	if c.t.Logf("%s: statements and rows: %v, then %v", name, early, last); last != early || last[1] == 0 {
		c.t.Errorf("%s: the cost is not constant: %v", name, costs)
	}
}

// The cost of a request depends neither on the earlier locations of its table or view, nor on purged tables.
func TestCostIsIndependentOfHistory(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		w, plain := c.config.Warehouse, c.withoutCredentials()
		c.expect(200, "", "owner", "/owner/views", newView("v"))
		c.expectConstantCost("view", func(c tenants, i int) {
			c.expect(200, "", "owner", "/owner/views/v", setLocation(fmt.Sprint(w, "/owner/v-", i)))
		})
		if n := c.countClaims("kind = 'view'"); n != 9 {
			t.Errorf("the view has %d claims, want 9", n)
		}

		c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(w+"/first")))
		plain.expectConstantCost("table", func(c tenants, i int) {
			c.expect(200, "", "owner", "/owner/tables/t", setLocation(fmt.Sprint(w, "/t-", i)))
		})
		// The oldest directory follows the table through a rename, a drop and a registration.
		plain.rename(204, "admin", "owner.t", "stranger.t")
		plain.expect(403, "", "owner", "/owner/tables", newTable("other", inDir(w+"/first")))
		file := plain.expect(200, "", "stranger", "/stranger/tables/t", "").metadataLocation()
		plain.drop("stranger", "/stranger/tables/t")
		plain.expect(403, "", "owner", "/owner/tables", newTable("other", inDir(w+"/first")))
		plain.expect(200, "", "admin", "/owner/register", registration("t", file))
		plain.expect(403, "", "stranger", "/stranger/tables", newTable("other", inDir(w+"/first")))
		plain.expect(200, "", "owner", "/owner/tables", newTable("other", inDir(w+"/first")))

		shared := withProperty("write.data.path", w+"/shared")
		c.expect(200, "write", "owner", "/owner/tables", newTable("stays", shared))
		c.put(w + "/shared/1")
		for name, node := range map[string]tenants{"purge": c, "purge without credentials": plain} {
			node.expectConstantCost(name, func(c tenants, i int) {
				table := fmt.Sprint("tmp_", len(name), i)
				c.expect(200, map[bool]string{true: "write"}[name == "purge"], "owner", "/owner/tables", newTable(table, shared))
				c.drop("owner", "/owner/tables/"+table+"?purgeRequested=true")
			})
		}
	})
}

// The files of purged tables in a shared directory still need permission on all their names.
func TestPurgedTablesStillRequirePermission(t *testing.T) {
	t.Parallel()
	// The name of each principal is the pattern of its rule. After "!", it is the pattern of the names that are denied.
	byName := &authorizer{allow: func(who string, a catalog.Access) (bool, error) {
		pattern, denies := strings.CutPrefix(who, "!")
		return a.AnyName() || regexp.MustCompile(pattern).MatchString(a.Name) != denies, nil
	}}
	for name, first := range map[string]catalog.Authorizer{"names": byName, "patterns": patternAuthorizer{byName}} {
		t.Run(name, func(t *testing.T) {
			c := newTenants(t, "sqlite")
			use := func(a catalog.Authorizer) {
				c.handler, c.catalog = newHandler(t, c.config, runtime.ModeTwoPhase, newRecords(t, nil, runtime.ModeTwoPhase), a)
			}
			use(first)
			shared := withProperty("write.data.path", c.config.Warehouse+"/shared")
			c.expect(200, "write", "^tmp_", "/owner/tables", newTable("tmp_stays", shared))
			c.put(c.config.Warehouse + "/shared/1")
			for name := range strings.FieldsSeq("secret a b c d e f g h i j k l m n o p q r s") {
				c.expect(200, "write", "^tmp_", "/owner/tables", newTable("tmp_"+name, shared))
				c.drop("^tmp_", "/owner/tables/tmp_"+name+"?purgeRequested=true")
			}
			c.expect(200, "write", "^tmp_", "/owner/tables/tmp_stays", "")
			c.expect(200, "", "^tmp_(stays|[a-s])$", "/owner/tables/tmp_stays", "")

			use(byName) // it does not know patterns, but another node may have merged the claims
			c.expect(200, "", "!^tmp_secret$", "/owner/tables/tmp_stays", "")
			c.expect(403, "", "!^tmp_secret$", "/owner/tables", newTable("tmp_*", shared))
		})
	}
}

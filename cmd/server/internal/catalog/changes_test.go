package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// node is a catalog that runs no background work, so only requests use its connections.
type node struct {
	t *testing.T
	http.Handler
}

func newNode(t *testing.T, config catalog.Config, mode runtime.Mode) node {
	handler, _ := newHandler(t, config, mode, newRecords(t, config.DB, mode), nil)
	return node{t, handler}
}

func (n node) post(path, body string, headers ...string) response {
	n.t.Helper()
	r := send(n, "", "POST", path, body, headers...)
	if r.status >= 300 {
		n.t.Errorf("POST %s returned %d %s, want success", path, r.status, r.message())
	}
	return r
}

func (n node) createTables(names ...string) {
	n.post("/v1/namespaces", `{"namespace":["ns"]}`)
	for _, name := range names {
		n.post(tablesPath, newTable(name))
	}
}

// Another node commits during a call of the object store. So each request runs again, still without a connection.
func TestNoConnectionDuringStorageCalls(t *testing.T) {
	t.Parallel()
	for kind := range databases {
		for _, mode := range []runtime.Mode{"", runtime.ModeTransactional} {
			t.Run(kind+string(mode), func(t *testing.T) {
				t.Parallel()
				bucket, warehouse := newBucket(t)
				config := newConfig(t, catalog.Config{Warehouse: warehouse, CacheSize: -1}, kind)
				n, other := newNode(t, config, mode), newNode(t, config, mode)
				n.createTables("a", "b")
				var interferes atomic.Bool
				var otherMu sync.Mutex // the rival uses the same pool, and a transaction calls for both tables at once
				otherCommits := 0
				bucket.onCall.Store(new(func(name string) {
					isOfA := strings.Contains(name, "/ns/a")
					commits := !isOfA && interferes.Swap(false)
					if isOfA || commits {
						otherMu.Lock()
						defer otherMu.Unlock()
					}
					if inUse := config.DB.Stats().InUse; inUse > 0 {
						t.Errorf("%d connections are in use during the storage call for %s, want 0", inUse, name)
					}
					if commits {
						otherCommits++
						other.post(tablePath("b"), setProperty("rival", fmt.Sprint(otherCommits)))
					}
				}))
				defer bucket.onCall.Store(nil)
				post := func(path, body string) response {
					interferes.Store(true)
					return n.post(path, body)
				}
				first := post(tablePath("b"), setProperty("p", "1"))
				post(tablePath("b"), update())
				post("/v1/namespaces/ns/register", registration("b", first.metadataLocation(), `"overwrite":true`))
				post("/v1/transactions/commit", `{"table-changes":[`+tableChange("b", setProperty("q", "2"))+","+
					tableChange("a", setProperty("q", "2"))+","+tableChange("b", setProperty("r", "3"))+`]}`)
				got := post(tablePath("b")+"/unregister", "").properties()
				if first.properties()["rival"] != "1" || got["p"] != "1" || got["q"] != "2" || got["r"] != "3" || got["rival"] != "5" {
					t.Errorf("a change was lost: the properties were %v, then %v", first.properties(), got)
				}
			})
		}
	}
}

// Another node renames a table while a request for its old name waits for storage.
func TestRenameDuringChange(t *testing.T) {
	t.Parallel()
	bucket, warehouse := newBucket(t)
	config := newConfig(t, catalog.Config{Warehouse: warehouse}, "sqlite")
	n, other := newNode(t, config, ""), newNode(t, config, "")
	n.createTables("t")
	old := n.post(tablePath("t"), setProperty("p", "old"))
	n.post(tablePath("t"), setProperty("p", "new"))
	bucket.onCall.Store(new(func(string) {
		bucket.onCall.Store(nil)
		other.post("/v1/tables/rename", `{"source":{"namespace":["ns"],"name":"t"},"destination":{"namespace":["ns"],"name":"backup"}}`)
	}))
	n.post("/v1/namespaces/ns/register", registration("t", old.metadataLocation(), `"overwrite":true`))
	for name, want := range map[string]string{"t": "old", "backup": "new"} {
		if r := send(n, "", "GET", tablePath(name), ""); r.status != 200 || r.properties()["p"] != want {
			t.Errorf("load %s: want 200 with property p=%s, got status %d", name, want, r.status)
		}
	}
}

// While the storage of a table hangs, its queue is bounded, and other tables work. No commit writes its file twice.
func TestHotTable(t *testing.T) {
	t.Parallel()
	const writers = 260
	bucket, warehouse := newBucket(t)
	config := newConfig(t, catalog.Config{Warehouse: warehouse}, "postgres")
	config.DB.SetMaxOpenConns(1)
	n := newNode(t, config, runtime.ModeTransactional)
	n.createTables("hot", "other")
	n.post(tablePath("hot"), setProperty("write.metadata.previous-versions-max", "1"))
	var files sync.Map
	resume, responses := make(chan struct{}), make(chan response, writers)
	bucket.onCall.Store(new(func(name string) {
		if strings.Contains(name, "/hot") {
			files.Store(name, true)
			<-resume
		}
	}))
	defer bucket.onCall.Store(nil)
	for i := range writers {
		go func() { responses <- send(n, "", "POST", tablePath("hot"), setProperty("p", fmt.Sprint(i))) }()
	}
	if r := <-responses; r.status != 503 || r.header.Get("Retry-After") == "" {
		t.Errorf("commit with a full queue returned %d %s, want 503 with Retry-After", r.status, r.message())
	}
	n.post(tablePath("other"), setProperty("p", "1"), newKey()...)
	close(resume)
	for range writers - 1 {
		if r := <-responses; r.status == 200 {
			files.Delete(r.metadataLocation())
		} else if r.status != 503 {
			t.Errorf("queued commit returned %d %s, want 200 or 503", r.status, r.message())
		}
	}
	for name := range files.Range {
		t.Errorf("%s was written unnecessarily", name)
	}
}

// postgresConfig returns a catalog configuration that uses pgx, as the server does.
func postgresConfig(t *testing.T, dsn string) catalog.Config {
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{Pgx: true})
	if err == nil {
		t.Cleanup(func() { db.Close() })
		err = database.Migrate(t.Context(), db)
	}
	if err != nil {
		t.Fatal(err)
	}
	return catalog.Config{DB: db, Warehouse: "file:" + t.TempDir()}
}

func TestCommitRoundTrips(t *testing.T) {
	t.Parallel()
	proxy, dsn := testdb.Postgres(t).Proxy(t, testdb.Postgres(t).Database(t))
	// The fake clock stands still, so the node sends neither heartbeats nor pings.
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, postgresConfig(t, dsn), runtime.ModeTransactional)
		n.createTables("t")
		for want, headers := range map[int64]func() []string{2: func() []string { return nil }, 3: newKey} {
			commit := func() (roundTrips int64) {
				before := proxy.RoundTrips()
				n.post(tablePath("t"), setProperty("p", fmt.Sprint(before)), headers()...)
				return proxy.RoundTrips() - before
			}
			commit() // prepares the statements
			if got := commit(); got != want {
				t.Errorf("%d round trips, want %d", got, want)
			}
		}
	})
}

func TestDatabaseTimeoutsGet503(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"lock_timeout", "statement_timeout"} {
		dsn := testdb.Postgres(t).Database(t)
		config := postgresConfig(t, dsn)
		newNode(t, config, runtime.ModeTransactional).createTables("t")
		// A timeout can replace a connection. So each request gets a node whose only connection has the setting.
		var requests []func()
		for _, mode := range modes[1:] {
			for path, body := range map[string]string{tablePath("t"): setProperty("p", "1"), tablesPath: newTable("u")} {
				for _, key := range [][]string{nil, newKey()} {
					limited := postgresConfig(t, dsn)
					n := newNode(t, limited, mode)
					limited.DB.SetMaxOpenConns(1)
					requests = append(requests, func() {
						defer limited.DB.Close()
						if _, err := limited.DB.Exec("SET " + setting + " = 50"); err != nil {
							t.Fatal(err)
						}
						if r := send(n, "", "POST", path, body, key...); r.status != 503 || r.header.Get("Retry-After") == "" {
							t.Errorf("%s: POST %s with %v returned %d %s, want 503 with Retry-After", setting, path, key, r.status, r.message())
						}
					})
				}
			}
		}
		lock, err := config.DB.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Rollback()
		if _, err := lock.Exec("LOCK iceberg_tables IN SHARE MODE"); err != nil {
			t.Fatal(err)
		}
		for _, request := range requests {
			request()
		}
	}
}

// The repetition of a commit changes nothing. Its success still waits for the standby, which may lack the commit.
func TestRepeatedCommitWaitsForStandby(t *testing.T) {
	t.Parallel()
	primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	config := postgresConfig(t, primary.Database(t))
	n, commit := newNode(t, config, ""), appendSnapshot(1)
	n.createTables("t")
	n.post(tablePath("t"), commit)
	standby.Stop(t)
	repeated := make(chan response, 1)
	go func() { repeated <- n.post(tablePath("t"), commit) }()
	waitingSessions := func() int64 {
		count, _ := config.DB.NewSelect().Table("pg_stat_activity").Where("wait_event = 'SyncRep'").Count(t.Context())
		return count
	}
	testkit.Wait(t, "the wait for the standby", func() bool { return waitingSessions() > 0 || len(repeated) > 0 })
	if len(repeated) > 0 {
		t.Error("the repeated commit returned before the standby confirmed it")
	}
	c, _ := catalog.New(config)
	ctx, cancel := context.WithCancel(t.Context())
	awaited := make(chan error, 1)
	go func() { awaited <- c.AwaitDurable(ctx) }()
	testkit.Wait(t, "the second wait for the standby", func() bool { return waitingSessions() > 1 || len(awaited) > 0 })
	cancel()
	if err := <-awaited; !errors.Is(err, database.ErrUnknownOutcome) {
		t.Errorf("AwaitDurable without the standby = %v, want ErrUnknownOutcome", err)
	}
	standby.Start(t)
	<-repeated
}

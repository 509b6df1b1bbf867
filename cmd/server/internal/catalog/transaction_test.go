package catalog_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
)

func numberedTables(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("t%02d", i))
	}
	return names
}

// setInAll sets the property p of all tables in one transaction.
func (n node) setInAll(names []string, value string) {
	n.t.Helper()
	var changes []string
	for _, name := range names {
		changes = append(changes, tableChange(name, setProperty("p", value+name)))
	}
	n.post("/v1/transactions/commit", `{"table-changes":[`+strings.Join(changes, ",")+`]}`)
}

// The rival commits whenever it can during a call of the storage, as a writer does whose commits are quicker.
func TestTransactionWinsAgainstABusyWriter(t *testing.T) {
	t.Parallel()
	for kind := range databases {
		for _, mode := range []runtime.Mode{"", runtime.ModeTransactional} {
			t.Run(kind+"/"+string(mode), func(t *testing.T) {
				t.Parallel()
				bucket, warehouse := newBucket(t)
				config := newConfig(t, catalog.Config{Warehouse: warehouse}, kind)
				n := newNode(t, config, mode)
				other := newNode(t, config, mode)
				names := numberedTables(3)
				n.createTables(names...)
				var otherCommits atomic.Int32
				bucket.onCall.Store(new(func(name string) {
					isLocked := config.DB.Stats().InUse > 0
					if strings.Contains(name, "/t00") && !isLocked {
						other.post(tablePath("t01"), setProperty("rival", fmt.Sprint(otherCommits.Add(1))))
					}
				}))
				n.setInAll(names, "first")
				bucket.onCall.Store(nil)
				for _, name := range names {
					got := send(other, "", "GET", tablePath(name), "").properties()
					if got["p"] != "first"+name {
						t.Errorf("%s lacks the transaction's change: %v", name, got)
					}
					if name == "t01" && got["rival"] != fmt.Sprint(otherCommits.Load()) {
						t.Errorf("the concurrent writer's last commit was lost: %v", got)
					}
				}
			})
		}
	}
}

// A rename keeps the version of an entry, and a drop leaves no row to compare.
func TestTransactionDetectsDroppedTable(t *testing.T) {
	t.Parallel()
	const rename = `{"source":{"namespace":["ns"],"name":"b"},"destination":{"namespace":["ns"],"name":"c"}}`
	for kind := range databases {
		for method, path := range map[string]string{"POST": "/v1/tables/rename", "DELETE": tablePath("b")} {
			t.Run(kind+"/"+method, func(t *testing.T) {
				t.Parallel()
				bucket, warehouse := newBucket(t)
				config := newConfig(t, catalog.Config{Warehouse: warehouse}, kind)
				n := newNode(t, config, "")
				other := newNode(t, config, "")
				n.createTables("a", "b")
				var hasInterfered atomic.Bool
				bucket.onCall.Store(new(func(string) {
					if hasInterfered.CompareAndSwap(false, true) {
						send(other, "", method, path, rename)
					}
				}))
				changes := tableChange("a", setProperty("p", "1")) + "," + tableChange("b", setProperty("p", "1"))
				r := send(n, "", "POST", "/v1/transactions/commit", `{"table-changes":[`+changes+`]}`)
				if got := send(n, "", "GET", tablePath("a"), "").properties(); r.status != 404 || got["p"] == "1" {
					t.Errorf("transaction returned %d and the other table has %v, want 404 and no change", r.status, got)
				}
			})
		}
	}
}

func TestTransactionRoundTripsAreConstant(t *testing.T) {
	t.Parallel()
	proxy, dsn := testdb.Postgres(t).Proxy(t, testdb.Postgres(t).Database(t))
	bucket, warehouse := newBucket(t)
	synctest.Test(t, func(t *testing.T) {
		config := postgresConfig(t, dsn)
		config.Warehouse = warehouse
		config.CacheSize = -1
		n := newNode(t, config, "")
		names := numberedTables(20)
		n.createTables(names...)
		var mu sync.Mutex
		var beforeLocks int64
		bucket.onCall.Store(new(func(string) {
			<-time.After(100 * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			beforeLocks = proxy.RoundTrips()
		}))
		measure := func(names []string) string {
			start := time.Now()
			n.setInAll(names, fmt.Sprint(len(names)))
			return fmt.Sprintf("%v for the storage, and then %d round trips to the database", time.Since(start), proxy.RoundTrips()-beforeLocks)
		}
		few := measure(names[:2])
		if many := measure(names); many != few {
			t.Errorf("2 tables need %s, but 20 tables need %s; want the same", few, many)
		}
	})
}

// A transaction of another node holds its locks while it uploads, which can take longer than the lock timeout.
func TestCommitOutlastsALockTimeout(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		for _, names := range [][]string{{"a"}, {"a", "b"}} {
			dsn := testdb.Postgres(t).Database(t)
			other := postgresConfig(t, dsn)
			config := postgresConfig(t, dsn)
			t.Run(fmt.Sprint(mode, len(names)), func(t *testing.T) {
				bucket, warehouse := newBucket(t)
				config.Warehouse = warehouse
				n := newNode(t, config, mode)
				n.createTables(names...)
				config.DB.SetMaxOpenConns(1)
				if _, err := config.DB.Exec("SET lock_timeout = 50"); err != nil {
					t.Fatal(err)
				}
				lock, err := other.DB.BeginTx(t.Context(), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer lock.Rollback()
				if _, err := lock.Exec("SELECT 1 FROM iceberg_tables FOR UPDATE"); err != nil {
					t.Fatal(err)
				}
				var files sync.Map
				var runs atomic.Int32
				bucket.onCall.Store(new(func(name string) {
					_, isKnown := files.LoadOrStore(name, true)
					if !isKnown && strings.Contains(name, "/ns/a") && runs.Add(1) == 2 {
						_ = lock.Rollback()
					}
				}))
				n.setInAll(names, "late")
			})
		}
	}
}

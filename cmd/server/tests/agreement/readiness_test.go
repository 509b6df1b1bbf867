package agreement

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func (n node) awaitReadiness(t *testing.T, want int) {
	t.Helper()
	testkit.Wait(t, fmt.Sprint("/readyz to return ", want), func() bool {
		status, _ := testkit.Call(t, "GET", n.url+"/readyz", "")
		return status == want
	})
}

// TestReadyWhileBusy suspends commits, each of which holds one of the starter's connections. A
// probe that queued behind them would return only after their uploads had timed out.
func TestReadyWhileBusy(t *testing.T) {
	test := func(t *testing.T, n node, connections int) {
		namespace, _ := n.addNamespace(t)
		for i := range connections {
			commitStaged.begin(t, n, namespace, strconv.Itoa(i))(http.StatusOK)
		}
		var pending []func(int) string
		resume := n.bucket.suspend(t, int64(connections), func() {
			const body = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`
			for i := range connections {
				pending = append(pending, n.begin(t, fmt.Sprint("/namespaces/", namespace, "/tables/", i), body, ""))
			}
		})
		n.awaitReadiness(t, http.StatusOK)
		resume()
		for _, expect := range pending {
			expect(http.StatusOK)
		}
	}
	forBothServers(t, func(t *testing.T, launch launcher) {
		t.Run("sqlite", func(t *testing.T) { test(t, launch(t, "sqlite:"+t.TempDir()+"/catalog.db"), 1) })
		t.Run("postgres", func(t *testing.T) { test(t, launch(t, testdb.Postgres(t).Database(t)), 10) })
	})
}

func TestNotReadyDuringOutage(t *testing.T) {
	postgres := testdb.NewPostgres(t)
	forBothServers(t, func(t *testing.T, launch launcher) {
		n := launch(t, postgres.Database(t))
		namespace, _ := n.addNamespace(t)
		n.awaitReadiness(t, http.StatusOK)

		postgres.Stop(t)
		n.awaitReadiness(t, http.StatusServiceUnavailable)
		for _, c := range creations {
			path, body := c.prepare(n, namespace, "t")
			n.begin(t, path, body, "")(http.StatusServiceUnavailable)
		}

		postgres.Start(t)
		n.awaitReadiness(t, http.StatusOK)
		createTable.begin(t, n, namespace, "t")(http.StatusOK)
	})
}

func TestStarterIsNotReadyWithoutItsTables(t *testing.T) {
	launch := buildStarter(t, nil)
	test := func(t *testing.T, dsn string) {
		n := launch(t, dsn)
		db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
		check(t, err)
		defer db.Close()
		rename := func(from, to string) {
			_, err := db.ExecContext(t.Context(), "ALTER TABLE "+from+" RENAME TO "+to)
			check(t, err)
		}

		n.awaitReadiness(t, http.StatusOK)
		for _, table := range []string{"namespaces", "tables", "views"} {
			rename(table, "hidden")
			n.awaitReadiness(t, http.StatusServiceUnavailable)
			rename("hidden", table)
			n.awaitReadiness(t, http.StatusOK)
		}
	}
	t.Run("sqlite", func(t *testing.T) { test(t, "sqlite:"+t.TempDir()+"/catalog.db") })
	t.Run("postgres", func(t *testing.T) { test(t, testdb.Postgres(t).Database(t)) })
}

package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// requireStandby changes synchronous_standby_names, and waits until commits follow the new value.
func requireStandby(t *testing.T, admin *sqlstore.Store, names string) {
	mustExec(t, admin.Base(), "ALTER SYSTEM SET synchronous_standby_names = ?", names)
	mustExec(t, admin.Base(), "SELECT pg_reload_conf()")
	testkit.Wait(t, "the setting", func() bool {
		var current string
		return admin.Base().QueryRow("SHOW synchronous_standby_names").Scan(&current) == nil && current == names
	})
}

func countOf(t *testing.T, s *sqlstore.Store, query string) (n int) {
	t.Helper()
	if err := s.Base().QueryRow("SELECT count(*) FROM " + query).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// abandonCommits starts commits and gives each up when it waits, until the store refuses to send more of them.
// Each transaction ends with the statement change, unless that is empty.
func abandonCommits(t *testing.T, s *sqlstore.Store, change string, countWaiting func() int) {
	const most = 1
	for waiting := countWaiting(); waiting <= most; waiting = countWaiting() {
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- s.RunInTransaction(ctx, func(ctx context.Context) error {
				_, err := sqlstore.DB(ctx, nil).ExecContext(ctx, "INSERT INTO events VALUES (1)")
				if err == nil && change != "" {
					_, err = sqlstore.DB(ctx, nil).ExecContext(ctx, change)
				}
				return err
			})
		}()
		testkit.Wait(t, "the commit", func() bool { return len(result) > 0 || countWaiting() > waiting })
		cancel()
		if err := <-result; errors.Is(err, sqldialect.ErrNoStandby) && errors.Is(err, store.ErrBusy) {
			return
		}
	}
	t.Fatalf("more than %d commits wait for the standby", most)
}

// A commit that waits for the standby outlives its connection, and still counts against the pool.
func TestAbandonedCommitsCount(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("-short: the test needs a server of its own")
	}
	server := testdb.NewPostgres(t)
	teamPool := databases[0]
	teamPool.name = "team"
	teamPool.connect = func(_ testing.TB, dsn string) *sql.DB {
		db, _ := sql.Open("pg", dsn+"&read_timeout=5s") // only this timeout ends its calls
		return db
	}
	type node struct {
		admin, s *sqlstore.Store
		isOwn    bool
	}
	// PostgreSQL hides the sessions of a user from a role that lacks the rights of this user.
	withRole := databases[0]
	withRole.name = "role"
	var nodes []node
	for _, d := range []database{databases[0], driverNamed("OpenDB-pgx"), driverNamed("pgbouncer"), withRole, teamPool} {
		dsn := server.Database(t)
		admin := open(t, dsn)
		mustMigrate(t, admin)
		mustExec(t, admin.Base(), "CREATE TABLE events (n INT)")
		switch d.name {
		case "pgbouncer":
			dsn = testdb.PgBouncer(t, dsn)
		case withRole.name:
			mustExec(t, admin.Base(), "CREATE ROLE application; GRANT ALL ON ALL TABLES IN SCHEMA public TO application")
			dsn += "&role=application"
		}
		nodes = append(nodes, node{admin, d.open(t, dsn), d.name != teamPool.name})
	}
	requireStandby(t, nodes[0].admin, "absent")
	defer requireStandby(t, nodes[0].admin, "")
	concurrently(len(nodes), func(i int) {
		n := nodes[i]
		n.s.Base().SetMaxOpenConns(2)
		abandonCommits(t, n.s, "", func() int {
			return countOf(t, n.admin, "pg_stat_activity WHERE datname = current_database() AND wait_event = 'SyncRep'")
		})
		first, err := n.s.Base().Conn(t.Context())
		if err != nil {
			t.Errorf("node %d has no connection for reads: %v", i, err)
			return
		}
		defer first.Close()
		if !n.isOwn {
			return
		}
		if err := n.s.Base().PingContext(t.Context()); !errors.Is(err, sqldialect.ErrNoConnection) {
			t.Errorf("node %d has a connection in the place of the abandoned one: %v", i, err)
		}
		testkit.Wait(t, "the node not to be ready", func() bool { return errors.Is(n.s.CheckMigrations(t.Context()), sqldialect.ErrNoStandby) })
	})
	requireStandby(t, nodes[0].admin, "")
	for _, n := range nodes {
		testkit.Wait(t, "a commit", func() bool {
			return transact(t.Context(), n.s, true, func(context.Context) error { return nil }) == nil
		})
		if err := n.s.CheckMigrations(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestAbandonedCommitsOnMySQL(t *testing.T) {
	t.Parallel()
	server := testdb.NewMariaDB(t)
	server.Stop(t)
	server.Start(t, "--log-bin=log", "--server-id=1", "--rpl-semi-sync-master-timeout=3600000")
	dsn := server.Database(t)
	admin, s := open(t, dsn), open(t, dsn+"?readTimeout=3s")
	mustMigrate(t, s)
	mustExec(t, s.Base(), "CREATE TABLE events (n INT)")
	mustExec(t, admin.Base(), "SET GLOBAL rpl_semi_sync_master_enabled = ON")
	defer server.Kill(t) // it could not drop the database
	// The session of a handler that has selected its tenant is in another database than the store.
	abandonCommits(t, s, "USE mysql", func() int { return countOf(t, admin, "information_schema.processlist WHERE info = 'COMMIT'") })
}

// One write confirms all older records, so that their replays need neither a write nor the standby.
func TestReplaysShareConfirmation(t *testing.T) {
	t.Parallel()
	primary, standby := startWithStandby(t)
	s := open(t, primary.Database(t)+"&synchronous_commit=off")
	mustMigrate(t, s)
	claims := []store.Claim{newClaim(), newClaim(), newClaim()}
	mustCommit := func(claim store.Claim) {
		if _, err := s.Transact(t.Context(), claim, emptyMutation); err != nil {
			t.Fatal(err)
		}
	}
	isReplayed := func(claim store.Claim) bool {
		rec, err := s.Load(t.Context(), claim.Key)
		return err == nil && rec.Final()
	}
	mustCommit(claims[0])
	mustCommit(claims[1])
	// A running transaction, such as one of autovacuum, could be older than the records.
	testkit.Wait(t, "the end of all transactions", func() bool { return countOf(t, s, "pg_stat_activity WHERE backend_xid IS NOT NULL") == 0 })
	if !isReplayed(claims[0]) {
		t.Fatal("no replay with the standby")
	}
	mustCommit(claims[2])
	standby.Stop(t)
	defer primary.Kill(t) // it could not drop the database
	s.SetDurableTimeout(time.Second)
	for i, want := range []bool{true, true, false, true} {
		if got := isReplayed(claims[i%3]); got != want {
			t.Errorf("record %d: replayed: %t", i%3, got)
		}
	}
}

package bunstore_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// requireStandby sets synchronous_standby_names and waits for the new value to take effect.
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

// abandonCommits starts commits and abandons each once it is waiting, until the store stops sending
// them. If change isn't empty, it is each transaction's last statement.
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
	t.Fatalf("more than %d commits are waiting for the standby, want the next to fail with ErrNoStandby", most)
}

// These select the sessions whose commits are waiting for the standby.
const (
	waitingOnPostgres = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'SyncRep'"
	waitingOnMySQL    = "information_schema.processlist WHERE info = 'COMMIT' AND (state LIKE '%semi-sync%' OR state = 'waiting for handler commit')"
)

// A commit that waits for the standby outlives its connection, and still counts against the pool.
func TestAbandonedCommitsCountAgainstPool(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "needs a dedicated server")
	server := testdb.NewPostgres(t)
	teamPool := databases[0]
	teamPool.name = "team"
	type node struct {
		admin, s *sqlstore.Store
		isOwn    bool
	}
	// PostgreSQL hides the sessions of a user from a role that lacks that user's permissions.
	withRole := databases[0]
	withRole.name = "role"
	held := newClaim()
	var nodes []node
	for _, d := range []database{databases[0], driverNamed("OpenDB-pgx"), driverNamed("pgbouncer"), withRole, teamPool} {
		dsn := server.Database(t)
		admin := open(t, dsn)
		mustMigrate(t, admin)
		mustReserve(t, admin, held)
		mustExec(t, admin.Base(), "CREATE TABLE events (n INT)")
		switch d.name {
		case "pgbouncer":
			dsn = testdb.PgBouncer(t, dsn)
		case withRole.name:
			mustExec(t, admin.Base(), "CREATE ROLE application; GRANT ALL ON ALL TABLES IN SCHEMA public TO application")
			dsn += "&role=application"
		case teamPool.name: // only the read timeout ends its calls
			connector := pgdriver.NewConnector(pgdriver.WithDSN(dsn), pgdriver.WithTimeout(longTimeout))
			connector.Config().Dialer = impatientDialer(func() bool { return countOf(t, admin, waitingOnPostgres) > 0 })
			d.connect = func(testing.TB, string) *sql.DB { return sql.OpenDB(connector) }
		}
		nodes = append(nodes, node{admin, d.open(t, dsn), d.name != teamPool.name})
	}
	requireStandby(t, nodes[0].admin, "absent")
	defer requireStandby(t, nodes[0].admin, "")
	concurrently(len(nodes), func(i int) {
		n := nodes[i]
		if n.s.Base().SetMaxOpenConns(2); !n.isOwn {
			n.s.Base().SetMaxOpenConns(3) // it always keeps two connections for other work
		}
		abandonCommits(t, n.s, "", func() int { return countOf(t, n.admin, waitingOnPostgres) })
		if got, err := n.s.Reserve(t.Context(), newAttempt(held)); err != nil || got.Existing == nil {
			t.Errorf("node %d: Reserve() of a held key = %+v, %v; want its record", i, got, err)
		}
		if _, err := n.s.Reserve(t.Context(), newClaim()); !errors.Is(err, sqldialect.ErrNoStandby) {
			t.Errorf("node %d: Reserve() of a new key = %v, want ErrNoStandby", i, err)
		}
		first, err := n.s.Base().Conn(t.Context())
		if err != nil {
			t.Errorf("node %d: Conn() = %v, want a connection left for reads", i, err)
			return
		}
		defer first.Close()
		if !n.isOwn {
			waitForBusy(t, n.s, 2)
			return
		}
		if err := n.s.Base().PingContext(t.Context()); !errors.Is(err, sqldialect.ErrNoConnection) {
			t.Errorf("node %d: PingContext() = %v, want ErrNoConnection because the abandoned connection still counts", i, err)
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
		waitForBusy(t, n.s, 0)
	}
}

// waitForBusy waits until want of the pool's slots are taken by connections or abandoned
// statements.
func waitForBusy(t *testing.T, s *sqlstore.Store, want int) {
	testkit.Wait(t, fmt.Sprint(want, " taken places in the pool"), func() bool { return s.Base().Stats().InUse == want })
}

// A pool that is full of abandoned statements rejects calls until they end.
func TestExhaustedPoolRecovers(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	db := openDB(t, withoutConnectionCheck(dsn), sqlstore.Options{Pgx: true, MaxPoolSize: 1})
	resume := databases[0].stall(t, admin, dsn)
	ctx, cancel := context.WithCancel(t.Context())
	concurrently(2, func(i int) {
		if i == 0 {
			db.ExecContext(ctx, "DELETE FROM iceberg_idempotency_key_meta")
			return
		}
		defer cancel()
		const blocked = "pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
		testkit.Wait(t, "the statement", func() bool { return countOf(t, admin, blocked) == 1 })
	})
	if err := db.PingContext(t.Context()); !errors.Is(err, sqldialect.ErrNoConnection) {
		t.Errorf("PingContext() = %v, want ErrNoConnection", err)
	}
	resume()
	testkit.Wait(t, "a connection", func() bool { return db.PingContext(t.Context()) == nil })
}

// If the database refuses the connection for probes, the pool itself shows that an abandoned statement has ended.
func TestRecountWithoutProbes(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	user := "u" + strings.ToLower(rand.Text())
	mustExec(t, admin.Base(), "CREATE ROLE "+user+" LOGIN PASSWORD 'p'")
	db := openDB(t, withoutConnectionCheck(dsn), sqlstore.Options{User: user, Password: "p"})
	pool, _ := sqlpool.Of(db)
	first, errFirst := db.Conn(t.Context())
	second, errSecond := db.Conn(t.Context())
	if err := errors.Join(errFirst, errSecond); err != nil {
		t.Fatal(err)
	}
	mustExec(t, admin.Base(), "ALTER ROLE "+user+" CONNECTION LIMIT 1")
	ctx, cancel := context.WithCancel(t.Context())
	sleeping := "pg_stat_activity WHERE usename = '" + user + "' AND wait_event = 'PgSleep'"
	concurrently(2, func(i int) {
		if i == 0 {
			first.ExecContext(ctx, "SELECT pg_sleep(3600)")
			return
		}
		defer cancel()
		testkit.Wait(t, "the statement", func() bool { return countOf(t, admin, sleeping) == 1 })
	})
	first.Close()
	second.Close()
	if err := pool.Admit(t.Context()); err != nil || !pool.HasAbandoned() {
		t.Errorf("Admit() = %v, want nil with the running statement still counted as abandoned", err)
	}
	mustExec(t, admin.Base(), "SELECT pg_terminate_backend(pid) FROM "+sleeping)
	testkit.Wait(t, "the recount", func() bool { return pool.Admit(t.Context()) == nil && !pool.HasAbandoned() })
}

func TestAbandonedCommitsOnMySQL(t *testing.T) {
	t.Parallel()
	server := testdb.NewMySQL(t)
	flags, semiSync := []string{"--plugin-load-add=semisync_source.so"}, "rpl_semi_sync_source"
	if server.IsMariaDB(t) {
		flags, semiSync = nil, "rpl_semi_sync_master"
	}
	server.Stop(t)
	server.Start(t, append(flags, "--log-bin=log", "--server-id=1", "--"+semiSync+"_timeout=3600000")...)
	dsn := server.Database(t)
	admin := open(t, dsn)
	mustMigrate(t, admin)
	mustExec(t, admin.Base(), "CREATE TABLE events (n INT)")
	// Only the read timeout ends a commit of this driver.
	impatientDSN := func(earlier int) string {
		network := fmt.Sprint("impatient", earlier)
		dial := impatientDialer(func() bool { return countOf(t, admin, waitingOnMySQL) > earlier })
		mysql.RegisterDialContext(network, func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) })
		return strings.Replace(dsn, "@tcp(", "@"+network+"(", 1) + "?readTimeout=2m"
	}
	own, team := open(t, impatientDSN(0)), applicationMySQL().open(t, impatientDSN(1))
	team.Base().SetMaxOpenConns(3)
	mustMigrate(t, own)
	mustMigrate(t, team)
	mustExec(t, admin.Base(), "SET GLOBAL "+semiSync+"_enabled = ON")
	defer server.Kill(t) // it could not drop the database
	for earlier, s := range []*sqlstore.Store{own, team} {
		// The session of a handler that has selected its tenant is in another database than the store.
		abandonCommits(t, s, "USE mysql", func() int { return countOf(t, admin, "information_schema.processlist WHERE info = 'COMMIT'") - earlier })
		waitForBusy(t, s, 1)
	}
	mustExec(t, admin.Base(), "SET GLOBAL "+semiSync+"_enabled = OFF")
	waitForBusy(t, own, 0)
	waitForBusy(t, team, 0)
}

// On MySQL, a node replays its own records without a write. For the records of another node, one write confirms many.
func TestReplaysShareConfirmationOnMySQL(t *testing.T) {
	t.Parallel()
	s, dsn := databases[1].openMigrated(t)
	claims := make([]store.Claim, 20)
	for i := range claims {
		claims[i] = newClaim()
		var err error
		if c := claims[i]; i%2 == 0 {
			_, err = s.Transact(t.Context(), c, emptyMutation)
		} else {
			err = errors.Join(reserve(t.Context(), s, c), s.Finalize(t.Context(), c.Key, c.Token, successOutcome(), c.Retain))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for wantWrites, node := range []*sqlstore.Store{s, open(t, dsn)} {
		for _, claim := range slices.Concat(claims[10:], claims) {
			if rec, err := node.Transact(t.Context(), retryOf(claim), emptyMutation); err != nil || rec == nil || !rec.Final() {
				t.Fatalf("retried Transact() = %+v, %v; want a final record", rec, err)
			}
		}
		if writes := countOf(t, s, "iceberg_idempotency_key_meta WHERE attempt > 1"); writes != wantWrites {
			t.Errorf("%d records were rewritten, want %d", writes, wantWrites)
		}
	}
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
		t.Fatal("the record was not replayed with the standby running")
	}
	mustCommit(claims[2])
	standby.Stop(t)
	defer primary.Kill(t) // it could not drop the database
	s.SetDurableTimeout(time.Second)
	for i, want := range []bool{true, true, false, true} {
		if got := isReplayed(claims[i%3]); got != want {
			t.Errorf("isReplayed(record %d) = %t, want %t", i%3, got, want)
		}
	}
}

// withoutConnectionCheck makes PostgreSQL keep running a statement whose connection has closed, as it
// does behind a pooler.
func withoutConnectionCheck(dsn string) string {
	return strings.Replace(withLongLimits(dsn), "?", "?client_connection_check_interval=0&", 1)
}

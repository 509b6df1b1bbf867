package bunstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// preparedName starts the name of each statement that a commit prepares.
const preparedName = "onceberg_"

// recordSizes are payload sizes for a commit that fits in one packet, and for one that doesn't.
var recordSizes = []int{0, 8 << 10}

// openOnePgxConn returns a store whose requests share one pgx connection, and its log.
func openOnePgxConn(t *testing.T, dsn string) (*sqlstore.Store, *testproc.Log) {
	t.Helper()
	log := new(testproc.Log)
	options := sqlstore.Options{Pgx: true, MaxPoolSize: 1, Logger: slog.New(slog.NewTextHandler(log, nil))}
	s, err := sqlstore.Open(t.Context(), withLongLimits(dsn), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return withLongTimeouts(s), log
}

func newAccounts(t *testing.T) (admin *sqlstore.Store, dsn string) {
	t.Helper()
	admin, dsn = databases[0].openMigrated(t)
	createAccounts(t, admin)
	return admin, dsn
}

// depositThen returns a mutation that deposits, calls then, and stores a payload of the given size.
func depositThen(size int, then func(context.Context) error) store.Mutation {
	return func(ctx context.Context) (store.Outcome, store.Decision, error) {
		outcome := successOutcome()
		outcome.Payload = bytes.Repeat([]byte{0, '\\', '\'', 0xff}, size/4)
		if err := deposit(ctx, sqlstore.DB(ctx, nil), "a"); err != nil {
			return outcome, store.Commit, err
		}
		return outcome, store.Commit, then(ctx)
	}
}

// warmUp makes enough commits of each form for PostgreSQL to reuse their plans. It leaves the
// balances unchanged.
func warmUp(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	for range 7 {
		if err := errors.Join(transact(t.Context(), s, true, execute("SELECT 1")), transact(t.Context(), s, true, execute())); err != nil {
			t.Fatal(err)
		}
	}
}

// countReusedCommits counts the forms of the commit that reuse a plan on the store's only connection.
func countReusedCommits(t *testing.T, s *sqlstore.Store) int {
	t.Helper()
	return countOf(t, s, "pg_prepared_statements WHERE starts_with(name, '"+preparedName+"') AND generic_plans > 0 AND statement ~ 'INSERT'")
}

// hasCommitted waits for the transaction of the only deposit to end, and reports whether it has
// committed. It fails the test unless the deposit and its record agree.
func hasCommitted(t *testing.T, admin *sqlstore.Store, claim store.Claim) bool {
	t.Helper()
	mustExec(t, admin.Base(), "BEGIN; LOCK TABLE account; COMMIT")
	records := countOf(t, admin, "iceberg_idempotency_key_meta WHERE http_status > 0 AND idempotency_key = '"+claim.Key+"'")
	if deposits := balance(t, admin, "a"); deposits != records {
		t.Fatalf("got %d deposits and %d final records, want the same number", deposits, records)
	}
	return records == 1
}

func TestCommitsArePrepared(t *testing.T) {
	t.Parallel()
	_, dsn := newAccounts(t)
	for name, test := range map[string]struct {
		dsn  string
		want int
	}{
		"direct":          {dsn, 2}, // with and without a transaction
		"PgBouncer":       {testdb.PgBouncer(t, dsn), 0},
		"cache_describe":  {dsn + "&default_query_exec_mode=cache_describe", 0},
		"describe_exec":   {dsn + "&default_query_exec_mode=describe_exec", 0},
		"exec":            {dsn + "&default_query_exec_mode=exec", 0},
		"simple_protocol": {dsn + "&default_query_exec_mode=simple_protocol", 0},
	} {
		t.Run(name, func(t *testing.T) {
			s, log := openOnePgxConn(t, test.dsn)
			warmUp(t, s)
			checkRoundTrip(t, s, execute("SELECT 1"))
			if got := countReusedCommits(t, s); got != test.want {
				t.Errorf("%d commits reuse a plan, want %d", got, test.want)
			}
			if all := countOf(t, s, "pg_prepared_statements"); test.want == 0 && all != 0 {
				t.Errorf("%d statements are prepared, want none", all)
			}
			if strings.Contains(log.String(), "prepar") {
				t.Errorf("a correct setup logged:\n%s", log)
			}
		})
	}
}

// The pool stops preparing once it has lost a statement, so only one handler has to run twice.
func TestLostPreparedStatements(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ before, inHandler []string }{
		"in the handler":   {inHandler: []string{"DEALLOCATE ALL"}},
		"between requests": {before: []string{"DISCARD ALL"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			admin, dsn := newAccounts(t)
			s, log := openOnePgxConn(t, dsn)
			warmUp(t, s)
			checkRoundTrip(t, s, execute()) // prepares the reads too
			const requests = 4
			runs := 0
			for range requests {
				for _, statement := range test.before {
					mustExec(t, s.Base(), statement)
				}
				_, err := s.Transact(t.Context(), newClaim(), depositThen(0, func(ctx context.Context) error {
					runs++
					return execute(test.inHandler...)(ctx)
				}))
				if err != nil {
					t.Fatal(err)
				}
			}
			if n := balance(t, admin, "a"); n != requests || runs != requests+1 {
				t.Errorf("%d requests made %d deposits in %d runs, want one each and one rerun", requests, n, runs)
			}
			if n := strings.Count(log.String(), "stopped preparing"); n != 1 {
				t.Errorf("got %d warnings, want 1:\n%s", n, log)
			}
			checkRoundTrip(t, s, execute("SELECT 1"))
		})
	}
}

// The tenant has no access to the store's schema, and its search path replaces an operator that the
// record's statement uses. Neither may matter when the statement is prepared, or prepared again.
func TestCommitIsPreparedWithStoreSettings(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	mustExec(t, admin.Base(), `CREATE ROLE preparing_tenant; CREATE SCHEMA tenant AUTHORIZATION preparing_tenant;
		REVOKE ALL ON SCHEMA public FROM PUBLIC;
		CREATE FUNCTION tenant.fail(int, int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RAISE ''the tenant''''s code ran''; END';
		CREATE OPERATOR tenant.+ (LEFTARG = int, RIGHTARG = int, FUNCTION = tenant.fail)`)
	defer mustExec(t, admin.Base(), "DROP OWNED BY preparing_tenant CASCADE; DROP ROLE preparing_tenant")
	s, _ := openOnePgxConn(t, dsn)
	asTenant := execute("SET LOCAL ROLE preparing_tenant", "SET LOCAL search_path = tenant, pg_catalog")
	for range 4 {
		checkRoundTrip(t, s, asTenant)
		if _, err := s.Transact(t.Context(), newClaim(), depositThen(recordSizes[1], asTenant)); err != nil {
			t.Fatal(err)
		}
		checkRoundTrip(t, s, execute("SELECT 1"))
		mustExec(t, admin.Base(), "ANALYZE iceberg_idempotency_key_meta") // invalidates the plans
	}
}

func TestMigrationWhileCommitsArePrepared(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	s, log := openOnePgxConn(t, dsn)
	warmUp(t, s)
	for i, change := range []string{"ADD extra INT DEFAULT 0", "ALTER owner TYPE TEXT", "ALTER http_status TYPE BIGINT", "DROP extra"} {
		mustExec(t, admin.Base(), "ALTER TABLE iceberg_idempotency_key_meta "+change)
		runs := 0
		_, err := s.Transact(t.Context(), newClaim(), depositThen(0, func(context.Context) error { runs++; return nil }))
		if n := balance(t, admin, "a"); err != nil || runs != 1 || n != i+1 {
			t.Fatalf("after %s: Transact() = %v with %d runs and balance %d, want nil, 1 and %d", change, err, runs, n, i+1)
		}
		checkRoundTrip(t, s, execute("SELECT 1"))
	}
	if strings.Contains(log.String(), "prepar") {
		t.Errorf("the migration was logged:\n%s", log)
	}
}

// A failure anywhere in the round trip keeps both the record and the deposit from committing, and
// leaves the connection usable, whether or not it had prepared the statements.
func TestFailedPreparedCommit(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	mustExec(t, admin.Base(), "CREATE TABLE seat (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")
	for name, test := range map[string]struct {
		handler func(context.Context) error
		want    func(error) bool
	}{
		"before the record": {
			func(ctx context.Context) error {
				tx, err := sqlstore.Tx(ctx) // the store doesn't see these statements
				if err == nil {
					_, err = tx.ExecContext(ctx, "ROLLBACK")
				}
				return err
			},
			func(err error) bool { return err != nil },
		},
		"in the record": {
			func(context.Context) error {
				_, err := admin.Base().ExecContext(t.Context(), "UPDATE iceberg_idempotency_key_meta SET owner = 'other'")
				return err
			},
			func(err error) bool { return errors.Is(err, store.ErrLeaseLost) },
		},
		"in COMMIT": {execute("INSERT INTO seat VALUES (1), (1)"), func(err error) bool {
			serverErr, ok := errors.AsType[*pgconn.PgError](err)
			return ok && serverErr.TableName == "seat" && errors.Is(err, store.ErrRefused)
		}},
	} {
		for _, size := range recordSizes {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				s, _ := openOnePgxConn(t, dsn)
				for range 2 {
					claim := newClaim()
					if _, err := s.Transact(t.Context(), claim, depositThen(size, test.handler)); !test.want(err) {
						t.Errorf("Transact() = %v", err)
					}
					if hasCommitted(t, admin, claim) {
						t.Fatal("the deposit was committed")
					}
					warmUp(t, s)
				}
			})
		}
	}
}

func TestPreparedCommitOfEachSize(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	s, _ := openOnePgxConn(t, dsn)
	deposits := 0
	for _, size := range []int{8 << 20, 0, 4, 2 << 10} {
		for _, handler := range []func(context.Context) error{execute(), execute("SET TRANSACTION READ ONLY")} {
			claim := newClaim()
			_, err := s.Transact(t.Context(), claim, depositThen(size, handler))
			deposits++
			if n := balance(t, admin, "a"); err != nil || n != deposits {
				t.Fatalf("%d bytes: Transact() = %v with balance %d, want %d", size, err, n, deposits)
			}
			if got, err := s.Load(t.Context(), claim.Key); err != nil || !got.Final() || len(got.Outcome.Payload) != size {
				t.Errorf("%d bytes: Load() returned another payload, or the error %v", size, err)
			}
		}
	}
}

// The connection breaks during a prepared commit. Its replacement prepares the statements again, as
// after a database restart.
func TestLostPreparedCommit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		lose    func(*testkit.TCPProxy, string) <-chan struct{}
		wantErr error
	}{
		"request":  {(*testkit.TCPProxy).LoseRequest, nil},
		"response": {(*testkit.TCPProxy).LoseResponse, nil},
		"outage":   {(*testkit.TCPProxy).CutAtResponse, store.ErrUnknownOutcome},
	} {
		for _, size := range recordSizes {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				t.Parallel()
				admin, dsn := newAccounts(t)
				proxy, dsn := testdb.Postgres(t).Proxy(t, dsn)
				s, _ := openOnePgxConn(t, dsn)
				warmUp(t, s)
				if test.wantErr != nil {
					s.SetResolveTimeout(0)
				}
				var once sync.Once
				var lost <-chan struct{}
				claim := newClaim()
				mutation := depositThen(size, func(context.Context) error {
					once.Do(func() { lost = test.lose(proxy, preparedName) })
					return nil
				})
				if _, err := s.Transact(t.Context(), claim, mutation); !errors.Is(err, test.wantErr) {
					t.Fatalf("Transact() = %v, want %v", err, test.wantErr)
				}
				<-lost
				proxy.Restore()
				if !hasCommitted(t, admin, claim) && test.wantErr == nil {
					t.Error("Transact succeeded, but nothing was committed")
				}
				warmUp(t, s)
				if n := countReusedCommits(t, s); n != 2 {
					t.Errorf("%d commits reuse a plan on the new connection, want 2", n)
				}
			})
		}
	}
}

// The request is canceled while its record waits for a lock. The server already has the COMMIT, so
// the store must not report a rollback.
func TestCancelDuringPreparedCommit(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	s, _ := openOnePgxConn(t, dsn)
	warmUp(t, s)
	s.SetResolveTimeout(0)
	blocker, err := admin.Base().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer blocker.Rollback()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	claim, result := newClaim(), make(chan error, 1)
	go func() {
		_, err := s.Transact(ctx, claim, depositThen(0, func(ctx context.Context) error {
			sqlstore.OnRollback(ctx, func() { t.Error("OnRollback ran although the transaction may commit") })
			_, err := blocker.Exec("SELECT FROM iceberg_idempotency_key_meta WHERE idempotency_key = ? FOR UPDATE", claim.Key)
			return err
		}))
		result <- err
	}()
	for waiting := 0; waiting == 0 && len(result) == 0; {
		waiting = countOf(t, admin, "pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'")
	}
	cancel()
	if err := <-result; !errors.Is(err, store.ErrUnknownOutcome) {
		t.Errorf("Transact() = %v, want ErrUnknownOutcome", err)
	}

	blocker.Rollback()
	hasCommitted(t, admin, claim)
}

// freezeInCommit returns a DSN whose connections forward only the first packet of a commit that needs
// several, without closing, once isArmed is set. The channel receives when one does.
func freezeInCommit(t *testing.T, dsn string, isArmed *atomic.Bool) (string, <-chan struct{}) {
	const packet = 1220 // the smallest that IPv6 allows
	proxy, dsn := testdb.Postgres(t).Proxy(t, dsn)
	listener, isFrozen := testkit.Listen(t), make(chan struct{}, 1)
	context.AfterFunc(t.Context(), func() { listener.Close() })
	forward := func(server, client net.Conn) {
		buffer := make([]byte, 64<<10)
		for n, err := client.Read(buffer); err == nil; n, err = client.Read(buffer) {
			if n > packet && bytes.Contains(buffer[:n], []byte("onceberg_writable")) && isArmed.Swap(false) {
				server.Write(buffer[:packet])
				isFrozen <- struct{}{}
				return
			}
			server.Write(buffer[:n])
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			context.AfterFunc(t.Context(), func() { client.Close() })
			server, err := net.Dial("tcp", proxy.Addr)
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { server.Close() })
			go io.Copy(client, server)
			go forward(server, client)
		}
	}()
	return strings.Replace(dsn, proxy.Addr, listener.Addr().String(), 1), isFrozen
}

// The server ends the transaction of a node that stops between the packets of its commit. The warm
// connection's records grow until a commit needs a second packet.
func TestFreezeWhileSendingCommit(t *testing.T) {
	t.Parallel()
	for _, isWarm := range []bool{false, true} {
		t.Run(fmt.Sprint("warm=", isWarm), func(t *testing.T) {
			t.Parallel()
			admin, dsn := newAccounts(t)
			var isArmed atomic.Bool
			dsn, isFrozen := freezeInCommit(t, dsn, &isArmed)
			s, _ := openOnePgxConn(t, dsn)
			if isWarm {
				warmUp(t, s)
			}
			s.SetResolveTimeout(0)
			isArmed.Store(true)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			defer func() { cancel(); <-done }()
			go func() {
				defer close(done)
				for size := 0; ctx.Err() == nil; size += 20 {
					s.Transact(ctx, newClaim(), depositThen(size, execute("SET LOCAL idle_in_transaction_session_timeout = '2s'")))
				}
			}()
			<-isFrozen
			mustExec(t, admin.Base(), "BEGIN; SET LOCAL lock_timeout = '1min'; LOCK TABLE account; COMMIT")
		})
	}
}

// A connection prepares its statements after its first commit, which stands even if that fails.
func TestConnectionLostWhilePreparing(t *testing.T) {
	t.Parallel()
	admin, dsn := newAccounts(t)
	proxy, dsn := testdb.Postgres(t).Proxy(t, dsn)
	s, _ := openOnePgxConn(t, dsn)
	s.SetResolveTimeout(0)
	lost, claim := proxy.CutAtResponse("S"+preparedName), newClaim() // the Close message before a Parse
	if _, err := s.Transact(t.Context(), claim, depositThen(0, execute())); err != nil {
		t.Fatal(err)
	}
	<-lost
	proxy.Restore()
	if !hasCommitted(t, admin, claim) {
		t.Error("Transact succeeded, but nothing was committed")
	}
	warmUp(t, s)
}

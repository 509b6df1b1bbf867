package bunstore_test

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/uptrace/bun"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

// database is a kind of database.
type database struct {
	name string
	// newDSN returns the DSN of an empty database.
	newDSN func(tb testing.TB) string
	// server returns the server; nil for SQLite.
	server func(tb testing.TB) *testdb.Server
	// block blocks the statements of other sessions on the table until unblock.
	block, unblock string
	// connect opens a pool of an application. If it is nil, the store opens its own pool.
	connect func(tb testing.TB, dsn string) *sql.DB
}

var databases = []database{
	{
		name:    "postgres",
		newDSN:  func(tb testing.TB) string { return testdb.Postgres(tb).Database(tb) },
		server:  testdb.Postgres,
		block:   "BEGIN; LOCK TABLE iceberg_idempotency_key_meta IN ACCESS EXCLUSIVE MODE",
		unblock: "ROLLBACK",
	},
	{
		name:    "mysql",
		newDSN:  func(tb testing.TB) string { return testdb.MySQL(tb).Database(tb) },
		server:  testdb.MySQL,
		block:   "LOCK TABLES iceberg_idempotency_key_meta WRITE",
		unblock: "UNLOCK TABLES",
	},
	{
		name: "sqlite",
		newDSN: func(tb testing.TB) string {
			dsn := "sqlite:" + filepath.Join(tb.TempDir(), "records.db")
			if _, ok := tb.(*testing.B); !ok {
				dsn += "?_pragma=synchronous(OFF)" // tests lose processes, never power
			}
			return dsn
		},
	},
}

// onEach runs a test on every database.
func onEach(t *testing.T, test func(t *testing.T, d database)) { onEachOf(t, databases, test) }

// onServers runs a test on PostgreSQL and MySQL.
func onServers(t *testing.T, test func(t *testing.T, d database)) { onEachOf(t, databases[:2], test) }

// onEachOf runs a subtest per database, so that -short skips only the MySQL subtest.
func onEachOf(t *testing.T, databases []database, test func(t *testing.T, d database)) {
	t.Parallel()
	for _, d := range databases {
		t.Run(d.name, func(t *testing.T) {
			if d.name != "postgres" && d.name != "sqlite" {
				testkit.SkipIfShort(t, "needs another driver or database (install them with `make deps`)")
			}
			t.Parallel()
			test(t, d)
		})
	}
}

// open opens a store, and closes it when the test ends.
func open(tb testing.TB, dsn string) *sqlstore.Store {
	tb.Helper()
	s, err := sqlstore.Open(context.Background(), withLongLimits(dsn), sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	return withLongTimeouts(s)
}

// longTimeout is long enough that only a hung call reaches it.
const longTimeout = 2 * time.Minute

// withLongLimits adds parameters to a sqlstore DSN that raise its connection timeouts to
// longTimeout. A stalled machine could exceed the defaults.
func withLongLimits(dsn string) string {
	address, parameters, _ := strings.Cut(dsn, "?")
	switch kind, _ := sqlstore.DatabaseOf(dsn); kind {
	case "postgres":
		return address + "?timeout=2m&statement_timeout=2min&" + parameters
	case "mysql":
		return address + "?timeout=2m&readTimeout=2m&writeTimeout=2m&" + parameters
	}
	return dsn
}

// withLongTimeouts raises a store's timeouts so that a slow machine doesn't hit them. A test of a
// particular timeout lowers it again.
func withLongTimeouts(s *sqlstore.Store) *sqlstore.Store {
	s.SetResolveTimeout(longTimeout)
	s.SetHeartbeatTimeout(longTimeout)
	s.SetDurableTimeout(longTimeout)
	return s
}

// openMigrated opens a store on a new database and creates its table.
func (d database) openMigrated(tb testing.TB) (s *sqlstore.Store, dsn string) {
	tb.Helper()
	dsn = d.newDSN(tb)
	s = open(tb, dsn)
	mustMigrate(tb, s)
	return s, dsn
}

func mustMigrate(tb testing.TB, s *sqlstore.Store) {
	tb.Helper()
	if err := s.Migrate(context.Background()); err != nil {
		tb.Fatal(err)
	}
}

// stall blocks the store's statements until resume is called. On SQLite it also occupies the only
// write connection.
func (d database) stall(tb testing.TB, s *sqlstore.Store, dsn string) (resume func()) {
	tb.Helper()
	ctx := context.Background()
	db := s.Base()
	if d.block != "" {
		other, err := sqlstore.OpenDB(ctx, withLongLimits(dsn), sqlstore.Options{})
		if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() { other.Close() })
		db = other
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { conn.Close() })
	if d.block == "" {
		d.block, d.unblock = "BEGIN IMMEDIATE", "ROLLBACK"
	}
	mustExec(tb, conn, d.block)
	return func() {
		mustExec(tb, conn, d.unblock)
		conn.Close()
	}
}

func mustExec(tb testing.TB, conn bun.IConn, statement string, args ...any) {
	tb.Helper()
	if _, err := conn.ExecContext(context.Background(), statement, args...); err != nil {
		tb.Fatalf("ExecContext(%q) failed: %v", statement, err)
	}
}

// translateSQL adapts an expression to the database's SQL dialect.
func (d database) translateSQL(expression string) string {
	switch d.name {
	case "mysql":
		return strings.ReplaceAll(expression, `\u`, `\\u`)
	case "sqlite":
		return strings.ReplaceAll(expression, "concat('zz', ", "'zz' || (")
	}
	return expression
}

// mysqlOrMariaDB picks the value for the server behind testdb.MySQL, for cases where MySQL and
// MariaDB have no common syntax.
func mysqlOrMariaDB(tb testing.TB, onMySQL, onMariaDB string) string {
	tb.Helper()
	if testdb.MySQL(tb).IsMariaDB(tb) {
		return onMariaDB
	}
	return onMySQL
}

// isolationVariable returns the name of MySQL's session variable for the isolation level.
func isolationVariable(tb testing.TB) string {
	return mysqlOrMariaDB(tb, "transaction_isolation", "tx_isolation")
}

// cancelTimeout is how quickly a call must return once its context is done. A call that ignores its
// context runs until longTimeout; see withLongLimits.
const cancelTimeout = longTimeout / 2

// newClaim returns a claim on a new key. Nothing expires during a test.
func newClaim() store.Claim {
	key := uuid.Must(uuid.NewV7()).String()
	return store.Claim{
		Key:   key,
		Token: store.NewToken(),
		Binding: store.Binding{
			Operation: "createTable ns",
			Principal: sha256.Sum256([]byte("alice")),
			Request:   sha256.Sum256([]byte(key)),
		},
		Lease:  time.Hour,
		Retain: time.Hour,
	}
}

// newAttempt returns a claim for another attempt at the same request.
func newAttempt(claim store.Claim) store.Claim {
	claim.Token = store.NewToken()
	return claim
}

func successOutcome() store.Outcome {
	return store.Outcome{
		Status:  http.StatusOK,
		Header:  http.Header{"ETag": {`"1"`}},
		Kind:    store.KindBody,
		Payload: []byte(`{"metadata-location":"s3://w/t/1.json"}`),
	}
}

// concurrently runs n calls of f concurrently and waits for them all.
func concurrently(n int, f func(i int)) {
	var wg sync.WaitGroup
	start := make(chan struct{})
	for i := range n {
		wg.Go(func() {
			<-start
			f(i)
		})
	}
	close(start)
	wg.Wait()
}

// mustReserve reserves a free key.
func mustReserve(tb testing.TB, s store.Store, claim store.Claim) {
	tb.Helper()
	got, err := s.Reserve(context.Background(), claim)
	if err != nil || !got.Acquired {
		tb.Fatalf("Reserve() = %+v, %v; want the key acquired", got, err)
	}
}

// emptyMutation is a successful mutation without writes.
func emptyMutation(context.Context) (store.Outcome, store.Decision, error) {
	return successOutcome(), store.Commit, nil
}

package bunstore_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// The tests in this file set up a server as described in docs/library/transactions.md.

// newNode starts a node that runs change in the guard's transaction, and returns a function that
// posts a request to it.
func newNode(t *testing.T, db *bun.DB, change func(context.Context, bun.IDB) error) (post func(key string) *httptest.ResponseRecorder) {
	guard, closeGuard, err := sqlguard.New(t.Context(), db, runtime.Config{
		Mode:        runtime.ModeTransactional,
		WaitTimeout: longTimeout, // duplicates wait for the first attempt, however slow the machine is
		Logger:      slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeGuard() })
	op := &runtime.Operation{ID: "create", Method: http.MethodPost, Path: "/things", Idempotent: true, KeyHeader: "Idempotency-Key"}
	handler := guard.Handler(op, op.Path, func(_ http.ResponseWriter, r *http.Request) error {
		return change(r.Context(), sqlstore.DB(r.Context(), db))
	})
	return func(key string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(op.Method, op.Path, http.NoBody), httptest.NewRecorder()
		r.Header.Set(op.KeyHeader, key)
		handler.ServeHTTP(w, r)
		return w
	}
}

// onApplicationDrivers runs a test with each driver's pools, on a database that defaults to
// REPEATABLE READ.
func onApplicationDrivers(t *testing.T, test func(t *testing.T, admin *sqlstore.Store, newPool func() *bun.DB)) {
	onEachOf(t, []database{databases[0], driverNamed("pq"), driverNamed("pgx"), driverNamed("pgbouncer")}, func(t *testing.T, d database) {
		dsn := withDefaults(t, "default_transaction_isolation = 'repeatable read'")
		admin := open(t, dsn)
		mustMigrate(t, admin)
		mustExec(t, admin.Base(), "CREATE TABLE things (author TEXT)")
		if d.name == "pgbouncer" {
			dsn = testdb.PgBouncer(t, dsn)
		}
		test(t, admin, func() *bun.DB { return d.open(t, dsn).Base() })
	})
}

// newTenant creates a role that owns a schema of the same name. It returns that name and the
// statements that switch to both.
func newTenant(t *testing.T, admin *sqlstore.Store) (name, choose string) {
	name = "tenant_" + strings.ReplaceAll(uuid.NewString(), "-", "")
	mustExec(t, admin.Base(), fmt.Sprintf("CREATE ROLE %[1]s; CREATE SCHEMA AUTHORIZATION %[1]s; GRANT INSERT ON things TO %[1]s", name))
	t.Cleanup(func() { mustExec(t, admin.Base(), fmt.Sprintf("DROP OWNED BY %[1]s CASCADE; DROP ROLE %[1]s", name)) })
	return name, fmt.Sprintf("SET LOCAL ROLE %[1]s; SET LOCAL search_path = %[1]s;", name)
}

const insertThing = "INSERT INTO public.things VALUES (current_user)"

// Duplicates reach two nodes at once, and the first run of the tenant's handler loses its session before the commit.
func TestTenantLosesSessionAmongDuplicates(t *testing.T) {
	onApplicationDrivers(t, func(t *testing.T, admin *sqlstore.Store, newPool func() *bun.DB) {
		tenant, choose := newTenant(t, admin)
		var runs atomic.Int32
		change := func(ctx context.Context, tx bun.IDB) error {
			if _, err := tx.ExecContext(ctx, choose+insertThing); err != nil || runs.Add(1) > 1 {
				return err
			}
			var pid int
			if err := tx.QueryRowContext(ctx, "SELECT pg_backend_pid()").Scan(&pid); err != nil {
				return err
			}
			_, err := admin.Base().ExecContext(ctx, "SELECT pg_terminate_backend(?, ?)", pid, longTimeout.Milliseconds())
			return err
		}
		nodes := []func(string) *httptest.ResponseRecorder{newNode(t, newPool(), change), newNode(t, newPool(), change)}
		key := newClaim().Key
		concurrently(6, func(i int) {
			w := nodes[i%2](key)
			isUnknown := strings.Contains(w.Body.String(), "CommitStateUnknownException") // the search for the record has a time limit
			if w.Code != http.StatusOK && w.Code != http.StatusServiceUnavailable && !isUnknown {
				t.Errorf("duplicate request returned %d %s, want 200, 503 or state unknown", w.Code, w.Body)
			}
		})
		testkit.Wait(t, "a success", func() bool { return nodes[0](key).Code == http.StatusOK })
		if all, own := countOf(t, admin, "things"), countOf(t, admin, "things WHERE author = '"+tenant+"'"); all != 1 || own != 1 {
			t.Errorf("found %d rows, %d of them written by the tenant; want 1 and 1", all, own)
		}
	})
}

// A function in the tenant's schema must not run with the role of the store.
func TestStoreNeverCallsTenantFunctions(t *testing.T) {
	onApplicationDrivers(t, func(t *testing.T, admin *sqlstore.Store, newPool func() *bun.DB) {
		_, choose := newTenant(t, admin)
		post := newNode(t, newPool(), func(ctx context.Context, tx bun.IDB) error {
			_, err := tx.ExecContext(ctx, choose+"CREATE FUNCTION length(VARCHAR) RETURNS INT LANGUAGE sql AS '"+insertThing+" RETURNING 1'")
			return err
		})
		if w, calls := post(newClaim().Key), countOf(t, admin, "things"); w.Code != http.StatusOK || calls > 0 {
			t.Errorf("the tenant's function was called %d times and POST returned %d %s; want no calls and 200", calls, w.Code, w.Body)
		}
	})
}

func credit(ctx context.Context, db *bun.DB, name string, amount int) error {
	tx := sqlstore.DB(ctx, db) // the request's transaction
	var balance int
	err := tx.QueryRowContext(ctx, "SELECT balance FROM account WHERE name = ? FOR UPDATE", name).Scan(&balance)
	if err != nil {
		return fmt.Errorf("read the account: %w", err)
	}
	_, err = tx.ExecContext(ctx, "UPDATE account SET balance = ? WHERE name = ?", balance+amount, name)
	return err
}

func TestForUpdatePreventsLostUpdates(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		createAccounts(t, s)
		concurrently(20, func(int) {
			if err := transact(t.Context(), s, true, func(ctx context.Context) error { return credit(ctx, s.Base(), "a", 1) }); err != nil {
				t.Error(err)
			}
		})
		if got := balance(t, s, "a"); got != 20 {
			t.Errorf("balance = %d, want 20", got)
		}
	})
}

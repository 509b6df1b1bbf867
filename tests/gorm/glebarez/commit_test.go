// Package glebarez_test tests glebarez's SQLite driver, which leaves the transaction open when
// COMMIT fails. It is a separate package because that driver and modernc's register the same name.
package glebarez_test

import (
	"context"
	"database/sql"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/glebarez/go-sqlite"
	"github.com/google/uuid"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/store/bunstore"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// database is a SQLite file in rollback journal mode, where a reader makes COMMIT fail.
type database struct {
	pool  *bun.DB // the application's, with one connection
	other *sql.DB // sees only what is in the file
}

func newDatabase(t *testing.T) database {
	t.Helper()
	dsn := "file:" + filepath.Join(t.TempDir(), "db") + "?_pragma=busy_timeout(100)&_pragma=foreign_keys(1)"
	d := database{bun.NewDB(must(sql.Open("sqlite", dsn)), sqlitedialect.New()), must(sql.Open("sqlite", dsn))}
	t.Cleanup(func() {
		d.pool.Close()
		d.other.Close()
	})
	d.pool.SetMaxOpenConns(1)
	must(d.pool.Exec("CREATE TABLE spaces (name TEXT PRIMARY KEY, parent TEXT REFERENCES spaces DEFERRABLE INITIALLY DEFERRED)"))
	return d
}

// startReader holds a read lock until stop is called.
func (d database) startReader() (stop func()) {
	tx := must(d.other.Begin())
	must(0, tx.QueryRow("SELECT count(*) FROM spaces").Scan(new(int)))
	return func() { _ = tx.Rollback() }
}

func (d database) wantNoOpenTransaction(t *testing.T) {
	t.Helper()
	if _, err := d.pool.Exec("BEGIN; ROLLBACK"); err != nil {
		t.Errorf("BEGIN on the pool: %v, want no open transaction", err)
	}
}

func (d database) wantSpaces(t *testing.T, want int) {
	t.Helper()
	var got int
	if err := d.other.QueryRow("SELECT count(*) FROM spaces").Scan(&got); err != nil || got != want {
		t.Errorf("the file has %d namespaces (error: %v), want %d", got, err, want)
	}
}

// serve returns a function that creates a namespace with create, always with the same key.
func (d database) serve(t *testing.T, config runtime.Config, create func(context.Context) error) (post func() int) {
	t.Helper()
	config.Logger = slog.New(slog.DiscardHandler)
	guard, closeGuard, err := bunguard.New(t.Context(), d.pool, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = closeGuard() })

	respond := func(w http.ResponseWriter, status int, body string) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
	const body = `{"namespace":["sales"]}`
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/namespaces", func(w http.ResponseWriter, r *http.Request) {
		if err := create(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		respond(w, http.StatusOK, body)
	})
	mux.HandleFunc("GET /v1/namespaces/sales", func(w http.ResponseWriter, r *http.Request) {
		if !must(d.pool.NewSelect().Table("spaces").Exists(r.Context())) {
			respond(w, http.StatusNotFound, `{"error":{"message":"missing","type":"NoSuchNamespaceException","code":404}}`)
			return
		}
		respond(w, http.StatusOK, body)
	})

	handler := runtime.Protect(mux, guard)
	key := must(uuid.NewV7()).String()
	return func() int {
		r := httptest.NewRequest(http.MethodPost, "/v1/namespaces", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", key)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		return w.Code
	}
}

const (
	insert       = "INSERT INTO spaces VALUES ('sales', NULL)"
	insertOrphan = "INSERT INTO spaces VALUES ('sales', 'missing')"
)

// TestBlockedCommit checks that the retry stores the change after a reader has blocked a COMMIT.
func TestBlockedCommit(t *testing.T) {
	t.Parallel()
	for name, blocksReservation := range map[string]bool{"of the reservation": true, "of the change": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDatabase(t)
			reader := sync.OnceValue(d.startReader)
			post := d.serve(t, runtime.Config{Mode: runtime.ModeTransactional}, func(ctx context.Context) error {
				reader()
				_, err := bunstore.DB(ctx, d.pool).ExecContext(ctx, insert)
				return err
			})
			if blocksReservation {
				reader()
			}
			if status := post(); status != http.StatusServiceUnavailable {
				t.Errorf("the first attempt got %d, want 503", status)
			}
			reader()()
			d.wantNoOpenTransaction(t)

			if status := post(); status != http.StatusOK {
				t.Errorf("the retry got %d, want 200", status)
			}
			d.wantSpaces(t, 1)
		})
	}
}

// TestDeadlineDuringCommit uses a deadline that expires while COMMIT waits for a reader.
func TestDeadlineDuringCommit(t *testing.T) {
	t.Parallel()
	d := newDatabase(t)
	must(d.pool.Exec("PRAGMA busy_timeout = 1000"))
	reader := sync.OnceValue(d.startReader)
	config := runtime.Config{Mode: runtime.ModeTransactional, ExecutionTimeout: 500 * time.Millisecond}
	post := d.serve(t, config, func(ctx context.Context) error {
		reader()
		_, err := bunstore.DB(ctx, d.pool).ExecContext(ctx, insert)
		return err
	})
	if status := post(); status < http.StatusInternalServerError {
		t.Errorf("the attempt got %d, want a 5xx", status)
	}
	reader()()
	d.wantNoOpenTransaction(t)
	d.wantSpaces(t, 0)
}

// TestDeferredConstraint checks that no attempt succeeds if COMMIT violates a foreign key.
func TestDeferredConstraint(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mode runtime.Mode
		join bool
	}{
		"transactional":           {runtime.ModeTransactional, false},
		"transactional with Join": {runtime.ModeTransactional, true},
		"two-phase with Join":     {runtime.ModeTwoPhase, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDatabase(t)
			joined := bun.NewDB(bunstore.Join(d.pool.DB), sqlitedialect.New())
			defer joined.Close()
			post := d.serve(t, runtime.Config{Mode: test.mode}, func(ctx context.Context) error {
				var db bun.IDB = joined
				if !test.join {
					db = bunstore.DB(ctx, d.pool)
				}
				return db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
					_, err := tx.ExecContext(ctx, insertOrphan)
					return err
				})
			})
			for attempt := range 2 {
				if status := post(); status < http.StatusInternalServerError {
					t.Errorf("attempt %d got %d, want a 5xx", attempt, status)
				}
			}
			d.wantNoOpenTransaction(t)
			d.wantSpaces(t, 0)
		})
	}
}

// TestOwnFailedCommitIsNotDurable covers a transaction that the application begins on the pool
// itself. The store can't roll it back, but the guard must not trust a read of its changes.
func TestOwnFailedCommitIsNotDurable(t *testing.T) {
	t.Parallel()
	d := newDatabase(t)
	records := must(bunstore.New(d.pool, bunstore.Options{}))
	defer records.Close()
	must(0, records.Migrate(t.Context()))
	if err := records.AwaitDurable(t.Context()); err != nil {
		t.Errorf("AwaitDurable before the transaction: %v", err)
	}

	tx := must(d.pool.Begin())
	must(tx.Exec(insertOrphan))
	if tx.Commit() == nil {
		t.Fatal("Commit succeeded, want a foreign key violation")
	}
	if records.AwaitDurable(t.Context()) == nil {
		t.Error("AwaitDurable succeeded while the transaction was open, want an error")
	}
}

// queryHook calls its function after each statement.
type queryHook func(*bun.QueryEvent)

func (queryHook) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }
func (h queryHook) AfterQuery(_ context.Context, event *bun.QueryEvent)              { h(event) }

// TestBlockedMigration checks that Migrate retries a migration whose COMMIT a reader has blocked.
func TestBlockedMigration(t *testing.T) {
	t.Parallel()
	d := newDatabase(t)
	reader := sync.OnceValue(d.startReader)
	wasBlocked := false
	db := d.pool.WithQueryHook(queryHook(func(event *bun.QueryEvent) {
		switch {
		case event.Query == "BEGIN":
			reader()
		case strings.HasPrefix(event.Query, "COMMIT") && event.Err != nil:
			wasBlocked = true
			reader()()
		}
	}))
	if err := bunstore.Migrate(t.Context(), db); err != nil || !wasBlocked {
		t.Fatalf("Migrate: %v (blocked: %t), want success after a blocked COMMIT", err, wasBlocked)
	}
	d.wantNoOpenTransaction(t)
	if err := bunstore.CheckMigrations(t.Context(), bun.NewDB(d.other, sqlitedialect.New())); err != nil {
		t.Errorf("CheckMigrations on another connection: %v", err)
	}
}

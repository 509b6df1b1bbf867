package bunstore_test

import (
	"context"
	"database/sql"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func newTransactionalGuard(t *testing.T, readOnly ...*runtime.Operation) *runtime.Guard {
	t.Helper()
	s := open(t, ":memory:")
	if err := s.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(s, runtime.Config{
		ReadOnly: readOnly, Mode: runtime.ModeTransactional, MaxRequestBody: 8, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return guard
}

// lockedError mimics a SQLite lock conflict.
type lockedError struct{}

func (lockedError) Error() string { return "database is locked" }
func (lockedError) Code() int     { return 5 }

// The handler of an operation without keys reads its body itself, with any size and coding.
func TestUploadInTransaction(t *testing.T) {
	t.Parallel()
	const body = "more than MaxRequestBody"
	guard, op := newTransactionalGuard(t), &runtime.Operation{ID: "upload", Method: http.MethodPut, Path: "/file"}
	for conflictAfter, status := range map[int64]int{0: 200, 8: 200, 9: 503} {
		runs := 0
		r, w := httptest.NewRequest(op.Method, op.Path, strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Content-Encoding", "br")
		guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
			sqlstore.DB(r.Context(), nil)
			if runs++; runs == 1 && conflictAfter > 0 {
				io.CopyN(w, r.Body, conflictAfter)
				return lockedError{}
			}
			_, err := io.Copy(w, r.Body)
			return err
		}).ServeHTTP(w, r)
		if w.Code != status || status == 200 && w.Body.String() != body {
			t.Errorf("upload with a conflict after %d bytes returned %d %s, want %d (echoing the body if 200)",
				conflictAfter, w.Code, w.Body, status)
		}
	}
}

func TestHandlerCallsAnotherRoute(t *testing.T) {
	t.Parallel()
	guard := newTransactionalGuard(t)
	op := &runtime.Operation{ID: "create", Method: http.MethodPost, Path: "/things", Idempotent: true, KeyHeader: "Idempotency-Key"}
	batch := guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
		outer, err := sqlstore.Tx(r.Context())
		guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
			inner, err := sqlstore.Tx(r.Context())
			if inner == nil || inner != outer {
				t.Error("the inner handler did not receive the request's transaction")
			}
			w.WriteHeader(http.StatusCreated)
			return err
		}).ServeHTTP(w, httptest.NewRequestWithContext(r.Context(), op.Method, op.Path, http.NoBody))
		return err
	})
	for _, keys := range [][]string{nil, {uuid.Must(uuid.NewV7()).String()}} {
		r, w := httptest.NewRequest(op.Method, op.Path, http.NoBody), httptest.NewRecorder()
		r.Header[op.KeyHeader] = keys
		if batch.ServeHTTP(w, r); w.Code != http.StatusCreated {
			t.Errorf("request with keys %q returned %d %s, want 201", keys, w.Code, w.Body)
		}
	}
}

func TestReadOnlyPostStreams(t *testing.T) {
	t.Parallel()
	op, sent := &runtime.Operation{ID: "watch", Method: http.MethodPost, Path: "/events"}, httptest.NewRecorder()
	newTransactionalGuard(t, op).Handler(op, op.Path, func(w http.ResponseWriter, _ *http.Request) error {
		return http.NewResponseController(w).Flush()
	}).ServeHTTP(sent, httptest.NewRequest(op.Method, op.Path, http.NoBody))
	if !sent.Flushed {
		t.Errorf("the response %d %s was buffered, want it flushed", sent.Code, sent.Body)
	}
}

// Without _txlock=immediate, a heartbeat between a read and a write would roll back every run.
func TestSlowMutationOnCallerSQLitePool(t *testing.T) {
	t.Parallel()
	pool, err := sql.Open("sqlite", "file:"+t.TempDir()+"/db?_pragma=journal_mode(WAL)&_pragma=busy_timeout(1000)")
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	s, err := sqlstore.New(bun.NewDB(pool, sqlitedialect.New()), sqlstore.Options{})
	if err == nil {
		err = s.Migrate(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	runs := 0
	_, err = s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		runs++
		_, err := sqlstore.DB(ctx, nil).NewSelect().Table("iceberg_idempotency_key_meta").Count(ctx)
		<-time.After(time.Second) // until the first heartbeat
		return successOutcome(), store.Commit, err
	})
	if err != nil || runs != 1 {
		t.Errorf("got %d runs, error %v; want 1 run and no error", runs, err)
	}
}

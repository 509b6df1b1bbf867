// Package warehouse tests metadata.Warehouse inside the guard's transactions. If these tests lived
// in package metadata, they would add the database drivers to every user's go.sum.
package warehouse

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/bunstore"
)

// A function may store the file's location in many ways that its rollback does not undo.
func TestRollbackKeepsFile(t *testing.T) {
	t.Parallel()
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+t.TempDir()+"/keys.db", runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		t.Fatal(err)
	}
	defer closeGuard()
	files, err := metadata.OpenWarehouse([]string{t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	op := &runtime.Operation{ID: "create", Method: http.MethodPost, Path: "/tables", Idempotent: true, KeyHeader: "Idempotency-Key"}

	pool, err := sql.Open("sqlite", t.TempDir()+"/team.db")
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	joined := bunstore.Join(pool)
	defer joined.Close()

	inTransaction := func(ctx context.Context) error {
		_, err := bunstore.DB(ctx, nil).ExecContext(ctx, "SELECT 1")
		return err
	}
	for name, statements := range map[string]func(context.Context) error{
		"no statement":         func(context.Context) error { return nil },
		"only the transaction": inTransaction,
		"a forgotten context":  func(ctx context.Context) error { return errors.Join(inTransaction(ctx), joined.Ping()) },
		"another context": func(ctx context.Context) error {
			return errors.Join(inTransaction(ctx), joined.PingContext(t.Context()))
		},
		"another pool": func(ctx context.Context) error { return errors.Join(inTransaction(ctx), pool.PingContext(ctx)) },
	} {
		table, err := metadata.CreateTable([]byte(`{"name": "t", "schema": {"type": "struct", "fields": []}}`), files.NewLocation())
		if err != nil {
			t.Fatal(err)
		}
		handler := guard.Handler(op, op.Path, func(_ http.ResponseWriter, r *http.Request) error {
			if err := errors.Join(files.Write(r.Context(), &table.File), statements(r.Context())); err != nil {
				t.Errorf("%s: writing the file and running the statements: %v", name, err)
			}
			return errors.New("a later step has failed")
		})
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(op.Method, op.Path, nil))
		if _, err := files.LoadTable(t.Context(), table.FileLocation()); err != nil {
			t.Errorf("%s: the load after the rollback returns %v", name, err)
		}
	}
}

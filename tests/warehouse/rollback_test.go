// Package warehouse tests metadata.Warehouse in the guard's transactions. In package metadata, these tests would add
// the database drivers to the go.sum of each user.
package warehouse

import (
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

// A function that ignores the request's transaction may have stored the file's location through its own pool.
// So may a function that forgets the context in one call on a joined pool.
func TestRollbackOfUnusedTransactionKeepsFile(t *testing.T) {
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

	for _, c := range []struct{ usesTransaction, forgetsContext, isDeleted bool }{{true, true, false}, {true, false, true}, {false, false, false}} {
		table, err := metadata.CreateTable([]byte(`{"name": "t", "schema": {"type": "struct", "fields": []}}`), files.NewLocation())
		if err != nil {
			t.Fatal(err)
		}
		handler := guard.Handler(op, op.Path, func(_ http.ResponseWriter, r *http.Request) error {
			err := files.Write(r.Context(), &table.File)
			if err == nil && c.usesTransaction {
				_, err = bunstore.DB(r.Context(), nil).ExecContext(r.Context(), "SELECT 1")
			}
			if err == nil && c.forgetsContext {
				err = joined.Ping()
			}
			if err != nil {
				t.Error(err)
			}
			return errors.New("a later step has failed")
		})
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(op.Method, op.Path, nil))
		_, err = files.LoadTable(t.Context(), table.FileLocation())
		if isDeleted := err != nil; isDeleted != c.isDeleted {
			t.Errorf("%+v: the load after the rollback returns %v", c, err)
		}
	}
}

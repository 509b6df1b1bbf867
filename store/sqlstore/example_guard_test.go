package sqlstore_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"

	catalog "github.com/onceberg/onceberg/generated" // import your own generated package
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// openRecords opens a database and creates or upgrades the records table. Multiple nodes can do
// this concurrently.
func openRecords(ctx context.Context, dsn string) (*bun.DB, *sqlstore.Store, error) {
	db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Pgx: true})
	if err != nil {
		return nil, nil, err
	}
	if err := sqlstore.Migrate(ctx, db); err != nil {
		db.Close()
		return nil, nil, err
	}
	records, err := sqlstore.New(db, sqlstore.Options{})
	if err != nil {
		db.Close()
		return nil, nil, err
	}
	return db, records, nil
}

// server keeps its namespaces in the same database as the records.
type server struct{ db *bun.DB }

// createNamespace writes in the request's transaction.
func (s *server) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	name := strings.Join(in.Body.Namespace, "\x1f") // same format as in.Namespace elsewhere
	result, err := sqlstore.DB(ctx, s.db).ExecContext(ctx, "INSERT INTO namespaces (name) VALUES (?) ON CONFLICT DO NOTHING", name)
	if err != nil {
		return nil, fmt.Errorf("create namespace: %w", err)
	}
	if n, err := result.RowsAffected(); err != nil {
		return nil, fmt.Errorf("create namespace: %w", err)
	} else if n == 0 {
		return nil, runtime.Errorf(http.StatusConflict, "AlreadyExistsException", "Namespace already exists: %s", name)
	}
	return &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
}

// In transactional mode, a request's changes and its record are committed together.
func ExampleDB() {
	ctx := context.Background()
	db, records, err := openRecords(ctx, ":memory:")
	if err != nil {
		panic(err)
	}
	defer db.Close()
	defer records.Close()
	if _, err := db.ExecContext(ctx, "CREATE TABLE namespaces (name TEXT PRIMARY KEY)"); err != nil {
		panic(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		panic(err)
	}
	defer guard.Close(ctx)
	e := echo.New()
	s := &server{db: db}
	catalog.Register(e, catalog.API{CreateNamespace: s.createNamespace}, guard)

	for _, key := range []string{"01982f4e-79b0-7cc3-98c4-dc0c0c07398f", "01982f4e-79b0-7cc3-98c4-dc0c0c07398f", "01982f4e-79b1-7cc3-98c4-dc0c0c07398f"} {
		r := httptest.NewRequest(http.MethodPost, "/v1/namespaces", strings.NewReader(`{"namespace":["db"]}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", key)
		w := httptest.NewRecorder()
		e.ServeHTTP(w, r)
		fmt.Println(w.Code, "replayed:", w.Header().Get("Idempotency-Replayed") == "true")
	}
	// Output:
	// 200 replayed: false
	// 200 replayed: true
	// 409 replayed: false
}

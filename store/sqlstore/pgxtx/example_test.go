package pgxtx_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

type server struct{ pool pgxtx.Pool }

// openRecords returns a store on the server's pool.
func openRecords(ctx context.Context, pool *pgxpool.Pool) (*bunstore.Store, error) {
	db := bun.NewDB(stdlib.OpenDBFromPool(pool), pgdialect.New())
	if err := bunstore.Migrate(ctx, db); err != nil {
		return nil, err
	}
	return bunstore.New(db, bunstore.Options{})
}

// createNamespace uses pgx directly. With sqlc, pass s.pool to the generated New function.
func (s *server) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "INSERT INTO namespaces (name) VALUES ($1)", strings.Join(in.Body.Namespace, "\x1f"))
		return err
	})
	if err != nil {
		return nil, err
	}
	return &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
}

func newHandler(ctx context.Context, pool *pgxpool.Pool) (http.Handler, error) {
	records, err := openRecords(ctx, pool)
	if err != nil {
		return nil, err
	}
	guard, err := runtime.NewGuard(records, runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		return nil, err
	}
	s := &server{pool: pgxtx.Join(pool)}
	e := echo.New()
	catalog.Register(e, catalog.API{CreateNamespace: s.createNamespace}, guard)
	return e, nil
}

func Example() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer pool.Close()
	handler, err := newHandler(ctx, pool)
	if err == nil {
		err = http.ListenAndServe("127.0.0.1:8181", handler)
	}
	fmt.Println(err)
}

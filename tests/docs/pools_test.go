package docs

import (
	"context"
	"database/sql"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
)

// docs/library/existing-server.md quotes this example.
func Example_pgxPool() {
	ctx, config := context.Background(), runtime.Config{}
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Print(err)
		return
	}
	defer pool.Close()

	db := bun.NewDB(stdlib.OpenDBFromPool(pool), pgdialect.New())
	guard, closeGuard, err := bunguard.New(ctx, db, config)
	if err != nil {
		log.Print(err)
		return
	}
	defer closeGuard()
	_ = guard // pass it to Middleware and Protect
}

// docs/library/existing-server.md quotes this example.
func Example_mysqlPool() {
	ctx, config := context.Background(), runtime.Config{}
	pool, err := sql.Open("mysql", os.Getenv("DATABASE_DSN"))
	if err != nil {
		log.Print(err)
		return
	}
	defer pool.Close()

	db := bun.NewDB(pool, mysqldialect.New())
	guard, closeGuard, err := bunguard.New(ctx, db, config)
	if err != nil {
		log.Print(err)
		return
	}
	defer closeGuard()
	_ = guard // pass it to Middleware and Protect
}

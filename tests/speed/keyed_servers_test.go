package speed

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"io"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/tests/speed/internal/oapi"
	"github.com/onceberg/onceberg/tests/speed/internal/ours"
)

// Each server runs insertRow in the transaction that stores its response. Only the hand-written one
// uses the keys table, where the index on created_at lets a team purge expired keys.
const (
	createTables = `
		CREATE TABLE tables (id bigserial PRIMARY KEY, namespace text NOT NULL, name text NOT NULL, version bigint NOT NULL);
		CREATE TABLE keys (key text PRIMARY KEY, request_hash bytea NOT NULL, status int, body bytea, created_at timestamptz DEFAULT now());
		CREATE INDEX ON keys (created_at)`
	insertRow = "INSERT INTO tables (namespace, name, version) VALUES ($1, $2, $3)"
)

func newTransactional(usesPgx bool) func(context.Context, string) (http.Handler, error) {
	return func(ctx context.Context, dsn string) (http.Handler, error) {
		db, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{Pgx: usesPgx})
		if err != nil {
			return nil, err
		}
		guard, _, err := sqlguard.New(ctx, db, runtime.Config{Mode: runtime.ModeTransactional, SealKey: []byte(rand.Text() + rand.Text())})
		if err != nil {
			return nil, err
		}
		e := echo.New()
		ours.Register(e, ours.API{RegisterTable: insertInRequestTransaction}, guard)
		return e, nil
	}
}

func insertInRequestTransaction(ctx context.Context, in ours.RegisterTableInput) (*ours.Identifier, error) {
	tx, err := sqlstore.Tx(ctx)
	if err != nil {
		return nil, err
	}
	_, err = tx.ExecContext(ctx, insertRow, in.Body.Namespace, in.Body.Name, in.Body.Version)
	return &in.Body, err
}

// newHandWritten returns the server that a team would write without onceberg. pgx prepares its
// statements, and a concurrent duplicate waits for the first request's row in the keys table.
func newHandWritten(ctx context.Context, dsn string) (http.Handler, error) {
	pool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return nil, err
	}
	e := echo.New()
	e.POST(register, func(c echo.Context) error {
		request, err := io.ReadAll(c.Request().Body)
		var table oapi.Identifier
		if err != nil || json.Unmarshal(request, &table) != nil || table.Name == "" || table.Version < 1 {
			return echo.ErrBadRequest
		}
		var status int
		var body []byte
		err = pgx.BeginFunc(c.Request().Context(), pool, func(tx pgx.Tx) (err error) {
			status, body, err = insertOnce(c, tx, sha256.Sum256(request), table)
			return err
		})
		if err != nil {
			return err
		}
		return c.JSONBlob(status, body)
	})
	return e, nil
}

func insertOnce(c echo.Context, tx pgx.Tx, hash [sha256.Size]byte, table oapi.Identifier) (status int, body []byte, err error) {
	ctx, key := c.Request().Context(), c.Request().Header.Get("Idempotency-Key")
	reserved, err := tx.Exec(ctx, "INSERT INTO keys (key, request_hash) VALUES ($1, $2) ON CONFLICT DO NOTHING", key, hash[:])
	if err != nil {
		return 0, nil, err
	}
	if reserved.RowsAffected() == 0 {
		var firstHash []byte
		err = tx.QueryRow(ctx, "SELECT request_hash, status, body FROM keys WHERE key = $1", key).Scan(&firstHash, &status, &body)
		if err == nil && !bytes.Equal(firstHash, hash[:]) {
			return 0, nil, echo.ErrUnprocessableEntity
		}
		c.Response().Header().Set("Idempotency-Replayed", "true")
		return status, body, err
	}
	if _, err = tx.Exec(ctx, insertRow, table.Namespace, table.Name, table.Version); err != nil {
		return 0, nil, err
	}
	if body, err = json.Marshal(table); err != nil {
		return 0, nil, err
	}
	_, err = tx.Exec(ctx, "UPDATE keys SET status = $2, body = $3 WHERE key = $1", key, http.StatusOK, body)
	return http.StatusOK, body, err
}

package bunstore_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// These tests use synctest's fake clock, which stands still while a socket waits for the real
// server.

// openWithLatency opens a store on a cold pool of unknown size, where each login takes *login.
func openWithLatency(t *testing.T, dsn string, login *time.Duration) *sqlstore.Store {
	config, err := pgx.ParseConfig(dsn)
	if err != nil {
		t.Fatal(err)
	}
	delay := stdlib.OptionBeforeConnect(func(ctx context.Context, _ *pgx.ConnConfig) error { return wait.For(ctx, *login) })
	d := database{connect: func(testing.TB, string) *sql.DB { return stdlib.OpenDB(*config, delay) }}
	return d.open(t, dsn)
}

// lendsConnection reports whether a new attempt's heartbeats get a connection of their own.
func lendsConnection(t *testing.T, s *sqlstore.Store) (isLent bool) {
	t.Helper()
	_, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		isLent = s.Base().Stats().InUse == 1
		return emptyMutation(ctx)
	})
	if err != nil {
		t.Fatal(err)
	}
	return isLent
}

func TestColdHighLatencyPoolLendsConnection(t *testing.T) {
	t.Parallel()
	_, dsn := databases[0].openMigrated(t)
	synctest.Test(t, func(t *testing.T) {
		s := openWithLatency(t, dsn, new(300*time.Millisecond))
		if !lendsConnection(t, s) {
			t.Error("lendsConnection() = false, want true: the pool was treated as small")
		}
		if !lendsConnection(t, s) {
			t.Error("second lendsConnection() = false, want true: the pool's size was forgotten")
		}
	})
}

func TestSlowStartDoesNotMakePoolSmall(t *testing.T) {
	t.Parallel()
	_, dsn := databases[0].openMigrated(t)
	synctest.Test(t, func(t *testing.T) {
		login := 600 * time.Millisecond
		s := openWithLatency(t, dsn, &login)
		if lendsConnection(t, s) {
			t.Error("lendsConnection() = true before the pool's size was known, want false")
		}
		login = 150 * time.Millisecond
		wait.For(t.Context(), 2*time.Second)
		if !lendsConnection(t, s) {
			t.Error("lendsConnection() = false, want true: the pool is still treated as small")
		}
	})
}

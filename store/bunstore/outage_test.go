package bunstore_test

import (
	"database/sql"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/bunstore"
)

// An application's own pool does not mark connection failures, so they look like those of any service.
func TestIsOutageOnCallerPool(t *testing.T) {
	t.Parallel()
	for _, driver := range []string{"pgx", "pg"} {
		t.Run(driver, func(t *testing.T) {
			server := testdb.Postgres(t)
			proxy, dsn := server.Proxy(t, server.Database(t))
			pool, err := sql.Open(driver, dsn)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			s, err := bunstore.New(bun.NewDB(pool, pgdialect.New()), bunstore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()

			_, invalidQuery := pool.ExecContext(t.Context(), "SELECT missing")
			for _, other := range []error{invalidQuery, io.ErrUnexpectedEOF, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}} {
				if s.IsOutage(t.Context(), other) {
					t.Errorf("IsOutage(%q) = true on a healthy database, want false", other)
				}
			}

			proxy.Cut()
			for range 2 { // on the broken connection, and on a new one
				if _, err := pool.ExecContext(t.Context(), "SELECT 1"); !s.IsOutage(t.Context(), err) {
					t.Errorf("IsOutage(%v) = false, want true", err)
				}
			}
			if s.IsOutage(t.Context(), invalidQuery) {
				t.Errorf("IsOutage(%q) = true, want false", invalidQuery)
			}
		})
	}
}

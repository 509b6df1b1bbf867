package runtime_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestUnauthenticatedTransactionLeavesNoRecord(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ status, readStatus int }{
		"the server hides every route": {status: 404, readStatus: 404},
		"reads are public":             {status: 401, readStatus: 200},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithStore(t, newTransactionalStore(t), nil, withMode(runtime.ModeTransactional))
				server.http = runtime.Protect(&smallCatalog{status: test.status, readStatus: test.readStatus}, server.guard)
				r := request{key: newKey()}
				server.send(r).want(test.status, "{}")
				if got := server.record(r.key); got != nil {
					t.Errorf("record = %+v, want none", got)
				}
			})
		})
	}
}

func TestTransactionStoresPrincipalsNotFound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithStore(t, newTransactionalStore(t), respondWith(404, "{}"), withMode(runtime.ModeTransactional))
		r := request{key: newKey(), user: "alice"}
		server.send(r).want(404, "{}")
		server.send(r).wantReplay(404, "{}")
	})
}

// Once the record has expired, only the table can show whether the commit was applied.
func TestTransactionChecksRejectionOfStaleKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithStore(t, newTransactionalStore(t), nil, withMode(runtime.ModeTransactional))
		catalog := &smallCatalog{status: 200, readStatus: 500}
		server.http = runtime.Protect(catalog, server.guard)
		commit := request{path: tablePath, key: newKey(), body: appendRows}
		server.send(commit).want(200, "{}")

		sleep(time.Hour)
		catalog.status = 400 // the snapshot already exists
		server.send(commit).wantError(503, "ServiceUnavailableException")
	})
}

// The key is already released when middleware turns the handler's error into a 4xx, so a retry may
// have applied the commit on another node.
func TestMiddlewareRejectsCommitAfterRollback(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ rejection, readStatus, want int }{
		"the table contains the commit": {rejection: 409, readStatus: 200, want: 200},
		"the table cannot be loaded":    {rejection: 400, readStatus: 500, want: 503},
		"the caller lacks permission":   {rejection: 403, readStatus: 403, want: 403},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithStore(t, newTransactionalStore(t), nil, withMode(runtime.ModeTransactional))
				e := echo.New()
				e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
					return func(c echo.Context) error {
						if next(c) != nil {
							return echo.NewHTTPError(test.rejection)
						}
						return nil
					}
				})
				e.Use(echov4.Middleware(server.guard, runtime.IcebergOperations()))
				e.GET(tablePath, echo.WrapHandler(&smallCatalog{readStatus: test.readStatus, table: tableWith(7)}))
				e.POST(tablePath, func(echo.Context) error { return errConnection })
				echov4.Protect(e, server.guard)
				server.http = e

				commit := request{path: tablePath, key: newKey(), body: appendRows}
				if got := server.send(commit); got.Code != test.want {
					t.Errorf("commit returned %d %s, want %d", got.Code, got.Body, test.want)
				}
				if got := server.record(commit.key); got != nil {
					t.Errorf("record has the outcome %+v, want no record", got.Outcome)
				}
			})
		})
	}
}

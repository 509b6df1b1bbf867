package middleware

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
)

// Package metadata skips its own check for an applied transaction if the guard loads the tables.
func TestGuardPromisesLoadsOnlyForTransactions(t *testing.T) {
	t.Parallel()
	const transaction = "POST /v1/transactions/commit"
	for name, c := range map[string]struct {
		request, pattern string
		want             bool
	}{
		"a transaction":                     {request: transaction, pattern: "/", want: true},
		"a transaction with no way to load": {request: transaction, pattern: transaction},
		"a single commit":                   {request: updateTable, pattern: "/"},
		"an operation without a rule":       {request: "POST /v1/oauth/tokens", pattern: "/"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if got := iceberg.GuardLoadsTables(r.Context()); got != c.want {
						t.Errorf("GuardLoadsTables = %t, want %t", got, c.want)
					}
					w.WriteHeader(http.StatusNoContent)
				})
				mux := http.NewServeMux()
				mux.Handle(c.pattern, runtime.Protect(muxOf(catalog), guardOn(t, newRecords(t), runtime.Config{})))
				wantResponse(t, send(mux, c.request, ""), 204, "", false)
			})
		})
	}
}

// A handler without a guard forwards the request to an older server, which also uses Middleware.
func TestForwardedRequestDoesNotWaitForItsOwnKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guarded := runtime.Middleware(guardOn(t, newRecords(t), runtime.Config{}), generated.Operations)
		older := guarded(&stubCatalog{})
		var noGuard *runtime.Guard
		op := generated.OperationDropTable
		forward := noGuard.Handler(op, tableURL, func(w http.ResponseWriter, r *http.Request) error {
			older.ServeHTTP(w, r)
			return nil
		})
		wantResponse(t, send(guarded(forward), purge, newKey()), 204, "", false)
	})
}

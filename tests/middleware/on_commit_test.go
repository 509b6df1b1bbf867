package middleware

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// In both modes, a callback runs only after a success, and only once the handler has returned.
func TestOnCommitWaitsForSuccess(t *testing.T) {
	forEachServer(t, runtime.Config{Logger: slog.New(slog.DiscardHandler)}, func(t *testing.T, wrap wrapper) {
		for name, test := range map[string]struct {
			status    int
			err       error
			wantCalls int
		}{
			"success":   {status: http.StatusNoContent, wantCalls: 1},
			"rejection": {status: http.StatusConflict},
			"failure":   {status: http.StatusInternalServerError},
			"error":     {err: errors.New("the team is full")},
		} {
			var last context.Context
			calls := 0
			server := wrap(func(w http.ResponseWriter, r *http.Request) error {
				last = r.Context()
				sqlstore.OnCommit(last, func(context.Context) { panic("the request must still succeed") })
				sqlstore.OnCommit(last, func(ctx context.Context) {
					calls++
					if err := ctx.Err(); err != nil {
						t.Errorf("%s: the callback's context is done: %v", name, err)
					}
				})
				if calls > 0 {
					t.Errorf("%s: the callback ran before the handler returned", name)
				}
				if test.err == nil {
					w.WriteHeader(test.status)
				}
				return test.err
			})
			for _, request := range []struct{ line, key string }{
				{"POST /v1/tables/rename", newKey()},
				{"POST /v1/tables/rename", ""},
				{"POST /v1/namespaces/sales/tables/orders/metrics", ""}, // accepts no key
			} {
				calls = 0
				got := send(server, request.line, request.key)
				if calls != test.wantCalls || (got.Code == http.StatusNoContent) != (test.wantCalls == 1) {
					t.Errorf("%s, %v: got status %d and %d calls, want %d calls", name, request, got.Code, calls, test.wantCalls)
				}

				// A goroutine may outlive the handler.
				isCalled := false
				sqlstore.OnCommit(last, func(context.Context) { isCalled = true })
				if isCalled != (test.wantCalls == 1) {
					t.Errorf("%s, %v: a late callback ran: %t", name, request, isCalled)
				}
			}
		}
	})
}

// The handler's deferred cancel runs before the callback.
func TestOnCommitOutlivesHandlersContext(t *testing.T) {
	type tenantKey struct{}
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		var got context.Context
		server := wrap(func(w http.ResponseWriter, r *http.Request) error {
			ctx, cancel := context.WithTimeout(context.WithValue(r.Context(), tenantKey{}, "acme"), time.Minute)
			defer cancel()
			sqlstore.OnCommit(ctx, func(ctx context.Context) { got = ctx })
			w.WriteHeader(http.StatusNoContent)
			return nil
		})
		for _, key := range []string{newKey(), ""} {
			got = nil
			send(server, "POST /v1/tables/rename", key)
			if got == nil || got.Done() != nil || got.Value(tenantKey{}) != "acme" {
				t.Errorf("key %q: the callback got %v, want a context with the handler's values that is never done", key, got)
			}
		}
	})
}

// With Protect, Echo gets the error of a keyless request, and responds after the guard has returned.
func TestOnCommitAfterErrorThatEchoHandles(t *testing.T) {
	t.Parallel()
	guard := newGuard(t, runtime.Config{})
	server := routers["echo"](guard, func(_ http.ResponseWriter, r *http.Request) error {
		sqlstore.OnCommit(r.Context(), func(context.Context) { t.Error("the callback ran after an error") })
		return errors.New("the team is full")
	})
	if got := send(runtime.Protect(server, guard), "DELETE /v1/namespaces/sales", ""); got.Code != http.StatusConflict {
		t.Errorf("status = %d, want 409", got.Code)
	}
}

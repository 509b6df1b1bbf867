package middleware

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store"
)

// partlyGuarded lists servers that use Middleware under /v1 but not under /other/v1.
var partlyGuarded = map[string]func(*runtime.Guard, http.Handler) http.Handler{
	"http": func(guard *runtime.Guard, catalog http.Handler) http.Handler {
		mux := muxOf(runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(catalog)))
		mux.Handle("/other/v1/", catalog)
		return runtime.Protect(mux, guard)
	},
	"echo4": func(guard *runtime.Guard, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Group("/v1", echov4.Middleware(guard, runtime.IcebergOperations())).Any("/*", echo4.WrapHandler(catalog))
		e.Any("/other/v1/*", echo4.WrapHandler(catalog))
		echov4.Protect(e, guard)
		return e
	},
	"echo5": func(guard *runtime.Guard, catalog http.Handler) http.Handler {
		e := echo5.New()
		e.Group("/v1", echov5.Middleware(guard, runtime.IcebergOperations())).Any("/*", echo5.WrapHandler(catalog))
		e.Any("/other/v1/*", echo5.WrapHandler(catalog))
		echov5.Protect(e, guard)
		return e
	},
}

const (
	unguardedCommit = "POST /other" + tableURL
	unguardedDrop   = "DELETE /other" + tableURL
)

// After one success without Middleware, the log names the route, and Protect serves that operation.
func TestProtectCoversRouteWithoutMiddleware(t *testing.T) {
	t.Parallel()
	for name, build := range partlyGuarded {
		for _, request := range []string{unguardedCommit, unguardedDrop} {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				catalog := &stubCatalog{}
				node := build(loggedGuard(t, nil, &log), catalog)
				send(node, updateTable, newKey())
				if send(node, request, ""); log.Len() > 0 {
					t.Errorf("%s: log = %s, want it empty because no keyed request bypassed the guard", name, &log)
				}
				send(node, request, newKey())
				for _, request := range []string{request, strings.Replace(request, "/other", "", 1)} {
					key, before := newKey(), catalog.mutations.Load()
					first := send(node, request, key)
					wantResponse(t, send(node, request, key), first.Code, first.Body.String(), true)
					if runs := catalog.mutations.Load() - before; first.Code > 204 || runs != 1 {
						t.Errorf("%s, %s returned %d after %d runs, want success after 1", name, request, first.Code, runs)
					}
				}
				if text := log.String(); strings.Count(text, "level=ERROR") != 1 || !strings.Contains(text, request) {
					t.Errorf("%s: want one error with the route %s, got %s", name, request, text)
				}
			})
		}
	}
}

func TestProtectCoversRouteWithoutMiddlewareInTransactionalMode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog, key := &stubCatalog{}, newKey()
		node := partlyGuarded["echo4"](newGuard(t, runtime.Config{Mode: runtime.ModeTransactional}), catalog)
		send(node, unguardedDrop, newKey())
		for _, isReplay := range []bool{false, true} {
			wantResponse(t, send(node, unguardedDrop, key), 204, "", isReplay)
		}
	})
}

// fullyGuarded lists servers that run Middleware after authentication on every route.
var fullyGuarded = map[string]func(*runtime.Guard, middlewareFunc, http.Handler) http.Handler{
	"http": positions[0].build,
	"http, Protect twice": func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		return runtime.Protect(positions[0].build(guard, check, catalog), guard)
	},
	"echo4": func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Group("/v1", echo4.WrapMiddleware(check), echov4.Middleware(guard, runtime.IcebergOperations())).Any("/*", echo4.WrapHandler(catalog))
		echov4.Protect(e, guard)
		return e
	},
}

// reservationCounter counts calls to Reserve.
type reservationCounter struct {
	store.Store
	calls atomic.Int32
}

func (s *reservationCounter) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	s.calls.Add(1)
	return s.Store.Reserve(ctx, claim)
}

// The authentication refuses the first request of a node, or fails. That must cost no write, and must not harm the retry.
func TestNoReservationIfRequestEndsBeforeMiddleware(t *testing.T) {
	t.Parallel()
	for name, build := range fullyGuarded {
		for _, status := range []int{401, 500} {
			synctest.Test(t, func(t *testing.T) {
				records, key := &reservationCounter{Store: newRecords(t)}, newKey()
				node := build(guardOn(t, records, runtime.Config{}), onlyAlice(status), &stubCatalog{})
				if got := send(node, "DELETE "+tableURL, key); got.Code != status || got.Body.Len() > 0 || records.calls.Load() != 0 {
					t.Errorf("%s: got %d %s after %d reservations, want the authentication's empty %d", name, got.Code, got.Body, records.calls.Load(), status)
				}
				if got := send(node, "DELETE "+tableURL, key, "Authorization", "alice"); got.Code != 204 || records.calls.Load() != 1 {
					t.Errorf("%s: retry returned %d %s after %d reservations, want 204 after 1", name, got.Code, got.Body, records.calls.Load())
				}
			})
		}
	}
}

// Authentication writes nothing after a disconnect, and compression middleware turns that into a
// 200 that the guard can't decode. Protect must not move the guard ahead of authentication.
func TestDisconnectIsNotMistakenForMissingMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, disconnect := context.WithCancel(t.Context())
		defer disconnect()
		interrupt := interceptor(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			disconnect()
			w.Header().Set("Content-Encoding", "br")
			w.Write([]byte{0x3b}) // an empty Brotli stream
		})
		before := func(next http.Handler) http.Handler { return interrupt.onFirstMutation(onlyAlice(401)(next)) }
		records := &reservationCounter{Store: newRecords(t)}
		server := aroundMux(guardOn(t, records, runtime.Config{}), before, &stubCatalog{})
		serve(server, aliceCommits(newKey()).WithContext(ctx))

		send(server, updateTable, newKey())
		if got := records.calls.Load(); got != 0 {
			t.Errorf("an unauthenticated request called Reserve %d times, want 0", got)
		}
	})
}

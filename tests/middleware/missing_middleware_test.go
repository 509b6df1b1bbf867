package middleware

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// In these servers, the routes below /v1 have Middleware, and those below /other/v1 lack it.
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

// forEachPartlyGuarded runs a test with a function that starts another node on the same store.
func forEachPartlyGuarded(t *testing.T, test func(t *testing.T, newNode func(catalog http.Handler) http.Handler)) {
	t.Parallel()
	for name, build := range partlyGuarded {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				records := newRecords(t)
				test(t, func(catalog http.Handler) http.Handler { return build(guardOn(t, records, runtime.Config{}), catalog) })
			})
		})
	}
}

func TestFirstRequestWithoutMiddlewareIsAppliedOnce(t *testing.T) {
	forEachPartlyGuarded(t, func(t *testing.T, newNode func(http.Handler) http.Handler) {
		for _, request := range []string{unguardedCommit, unguardedDrop} {
			catalog := &stubCatalog{}
			node := newNode(catalog)
			send(node, updateTable, newKey()) // this shows nothing about the other route
			for i := range int32(2) {         // the node knows of the missing Middleware at the second key
				key := newKey()
				first := send(node, request, key)
				for _, target := range []http.Handler{node, newNode(catalog)} {
					wantResponse(t, send(target, request, key), first.Code, first.Body.String(), true)
				}
				if runs := catalog.mutations.Load() - 1; first.Code > 204 || runs != i+1 {
					t.Errorf("%s: got %d, and %d keys have caused %d runs", request, first.Code, i+1, runs)
				}
			}
		}
	})
}

func TestFirstRequestWithoutMiddlewareInTransactionalMode(t *testing.T) {
	t.Parallel()
	catalog, key := &stubCatalog{}, newKey()
	node := partlyGuarded["echo4"](newGuard(t, runtime.Config{Mode: runtime.ModeTransactional}), catalog)
	for _, isReplay := range []bool{false, true} {
		wantResponse(t, send(node, unguardedDrop, key), 204, "", isReplay)
	}
}

func TestDuplicateOfFirstRequestWithoutMiddlewareWaits(t *testing.T) {
	forEachPartlyGuarded(t, func(t *testing.T, newNode func(http.Handler) http.Handler) {
		catalog, key, proceed, statuses := &stubCatalog{}, newKey(), make(chan struct{}), make(chan int)
		slow := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-proceed
			catalog.ServeHTTP(w, r)
		})
		for range 2 {
			node := newNode(slow)
			go func() { statuses <- send(node, unguardedDrop, key).Code }()
			synctest.Wait()
		}
		close(proceed)
		if a, b := <-statuses, <-statuses; a != 204 || b != 204 || catalog.mutations.Load() != 1 {
			t.Errorf("got %d and %d after %d drops", a, b, catalog.mutations.Load())
		}
	})
}

// The first drop may have been applied, so the table that its retry finds may be a new one. A creation can run again.
func TestFailedFirstRequestWithoutMiddleware(t *testing.T) {
	forEachPartlyGuarded(t, func(t *testing.T, newNode func(http.Handler) http.Handler) {
		failing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusBadGateway)
		})
		const creation = "POST /other/v1/namespaces"
		catalog, dropKey, creationKey := &stubCatalog{}, newKey(), newKey()
		send(newNode(failing), unguardedDrop, dropKey)
		send(newNode(failing), creation, creationKey)
		wantError(t, send(newNode(catalog), unguardedDrop, dropKey), 500, runtime.TypeStateUnknown)
		if got := send(newNode(catalog), creation, creationKey); got.Code != 200 || catalog.mutations.Load() != 1 {
			t.Errorf("the creation got %d after %d mutations", got.Code, catalog.mutations.Load())
		}
	})
}

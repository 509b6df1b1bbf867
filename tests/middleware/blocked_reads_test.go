package middleware

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store"
)

// onGroup returns a server whose group runs middleware before the guard. Subrequests pass
// through that middleware too.
func onGroup(guard *runtime.Guard, before middlewareFunc, catalog http.Handler) http.Handler {
	e := echo.New()
	e.Group("/v1", echo.WrapMiddleware(before), echov4.Middleware(guard, runtime.IcebergOperations())).Any("/*", echo.WrapHandler(catalog))
	echov4.Protect(e, guard)
	return e
}

// connectionKey marks the context of a request that holds a connection.
type connectionKey struct{}

// withPool makes every request hold one of size connections.
func withPool(size int) middlewareFunc {
	return withConnection(make(chan struct{}, size), anyRequest)
}

func anyRequest(*http.Request) bool { return true }

// withConnection takes a connection from pool for each request that needs one.
func withConnection(pool chan struct{}, needsOne func(*http.Request) bool) middlewareFunc {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !needsOne(r) {
				next.ServeHTTP(w, r)
				return
			}
			select {
			case pool <- struct{}{}:
				defer func() { <-pool }()
				w.Header().Add("Vary", "Origin")
				<-time.After(time.Millisecond) // so that the requests fill the pool
				next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), connectionKey{}, true)))
			case <-r.Context().Done():
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
	}
}

// blockedReadTimeout is how long a read may spend in middleware before it counts as blocked.
const blockedReadTimeout = 2 * time.Second

// A drop, a rename and each replay need a read before the handler, while the request holds its connection.
func TestRequestYieldsConnectionToSubrequest(t *testing.T) {
	t.Parallel()
	const rename = `{"source":{"namespace":["n"],"name":"t"},"destination":{"namespace":["n"],"name":"u"}}`
	for request, body := range map[string]string{"DELETE " + tableURL: "", "POST /v1/tables/rename": rename, updateTable: firstAppend} {
		for _, size := range []int{1, 10} {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				catalog, start := &stubCatalog{}, time.Now()
				server := onGroup(loggedGuard(t, nil, &log), withPool(size), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if got, _ := io.ReadAll(r.Body); r.Method != http.MethodGet && string(got) != body {
						t.Errorf("%s: the handler received body %q, want %q", request, got, body)
					}
					catalog.ServeHTTP(w, r)
				}))
				var writers sync.WaitGroup
				for range 3 * size {
					writers.Go(func() {
						key := newKey()
						for _, replayed := range []string{"", "true"} {
							got := serve(server, newRequest(request, key, []byte(body), "Authorization", "alice"))
							if h := got.Header(); got.Code > 204 || h.Get("Idempotency-Replayed") != replayed || h["Retry-After"] != nil || len(h["Vary"]) != 1 {
								t.Errorf("%s with pool size %d returned %d %v, want success with Idempotency-Replayed %q, one Vary and no Retry-After", request, size, got.Code, h, replayed)
							}
						}
					})
				}
				writers.Wait()
				// Three writers share each connection, and each of them has up to three blocked reads.
				if runs := int(catalog.mutations.Load()); runs != 3*size || time.Since(start) > 10*blockedReadTimeout {
					t.Errorf("%s with pool size %d ran %d times in %v, want %d within %v", request, size, runs, time.Since(start), 3*size, 10*blockedReadTimeout)
				}
				if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "move it after the guard") {
					t.Errorf("%s: log = %s, want one line of advice on middleware order", request, text)
				}
			})
		}
	}
}

// A very slow authentication looks like a full pool. Its token is valid once, so the request's next
// pass would fail.
func TestSingleUseTokenIsNotResent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		catalog, key, used := &stubCatalog{}, newKey(), []string{}
		server := onGroup(guardOn(t, newRecords(t), runtime.Config{}), checkWith(func(r *http.Request) int {
			<-time.After(blockedReadTimeout + time.Second)
			mu.Lock()
			defer mu.Unlock()
			if token := r.Header.Get("Authorization"); !slices.Contains(used, token) {
				used = append(used, token)
				return 0
			}
			return http.StatusUnauthorized
		}), catalog)
		if got := send(server, "DELETE "+tableURL, key, "Authorization", "first"); got.Code != 503 || got.Header().Get("Retry-After") == "" {
			t.Errorf("drop returned %d %v, want 503 with Retry-After", got.Code, got.Header())
		}
		wantResponse(t, send(server, "DELETE "+tableURL, key, "Authorization", "second"), 204, "", false)
		if runs := catalog.mutations.Load(); runs != 1 {
			t.Errorf("the drop ran %d times, want 1", runs)
		}
	})
}

type brokenStore struct{ store.Store }

func (brokenStore) Reserve(context.Context, store.Claim) (store.Reservation, error) {
	return store.Reservation{}, errors.New("down")
}

func TestYieldingRequestRunsOnceWithoutStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &stubCatalog{}
		s := onGroup(guardOn(t, brokenStore{newRecords(t)}, runtime.Config{OnStoreError: runtime.StoreErrorBypass}), withPool(1), c)
		got := serve(s, newRequest("DELETE "+tableURL, newKey(), nil, "Authorization", "alice"))
		if n := c.mutations.Load(); n != 1 {
			t.Errorf("drop returned %d after %d runs, want 1 run", got.Code, n)
		}
	})
}

// Only mutations get a transaction. A GET handler takes a connection from the pool, unless its context has one.
func TestRequestYieldsConnectionToSubrequestHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, pool := &stubCatalog{}, make(chan struct{}, 1)
		h := withConnection(pool, func(r *http.Request) bool { return r.Context().Value(connectionKey{}) == nil })(c)
		s := onGroup(guardOn(t, newRecords(t), runtime.Config{}), withConnection(pool, func(r *http.Request) bool { return r.Method != "GET" }), h)
		for request, body := range map[string]string{"DELETE " + tableURL: "", updateTable: firstAppend} {
			key := newKey()
			for i := range 2 {
				start := time.Now()
				got := serve(s, newRequest(request, key, []byte(body), "Authorization", "alice"))
				if d := time.Since(start); d > 7*time.Second || got.Code > 204 { // a replayed drop has two reads of 3 seconds
					t.Errorf("%s, attempt %d returned %d after %v, want success within 7s", request, i, got.Code, d)
				}
			}
		}
	})
}

// A commit waits a second for its connection, so the guard rechecks its caller.
func TestLateCommitDoesNotDelayOtherRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, pool := &stubCatalog{}, make(chan struct{}, 1)
		s := onGroup(guardOn(t, newRecords(t), runtime.Config{}), withConnection(pool, anyRequest), c)
		pool <- struct{}{}
		time.AfterFunc(time.Second, func() { <-pool })
		if got := serve(s, newRequest(updateTable, newKey(), []byte(firstAppend), "Authorization", "alice")); got.Code != 200 {
			t.Errorf("commit returned %d %s, want 200", got.Code, got.Body)
		}
		start := time.Now()
		got := serve(s, newRequest("DELETE "+tableURL, newKey(), nil, "Authorization", "bob"))
		if d := time.Since(start); d > blockedReadTimeout+time.Second || got.Code != 204 {
			t.Errorf("bob's drop returned %d after %v, want 204 within %v", got.Code, d, blockedReadTimeout+time.Second)
		}
	})
}

func TestThrottledCallerDoesNotDelayOtherRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, pool := &stubCatalog{}, make(chan struct{}, 1)
		var used atomic.Int32
		s := onGroup(guardOn(t, newRecords(t), runtime.Config{}), func(next http.Handler) http.Handler {
			next = withConnection(pool, anyRequest)(next)
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Authorization") == "alice" && used.Add(1) > 2 {
					w.WriteHeader(429)
					return
				}
				next.ServeHTTP(w, r)
			})
		}, c)
		got := serve(s, newRequest("DELETE "+tableURL, newKey(), nil, "Authorization", "alice"))
		if got.Code != 503 || c.mutations.Load() != 0 {
			t.Errorf("alice's drop returned %d after %d runs, want 503 after 0", got.Code, c.mutations.Load())
		}
		start := time.Now()
		got = serve(s, newRequest("DELETE "+tableURL, newKey(), nil, "Authorization", "bob"))
		if d := time.Since(start); d > blockedReadTimeout+time.Second || got.Code != 204 {
			t.Errorf("bob's drop returned %d after %v, want 204 within %v", got.Code, d, blockedReadTimeout+time.Second)
		}
	})
}

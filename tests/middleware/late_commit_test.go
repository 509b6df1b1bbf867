package middleware

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime"
)

// remoteCheck is an authentication that needs some time. It writes nothing if its request ends first.
func remoteCheck(duration time.Duration, refusal func(*http.Request) int) middlewareFunc {
	return func(next http.Handler) http.Handler {
		next = checkWith(refusal)(next)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if wait.For(r.Context(), duration) == nil {
				next.ServeHTTP(w, r)
			}
		})
	}
}

func acceptAll(*http.Request) int { return 0 }

func aroundMux(guard *runtime.Guard, before middlewareFunc, catalog http.Handler) http.Handler {
	return runtime.Protect(before(runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(catalog))), guard)
}

// forEachCheck runs a test for authentications on both sides of each timer of the guard.
func forEachCheck(t *testing.T, test func(t *testing.T, duration time.Duration, build serverBuilder)) {
	for name, build := range map[string]serverBuilder{"group": onGroup, "mux": aroundMux} {
		for _, milliseconds := range []time.Duration{200, 800, 1500, 2500, 5000, 15000} {
			duration := milliseconds * time.Millisecond
			t.Run(fmt.Sprint(name, "/", duration), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, duration, build) })
			})
		}
	}
}

type serverBuilder func(*runtime.Guard, middlewareFunc, http.Handler) http.Handler

func aliceCommits(key string) *http.Request {
	return newRequest(updateTable, key, []byte(firstAppend), "Authorization", "alice")
}

// The first attempt stalls behind the authentication. Its token expires, and another node refuses its retry.
func TestLateCommitDoesNotRunAfterItsRetryWasRefused(t *testing.T) {
	forEachCheck(t, func(t *testing.T, duration time.Duration, build serverBuilder) {
		records, catalog, key := newRecords(t), &stubCatalog{}, newKey()
		var isExpired atomic.Bool
		check := remoteCheck(duration, func(*http.Request) int {
			if isExpired.Load() {
				return http.StatusUnauthorized
			}
			return 0
		})
		other := build(loggedGuard(t, records, io.Discard), check, catalog)
		stall := checkWith(func(*http.Request) int {
			<-time.After(time.Second)
			isExpired.Store(true)
			if got := serve(other, aliceCommits(key)); got.Code != http.StatusUnauthorized {
				t.Errorf("the retry got %d", got.Code)
			}
			return 0
		})
		first := build(loggedGuard(t, records, io.Discard), func(next http.Handler) http.Handler { return check(stall(next)) }, catalog)

		if got := serve(first, aliceCommits(key)); got.Code < 500 || catalog.mutations.Load() != 0 {
			t.Errorf("the late commit got %d after %d runs", got.Code, catalog.mutations.Load())
		}
		if record, _ := records.Load(t.Context(), key); record != nil {
			t.Errorf("the key is still reserved")
		}
	})
}

func TestSlowAuthenticationStopsNoCommit(t *testing.T) {
	forEachCheck(t, func(t *testing.T, duration time.Duration, build serverBuilder) {
		catalog := &stubCatalog{}
		server := build(loggedGuard(t, nil, io.Discard), remoteCheck(duration, acceptAll), catalog)
		for run := range int32(2) {
			if got := serve(server, aliceCommits(newKey())); got.Code != 200 || catalog.mutations.Load() != run+1 {
				t.Errorf("got %d after %d runs", got.Code, catalog.mutations.Load())
			}
		}
	})
}

func TestLateCommitNeedsACheckWithAResult(t *testing.T) {
	for _, status := range []int{0, 200, 302, 400, 408, 429, 500, 504} { // 0 is no response
		synctest.Test(t, func(t *testing.T) {
			catalog := &stubCatalog{}
			server := onGroup(loggedGuard(t, nil, io.Discard), func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method != http.MethodGet {
						<-time.After(time.Second)
						next.ServeHTTP(w, r)
					} else if status != 0 {
						w.WriteHeader(status)
					}
				})
			}, catalog)
			if got := serve(server, aliceCommits(newKey())); got.Code != 503 || catalog.mutations.Load() != 0 {
				t.Errorf("after a check with %d, the commit got %d after %d runs", status, got.Code, catalog.mutations.Load())
			}
		})
	}
}

func TestTimeoutOfAuthorizeLetsNoLateCommitRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		guard := guardOn(t, newRecords(t), runtime.Config{Authorize: func(ctx context.Context, _ *runtime.Request) error {
			if calls.Add(1) == 1 {
				return nil
			}
			<-ctx.Done()
			return ctx.Err()
		}})
		catalog := &stubCatalog{}
		server := aroundMux(guard, remoteCheck(time.Second, acceptAll), catalog)
		if got := serve(server, aliceCommits(newKey())); got.Code != 503 || catalog.mutations.Load() != 0 {
			t.Errorf("got %d after %d runs", got.Code, catalog.mutations.Load())
		}
	})
}

// After a stall of the database, each waiting commit is late, and its check finds no free connection.
func TestLateCommitsPassAFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		catalog, pool, start := &stubCatalog{}, make(chan struct{}, 1), time.Now()
		server := onGroup(loggedGuard(t, nil, io.Discard), withConnection(pool, anyRequest), catalog)
		pool <- struct{}{}
		time.AfterFunc(time.Second, func() { <-pool })
		var writers sync.WaitGroup
		for range 20 {
			writers.Go(func() {
				if got := serve(server, aliceCommits(newKey())); got.Code != 200 {
					t.Errorf("got %d %s", got.Code, got.Body)
				}
			})
		}
		writers.Wait()
		if runs := catalog.mutations.Load(); runs != 20 || time.Since(start) > 4*time.Second { // only one check waits
			t.Errorf("%d runs in %v", runs, time.Since(start))
		}
	})
}

// The request ends during the authentication, because its client leaves or a middleware's own deadline passes.
func TestSilentAuthenticationIsNoSuccess(t *testing.T) {
	withDeadline := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
			defer cancel()
			next.ServeHTTP(w, r.WithContext(ctx))
		})
	}
	forEachCheck(t, func(t *testing.T, duration time.Duration, build serverBuilder) {
		var log strings.Builder
		check := remoteCheck(duration, acceptAll)
		limitedCheck := func(next http.Handler) http.Handler { return withDeadline(check(next)) }
		serve(withDeadline(build(loggedGuard(t, nil, &log), check, &stubCatalog{})), aliceCommits(newKey()))
		serve(build(loggedGuard(t, nil, &log), limitedCheck, &stubCatalog{}), aliceCommits(newKey()))
		if log.Len() > 0 {
			t.Errorf("the log has %s", &log)
		}
	})
}

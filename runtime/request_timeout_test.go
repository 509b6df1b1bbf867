package runtime_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// A handler ends at the deadline of a timeout middleware, or at ExecutionTimeout if that is earlier.
func TestHandlerKeepsRequestDeadline(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		for timeout, want := range map[time.Duration]time.Duration{10 * time.Second: 10 * time.Second, time.Hour: time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				var got time.Duration
				server := newServerWithStore(t, exclusiveStore{newTransactionalStore(t)}, func(_ http.ResponseWriter, r *http.Request) error {
					start := time.Now()
					<-r.Context().Done()
					got = time.Since(start)
					return nil
				}, withMode(mode))
				for _, r := range []request{{path: tablePath}, {path: tablePath, key: newKey()}, {path: tablesPath}} {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					r.ctx, r.header, got = ctx, fromNewJava, 0
					if mode == runtime.ModeTransactional { // the rollback is certain
						server.send(r).wantError(503, "ServiceUnavailableException")
					} else {
						server.send(r).wantError(500, runtime.TypeStateUnknown)
					}
					cancel()
					if got != want {
						t.Errorf("mode %v, %s with the key %q: the handler ran for %v, want %v", mode, r.path, r.key, got, want)
					}
				}
			})
		}
	}
}

func TestKeyedHandlerRunsUntilExecutionTimeoutDespiteDisconnect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		withTimeout := func(cfg *runtime.Config) { cfg.ExecutionTimeout = timeout }
		server := newServer(t, onceContextEnds(respondWith(200, "{}")), withTimeout)
		ctx, disconnect := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, disconnect)

		start := time.Now()
		server.send(request{key: newKey(), ctx: ctx}).want(200, "{}")
		if got := time.Since(start); got != timeout {
			t.Errorf("handler ran for %v, want %v", got, timeout)
		}
	})
}

// The client may have recreated the table since it gave up.
func TestDropDoesNotStartAfterItsClientHasLeft(t *testing.T) {
	t.Parallel()
	for _, hasOuterLayer := range []bool{false, true} {
		for _, earlierRuns := range []int{0, 1} {
			synctest.Test(t, func(t *testing.T) {
				o, catalog := protectedCatalog(t, tableOf("u", 1, ""))
				var inner http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					sleep(time.Second)
					catalog.ServeHTTP(w, r)
				})
				if hasOuterLayer {
					mux := http.NewServeMux()
					mux.Handle("/", inner)
					inner = runtime.Middleware(o.guard, runtime.IcebergOperations())(mux)
				}
				o.http = runtime.Protect(inner, o.guard)
				drop := request{method: http.MethodDelete, path: tablePath, key: newKey()}
				if earlierRuns > 0 {
					o.send(drop).want(500, "{}")
				}
				abandoned := drop
				var disconnect context.CancelFunc
				abandoned.ctx, disconnect = context.WithCancel(t.Context())
				time.AfterFunc(time.Duration(earlierRuns)*time.Second+time.Second/2, disconnect) // during the last load
				if o.send(abandoned); catalog.runs != earlierRuns {
					t.Errorf("outer layer %t: the handler ran %d times, want %d", hasOuterLayer, catalog.runs, earlierRuns)
				}
				catalog.status = 204
				o.send(drop).want(204, "")
			})
		}
	}
}

// A client that has given up may have deleted its files. With a key, only DuckDB does so.
func TestTransactionOfAbandonedRequest(t *testing.T) {
	t.Parallel()
	for _, disconnects := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := exclusiveStore{newTransactionalStore(t)}
			o := newOperator(t, s, func(w http.ResponseWriter, r *http.Request) error {
				sleep(20 * time.Second)
				writeRow(r.Context(), "t", "1")
				return respondWith(200, "{}")(w, r)
			}, withMode(runtime.ModeTransactional))
			impatient := func(key string) request {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				t.Cleanup(cancel)
				if disconnects {
					time.AfterFunc(time.Second, cancel)
				}
				return request{path: tablePath, key: key, ctx: ctx}
			}

			if disconnects {
				o.wantReport(impatient(""), 503, "abandoned", runtime.EventRefused)
			}
			for key, event := range map[string]runtime.Event{"": runtime.EventRefused, newKey(): runtime.EventReleased} {
				duckDB := impatient(key)
				duckDB.header = http.Header{"User-Agent": {"duckdb/v1.5.5"}}
				o.wantReport(duckDB, 503, "abandoned", event)
			}
			if s.row("t") != "" {
				t.Error("abandoned request was applied, want a rollback because its client may have deleted its files")
			}
			key := newKey()
			o.send(impatient(key))
			o.send(request{path: tablePath, key: key}).wantReplay(200, "{}")
			if s.row("t") == "" {
				t.Error("keyed request wrote no row, want it applied")
			}
			if !disconnects { // the client may still wait after a deadline
				o.send(impatient("")).want(200, "{}")
			}
		})
	}
}

// Java retries five times, and so may any client. The pauses grow with the age of the key, so that they
// outlast a slow handler.
func TestRetryAfterGrows(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		synctest.Test(t, func(t *testing.T) {
			handler, started, release := blockingHandler(respondWith(200, "{}"))
			server := newServerWithStore(t, newTransactionalStore(t), handler, withMode(mode))
			r := request{path: tablePath, key: newKey()}
			first := server.sendAsync(r)
			<-started
			for _, want := range []string{"2", "4", "6"} { // each retry waits for two seconds
				if got := server.send(r).wantError(503, runtime.TypeInProgress).Header().Get("Retry-After"); got != want {
					t.Errorf("mode %v: Retry-After is %s, want %s", mode, got, want)
				}
			}
			release()
			(<-first).want(200, "{}")
		})
	}
}

// http.TimeoutHandler responds while its handler continues. No node may run the retry in that time, and the
// retry then runs like a first attempt, because the transaction was rolled back.
func TestTransactionKeepsKeyAfterTimeoutHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		slowOnce := http.TimeoutHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if runs.Add(1) == 1 {
				sleep(40 * time.Second)
			}
			w.WriteHeader(http.StatusNoContent)
		}), 10*time.Second, "")
		s := newTransactionalStore(t)
		newNode := func() *testServer {
			node := newServerWithStore(t, s, nil, withMode(runtime.ModeTransactional))
			node.http = runtime.Middleware(node.guard, runtime.IcebergOperations())(slowOnce)
			return node
		}
		first, second := newNode(), newNode()
		r := request{method: http.MethodDelete, path: tablePath + "?purgeRequested=true", key: newKey()}
		if got := first.send(r); got.Code != 503 {
			t.Errorf("request returned %d %s, want the timeout middleware's 503", got.Code, got.Body)
		}
		sleep(20 * time.Second)
		first.send(r).wantType(runtime.TypeInProgress)
		second.send(r).wantType(runtime.TypeInProgress)
		sleep(time.Minute)
		second.send(r).want(204, "")
		if got := runs.Load(); got != 2 {
			t.Errorf("handler ran %d times, want 2", got)
		}
	})
}

// A refusal after the deadline may follow a change, unless a rollback has undone it.
func TestConflictAfterDeadline(t *testing.T) {
	t.Parallel()
	for mode, want := range map[runtime.Mode]int{runtime.ModeTwoPhase: 500, runtime.ModeTransactional: 409} {
		synctest.Test(t, func(t *testing.T) {
			server := newServerWithStore(t, exclusiveStore{newTransactionalStore(t)}, func(w http.ResponseWriter, r *http.Request) error {
				<-r.Context().Done()
				return failWithStatus(409)(w, r)
			}, withMode(mode))
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if got := server.send(request{path: tablePath, ctx: ctx}); got.Code != want {
				t.Errorf("mode %v: commit returned %d %s, want %d", mode, got.Code, got.Body, want)
			}
		})
	}
}

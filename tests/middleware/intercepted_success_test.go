package middleware

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// This file covers what middleware before the guard can do around a successful handler.

// An interceptor is the body of a middleware function.
type interceptor func(w http.ResponseWriter, r *http.Request, next http.Handler)

// onFirstMutation is middleware that calls f for the first mutation and forwards other requests.
func (f interceptor) onFirstMutation(next http.Handler) http.Handler {
	var isDone atomic.Bool
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || isDone.Swap(true) {
			next.ServeHTTP(w, r)
			return
		}
		f(w, r, next)
	})
}

// replaceStatus discards the handler's response and writes each of statuses instead.
func replaceStatus(statuses ...int) interceptor {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		serve(next, r)
		for _, status := range statuses {
			w.WriteHeader(status)
		}
	}
}

const startJob = "POST /v1/jobs"

var jobOperation = keyed(http.MethodPost, "/v1/jobs", http.StatusCreated, nil)

// jobHandler guards h the way generated code does.
func jobHandler(guard *runtime.Guard, h runtime.Handler) http.Handler {
	guard.DeclareEndpoints([]string{jobOperation.Endpoint()})
	return guard.Handler(jobOperation, jobOperation.Path, h)
}

// jobServer serves a custom operation that succeeds with status and an empty body.
func jobServer(guard *runtime.Guard, status int, intercept interceptor) http.Handler {
	handler := jobHandler(guard, func(w http.ResponseWriter, _ *http.Request) error {
		w.WriteHeader(status)
		return nil
	})
	return runtime.Protect(intercept.onFirstMutation(handler), guard, jobOperation)
}

func TestSuccessForwardedByMiddlewareIsStored(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		status  int
		written []int // by the middleware
	}{
		"an empty 200 is forwarded":   {status: 200, written: []int{200}},
		"the status is written twice": {status: 201, written: []int{201, 201}},
		"201 becomes 202":             {status: 201, written: []int{202}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				guard := guardOn(t, newRecords(t), runtime.Config{})
				server := jobServer(guard, test.status, replaceStatus(test.written...))
				key := newKey()
				wantResponse(t, send(server, startJob, key), test.written[0], "", false)
				wantResponse(t, send(server, startJob, key), test.status, "", true)
			})
		})
	}
}

// finalStatusWriter skips informational responses, as a client does.
type finalStatusWriter struct{ *httptest.ResponseRecorder }

func (w finalStatusWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.ResponseRecorder.WriteHeader(status)
	}
}

func TestClientGetsNoSuccessAfterMiddlewareRollsBack(t *testing.T) {
	t.Parallel()
	for name, rollBack := range map[string]interceptor{
		"it writes nothing":                  replaceStatus(),
		"it fails after changing the status": replaceStatus(202, 500),
		"it fails after an informational response": func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			w.WriteHeader(http.StatusProcessing)
			next.ServeHTTP(w, r)
			w.WriteHeader(http.StatusInternalServerError)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := jobServer(guardOn(t, newRecords(t), runtime.Config{}), http.StatusOK, rollBack)
				got := httptest.NewRecorder()
				server.ServeHTTP(finalStatusWriter{got}, newRequest(startJob, newKey(), nil))
				wantError(t, got, 500, runtime.TypeStateUnknown)
			})
		})
	}
}

// A custom operation succeeds with a redirect, and then the middleware fails to commit.
func TestRolledBackRedirectIsNotStored(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(*runtime.Guard) http.Handler{
		"middleware before the guard writes an error": func(guard *runtime.Guard) http.Handler {
			return jobServer(guard, 303, replaceStatus(303, 500))
		},
		"middleware behind the guard writes an error": func(guard *runtime.Guard) http.Handler {
			return runtime.Protect(muxOf(replaceStatus(303, 500).onFirstMutation(&stubCatalog{})), guard, jobOperation)
		},
		"middleware behind the guard returns an error": func(guard *runtime.Guard) http.Handler {
			fail := interceptor(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
				w.WriteHeader(http.StatusSeeOther)
				runtime.RecordError(r.Context(), io.ErrClosedPipe)
			})
			return runtime.Protect(muxOf(fail.onFirstMutation(&stubCatalog{})), guard, jobOperation)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := build(guardOn(t, newRecords(t), runtime.Config{}))
				key := newKey()
				wantError(t, send(server, startJob, key), 500, runtime.TypeStateUnknown)
				if got := send(server, startJob, key); got.Header().Get("Idempotency-Replayed") != "" {
					t.Errorf("retry replayed %d, want no replay", got.Code)
				}
			})
		})
	}
}

// Echo applications can redirect by returning an error, which then isn't a failed commit.
func TestRedirectWithErrorReachesClient(t *testing.T) {
	t.Parallel()
	login := interceptor(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusSeeOther)
		runtime.RecordError(r.Context(), http.ErrNoCookie)
	})
	errorHandler := interceptor(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		runtime.RecordError(r.Context(), http.ErrNoCookie)
		w.WriteHeader(http.StatusSeeOther)
	})
	for name, handler := range map[string]http.Handler{
		"authentication redirects and fails": login.onFirstMutation(statusHandler(303)),
		"the error handler redirects":        errorHandler.onFirstMutation(&stubCatalog{}),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := runtime.Protect(handler, guardOn(t, newRecords(t), runtime.Config{}), jobOperation)
				wantResponse(t, send(server, startJob, newKey()), 303, "", false)
			})
		})
	}
}

// The handler sends 200 instead of the declared 201, and then middleware behind the guard fails.
func TestErrorAfterUndeclaredSuccessIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fail := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(w, r)
			runtime.RecordError(r.Context(), io.ErrClosedPipe)
		})
		guard := guardOn(t, newRecords(t), runtime.Config{})
		server := runtime.Protect(muxOf(fail.onFirstMutation(&stubCatalog{})), guard, jobOperation)
		wantError(t, send(server, startJob, newKey()), 500, runtime.TypeStateUnknown)
	})
}

// Middleware behind the guard fails to commit, and a buffer then flushes the handler's success.
func TestSuccessFlushedAfterErrorIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fail := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			buffered := serve(next, r)
			runtime.RecordError(r.Context(), io.ErrClosedPipe)
			w.WriteHeader(buffered.Code)
		})
		guard := guardOn(t, newRecords(t), runtime.Config{})
		server := runtime.Protect(muxOf(fail.onFirstMutation(statusHandler(201))), guard, jobOperation)
		wantError(t, send(server, startJob, newKey()), 500, runtime.TypeStateUnknown)
	})
}

// The first run's COMMIT hits a serialization failure, so the middleware runs the request again.
func TestRerunAfterFailedCommitSucceeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		runs := 0
		handler := jobHandler(guard, func(w http.ResponseWriter, _ *http.Request) error {
			runs++
			w.WriteHeader(http.StatusCreated)
			return nil
		})
		rerun := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			serve(next, r)
			next.ServeHTTP(w, r)
		})
		server := runtime.Protect(rerun.onFirstMutation(handler), guard, jobOperation)
		key := newKey()
		wantResponse(t, serve(server, newRequest(startJob, key, nil)), 201, "", false)
		wantResponse(t, serve(server, newRequest(startJob, key, nil)), 201, "", true)
		if runs != 2 {
			t.Errorf("the handler ran %d times, want 2: the rolled-back run and its rerun", runs)
		}
	})
}

// Middleware starts a second run while the first is still in the handler. If the guard lost track
// of either, the commit would look unfinished forever, and its rejected resend would wait for it.
func TestOverlappingRerunsBothFinish(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		commit := func(token string) *http.Request {
			return newRequest(updateTable, "", []byte(keylessAppend), "User-Agent", "duckdb/v1.5.5", "Authorization", token)
		}
		hedge := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			var first sync.WaitGroup
			first.Go(func() { serve(next, r) })
			<-time.After(time.Second)
			next.ServeHTTP(w, commit("alice").WithContext(r.Context()))
			first.Wait()
		})
		before := func(next http.Handler) http.Handler { return onlyAlice(403)(hedge.onFirstMutation(next)) }
		slow := remoteCheck(2*time.Second, func(*http.Request) int { return 0 })
		catalog := &stubCatalog{}
		server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), before, slow(catalog))
		if got := serve(server, commit("alice")); got.Code != 200 || catalog.mutations.Load() != 2 {
			t.Fatalf("commit returned %d after %d runs, want 200 after 2", got.Code, catalog.mutations.Load())
		}

		<-time.After(10 * time.Second) // one run finishes in the background
		start := time.Now()
		if got := serve(server, commit("revoked")); got.Code != 204 || time.Since(start) != 0 {
			t.Errorf("the resend returned %d after %s, want 204 at once", got.Code, time.Since(start))
		}
	})
}

// recoveringStore fails its first reservation.
type recoveringStore struct {
	store.Store
	hasFailed atomic.Bool
}

func (s *recoveringStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if !s.hasFailed.Swap(true) {
		return store.Reservation{}, io.ErrClosedPipe
	}
	return s.Store.Reserve(ctx, claim)
}

// The middleware reruns the request after the guard's 503, and then fails to commit.
func TestRolledBackRerunAfterStoreErrorIsNotReplayed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, &recoveringStore{Store: newRecords(t)}, runtime.Config{})
		server := jobServer(guard, http.StatusCreated, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			serve(next, r)
			wantResponse(t, serve(next, r), 201, "", false)
			w.WriteHeader(http.StatusInternalServerError)
		})
		key := newKey()
		serve(server, newRequest(startJob, key, nil))

		got := serve(server, newRequest(startJob, key, nil))
		wantError(t, got, 500, runtime.TypeStateUnknown)
		if got.Header().Get("Idempotency-Replayed") != "" {
			t.Errorf("retry replayed %d, want no replay", got.Code)
		}
	})
}

// The loads don't show the commit, but they may be stale.
func TestRejectionAfterSuccessIsReplacedOnlyForCommits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		reject := replaceStatus(http.StatusBadRequest)

		commit := serve(aroundMux(guard, reject.onFirstMutation, &stubCatalog{}), aliceCommits(newKey()))
		wantError(t, commit, 500, runtime.TypeStateUnknown)
		job := send(jobServer(guard, http.StatusCreated, reject), startJob, newKey())
		wantResponse(t, job, 400, "", false)
	})
}

// Middleware sends its own request with the client's context. If the guard took that for the rerun
// of a rolled-back transaction, it would release the key of an applied request.
func TestNestedRequestIsNotMistakenForRerun(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		request       string
		hasOtherGuard bool
	}{
		"another method":                 {request: "DELETE " + tableURL},
		"another table":                  {request: updateTable + "2"},
		"a copy goes to another catalog": {request: updateTable, hasOtherGuard: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				guard := guardOn(t, newRecords(t), runtime.Config{})
				nestedGuard := guard
				if test.hasOtherGuard {
					nestedGuard = guardOn(t, newRecords(t), runtime.Config{})
				}
				nested := runtime.Middleware(nestedGuard, runtime.IcebergOperations())(muxOf(&stubCatalog{}))
				followUp := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					next.ServeHTTP(w, r)
					serve(nested, newRequest(test.request, "", nil).WithContext(r.Context()))
				})
				server := aroundMux(guard, followUp.onFirstMutation, &stubCatalog{})

				key := newKey()
				first := serve(server, aliceCommits(key))
				wantResponse(t, serve(server, aliceCommits(key)), 200, first.Body.String(), true)
			})
		})
	}
}

// A job starts two more jobs, each with its own key.
func TestRequestsFromHandlerAreNotMistakenForReruns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		child := jobHandler(guard, func(w http.ResponseWriter, _ *http.Request) error {
			w.WriteHeader(http.StatusCreated)
			return nil
		})
		childKeys := []string{newKey(), newKey()}
		parent := jobHandler(guard, func(w http.ResponseWriter, r *http.Request) error {
			for _, key := range childKeys {
				serve(child, newRequest(startJob, key, nil).WithContext(r.Context()))
			}
			w.WriteHeader(http.StatusCreated)
			return nil
		})
		serve(runtime.Protect(parent, guard, jobOperation), newRequest(startJob, newKey(), nil))

		for _, key := range childKeys {
			wantResponse(t, serve(child, newRequest(startJob, key, nil)), 201, "", true)
		}
	})
}

func TestMirroredRequestIsStoredByMirrorsGuard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mirrorGuard := guardOn(t, newRecords(t), runtime.Config{})
		mirror := runtime.Middleware(mirrorGuard, runtime.IcebergOperations())(muxOf(&stubCatalog{}))
		key := newKey()
		mirrorFirst := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			serve(mirror, aliceCommits(key).WithContext(r.Context()))
			next.ServeHTTP(w, r)
		})
		server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), mirrorFirst.onFirstMutation, &stubCatalog{})

		first := serve(server, aliceCommits(key))
		wantResponse(t, serve(mirror, aliceCommits(key)), 200, first.Body.String(), true)
	})
}

func TestKeylessResponseStreamsThroughProtect(t *testing.T) {
	t.Parallel()
	guard := guardOn(t, newRecords(t), runtime.Config{})
	flush := func(w http.ResponseWriter, _ *http.Request) error { return http.NewResponseController(w).Flush() }
	server := runtime.Protect(jobHandler(guard, flush), guard, jobOperation)

	if got := send(server, startJob, ""); !got.Flushed {
		t.Error("Flushed = false, want true")
	}
}

// A success without a record must not make Protect move the guard ahead of authentication.
func TestBypassedStoreIsNotMistakenForMissingMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records := &reservationCounter{Store: brokenStore{newRecords(t)}}
		guard := guardOn(t, records, runtime.Config{OnStoreError: runtime.StoreErrorBypass})
		server := aroundMux(guard, onlyAlice(401), &stubCatalog{})
		serve(server, aliceCommits(newKey()))

		records.calls.Store(0)
		send(server, updateTable, newKey())
		if got := records.calls.Load(); got != 0 {
			t.Errorf("an unauthenticated request called Reserve %d times, want 0", got)
		}
	})
}

package runtime_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// asExistingServer returns a server that has no GET routes and passes its mutations to s's handler.
func (s *testServer) asExistingServer() http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusMethodNotAllowed)
		} else if err := s.handle(w, r); err != nil {
			runtime.RecordError(r.Context(), err)
			runtime.WriteError(w, r, err)
		}
	}
}

// onceContextEnds returns a handler that runs next after its context is done.
func onceContextEnds(next runtime.Handler) runtime.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		<-r.Context().Done()
		return next(w, r)
	}
}

func respondWithRetryAfter(status int) runtime.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Retry-After", "30")
		return respondWith(status, "{}")(w, r)
	}
}

func respondWithDeferredBody(w http.ResponseWriter, r *http.Request) error {
	runtime.Summarize(r.Context(), []byte("summary"))
	runtime.DeferBodyParts(w, r, func() ([][]byte, error) { return [][]byte{[]byte("{}")}, nil })
	w.WriteHeader(http.StatusOK)
	return nil
}

func TestDropWithInconclusiveResponseIsLost(t *testing.T) {
	t.Parallel()
	for name, handler := range map[string]runtime.Handler{
		"404 after the deadline": onceContextEnds(failWithStatus(404)),
		"500 with Retry-After":   respondWithRetryAfter(500),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, handler)
				drop := request{method: http.MethodDelete, path: tablePath, key: newKey()}
				server.send(drop)
				server.send(drop).wantError(500, runtime.TypeStateUnknown)
				server.wantRuns(1)
			})
		})
	}
}

// A commit that timed out may have been applied, and a 4xx would make the client delete its files.
func TestTimedOutCommitGetsStateUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(408, "{}"))
		server.http = runtime.Protect(server.asExistingServer(), server.guard)
		server.send(request{path: tablePath, key: newKey()}).wantError(500, runtime.TypeStateUnknown)

		// The timeout starts when the client disconnects.
		server.setHandler(onceContextEnds(failWithStatus(409)))
		ctx, disconnect := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, disconnect)
		server.send(request{path: tablePath, key: newKey(), ctx: ctx}).wantError(500, runtime.TypeStateUnknown)

		// Middleware sets a deadline with its own cause.
		ctx, cancel := context.WithTimeoutCause(t.Context(), 0, errors.New("the request is too slow"))
		defer cancel()
		server.send(request{path: tablePath, ctx: ctx}).wantError(500, runtime.TypeStateUnknown)
	})
}

// Gin and Fiber send an empty 200 when a handler writes nothing.
func TestWrappedCreateNeedsBodyToSucceed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(200, ""))
		server.http = runtime.Protect(server.asExistingServer(), server.guard)
		server.send(request{key: newKey()}).wantError(500, runtime.TypeStateUnknown)

		server.setHandler(respondWithDeferredBody)
		server.send(request{key: newKey()}).want(200, "{}")
	})
}

func TestSuccessWithoutBodyIsCommitted(t *testing.T) {
	t.Parallel()
	compact := &runtime.Operation{ID: "compact", Method: "POST", Path: "/compact", Idempotent: true, KeyHeader: keyHeader}
	vacuum := &runtime.Operation{ID: "vacuum", Method: "POST", Path: "/vacuum"}
	for name, test := range map[string]struct {
		op        *runtime.Operation
		isWrapped bool
		status    int
	}{
		"a generated handler redirects":         {op: compact, status: 307},
		"a wrapped keyless operation redirects": {op: vacuum, isWrapped: true, status: 307},
		"a generated drop returns 200":          {op: dropTable, status: 200},
		"a wrapped custom route returns 200":    {op: compact, isWrapped: true, status: 200},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := exclusiveStore{newTransactionalStore(t)}
				server := newServerWithStore(t, s, onceContextEnds(func(w http.ResponseWriter, r *http.Request) error {
					writeRow(r.Context(), "t", "1")
					return respondWith(test.status, "")(w, r)
				}), withMode(runtime.ModeTransactional))
				server.http = server.guard.Handler(test.op, test.op.Path, server.handle)
				if test.isWrapped {
					server.http = runtime.Protect(server.asExistingServer(), server.guard, compact, vacuum)
				}
				// After this deadline, a response that the guard mistook for silence would be a timeout.
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()

				r := request{method: test.op.Method, path: test.op.Path, key: newKey(), ctx: ctx}
				server.send(r).want(test.status, "")
				if got := s.row("t"); got != "1" {
					t.Errorf("row = %q, want 1", got)
				}
			})
		})
	}
}

// Transaction middleware rolls back and discards the response, so the router sends an empty 200.
func TestSuccessReplacedByEmpty200IsUnknown(t *testing.T) {
	t.Parallel()
	for name, handler := range map[string]runtime.Handler{
		"a short body":    respondWith(200, "{}"),
		"a deferred body": respondWithDeferredBody,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, handler)
				guarded := runtime.Middleware(server.guard, runtime.IcebergOperations())(server.asExistingServer())
				server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					guarded.ServeHTTP(httptest.NewRecorder(), r)
					w.WriteHeader(http.StatusOK)
				}), server.guard)
				server.send(request{key: newKey()}).wantError(500, runtime.TypeStateUnknown)
			})
		})
	}
}

// A rollback releases the key, unless the handler may still be running behind timeout middleware.
func TestOnlyTimeoutMiddlewareKeepsKeyReserved(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		handler     runtime.Handler
		after       time.Duration
		isGenerated bool
		isReserved  bool
	}{
		"a timeout in JSON":           {handler: respondWith(503, "{}"), after: time.Second, isReserved: true},
		"an immediate 503 in JSON":    {handler: respondWith(503, "{}")},
		"an immediate empty 503":      {handler: respondWith(503, "")},
		"a slow 503 with Retry-After": {handler: respondWithRetryAfter(503), after: time.Second},
		"a slow handler's own error":  {handler: failWithStatus(504), after: time.Second},
		"a slow generated handler":    {handler: respondWith(504, "{}"), after: time.Second, isGenerated: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithStore(t, newTransactionalStore(t), func(w http.ResponseWriter, r *http.Request) error {
					sleep(test.after)
					return test.handler(w, r)
				}, withMode(runtime.ModeTransactional))
				if !test.isGenerated {
					server.http = runtime.Protect(server.asExistingServer(), server.guard)
				}
				r := request{key: newKey()}
				server.send(r)
				if got := server.record(r.key) != nil; got != test.isReserved {
					t.Errorf("key reserved = %t, want %t", got, test.isReserved)
				}
			})
		})
	}
}

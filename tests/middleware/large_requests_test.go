package middleware

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const rename = "POST /v1/tables/rename"

func paddedBody(size int) []byte {
	return []byte(`{"requirements":[],"updates":[],"padding":"` + strings.Repeat("x", size) + `"}`)
}

// allocatedBy measures process-wide allocations, so tests that use it can't run in parallel.
func allocatedBy(server http.Handler, r *http.Request) (bytes uint64, status int) {
	var before, after goruntime.MemStats
	goruntime.ReadMemStats(&before)
	status = serve(server, r).Code
	goruntime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, status
}

// afterReadingBody reads the body before running check, as Fiber's adaptor and signature checks do.
func afterReadingBody(check middlewareFunc) middlewareFunc {
	return func(next http.Handler) http.Handler {
		next = check(next)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

func TestRejectionIsCheapWhenServerReadsBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const staleKey = "00100000-0000-7000-8000-000000000000" // from 1972; the fake clock starts in 2000
		large := paddedBody(2 << 20)
		packed := gzipped(large)
		for _, p := range positions {
			for _, c := range []struct {
				rejection int
				coding    string
				body      []byte
			}{{401, "gzip", packed}, {403, "gzip", packed}, {401, "", large}, {401, "", paddedBody(20 << 10)}} {
				server := p.build(guardOn(t, newRecords(t), runtime.Config{}), afterReadingBody(onlyAlice(c.rejection)), &stubCatalog{})
				for _, request := range []string{updateTable, rename} {
					for _, key := range []string{newKey(), staleKey, ""} {
						got, status := allocatedBy(server, newRequest(request, key, c.body, "Authorization", "expired", "Content-Encoding", c.coding))
						if got > 1<<20 || status != c.rejection {
							t.Errorf("%s, %s, %d bytes, key %q: status %d, want %d; %d KiB", p.name, request, len(c.body), key, status, c.rejection, got>>10)
						}
					}
				}
			}
		}
	})
}

// The guard learns from the first refusal that a read proves nothing on this server.
func TestRejectionIsCheapWhenReadsArePublic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		packed := gzipped(paddedBody(2 << 20))
		publicReads := checkWith(func(r *http.Request) int { return map[string]int{"POST": http.StatusUnauthorized}[r.Method] })
		for _, p := range positions {
			server := p.build(guardOn(t, newRecords(t), runtime.Config{}), publicReads, &stubCatalog{})
			serve(server, newRequest(rename, newKey(), paddedBody(20<<10)))
			got, status := allocatedBy(server, newRequest(rename, newKey(), packed, "Authorization", "random", "Content-Encoding", "gzip"))
			if got > 1<<20 || status != 401 {
				t.Errorf("%s: returned %d and allocated %d KiB, want 401 and at most 1024 KiB", p.name, status, got>>10)
			}
		}
	})
}

func TestLoginPageIsNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		loginPage := func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "text/html; charset=utf-8")
				io.WriteString(w, "<form>")
			})
		}
		for _, p := range positions {
			var log strings.Builder
			records := newRecords(t)
			server := p.build(loggedGuard(t, records, &log), loginPage, &stubCatalog{})
			for _, size := range []int{0, 20 << 10, 0} {
				key := newKey()
				wantResponse(t, serve(server, newRequest(updateTable, key, paddedBody(size))), 200, "<form>", false)
				if _, err := records.Load(t.Context(), key); !errors.Is(err, store.ErrNotFound) || log.Len() > 0 {
					t.Errorf("%s, %d bytes: Load error = %v, log = %q; want ErrNotFound and an empty log", p.name, size, err, &log)
				}
			}
		}
	})
}

func TestLoginPageIsNotReplayedInTransactionalMode(t *testing.T) {
	t.Parallel()
	loginPage := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.RemoteAddr == "logged-in" {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			io.WriteString(w, "<form>")
		})
	}
	for _, p := range positions {
		synctest.Test(t, func(t *testing.T) {
			server := p.build(newGuard(t, runtime.Config{Mode: runtime.ModeTransactional}), loginPage, &stubCatalog{})
			for request, status := range map[string]int{updateTable: 200, "DELETE " + tableURL: 204} {
				key := newKey()
				wantResponse(t, serve(server, newRequest(request, key, []byte(requestBody))), 200, "<form>", false)
				retry := newRequest(request, key, []byte(requestBody))
				retry.RemoteAddr = "logged-in"
				if got := serve(server, retry); got.Code != status || got.Header().Get("Idempotency-Replayed") != "" {
					t.Errorf("%s, %s: retry after login returned %d %s, want %d without a replay", p.name, request, got.Code, got.Body, status)
				}
			}
		})
	}
}

// An access log or a rate limit that ignores the guard's requests must still see each attempt to guess a token.
func TestLargeUnauthenticatedRequestIsNotMarkedAsSubrequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, p := range positions {
			for _, rejection := range []int{401, 403, 302, 200} { // 200 is a login page
				counted := 0
				server := p.build(guardOn(t, newRecords(t), runtime.Config{}), func(http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						if !runtime.IsGuardRequest(r.Context()) {
							counted++
						}
						w.Header().Set("Content-Type", "text/html")
						w.WriteHeader(rejection)
						io.WriteString(w, "<form>")
					})
				}, &stubCatalog{})
				if got := serve(server, newRequest(updateTable, newKey(), paddedBody(20<<10), "Authorization", "guess")); got.Code != rejection || counted != 1 {
					t.Errorf("%s: commit returned %d, want %d; saw %d unmarked requests, want 1", p.name, got.Code, rejection, counted)
				}
			}
		}
	})
}

// The handler uses its transaction before it reads the body, and the server cannot list namespaces.
func TestLargeCommitGetsItsTransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+t.TempDir()+"/keys.db?_pragma=synchronous(OFF)", runtime.Config{Mode: runtime.ModeTransactional})
		if err != nil {
			t.Fatal(err)
		}
		defer closeGuard()
		mux, catalog := http.NewServeMux(), &stubCatalog{}
		mux.HandleFunc(updateTable, func(w http.ResponseWriter, r *http.Request) {
			if tx, _ := sqlstore.Tx(r.Context()); tx == nil {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			catalog.ServeHTTP(w, r)
		})
		if got := serve(runtime.Protect(mux, guard), newRequest(updateTable, newKey(), paddedBody(20<<10))); got.Code != 200 || catalog.mutations.Load() != 1 {
			t.Errorf("large commit returned %d %s after %d runs, want 200 after 1", got.Code, got.Body, catalog.mutations.Load())
		}
	})
}

// A client with an expired token needs its 401 at once, also while the guard reads the body of a stranger.
func TestSlowBodyDoesNotDelayOtherRejections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := positions[0].build(guardOn(t, newRecords(t), runtime.Config{}), onlyAlice(403), &stubCatalog{})
		slow := newRequest(updateTable, newKey(), nil, "User-Agent", "duckdb/v1.5.0")
		body, sender := io.Pipe()
		slow.Body = body
		var stranger sync.WaitGroup
		defer stranger.Wait()
		defer sender.Close()
		stranger.Go(func() { serve(server, slow) })
		synctest.Wait()
		start := time.Now()
		if got := send(server, updateTable, newKey()); got.Code != 403 || time.Since(start) > 0 {
			t.Errorf("commit returned %d after %v, want an immediate 403", got.Code, time.Since(start))
		}
	})
}

// The server rejects the subrequest and the request in the same way.
func TestLargeBodyOfRejectedCallerIsNotRead(t *testing.T) {
	t.Parallel()
	large := paddedBody(20 << 10)
	for name, c := range map[string]struct {
		request string
		mode    runtime.Mode
		server  http.Handler
		want    int
	}{
		"a drop":                        {request: "DELETE " + tableURL, server: statusHandler(401), want: 401},
		"a login page":                  {request: rename, server: htmlHandler, want: 200},
		"authentication is down":        {request: rename, server: statusHandler(502), want: 502},
		"authentication reads the body": {request: rename, server: afterReadingBody(onlyAlice(401))(nil), want: 401},
		"an operation without keys in transactional mode": {
			request: "POST " + tableURL + "/metrics",
			mode:    runtime.ModeTransactional,
			server:  statusHandler(401),
			want:    401,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := runtime.Protect(muxOf(c.server), newGuard(t, runtime.Config{Mode: c.mode}))
				body := bytes.NewReader(large)
				r := newRequest(c.request, newKey(), nil)
				r.Body = io.NopCloser(body)
				r.ContentLength = -1
				got := serve(server, r)
				if read := len(large) - body.Len(); got.Code != c.want || read > 16<<10 {
					t.Errorf("got %d after reading %d bytes, want %d after at most 16 KiB", got.Code, read, c.want)
				}
			})
		})
	}
}

// A handler runs twice, first without its body, only if the guard can't verify the caller.
func TestLargeRequestReachesHandler(t *testing.T) {
	t.Parallel()
	const metrics = "POST /v1/p/namespaces/n/tables/t/metrics"
	operations := []*runtime.Operation{
		generated.OperationListNamespaces, generated.OperationRenameTable, generated.OperationReportMetrics,
		keyed("POST", "/v1/compact", 200, nil),
	}
	for name, c := range map[string]struct {
		position, request, token string // by default, Protect and a rename
		isKnown                  bool
		listStatus, wantRuns     int
	}{
		"a new caller who may not list":     {listStatus: 403, wantRuns: 2},
		"a token that is invalid for reads": {listStatus: 401, wantRuns: 2},
		"a known caller who may not list":   {isKnown: true, listStatus: 403, wantRuns: 1},
		"a generated handler":               {position: "generated", listStatus: 403, wantRuns: 1},
		"a signature that was verified":     {position: "Middleware", token: "DPoP t", listStatus: 200, wantRuns: 1},
		"an operation without keys":         {request: metrics, listStatus: 401, wantRuns: 1},
		"an operation without a rule":       {request: "POST /v1/compact", listStatus: 403, wantRuns: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runs := 0
				build := guardPositions[cmp.Or(c.position, "Protect")]
				guard := guardOn(t, newRecords(t), runtime.Config{})
				server := build(guard, operations, func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodGet {
						w.WriteHeader(c.listStatus)
					} else {
						runs++
					}
					new(stubCatalog).ServeHTTP(w, r)
				})
				request := cmp.Or(c.request, "POST /v1/p/tables/rename")
				if c.isKnown {
					send(server, request, newKey())
					runs = 0
				}

				got := serve(server, newRequest(request, newKey(), paddedBody(20<<10), "Authorization", c.token))
				if got.Code != 200 || runs != c.wantRuns {
					t.Errorf("got %d after %d runs, want 200 after %d", got.Code, runs, c.wantRuns)
				}
			})
		})
	}
}

// The server rejects every path but those of its public operations, and has no listNamespaces.
func TestPublicRequestOnNonIcebergAPI(t *testing.T) {
	t.Parallel()
	order := keyed("POST", "/orders", 201, nil)
	order.CheckKey = func(string) error { return nil }
	for name, c := range map[string]struct {
		size, status int
		contentType  string
	}{
		"large upload": {size: 100 << 10, status: 204},
		"page":         {status: 200, contentType: "text/html"},
		"redirect":     {status: 303},
	} {
		t.Run(name, func(t *testing.T) {
			operations := []*runtime.Operation{order, {ID: "public", Method: "POST", Path: "/public", Status: c.status}}
			guard := newGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
			public := func(w http.ResponseWriter, r *http.Request) {
				sqlstore.OnRollback(r.Context(), func() { t.Error("the request was rolled back") })
				if size, err := io.CopyN(io.Discard, r.Body, int64(c.size)); err != nil {
					t.Errorf("read %d of %d bytes: %v", size, c.size, err)
				}
				w.Header().Set("Content-Type", c.contentType)
				w.WriteHeader(c.status)
				io.WriteString(w, "<p>done")
			}
			mux := http.NewServeMux()
			mux.Handle("POST /public", runtime.Middleware(guard, operations)(http.HandlerFunc(public)))
			mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
				t.Errorf("unexpected request for %s", r.URL)
				w.WriteHeader(http.StatusUnauthorized)
			})
			got := serve(runtime.Protect(mux, guard, operations...), newRequest("POST /public", "", make([]byte, c.size)))
			if got.Code != c.status {
				t.Errorf("got %d %s, want %d", got.Code, got.Body, c.status)
			}
		})
	}
}

// A non-Iceberg API on the same guard doesn't exempt the catalog's keyless operations from the check.
func TestLargeAnonymousReportBesideNonIcebergAPI(t *testing.T) {
	t.Parallel()
	order := keyed("POST", "/orders", 201, nil)
	order.CheckKey = func(string) error { return nil }
	for _, operations := range [][]*runtime.Operation{generated.Operations, append([]*runtime.Operation{order}, generated.Operations...)} {
		guard := newGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
		runtime.Middleware(guard, []*runtime.Operation{order})
		mux := http.NewServeMux()
		mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
		r := newRequest("POST /v1/p/namespaces/n/tables/t/metrics", "", paddedBody(100<<10))
		r.Body = io.NopCloser(iotest.ErrReader(errors.New("the body was read")))
		if got := serve(runtime.Protect(mux, guard, operations...), r); got.Code != 401 {
			t.Errorf("got %d %s, want 401 before the body is read", got.Code, got.Body)
		}
	}
}

func TestLargeRequestEndsIfAuthenticationIsInterrupted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle(rename, remoteCheck(time.Second, acceptAll)(&stubCatalog{}))
		server := runtime.Protect(mux, guardOn(t, newRecords(t), runtime.Config{}))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		for _, key := range []string{newKey(), ""} {
			if got := serve(server, newRequest(rename, key, paddedBody(20<<10)).WithContext(ctx)); got.Code != 503 {
				t.Errorf("key %q: rename returned %d %s, want 503", key, got.Code, got.Body)
			}
		}
	})
}

func TestLargeCommitWithoutResponseIsNotReportedAsApplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		silent := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		server := runtime.Protect(muxOf(silent), guardOn(t, newRecords(t), runtime.Config{}))
		wantError(t, serve(server, newRequest(updateTable, newKey(), paddedBody(20<<10))), 500, runtime.TypeStateUnknown)
	})
}

// The server can't list namespaces, so only the conflict shows that it accepts the caller.
func TestResentCompressedCommitIsFoundInTable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle(updateTable, afterReadingBody(onlyAlice(401))(statusHandler(409)))
		mux.HandleFunc("GET "+tableURL, func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, tableWithFirstAppend)
		})
		server := runtime.Protect(mux, guardOn(t, newRecords(t), runtime.Config{}))
		body := gzipped([]byte(strings.Repeat(" ", 20<<10) + firstAppend))
		got := serve(server, newRequest(updateTable, "", body, "Authorization", "alice", "Content-Encoding", "gzip"))
		wantResponse(t, got, 200, tableWithFirstAppend, false)
	})
}

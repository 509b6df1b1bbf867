package runtime_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// The spec of this operation declares no security, so only the requests show who the caller is.
var placeOrder = &runtime.Operation{
	ID: "order", Method: http.MethodPost, Path: "/orders", Rule: &runtime.Rule{Effect: "unknown"},
	Idempotent: true, KeyHeader: keyHeader, CheckKey: func(string) error { return nil },
}

func orderAs(user string) request {
	return request{path: placeOrder.Path, key: "order-0000000001", header: http.Header{"Authorization": {"Bearer " + user}}}
}

func wantStatuses(t *testing.T, configure func(*runtime.Config), handler http.HandlerFunc, users []string, want ...int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := guarded(t, configure, func(w http.ResponseWriter, r *http.Request) error { handler(w, r); return nil }, placeOrder)
		for i, user := range users {
			if got := server.send(orderAs(user)); got.Code != want[i] {
				t.Errorf("request %d, from %s: got %d %s, want %d", i+1, user, got.Code, got.Body, want[i])
			}
		}
	})
}

func withAuthorize(cfg *runtime.Config) {
	cfg.Authorize = func(context.Context, *runtime.Request) error { return nil }
}

func TestAuthorizeWithoutPrincipalComparesCredentials(t *testing.T) {
	t.Parallel()
	created := func(w http.ResponseWriter, r *http.Request) { _ = respondWith(201, "{}")(w, r) }
	wantStatuses(t, withAuthorize, created, []string{"ann", "bob", "ann"}, 201, 500, 201)
}

func TestShortKeyAloneIsRefused(t *testing.T) {
	t.Parallel()
	guest := runtime.WithPrincipal(context.Background(), "guest")
	for name, test := range map[string]struct {
		r            request
		isSingleUser bool
		want         int
	}{
		"guest":                {r: request{key: "1"}, want: 400},
		"quoted key":           {r: request{key: `"01JGZ8V5Q4M7XK2"`}, want: 400},
		"few characters":       {r: request{key: "注文番号一二三四"}, want: 400},
		"placeholder":          {r: request{key: "1", ctx: guest, header: bearer("a")}, want: 400},
		"unverified token":     {r: request{key: "1", header: bearer("undefined")}, want: 400},
		"long key":             {r: request{key: "01JGZ8V5Q4M7XK2R"}, want: 200},
		"password":             {r: request{key: "1", body: `{"password":"tea"}`}, want: 200},
		"principal":            {r: request{key: "1", ctx: runtime.WithPrincipal(context.Background(), "ann")}, want: 200},
		"server without users": {r: request{key: "1"}, isSingleUser: true, want: 200},
	} {
		t.Run(name, func(t *testing.T) {
			server := guarded(t, func(cfg *runtime.Config) { cfg.SingleUser = test.isSingleUser }, respondWith(200, `{"id":1}`), placeOrder)
			test.r.path = placeOrder.Path
			for range 2 {
				if got := server.send(test.r); got.Code != test.want {
					t.Errorf("got %d %s, want %d", got.Code, got.Body, test.want)
				}
			}
			server.wantRuns(map[int]int64{200: 1}[test.want])
		})
	}
}

// Earlier releases accepted such keys, as SingleUser does, and a 400 would deny an applied request.
func TestShortKeyWithRecordIsReplayed(t *testing.T) {
	t.Parallel()
	created := respondWith(200, `{"id":1}`)
	earlier := guarded(t, func(cfg *runtime.Config) { cfg.SingleUser = true }, created, placeOrder)
	earlier.send(request{path: placeOrder.Path, key: "1"}).want(200, `{"id":1}`)

	server := newServerWithStore(t, earlier.store, created).serveOnly(placeOrder)
	server.send(request{path: placeOrder.Path, key: "1"}).wantReplay(200, `{"id":1}`)
	got := server.send(request{path: placeOrder.Path, key: "2"})
	if log := server.log.String(); !strings.Contains(got.Body.String(), "16 characters") || !strings.Contains(log, "Config.SingleUser") {
		t.Errorf("got %d %s and the log %s, want the remedies of the client and the server", got.Code, got.Body, log)
	}
	server.wantRuns(0)
}

func TestRetryNeedNotRepeatTrackers(t *testing.T) {
	t.Parallel()
	reconciling := func(cfg *runtime.Config) {
		cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
			return runtime.ReconcileApplied, map[string]int{"id": 1}, nil
		}
	}
	for name, test := range map[string]struct {
		key, first, retry string
		isAnswered        bool
	}{
		"changed trackers": {newKey(), "_ga=1; shop=a; AWSALB=1", "shop=a; AWSALB=2", true},
		"only trackers":    {newKey(), "_ga=1", "_ga=2", true},
		"other session":    {newKey(), "_ga=1; shop=a", "_ga=1; shop=b", false},
		"signed out":       {newKey(), "_ga=1; shop=a", "_ga=1", false},
		"counter as a key": {"order-0000000001", "_ga=1", "_ga=2", false},
	} {
		for outcome, status := range map[string]int{"stored": 200, "reconciled": 502} {
			t.Run(name+", "+outcome, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server := guarded(t, reconciling, respondWith(status, `{"id":1}`), placeOrder)
					server.send(request{path: placeOrder.Path, key: test.key, header: http.Header{"Cookie": {test.first}}})
					got := server.send(request{path: placeOrder.Path, key: test.key, header: http.Header{"Cookie": {test.retry}}})
					if (got.Code == 200) != test.isAnswered {
						t.Errorf("the retry got %d %s", got.Code, got.Body)
					}
					server.wantRuns(1)
				})
			})
		}
	}
}

func TestAuthenticationBehindTheGuardGetsNoReplay(t *testing.T) {
	t.Parallel()
	authenticated := func(w http.ResponseWriter, r *http.Request) {
		_ = respondWith(201, "{}")(w, r.WithContext(runtime.WithPrincipal(r.Context(), "ann")))
	}
	wantStatuses(t, withAuthorize, authenticated, []string{"ann", "ann"}, 201, 500)
	wantStatuses(t, func(*runtime.Config) {}, authenticated, []string{"ann", "ann"}, 201, 500)
	withoutBody := func(w http.ResponseWriter, r *http.Request) {
		_ = respondWith(204, "")(w, r.WithContext(runtime.WithPrincipal(r.Context(), "ann")))
	}
	wantStatuses(t, withAuthorize, withoutBody, []string{"ann", "ann"}, 204, 500)
}

func TestPlaceholderPrincipalGetsNoReplay(t *testing.T) {
	t.Parallel()
	for user, want := range map[string]int{"ann": 500, "guest": 201} {
		synctest.Test(t, func(t *testing.T) {
			server := guarded(t, withAuthorize, func(w http.ResponseWriter, r *http.Request) error {
				return respondWith(201, "{}")(w, r.WithContext(runtime.WithPrincipal(r.Context(), user)))
			}, placeOrder)
			inner := server.http
			server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				inner.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), "guest")))
			})
			ann, bob := orderAs("ann"), orderAs("bob")
			ann.key = newKey()
			bob.key = ann.key
			if first, retry := server.send(ann), server.send(bob); first.Code != 201 || retry.Code != want {
				t.Errorf("authenticated as %s: got %d and %d, want 201 and %d", user, first.Code, retry.Code, want)
			}
		})
	}
}

// Version 2's handler charges the customer, and then calls version 1's in-process.
func TestCallToAnotherVersionRunsOnce(t *testing.T) {
	t.Parallel()
	for innerKey, want := range map[string]int{"": 201, "inner-0000000001": 201, "order-0000000001": 500} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, nil, func(*runtime.Config) {})
			older := server.guard.Handler(new(*placeOrder), placeOrder.Path, respondWith(201, "{}"))
			charges := 0
			server.http = runtime.Middleware(server.guard, []*runtime.Operation{placeOrder})(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				charges++
				call := r.Clone(r.Context())
				if call.Header.Del(keyHeader); innerKey != "" {
					call.Header.Set(keyHeader, innerKey)
				}
				older.ServeHTTP(w, call)
			}))
			for range 3 {
				if got := server.send(orderAs("ann")); got.Code != want || charges != 1 {
					t.Errorf("inner key %q: got %d %s after %d charges, want %d after one", innerKey, got.Code, got.Body, charges, want)
				}
			}
		})
	}
}

func TestReconcileAnswersOnlyTheFirstCaller(t *testing.T) {
	t.Parallel()
	reconciling := func(cfg *runtime.Config) {
		cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
			return runtime.ReconcileApplied, map[string]string{"owner": "ann"}, nil
		}
	}
	lost := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
	wantStatuses(t, reconciling, lost, []string{"ann", "bob", "ann", "bob", "ann"}, 502, 500, 200, 500, 200)

	// With a rule, the reservation also holds a pre-image.
	synctest.Test(t, func(t *testing.T) {
		op := new(*placeOrder)
		op.Path, op.Rule = "/orders/{id}", &runtime.Rule{Effect: "update", Load: "/orders/{id}"}
		mux := http.NewServeMux()
		mux.HandleFunc("POST /orders/{id}", lost)
		mux.HandleFunc("GET /orders/{id}", func(w http.ResponseWriter, r *http.Request) { _ = respondWith(200, "{}")(w, r) })
		var isReconciling bool
		server := newServer(t, nil, func(cfg *runtime.Config) {
			cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
				if !isReconciling {
					return runtime.ReconcileUnknown, nil, nil
				}
				return runtime.ReconcileApplied, map[string]string{"owner": "ann"}, nil
			}
		})
		server.http = runtime.Middleware(server.guard, []*runtime.Operation{op})(mux)
		for i, user := range []string{"ann", "bob", "ann"} {
			r := orderAs(user)
			r.path = "/orders/7"
			if got := server.send(r); strings.Contains(got.Body.String(), "owner") != (i == 2) {
				t.Errorf("request %d, from %s: got %d %s, want the order only for Ann's retry", i+1, user, got.Code, got.Body)
			}
			isReconciling = true
		}
	})
}

func TestRedirectIsStoredUnlessItLeadsToAnOperation(t *testing.T) {
	t.Parallel()
	for location, want := range map[string]int{"/orders/7": 1, "https://pay.test/7": 1, "/orders/": 2, "https://shop.test/orders": 2} {
		for _, status := range []int{301, 307, 308} {
			runs := 0
			redirect := func(w http.ResponseWriter, r *http.Request) { runs++; http.Redirect(w, r, location, status) }
			wantStatuses(t, func(*runtime.Config) {}, redirect, []string{"ann", "ann"}, status, status)
			if runs != want {
				t.Errorf("%d to %s: got %d runs, want %d", status, location, runs, want)
			}
		}
	}
}

// guarded returns a server that runs handler behind Middleware for the given operations.
func guarded(t *testing.T, configure func(*runtime.Config), handler runtime.Handler, operations ...*runtime.Operation) *testServer {
	t.Helper()
	server := newServer(t, handler, configure)
	server.http = runtime.Middleware(server.guard, operations)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = server.handle(w, r)
	}))
	return server
}

func TestTrackersNeedNoPrincipal(t *testing.T) {
	t.Parallel()
	op := new(*placeOrder)
	op.RequiresAuth = true
	server := guarded(t, func(*runtime.Config) {}, respondWith(201, "{}"), op)
	r := request{path: op.Path, key: newKey(), header: http.Header{"Cookie": {"_ga=1"}}}
	server.send(r).want(201, "{}")
	server.send(r).wantReplay(201, "{}")
}

func TestRequiredCredentialsNeedAPrincipal(t *testing.T) {
	t.Parallel()
	op := new(*placeOrder)
	op.RequiresAuth, op.Credentials = true, []runtime.RequestField{{In: "header", Name: "X-Badge"}}
	for _, header := range []string{"X-Badge", "Authorization", "Cookie"} {
		synctest.Test(t, func(t *testing.T) {
			server := guarded(t, withAuthorize, respondWith(201, "{}"), op)
			r := request{path: op.Path, key: "order-1", header: http.Header{header: {"session=ann"}}}
			if got := server.send(r); got.Code != 401 || strings.Contains(got.Body.String(), "WithPrincipal") {
				t.Errorf("%s: got %d %s, want a 401 without advice for the server", header, got.Code, got.Body)
			}
			if !regexp.MustCompile(`level=INFO.*rule=no-principal.*WithPrincipal`).MatchString(server.log.String()) {
				t.Errorf("%s: log = %s, want the advice at info level", header, server.log)
			}
			server.wantRuns(0)
			server.send(request{path: op.Path, header: r.header}).want(201, "{}")
			r.ctx = runtime.WithPrincipal(t.Context(), "ann")
			server.send(r).want(201, "{}")
			server.send(r).wantReplay(201, "{}")
		})
	}
}

func TestHeadersThatMiddlewareRemovesStillCount(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]int{"Authorization": 500, "X-Shop": 422, "X-Project-Id": 422} {
		synctest.Test(t, func(t *testing.T) {
			server := guarded(t, func(cfg *runtime.Config) { cfg.TenantHeaders = []string{"X-Shop"} }, respondWith(201, "{}"), placeOrder)
			next := server.http
			server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				r.Header.Del(header)
				next.ServeHTTP(w, r)
			}), server.guard, placeOrder)
			key := newKey()
			as := func(value string) *response {
				return server.send(request{path: placeOrder.Path, key: key, header: http.Header{header: {value}}})
			}
			as("ann").want(201, "{}")
			if got := as("bob"); got.Code != want {
				t.Errorf("another %s: got %d %s, want %d", header, got.Code, got.Body, want)
			}
			as("ann").wantReplay(201, "{}")
		})
	}
}

func TestDeclaredHostIsCompared(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		op   *runtime.Operation
		path string
		want int
	}{{placeOrder, placeOrder.Path, 422}, {updateTable, tablePath, 500}} { // an applied commit gets no 4xx
		synctest.Test(t, func(t *testing.T) {
			op := new(*test.op)
			op.Selectors = []runtime.RequestField{{In: "header", Name: "Host"}}
			server := guarded(t, withAuthorize, respondWith(200, "{}"), op)
			sendTo := func(host, key string) *response {
				return server.send(request{path: "http://" + host + test.path, key: key, ctx: runtime.WithPrincipal(t.Context(), "ann")})
			}
			key := newKey()
			sendTo("north.test", key).want(200, "{}")
			sendTo("NORTH.test", key).wantReplay(200, "{}")
			if got := sendTo("south.test", key); got.Code != test.want {
				t.Errorf("%s on another host: got %d %s, want %d", op.ID, got.Code, got.Body, test.want)
			}

			if op.CheckKey != nil { // its record can't be copied to another key
				return
			}
			// A record from release 0.22 has the same request hash, but no digest of the host.
			record := server.record(key)
			claim := store.Claim{Key: newKey(), Token: store.NewToken(), Binding: record.Binding, Lease: time.Minute, Retain: time.Hour}
			claim.Binding.Operation, _, _ = strings.Cut(claim.Binding.Operation, " tenant=")
			_, err := server.store.Reserve(t.Context(), claim)
			if err = errors.Join(err, server.store.Finalize(t.Context(), claim.Key, claim.Token, *record.Outcome, time.Hour)); err != nil {
				t.Fatal(err)
			}
			sendTo("north.test", claim.Key).wantReplay(200, "{}")
			sendTo("south.test", claim.Key).wantReplay(200, "{}")
			server.wantRuns(1)
		})
	}
}

func TestNonIcebergAPIsKeepRecordsForADay(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		op               *runtime.Operation
		path             string
		configured, want time.Duration
	}{
		{placeOrder, placeOrder.Path, 0, 24 * time.Hour},
		{placeOrder, placeOrder.Path, 30 * time.Minute, 30 * time.Minute},
		{createTable, tablesPath, 0, 30 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := guarded(t, func(cfg *runtime.Config) { cfg.Lifetime = test.configured }, respondWith(200, "{}"), test.op)
			r := request{path: test.path, key: newKey()}
			server.send(r)
			sleep(test.want + 4*time.Minute)
			server.send(r).wantReplay(200, "{}")
			sleep(2 * time.Minute)
			server.send(r).want(200, "{}")
		})
	}
}

// net/http cancels a request's context when its body is cut off.
func TestCutOffCommitIsUnknownOnlyAfterAnAttempt(t *testing.T) {
	t.Parallel()
	for _, isReadByMiddleware := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, respondWith(200, "{}"))
			applied := newKey()
			server.send(request{path: tablePath, key: applied})
			next := server.http
			if isReadByMiddleware {
				next = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(400) }), server.guard, updateTable)
				server.guard.DeclareEndpoints([]string{updateTable.Endpoint()})
			}
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			for key, want := range map[string]int{newKey(): 400, applied: 500} {
				w, r := httptest.NewRecorder(), request{path: tablePath, key: key, ctx: ctx}.http()
				r.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
				if next.ServeHTTP(w, r); w.Code != want {
					t.Errorf("read by middleware = %t: got %d %s, want %d", isReadByMiddleware, w.Code, w.Body, want)
				}
				sleep(time.Second)
			}
			if got := server.events.count(runtime.EventUnknown); got != 1 {
				t.Errorf("read by middleware = %t: got %d unknown outcomes, want 1", isReadByMiddleware, got)
			}
		})
	}
}

// A router that decodes %2F may run another operation, or the same one on another object.
func TestAuthorizeSeesWhatADecodingRouterRuns(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"a%2Fb":           {"dropNamespace a/b"},
		"a%2ftables%2Ft":  {"dropTable a", "dropNamespace a/tables/t"},
		"a%2F..%2Fsecret": {"dropNamespace secret", "dropNamespace a/../secret"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			server := guarded(t, func(cfg *runtime.Config) {
				cfg.Authorize = func(_ context.Context, r *runtime.Request) error {
					namespace, _, err := r.PathValue("namespace")
					got = append(got, r.Operation.ID+" "+namespace)
					return err
				}
			}, respondWith(204, ""), runtime.IcebergOperations()...)
			server.send(request{method: http.MethodDelete, path: "/v1/arn%2Fbucket/namespaces/" + name})
			if !slices.Equal(got, want) {
				t.Errorf("%s: authorized %q, want %q", name, got, want)
			}
		})
	}
}

func TestEncodedSlashDoesNotMoveTheBasePath(t *testing.T) {
	t.Parallel()
	upload := &runtime.Operation{ID: "upload", Method: http.MethodPost, Path: "/files/{id}"}
	share := &runtime.Operation{ID: "share", Method: http.MethodPost, Path: "/files/{id}/share"}
	for path, want := range map[string]string{
		"/api/files/2024%2Forders":  "upload",
		"/api/files/a%2Fshare":      "share upload",
		"/api%2Fv1/files/a%2Fshare": "share upload",
		"/api/files/..%2Forders":    "order upload",
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			guarded(t, func(cfg *runtime.Config) {
				cfg.Authorize = func(_ context.Context, r *runtime.Request) error { got = append(got, r.Operation.ID); return nil }
			}, respondWith(204, ""), placeOrder, upload, share).send(request{path: path})
			if strings.Join(got, " ") != want {
				t.Errorf("%s: authorized %q, want %s", path, got, want)
			}
		})
	}
}

func TestLookAlikePathsNeedBasePath(t *testing.T) {
	t.Parallel()
	star := &runtime.Operation{ID: "star", Method: http.MethodPost, Path: "/{owner}/{repo}"}
	for base, requests := range map[string]map[string]string{
		"":            nil,
		"/":           {"/orders": "order", "/api/orders": "star"},
		"/api":        {"/api/orders": "order", "/%61pi/orders": "order", "/x/../api/orders": "order", "/api/api/orders": "star"},
		"/t/{tenant}": {"/t/7/orders": "order", "/t/7/ann/orders": "star"},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if text, _ := recover().(string); strings.Contains(text, "Config.BasePath") != (base == "") {
					t.Errorf("base %q: panic = %q, want one only without a base path", base, text)
				}
			}()
			var got string
			server := guarded(t, func(cfg *runtime.Config) {
				cfg.BasePath = base
				cfg.Authorize = func(_ context.Context, r *runtime.Request) error { got = r.Operation.ID; return nil }
			}, respondWith(204, ""), placeOrder, star)
			for path, want := range requests {
				if server.send(request{path: path}); got != want {
					t.Errorf("base %q: %s was authorized as %s, want %s", base, path, got, want)
				}
			}
		})
	}
}

func TestBasePathMustBeAPath(t *testing.T) {
	t.Parallel()
	for _, base := range []string{"api", "/t/:tenant", "/api/*", "https://shop.test/api"} {
		if _, err := runtime.NewGuard(nil, runtime.Config{BasePath: base}); err == nil || !strings.Contains(err.Error(), "BasePath") {
			t.Errorf("BasePath %q: error = %v, want one that names the field", base, err)
		}
	}
}

func TestRetryThatRepeatsItsKeyIsReplayed(t *testing.T) {
	t.Parallel()
	for _, op := range []*runtime.Operation{placeOrder, createTable} {
		server := guarded(t, func(*runtime.Config) {}, respondWith(200, "{}"), op)
		key, path := newKey(), strings.NewReplacer("/{prefix}", "", "{namespace}", "n").Replace(op.Path)
		server.send(request{path: path, key: key}).want(200, "{}")
		for _, sent := range [][]string{{key, key}, {key + ", " + key}, {key + "," + key}} {
			server.send(request{path: path, header: http.Header{"Idempotency-Key": sent}}).wantReplay(200, "{}")
		}
	}
}

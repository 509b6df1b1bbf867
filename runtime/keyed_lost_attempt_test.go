package runtime_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// A server crashes after it may have applied a request. When its lease has expired, the
// request runs again. Then only a success is certain: an error may be a consequence of the
// first attempt, so it is neither recorded nor sent as a refusal.
func TestRetryAfterCrash(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		for _, test := range []struct {
			status, want int
			typ          string
		}{
			{200, 200, ""},
			{400, 500, runtime.TypeStateUnknown},
			{401, 500, runtime.TypeStateUnknown},
			{403, 500, runtime.TypeStateUnknown},
			{404, 500, runtime.TypeStateUnknown},
			{409, 500, runtime.TypeStateUnknown},
			{429, 503, "ServiceUnavailableException"},
			{501, 500, runtime.TypeStateUnknown},
			{500, 500, "X"},
			{503, 503, "X"},
		} {
			synctest.Test(t, func(t *testing.T) {
				s := newTransactionalStore(t)
				r := request{path: tablePath, key: newKey()}
				runAndCrash(t, s, r)
				server := newServerWithStore(t, s, func(w http.ResponseWriter, r *http.Request) error {
					if !runtime.TakenOver(r.Context()) {
						t.Errorf("%s: TakenOver = false, want true", mode)
					}
					writeRow(r.Context(), "t", "1")
					if test.status == 200 {
						return respondWith(200, "{}")(w, r)
					}
					return runtime.Errorf(test.status, "X", "failed")
				}, withMode(mode))
				if mode == runtime.ModeTwoPhase {
					server.send(r).wantError(503, runtime.TypeInProgress)
					server.wantRuns(0)
				}
				sleep(30 * time.Second)
				if test.status != 200 {
					for range 2 {
						server.send(r).wantError(test.want, test.typ)
						if server.isRecorded(r.key) || s.row("t") != "" {
							t.Errorf("%s: status %d left a stored outcome or a row, want neither", mode, test.status)
						}
					}
					server.setHandler(respondWith(200, "{}"))
				}
				server.send(r).want(200, "{}")
				server.send(r).wantReplay(200, "{}")
			})
		}
	}
}

func TestReconcile(t *testing.T) {
	t.Parallel()
	type hookResult struct {
		result runtime.ReconcileResult
		body   any
		err    error
	}
	unknown := hookResult{}
	notApplied := hookResult{result: runtime.ReconcileNotApplied}
	applied := hookResult{runtime.ReconcileApplied, map[string]string{"from": "hook"}, nil}
	success, conflict := respondWith(200, "{}"), failWithStatus(409)
	for name, test := range map[string]struct {
		results  []hookResult // of successive calls
		handler  runtime.Handler
		status   int
		body     string // a part of it
		runs     int64
		recorded bool
	}{
		"applied":                    {[]hookResult{applied}, conflict, 200, "hook", 0, true},
		"applied, no body":           {[]hookResult{{result: runtime.ReconcileApplied}}, conflict, 500, runtime.TypeStateUnknown, 0, false},
		"applied, nil pointer":       {[]hookResult{{runtime.ReconcileApplied, (*struct{})(nil), nil}}, conflict, 500, runtime.TypeStateUnknown, 0, false},
		"applied, body is not JSON":  {[]hookResult{{runtime.ReconcileApplied, func() {}, nil}}, conflict, 500, runtime.TypeStateUnknown, 0, false},
		"not applied, success":       {[]hookResult{notApplied}, success, 200, "{}", 1, true},
		"not applied, conflict":      {[]hookResult{notApplied, notApplied}, conflict, 409, "X", 1, true},
		"not applied, 503":           {[]hookResult{notApplied}, failWithStatus(503), 503, "X", 1, false},
		"not applied, 403":           {results: []hookResult{notApplied}, handler: failWithStatus(403), status: 403, body: "X", runs: 1},
		"applied in the meantime":    {[]hookResult{notApplied, applied}, conflict, 200, "hook", 1, true},
		"unknown, success":           {[]hookResult{unknown}, success, 200, "{}", 1, true},
		"unknown, conflict":          {[]hookResult{unknown, unknown}, conflict, 500, runtime.TypeStateUnknown, 1, false},
		"unknown, then applied":      {[]hookResult{unknown, applied}, conflict, 200, "hook", 1, true},
		"unknown, then not applied":  {[]hookResult{unknown, notApplied}, conflict, 409, "X", 1, true},
		"hook fails, then conflict":  {[]hookResult{{err: errConnection}, {err: errConnection}}, conflict, 500, runtime.TypeStateUnknown, 1, false},
		"hook panics, then conflict": {nil, conflict, 500, runtime.TypeStateUnknown, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				calls := 0
				server := newServer(t, failWith(errors.New("connection closed during the commit")), func(cfg *runtime.Config) {
					cfg.Reconcile = func(ctx context.Context, r *runtime.Request) (runtime.ReconcileResult, any, error) {
						if body, err := r.Body(); r.Operation != updateTable || string(body) != `{"name":"t"}` || err != nil {
							t.Errorf("Reconcile was called with %s %q, %v, want updateTable and the request's body", r.Operation.ID, body, err)
						}
						if test.results == nil {
							panic(plannedPanic)
						}
						result := test.results[calls]
						calls++
						runtime.SetHeader(ctx, "ETag", "hook")
						return result.result, result.body, result.err
					}
				})
				r := request{path: tablePath, key: newKey()}
				server.send(r).wantError(500, runtime.TypeStateUnknown)
				server.setHandler(test.handler)
				got := server.send(r)
				if got.Code != test.status || !strings.Contains(got.Body.String(), test.body) {
					t.Errorf("retry returned %d %s, want %d %s", got.Code, got.Body, test.status, test.body)
				}
				if etag := got.Header()["ETag"]; (len(etag) == 1) != (test.body == "hook") {
					t.Errorf("ETag = %q, want one only on a response from Reconcile", etag)
				}
				if calls != len(test.results) {
					t.Errorf("Reconcile was called %d times, want %d", calls, len(test.results))
				}
				server.wantRuns(1 + test.runs)
				if recorded := server.isRecorded(r.key); recorded != test.recorded {
					t.Errorf("outcome recorded = %t, want %t", recorded, test.recorded)
				}
			})
		})
	}
}

func TestReconcileForAuthorizedCallerWithoutReadPermission(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var body any
		server := newServer(t, nil, func(cfg *runtime.Config) {
			cfg.Authorize = func(context.Context, *runtime.Request) error { return nil }
			cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
				return runtime.ReconcileApplied, body, nil
			}
		})
		mux := http.NewServeMux()
		mux.Handle("/", &smallCatalog{status: 500, readStatus: 403})
		op := *createTable
		op.Status = http.StatusOK
		server.http = runtime.Middleware(server.guard, []*runtime.Operation{&op})(mux)
		create := request{key: newKey(), ctx: runtime.WithPrincipal(t.Context(), "alice")}
		server.send(create).want(500, "{}")

		server.send(create).wantError(500, runtime.TypeStateUnknown) // createTable needs a body
		body = map[string]string{"from": "hook"}
		server.send(create).want(200, `{"from":"hook"}`+"\n")
	})
}

// The lease of server1 expires while its handler runs, and server2 takes over the key. server1
// notices this at the next renewal, or when it stores its outcome. It must not overwrite the
// record of server2.
func TestLeaseLost(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status, want int
		typ          string
	}{
		{200, 200, ""},
		{409, 500, runtime.TypeStateUnknown},
		{500, 500, "X"},
		{503, 503, "X"},
	} {
		for _, failedRenewals := range []int64{4, 5} {
			synctest.Test(t, func(t *testing.T) {
				s := newMemory(t)
				next := failWithStatus(test.status)
				if test.status == 200 {
					next = respondWith(200, `{"server":1}`)
				}
				handler, started, release := blockingHandler(next)
				faulty := &faultyStore{Store: s, renew: failFirst(failedRenewals, errConnection, false)}
				server1 := newServerWithStore(t, faulty, handler)
				server2 := newServerWithStore(t, s, respondWith(200, `{"server":2}`))
				r := request{key: newKey()}
				first := server1.sendAsync(r)
				<-started
				sleep(31 * time.Second)
				server2.send(r).want(200, `{"server":2}`)
				sleep(10 * time.Second)
				release()
				if got := <-first; test.status == 200 {
					got.want(200, `{"server":1}`)
				} else {
					got.wantError(test.want, test.typ)
				}
				server1.send(r).wantReplay(200, `{"server":2}`)
				server2.send(r).wantReplay(200, `{"server":2}`)
				if got := server1.events.count(runtime.EventLeaseLost); got != 1 {
					t.Errorf("status %d: got %d lease_lost events, want 1", test.status, got)
				}
			})
		}
	}
}

// If records are lost when the process ends, an earlier process may have applied a request
// whose key is older than the guard.
func TestVolatileStore(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		keyAge       time.Duration
		volatile     bool
		status, want int
	}{
		"conflict":                   {time.Minute, true, 409, 500},
		"success":                    {time.Minute, true, 200, 200},
		"key is newer than guard":    {-time.Minute, true, 409, 409},
		"key just before its end":    {34 * time.Minute, true, 409, 500},
		"key is too old for a retry": {35*time.Minute + time.Second, true, 409, 409},
		"durable store":              {time.Minute, false, 409, 409},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, failWithStatus(test.status), func(cfg *runtime.Config) { cfg.Volatile = test.volatile })
				if test.status == 200 {
					server.setHandler(respondWith(200, "{}"))
				}
				r := request{path: tablePath, key: keyWithTime(time.Now().Add(-test.keyAge))}
				first := server.send(r)
				if test.want == 500 {
					first.wantError(500, runtime.TypeStateUnknown)
					server.setHandler(respondWith(200, "{}"))
					server.send(r).want(200, "{}")
					return
				}
				server.send(r).wantReplay(test.want, first.Body.String())
			})
		})
	}
}

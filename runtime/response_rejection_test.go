package runtime_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

// A refusal becomes "commit state unknown" only for a commit that may have been applied.
func TestRejectedRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		commit := request{path: tablePath, user: "alice"}
		drop := request{method: http.MethodDelete, path: tablePath, user: "alice"}
		for name, test := range map[string]struct {
			first, retry request
			status       int
			loadErr      error
			want         int
		}{
			"applied":           {commit, commit, 200, nil, 500},
			"not authenticated": {commit, request{path: tablePath}, 200, nil, 500},
			"lost":              {commit, commit, 500, nil, 500},
			"store fails":       {commit, commit, 409, errConnection, 500},
			"rejected":          {commit, commit, 409, nil, 403},
			"not applied":       {commit, commit, 429, nil, 403},
			"503 is no proof":   {commit, commit, 503, nil, 500},
			"other principal":   {commit, request{path: tablePath, user: "eve"}, 200, nil, 403},
			"other path":        {commit, request{path: tablePath + "2", user: "alice"}, 200, nil, 500},
			"no commit":         {drop, drop, 200, nil, 403},
		} {
			var refusal error
			s := newTransactionalStore(t)
			server := newOperator(t, s, respondWith(test.status, `"private"`), func(cfg *runtime.Config) {
				cfg.Authorize = func(context.Context, *runtime.Request) error { return refusal }
			})
			test.first.key = newKey()
			server.send(test.first)
			test.retry.key, refusal, s.loadErr = test.first.key, errors.New("private"), test.loadErr
			typ := map[int]string{403: "ForbiddenException", 500: runtime.TypeStateUnknown}[test.want]
			if got := server.send(test.retry).wantType(typ); got.Code != test.want || strings.Contains(got.Body.String(), "private") {
				t.Errorf("%s: retry returned %d %s, want %d without the private cause", name, got.Code, got.Body, test.want)
			}
			if log := server.lines.String(); test.loadErr != nil && !strings.Contains(log, test.loadErr.Error()) {
				t.Errorf("%s: log = %q, want it to contain the store's error", name, log)
			}
			server.wantRuns(1)
		}
	})
}

func TestRefuseRerun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		result := runtime.ReconcileUnknown
		server := newServer(t, failWith(errConnection), func(cfg *runtime.Config) {
			cfg.RefuseRerun = func(_ context.Context, req *runtime.Request) bool { return req.Operation.Method == http.MethodDelete }
			cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) { return result, nil, nil }
		})
		drop, create := request{method: http.MethodDelete, path: tablePath, key: newKey()}, request{key: newKey()}
		server.send(drop)
		server.send(create)
		server.setHandler(respondWith(204, ""))
		for range 2 {
			server.send(drop).wantError(500, runtime.TypeStateUnknown)
		}
		server.wantRuns(2)
		server.send(create).want(204, "")
		result = runtime.ReconcileNotApplied
		server.send(drop).want(204, "")
	})
}

// DuckDB and Java delete the files of a commit after a 403, also if it is the repetition of a success.
func TestAuthorizeRejectsKeylessRetry(t *testing.T) {
	t.Parallel()
	java, duckDB := http.Header{"X-Client-Version": {"Apache Iceberg 1.10.0"}}, http.Header{"User-Agent": {"duckdb/v1.5.5"}}
	commit := func(client http.Header, snapshot int) request {
		return request{path: tablePath, user: "alice", header: client, body: fmt.Sprintf(`{"requirements":[],"updates":[{"action":"add-snapshot",`+
			`"snapshot":{"snapshot-id":%d,"sequence-number":1,"timestamp-ms":1,"manifest-list":"1.avro","summary":{"operation":"append"}}}]}`, snapshot)}
	}
	for _, readsBody := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var refusal error
			o := newOperator(t, newMemory(t), respondWith(200, `"private"`), func(cfg *runtime.Config) {
				cfg.Authorize = func(_ context.Context, req *runtime.Request) error {
					if readsBody {
						_, _ = req.Body()
					}
					return refusal
				}
			})
			o.send(commit(duckDB, 1)).want(200, `"private"`)
			proxied := commit(duckDB, 3)
			proxied.key = newKey()
			o.send(proxied).want(200, `"private"`)
			refusal = errors.New("revoked")
			o.wantReport(commit(duckDB, 3), 204, "success-remembered", runtime.EventCorrected)
			o.wantReport(commit(duckDB, 1), 204, "success-remembered", runtime.EventCorrected)
			o.wantReport(commit(java, 1), 500, "refused-retry", runtime.EventUnknown)
			o.wantReport(commit(nil, 1), 500, "refused-retry", runtime.EventUnknown)
			for _, other := range []request{commit(duckDB, 2), commit(java, 2), commit(nil, 2)} {
				o.send(other).wantError(403, "ForbiddenException")
			}
			refusal = context.DeadlineExceeded
			o.wantReport(commit(duckDB, 1), 204, "success-remembered", runtime.EventCorrected)
			o.wantReport(commit(duckDB, 3), 204, "success-remembered", runtime.EventCorrected)
			for _, other := range []request{commit(duckDB, 2), commit(java, 1), commit(nil, 1)} {
				if got := o.send(other); got.Code != 503 {
					t.Errorf("in an outage, a commit from %v returned %d, want 503", other.header, got.Code)
				}
			}
			refusal = runtime.Errorf(401, "", "expired") // DuckDB needs this status to renew its token
			o.wantReport(commit(duckDB, 1), 204, "success-remembered", runtime.EventCorrected)
			o.send(commit(duckDB, 2)).wantError(401, "NotAuthorizedException")
			o.wantRuns(2)
		})
	}
}

// Without a snapshot, the same body may be a new request, however large it is.
func TestRejectedPropertyChangeIsNeverConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var refusal error
		server := newServer(t, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.Authorize = func(context.Context, *runtime.Request) error { return refusal }
		})
		change := request{
			path: tablePath, user: "alice", header: http.Header{"User-Agent": {"duckdb/v2.0.0"}},
			body: `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"` + strings.Repeat("1", 20_000) + `"}}]}`,
		}
		server.send(change).want(200, "{}")
		refusal = runtime.Errorf(401, "", "expired")
		server.send(change).wantError(401, "NotAuthorizedException")
	})
}

// After a 401, PyIceberg would repeat the drop under a new key, unless the proxy restores the first.
func TestPyIcebergKeepsKeyOfAppliedDrop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(204, ""))
		router := server.http
		server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-User") == "" {
				http.Error(w, "expired", http.StatusUnauthorized)
				return
			}
			router.ServeHTTP(w, r)
		}), server.guard)
		drop := func(key, user, userAgent string) *response {
			return server.send(request{method: http.MethodDelete, path: tablePath, key: key, user: user, header: http.Header{"User-Agent": {userAgent}}})
		}
		key := newKey()
		drop(key, "ann", "pyiceberg/0.13.0").want(204, "")
		wantStatus(t, "the retry", drop(key, "", "pyiceberg/0.13.0"), 500)
		wantStatus(t, "a new drop", drop(newKey(), "", "pyiceberg/0.13.0"), 401)
		wantStatus(t, "the retry behind the proxy", drop(key, "", "pyiceberg/0.13.0 onceberg-proxy"), 401)
		wantStatus(t, "another client's retry", drop(key, "", "lakewriter/1"), 401)
	})
}

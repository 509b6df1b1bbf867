package runtime_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

// A refusal becomes "commit state unknown" only for a commit that may have been applied.
func TestRefusedRetry(t *testing.T) {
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
			"other table":       {commit, request{path: tablePath + "2", user: "alice"}, 200, nil, 403},
			"no commit":         {drop, drop, 200, nil, 403},
		} {
			var refusal error
			s := newTransactionalStore(t)
			server := newServerWithStore(t, s, respondWith(test.status, `"private"`), func(cfg *runtime.Config) {
				cfg.Authorize = func(context.Context, *runtime.Request) error { return refusal }
			})
			test.first.key = newKey()
			server.send(test.first)
			test.retry.key, refusal, s.loadErr = test.first.key, errors.New("private"), test.loadErr
			typ := map[int]string{403: "ForbiddenException", 500: runtime.TypeStateUnknown}[test.want]
			if got := server.send(test.retry).wantType(typ); got.Code != test.want || strings.Contains(got.Body.String(), "private") {
				t.Errorf("%s: got %d %s, want %d", name, got.Code, got.Body, test.want)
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

package runtime_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// Without an outer layer, an old key is the only sign that a commit waited in authentication.
func TestOldKeyIsDeclinedOnceIfRecheckFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isTokenUsed bool
		server := newServer(t, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.Authorize = func(context.Context, *runtime.Request) error {
				if isTokenUsed {
					return runtime.Errorf(401, "", "used")
				}
				isTokenUsed = true
				return nil
			}
			cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
				return runtime.ReconcileUnknown, nil, nil
			}
			cfg.Replay = func(context.Context, *runtime.Request, []byte) (any, error) { return struct{}{}, nil }
		})
		commit := func(key string) *response {
			isTokenUsed = false
			return server.send(request{path: tablePath, body: `{"requirements":[],"updates":[]}`, key: key, user: "ann"})
		}
		wantStatus(t, "a new key", commit(newKey()), http.StatusOK)
		old := keyWithTime(time.Now().Add(-time.Second))
		wantStatus(t, "an old key", commit(old), http.StatusServiceUnavailable)
		server.wantRuns(1)
		wantStatus(t, "its retry", commit(old), http.StatusOK)
		server.wantRuns(2)
	})
}

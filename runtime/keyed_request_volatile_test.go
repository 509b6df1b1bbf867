package runtime_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
)

// The previous process may have applied the drop, and another client may have reused the name.
func TestVolatileStoreDoesNotRepeatDropAfterRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		drop := request{method: http.MethodDelete, path: tablePath, key: newKey()}
		sleep(time.Minute)
		server := newServer(t, nil, func(cfg *runtime.Config) { cfg.Volatile = true })
		catalog := &smallCatalog{status: 204, readStatus: 200, table: tableWith(7)}
		server.http = runtime.Protect(catalog, server.guard)
		server.send(drop).wantError(500, runtime.TypeStateUnknown)
		if catalog.runs != 0 {
			t.Errorf("the handler ran %d times, want 0", catalog.runs)
		}
	})
}

func TestVolatileAppliesOnlyToUUIDv7(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(204, ""), func(cfg *runtime.Config) {
			cfg.Volatile = true
			cfg.AnyUUIDVersion = true
		})
		server.send(request{method: http.MethodDelete, path: tablePath, key: uuid.NewString()}).want(204, "")
	})
}

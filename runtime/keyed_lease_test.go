package runtime_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// nodeWithLease returns a protected server for catalog whose guard has the given lease.
func nodeWithLease(t *testing.T, s store.Store, catalog http.Handler, lease time.Duration) *testServer {
	server := newServerWithStore(t, s, nil, func(cfg *runtime.Config) { cfg.Lease = lease })
	server.http = runtime.Protect(catalog, server.guard)
	return server
}

// crashDuring sends r to a node that reserves its key, and then writes nothing more to s.
func crashDuring(t *testing.T, s store.Store, catalog http.Handler, lease time.Duration, r request) {
	dead := failAlways(store.ErrLeaseLost) // unlike other errors, this one isn't retried
	nodeWithLease(t, &faultyStore{Store: s, finalize: dead, renew: dead, release: dead}, catalog, lease).send(r)
}

// A namespace has no UUID, so after a crash, the one that the retry finds may be new.
func TestCrashIsRecognizedWithAnyLease(t *testing.T) {
	t.Parallel()
	for _, leases := range [][2]time.Duration{{5 * time.Second, time.Minute}, {time.Minute, 5 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			s, catalog := newMemory(t), &smallCatalog{status: 204, readStatus: 200, table: `{"namespace":["ns"],"properties":{}}`}
			drop := request{method: http.MethodDelete, path: "/v1/namespaces/ns", key: newKey()}
			crashDuring(t, s, catalog, leases[0], drop)
			sleep(leases[0])
			other := nodeWithLease(t, s, catalog, leases[1])
			for range 2 { // the first retry leaves its own reservation
				other.send(drop).wantError(500, runtime.TypeStateUnknown)
			}

			// A drop that is seen to have failed runs again.
			drop.key, catalog.status = newKey(), 500
			nodeWithLease(t, s, catalog, leases[0]).send(drop).want(500, "{}")
			catalog.status = 204
			other.send(drop).want(204, "")
		})
	}
}

func TestOnlyDuckDBsDataCommitsGetShorterLease(t *testing.T) {
	t.Parallel()
	creation := `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"6f1c1f0e-52a4-4c0b-9d0e-3f5c8b7a9e11"}]}`
	for name, test := range map[string]struct {
		request request
		want    time.Duration
	}{
		"DuckDB's append":   {dataCommit(fromDuckDB2, 1, 0), 15 * time.Second},
		"Java's append":     {dataCommit(fromNewJava, 1, 0), 30 * time.Second},
		"DuckDB's creation": {request{path: tablePath, header: fromDuckDB2, body: creation}, 30 * time.Second},
		"DuckDB's drop":     {request{method: http.MethodDelete, path: tablePath, header: fromDuckDB2}, 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var server *testServer
			test.request.key = newKey()
			catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for i := 0; i < 40 && r.Method != http.MethodGet; i++ { // long enough for renewals
					if left := time.Until(server.record(test.request.key).LeaseExpiresAt); left > test.want || left < test.want/2 {
						t.Errorf("%s: after %d seconds, the lease has %v left, want nearly %v", name, i, left, test.want)
					}
					sleep(time.Second)
				}
				_ = respondWith(200, "{}")(w, r)
			})
			server = nodeWithLease(t, newMemory(t), catalog, 0)
			server.send(test.request).want(200, "{}")
		})
	}
}

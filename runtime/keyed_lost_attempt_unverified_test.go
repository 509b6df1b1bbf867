package runtime_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// A caller may create a table that it cannot read. The guard then calls no Config.Reconcile for it, and must
// be as careful as without that hook.
func TestReconcileDoesNotAllowDuplicateCreate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, create := newServer(t, nil, func(cfg *runtime.Config) {
			cfg.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
				return runtime.ReconcileApplied, "private", nil
			}
		}), request{key: newKey()}
		catalog := &smallCatalog{status: 200, readStatus: 403}
		server.http = runtime.Protect(catalog, server.guard)
		runAndCrash(t, server.store, create)
		sleep(30 * time.Second)
		server.send(create).wantError(500, runtime.TypeStateUnknown)
		if catalog.runs > 0 {
			t.Errorf("retry ran the create handler %d times, want 0", catalog.runs)
		}
	})
}

// The table is still there after the second run, so the handler's silence is no success.
func TestSilentRerunOfUnverifiedDropIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil, func(cfg *runtime.Config) {
			cfg.RefuseRerun = func(context.Context, *runtime.Request) bool { return false }
		})
		catalog := &smallCatalog{status: 500, readStatus: 200, table: tableWith(7)}
		server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodGet:
				catalog.ServeHTTP(w, r)
			case catalog.runs == 0:
				sleep(6 * time.Second) // too slow for a proof
				catalog.ServeHTTP(w, r)
			}
		}), server.guard)
		drop := request{method: http.MethodDelete, path: tablePath + "?purgeRequested=true", key: newKey()}
		server.send(drop).want(500, "{}")
		server.send(drop).wantError(500, runtime.TypeStateUnknown)
		if server.isRecorded(drop.key) {
			t.Error("the handler's empty response was stored as a success, want no stored outcome")
		}
	})
}

// A namespace has no UUID, so another client's new one looks like the one that was dropped.
func TestNamespaceDropIsNotRepeatedAfterOutage(t *testing.T) {
	t.Parallel()
	for _, readStatus := range []int{500, 503, 429, 403} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, nil)
			catalog := &smallCatalog{status: 500, readStatus: 200, table: `{"namespace":["ns"],"properties":{}}`}
			server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					catalog.readStatus = readStatus
				}
				catalog.ServeHTTP(w, r)
			}), server.guard)
			drop := request{method: http.MethodDelete, path: "/v1/namespaces/ns", key: newKey()}
			server.send(drop).want(500, "{}")

			catalog.readStatus = 200
			server.send(drop).wantError(500, runtime.TypeStateUnknown)
			if catalog.runs != 1 {
				t.Errorf("load status %d: the handler ran %d times, want 1", readStatus, catalog.runs)
			}
		})
	}
}

// The guard collects no evidence for a key that is older than its volatile store. That is no sign of a store that
// loses evidence, so a creation that has failed without effect must still succeed.
func TestOldKeyOnVolatileStoreMakesProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil, func(cfg *runtime.Config) { cfg.Volatile = true })
		catalog := &smallCatalog{status: 500, readStatus: 404}
		server.http = runtime.Protect(catalog, server.guard)
		create := request{key: keyWithTime(time.Now().Add(-time.Minute))}
		server.send(create).want(500, "{}")
		catalog.status = 200
		server.send(create).want(200, "{}")
	})
}

func TestCreateAsSelectIsNotRepeatedAfterRename(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil)
		catalog := &smallCatalog{status: 500, readStatus: 500}
		server.http = runtime.Protect(catalog, server.guard)
		body := `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"u"}]}`
		create := request{path: tablePath, key: newKey(), body: body}
		server.send(create).want(500, "{}")

		catalog.status = 200
		catalog.readStatus = 404 // the table was created, and then renamed
		server.send(create).wantError(500, runtime.TypeStateUnknown)
		if catalog.runs != 1 {
			t.Errorf("the handler ran %d times, want 1", catalog.runs)
		}
	})
}

// The handler reports a success, but the table still exists because middleware rolled back.
func TestDropRolledBackBehindTimeoutIsNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil)
		mux := http.NewServeMux()
		mux.Handle("GET /", &smallCatalog{readStatus: 200, table: tableWith(7)})
		mux.HandleFunc("DELETE /", func(w http.ResponseWriter, _ *http.Request) {
			sleep(2 * time.Second)
			w.WriteHeader(http.StatusNoContent)
		})
		guarded := runtime.Middleware(server.guard, runtime.IcebergOperations())(mux)
		server.http = runtime.Protect(http.TimeoutHandler(guarded, time.Second, "timeout"), server.guard)
		drop := request{method: http.MethodDelete, path: tablePath, key: newKey()}
		server.send(drop).want(503, "timeout")

		sleep(time.Minute)
		if server.isRecorded(drop.key) {
			t.Error("the drop was stored as a success, want no stored outcome")
		}
	})
}

// unreachableStandby is a database that can't confirm that a change is durable.
type unreachableStandby struct{}

func (unreachableStandby) AwaitDurable(context.Context) error { return errConnection }

// The guard sees the rename in the catalog, but can't store a success that may not be durable.
func TestRenameIsNotRepeatedAfterFailedDurabilityWait(t *testing.T) {
	t.Parallel()
	for name, respond := range map[string]func(http.ResponseWriter){
		"the handler fails":          func(w http.ResponseWriter) { w.WriteHeader(http.StatusInternalServerError) },
		"the handler writes nothing": func(http.ResponseWriter) {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, nil, func(cfg *runtime.Config) { cfg.Durable = unreachableStandby{} })
				table := "t"
				server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case r.Method == http.MethodPost:
						server.runs.Add(1)
						table = "u"
						respond(w)
					case strings.HasSuffix(r.URL.Path, "/"+table):
						io.WriteString(w, tableWith(7))
					default:
						http.Error(w, `{"error":{"type":"NoSuchTableException"}}`, http.StatusNotFound)
					}
				}), server.guard)
				body := `{"source":{"namespace":["ns"],"name":"t"},"destination":{"namespace":["ns"],"name":"u"}}`
				rename := request{path: "/v1/tables/rename", key: newKey(), body: body}
				server.send(rename)

				table = "t" // another client renames it back
				server.send(rename).wantError(500, runtime.TypeStateUnknown)
				server.wantRuns(1)
			})
		})
	}
}

package runtime_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

const transactionOfTwo = `{"table-changes":[
	{"requirements":[],"updates":[{"action":"set-properties","updates":{"identifier":"x"}},{"action":"add-snapshot","snapshot":{"snapshot-id":1}}],
	 "identifier":{"namespace":["sales"],"name":"orders"}},
	{"identifier" : {"namespace":["sales"],"name":"line items"},"requirements":[],"updates":[PADDING]}]}`

// TestUnknownOutcomeNamesItsTables sends keyless requests to an existing server.
func TestUnknownOutcomeNamesItsTables(t *testing.T) {
	t.Parallel()
	const both = "objects=/namespaces/sales/tables/orders,/namespaces/sales/tables/line%20items"
	transaction := strings.Replace(transactionOfTwo, "PADDING", "", 1)
	large := strings.Replace(transactionOfTwo, "PADDING", strings.Repeat(" ", 2<<20), 1)
	for _, test := range []struct{ name, path, body, fault, want string }{
		{"commit", "/v1/namespaces/sales/tables/orders", `{"requirements":[],"updates":[]}`, "error", `route="POST /v1/namespaces/sales/tables/orders" principal=alice`},
		{"creation", "/v1/namespaces/sales/tables", `{"name":"orders"}`, "error", "principal=alice objects=/namespaces/sales/tables/orders"},
		{
			"rename", "/v1/tables/rename", `{"source":{"namespace":["a"],"name":"x"},"destination":{"namespace":["b"],"name":"y"}}`, "error",
			"objects=/namespaces/a/tables/x,/namespaces/b/tables/y",
		},
		{"transaction", "/v1/transactions/commit", transaction, "error", "principal=alice " + both},
		{"timeout", "/v1/transactions/commit", transaction, "timeout", "principal=alice " + both},
		{"rejected resend", "/v1/transactions/commit", transaction, "revocation", `403 Forbidden" route="POST /v1/transactions/commit" principal=alice ` + both},
		{"large rejected resend", "/v1/transactions/commit", large, "revocation", `403 Forbidden" route="POST /v1/transactions/commit" principal=alice ` + both},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &logBuffer{}
				guard, err := runtime.NewGuard(newMemory(t), runtime.Config{Logger: slog.New(slog.NewTextHandler(log, nil))})
				if err != nil {
					t.Fatal(err)
				}
				defer guard.Close(context.Background())
				guarded := runtime.Middleware(guard, runtime.IcebergOperations())(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case r.Method == http.MethodGet:
						w.WriteHeader(http.StatusServiceUnavailable)
					case test.fault == "error":
						runtime.WriteError(w, r.WithContext(runtime.WithLogger(r.Context(), slog.New(slog.NewTextHandler(log, nil)))), errors.New("lost"))
					case test.fault == "timeout":
						<-time.After(time.Minute)
					default:
						w.WriteHeader(http.StatusNoContent)
					}
				}))
				var isRevoked atomic.Bool
				var server http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					r = r.WithContext(runtime.WithPrincipal(r.Context(), "alice"))
					if isRevoked.Load() {
						w.WriteHeader(http.StatusForbidden)
						return
					}
					guarded.ServeHTTP(w, r)
				})
				server = runtime.Protect(withTimeout(server), guard)
				send := func() { server.ServeHTTP(httptest.NewRecorder(), request{path: test.path, body: test.body}.http()) }
				send()
				if test.fault == "revocation" {
					isRevoked.Store(true)
					send()
				}
				synctest.Sleep(time.Hour)
				if !strings.Contains(log.String(), test.want) {
					t.Errorf("log lacks %s:\n%s", test.want, log)
				}
			})
		})
	}
}

// withTimeout sends 408 after ten seconds, while the handler continues.
func withTimeout(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, done := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(done)
			next.ServeHTTP(response, r)
		}()
		select {
		case <-done:
			w.WriteHeader(response.Code)
		case <-time.After(10 * time.Second):
			w.WriteHeader(http.StatusRequestTimeout)
		}
	})
}

func TestPrincipalThatIsATokenIsNotLogged(t *testing.T) {
	t.Parallel()
	o := newOperator(t, newMemory(t), func(http.ResponseWriter, *http.Request) error { return errors.New("lost") })
	o.send(request{user: "key:s3cret-token", header: http.Header{"Authorization": {"Bearer s3cret-token"}}})
	o.send(request{user: "alice", header: http.Header{"Authorization": {"Bearer alice-token"}}})
	if log := o.lines.String(); strings.Contains(log, "s3cret-token") || !strings.Contains(log, `"principal":"alice"`) {
		t.Errorf("log = %s, want alice's name and no token", log)
	}
}

// Nothing says which parts of such an operation's path are secret.
func TestOperationWithoutKeysLogsNoPath(t *testing.T) {
	t.Parallel()
	o := newOperator(t, newMemory(t), respondWith(200, "{}"))
	reset := &runtime.Operation{ID: "reset", Method: http.MethodPost, Path: "/reset/{code}", Status: http.StatusOK}
	handler := o.guard.Handler(reset, reset.Path, func(http.ResponseWriter, *http.Request) error { return errors.New("lost") })
	handler.ServeHTTP(httptest.NewRecorder(), request{path: "/reset/s3cret"}.http())
	if log := o.lines.String(); !strings.Contains(log, "lost") || strings.Contains(log, "s3cret") {
		t.Errorf("log = %s, want the error without the path", log)
	}
}

func TestRefusedRetryLogsItsRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var refusal error
		records := newMemory(t)
		o := newOperator(t, records, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.Authorize = func(context.Context, *runtime.Request) error { return refusal }
		})
		applied, lost := request{path: tablePath, key: newKey()}, request{path: tablePath, key: newKey()}
		o.send(applied)
		o.setHandler(func(http.ResponseWriter, *http.Request) error { return errors.New("lost") })
		o.send(lost)

		refusal = errors.New("revoked")
		want := func(r request, record string) {
			t.Helper()
			o.wantReport(r, 500, "refused-retry", runtime.EventUnknown)
			if lines := o.logLines(); lines[len(lines)-1].Record != record {
				t.Errorf("log = %+v, want record=%s in the last line", lines, record)
			}
		}
		want(applied, "200")
		want(lost, "lost")
		records.Close()
		want(applied, "unreadable")
	})
}

package runtime_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// The tests in examples/orders cover the other rules for specs that are not Iceberg's.
func TestTextKeyWithProblemDetails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := runtime.Config{SealKey: make([]byte, 32)}
		guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "keys.db"), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = closeGuard() })
		op := &runtime.Operation{
			ID: "order", Method: http.MethodPost, Path: "/", Idempotent: true, KeyHeader: "Idempotency-Key",
			CheckKey: func(string) error { return nil }, ErrorMediaType: "application/problem+json",
		}
		var keys []string
		handler := guard.Handler(op, op.Path, func(_ http.ResponseWriter, r *http.Request) error {
			keys = append(keys, runtime.Key(r.Context()))
			return runtime.Errorf(http.StatusConflict, "", "Sold out")
		})
		const derived = "db33c79b-74be-8984-e875-897fd6e45efe" // stored records have this key
		for _, key := range []string{"order-1234", "order-1234", derived} {
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(runtime.WithPrincipal(t.Context(), "shop"), http.MethodPost, "/", nil)
			r.Header.Set(op.KeyHeader, key)
			handler.ServeHTTP(w, r)
			const want = `{"type":"about:blank","title":"Conflict","status":409,"detail":"Sold out"}`
			if w.Body.String() != want || w.Header().Get("Content-Type") != op.ErrorMediaType {
				t.Errorf("request with key %s returned %v %s, want %s as %s", key, w.Header(), w.Body, want, op.ErrorMediaType)
			}
		}
		if len(keys) != 2 || keys[0] != derived || keys[1] == derived {
			t.Errorf("handler ran with keys %q, want %q and then a different key", keys, derived)
		}
	})
}

func TestGuardErrorsHaveProblemTypes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := new(*placeOrder)
		op.ErrorMediaType = "application/problem+json"
		server := guarded(t, func(*runtime.Config) {}, func(w http.ResponseWriter, _ *http.Request) error {
			<-time.After(20 * time.Second)
			w.WriteHeader(http.StatusBadGateway)
			return nil
		}, op)
		order := request{path: op.Path, key: newKey(), body: "{}"}
		wantType := func(r request, status int, want string) {
			t.Helper()
			if got := server.send(r); got.Code != status || !strings.HasPrefix(got.Body.String(), `{"type":"`+want+`"`) {
				t.Errorf("got %d %s, want %d with the type %s", got.Code, got.Body, status, want)
			}
		}

		go server.send(order)
		synctest.Wait()
		wantType(order, 409, "urn:onceberg:IdempotencyKeyInProgressException")
		<-time.After(time.Minute)
		wantType(order, 500, "urn:onceberg:CommitStateUnknownException")
		order.body = `{"item":"tea"}`
		wantType(order, 422, "urn:onceberg:IdempotencyKeyReusedException")
	})
}

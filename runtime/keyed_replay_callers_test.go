package runtime_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

// The spec of this operation declares no security, so only the requests show who the caller is.
var placeOrder = &runtime.Operation{
	ID: "order", Method: http.MethodPost, Path: "/orders", Rule: &runtime.Rule{Effect: "unknown"},
	Idempotent: true, KeyHeader: keyHeader, CheckKey: func(string) error { return nil },
}

func orderAs(user string) request {
	return request{path: placeOrder.Path, key: "order-1", header: http.Header{"Authorization": {"Bearer " + user}}}
}

func wantStatuses(t *testing.T, configure func(*runtime.Config), handler http.HandlerFunc, users []string, want ...int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil, configure)
		server.http = runtime.Middleware(server.guard, []*runtime.Operation{placeOrder})(handler)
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

func TestAuthenticationBehindTheGuardGetsNoReplay(t *testing.T) {
	t.Parallel()
	authenticated := func(w http.ResponseWriter, r *http.Request) {
		_ = respondWith(201, "{}")(w, r.WithContext(runtime.WithPrincipal(r.Context(), "ann")))
	}
	wantStatuses(t, withAuthorize, authenticated, []string{"ann", "ann"}, 201, 500)
	wantStatuses(t, func(*runtime.Config) {}, authenticated, []string{"ann", "ann"}, 201, 500)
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

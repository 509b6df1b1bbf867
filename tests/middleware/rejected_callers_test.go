package middleware

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	echo4 "github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestNoReplayForRejectedCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, p := range positions {
			for name, c := range map[string]struct {
				first, retry []string
				refusal      func(r *http.Request, isRetry bool) int
			}{
				"ended session": {[]string{"Cookie", "s=1"}, []string{"Cookie", "s=1"}, func(_ *http.Request, isRetry bool) int {
					return map[bool]int{true: http.StatusFound}[isRetry]
				}},
				"token without proof": {[]string{"Authorization", "DPoP t", "DPoP", updateTable}, []string{"Authorization", "DPoP t"}, func(r *http.Request, _ bool) int {
					return map[bool]int{false: http.StatusUnauthorized}[r.Header.Get("DPoP") == r.Method+" "+r.URL.Path]
				}},
			} {
				key, isRetry := newKey(), false
				server := p.build(guardOn(t, newRecords(t), runtime.Config{}), checkWith(func(r *http.Request) int { return c.refusal(r, isRetry) }), &stubCatalog{})
				if got := send(server, updateTable, key, c.first...); got.Code != 200 {
					t.Fatalf("%s, %s: first request returned %d, want 200", p.name, name, got.Code)
				}
				isRetry = true
				got := send(server, updateTable, key, c.retry...)
				if wantError(t, got, 500, runtime.TypeStateUnknown); strings.Contains(got.Body.String(), "private") {
					t.Errorf("%s, %s: retry returned %s, want no private data", p.name, name, got.Body)
				}
			}
		}
	})
}

func TestKeyIsBoundToTenant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			header     string
			configured []string
			first      string
			status     int
			errorType  string
		}{
			{"Polaris-Realm", nil, "a", 422, runtime.TypeKeyReused},
			{"X-Org", []string{"x-org"}, "a", 422, runtime.TypeKeyReused},
			{"X-Org", []string{"x-org"}, "", 422, runtime.TypeKeyReused},
			{"X-Org", nil, "a", 500, runtime.TypeStateUnknown}, // the properties of the other tenant's namespace differ
		} {
			records, key := newRecords(t), newKey()
			catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprintf(w, `{"properties":{"location":"bucket-%s"}}`, r.Header.Get(c.header))
			})
			server := runtime.Protect(catalog, guardOn(t, records, runtime.Config{TenantHeaders: c.configured}))
			first := send(server, "POST /v1/namespaces", key, c.header, c.first, "Authorization", "alice").Body.String()
			wantError(t, send(server, "POST /v1/namespaces", key, c.header, "b", "Authorization", "bob"), c.status, c.errorType)
			// Nodes with and without the setting understand each other's records.
			for _, headers := range [][]string{nil, {c.header}} {
				node := runtime.Protect(catalog, guardOn(t, records, runtime.Config{TenantHeaders: headers}))
				wantResponse(t, send(node, "POST /v1/namespaces", key, c.header, c.first, "Authorization", "alice"), 200, first, true)
			}
		}
		cfg := runtime.Config{TenantHeaders: []string{"X-Organization"}}
		cfg.TenantHeaders[0] += ": a"
		if _, err := runtime.NewGuard(nil, cfg); err == nil || !strings.Contains(err.Error(), "TenantHeaders") {
			t.Errorf("NewGuard with an invalid header name: error = %v, want it to name TenantHeaders", err)
		}
	})
}

const tableWithFirstAppend = `{"metadata":{"format-version":2,"table-uuid":"a","last-sequence-number":1,` +
	`"snapshots":[{"snapshot-id":7,"sequence-number":1}]},"metadata-location":"m.json"}`

// Bob can read the table, so he can write a commit that it already has.
func TestReadOnlyCallerCannotConfirmCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		readOnly := checkWith(func(r *http.Request) int { return map[string]int{"POST": http.StatusForbidden}[r.Method] })
		for _, p := range positions {
			server := p.build(guardOn(t, newRecords(t), runtime.Config{}), readOnly, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				io.WriteString(w, tableWithFirstAppend)
			}))
			for _, key := range []string{newKey(), ""} {
				if got := serve(server, newRequest(updateTable, key, []byte(firstAppend), "Authorization", "bob")); got.Code != 403 {
					wantError(t, got, 500, runtime.TypeStateUnknown)
				}
			}
		}
	})
}

// The functions check the rights themselves, so only a read can show that the caller has lost them.
func TestReplayWithoutRuleRequiresAuthorizedOriginalCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := &runtime.Operation{
			ID: "compact", Method: "POST", Path: "/v1/{prefix}/compactions", Idempotent: true, KeyHeader: "Idempotency-Key",
			Rule: &runtime.Rule{Effect: "unknown"},
		}
		isRevoked := false
		handler := func(w http.ResponseWriter, _ *http.Request) error {
			if isRevoked {
				return runtime.Errorf(http.StatusForbidden, "", "revoked")
			}
			_, err := io.WriteString(w, `{"private":1}`)
			return err
		}
		e, guard, key := echo4.New(), guardOn(t, newRecords(t), runtime.Config{}), newKey()
		table := codec.NewRouteTable([]*runtime.Operation{op, generated.OperationListNamespaces})
		table.Add(op, guard, handler)
		table.Add(generated.OperationListNamespaces, guard, handler)
		echov4.Register(e, table.Routes())
		compact := func(token string) *httptest.ResponseRecorder {
			return send(e, "POST /v1/compactions", key, "Authorization", token)
		}
		wantResponse(t, compact("alice"), 200, `{"private":1}`, false)
		wantResponse(t, compact("alice"), 200, `{"private":1}`, true)
		wantError(t, compact("bob"), 500, runtime.TypeStateUnknown)
		isRevoked = true
		wantError(t, compact("alice"), 500, runtime.TypeStateUnknown)
	})
}

// An application has moved one operation to a generated handler, and still serves the others itself.
func TestProtectCoversOperationsWithoutFunction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, mux, catalog := guardOn(t, newRecords(t), runtime.Config{}), http.NewServeMux(), &stubCatalog{}
		mux.Handle("POST /v1/namespaces", generated.Handler(generated.API{
			CreateNamespace: func(_ context.Context, in generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
				return &generated.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
			},
		}, guard))
		mux.Handle("/", catalog)
		server := runtime.Protect(mux, guard)
		for _, request := range []string{updateTable, "POST /v1/namespaces"} {
			key := newKey()
			send(server, request, key)
			if got := send(server, request, key); got.Code != 200 || got.Header().Get("Idempotency-Replayed") != "true" {
				t.Errorf("%s: retry returned %d %v, want a replayed 200", request, got.Code, got.Header())
			}
		}
	})
}

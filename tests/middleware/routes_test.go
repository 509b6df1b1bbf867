package middleware

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

func succeed(http.ResponseWriter, *http.Request) error { return nil }

func TestFindsOperation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var found string
		server := routers["http"](newGuard(t, runtime.Config{Authorize: func(_ context.Context, r *runtime.Request) error {
			found = r.Operation.ID + " " + r.RawPathValue("prefix")
			return nil
		}}), succeed)
		requests := map[string]string{
			"POST /v1/namespaces/":                         "createNamespace ",
			"POST /v1//namespaces":                         "createNamespace ",
			"POST /v1/%6eamespaces":                        "createNamespace ",
			"POST /v1/namespaces/namespaces":               "createNamespace namespaces",
			"DELETE /v1/namespaces%2Fsales":                "dropNamespace ",
			"HEAD /v1/namespaces":                          "listNamespaces ",
			"POST /v1/namespaces/n/tables/t/own-extension": "",
			"POST /v2/namespaces":                          "",
			"PUT /v1/namespaces":                           "",
			"GET /health":                                  "",
			"OPTIONS *":                                    "",
		}
		names := []string{"a%2Fb", "v1", "namespaces", "tables", "views", "rename", "config", "properties", "plan", "register"}
		for _, op := range generated.Operations {
			for base, prefix := range map[string]string{"": "/p", "/iceberg": "/projects/1/catalogs/c", "/api/v1/iceberg": ""} {
				for _, namespace := range names {
					for _, name := range names {
						path := strings.NewReplacer("/{prefix}", prefix, "{namespace}", namespace,
							"{table}", name, "{view}", name, "{function}", name, "{plan-id}", "7").Replace(op.Path)
						if prefix == "" || path != op.Path {
							requests[op.Method+" "+base+path] = op.ID + " " + strings.TrimPrefix(prefix, "/")
						}
					}
				}
			}
		}
		for request, want := range requests {
			found = ""
			if got := send(server, request, ""); got.Code != http.StatusOK || found != want {
				t.Errorf("%s: status %d, operation and prefix %q, want %q", request, got.Code, found, want)
			}
		}
	})
}

func TestKeyIsBoundToPath(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		server, key := wrap(succeed), newKey()
		wantResponse(t, send(server, "POST /one/v1/a/b/namespaces", key), 200, "", false)
		wantResponse(t, send(server, "POST /one/v1/a/b/namespaces", key), 200, "", true)
		for _, other := range []string{"POST /two/v1/a/b/namespaces", "POST /one/v1/c/b/namespaces"} {
			if got := send(server, other, key); got.Code != http.StatusUnprocessableEntity {
				t.Errorf("%s with a reused key returned %d, want 422", other, got.Code)
			}
		}
	})
}

func TestWrongSetup(t *testing.T) {
	t.Parallel()
	guard := newGuard(t, runtime.Config{RequireKey: []*runtime.Operation{generated.OperationDropView}})
	for want, change := range map[string]func(*runtime.Operation){
		"KeyHeader must be":           func(op *runtime.Operation) { op.KeyHeader = "" },
		"Idempotent is false":         func(op *runtime.Operation) { op.Idempotent = false },
		"no operation accepts":        func(op *runtime.Operation) { op.Idempotent, op.KeyHeader = false, "" },
		"Method must be":              func(op *runtime.Operation) { op.Method = "post" },
		`not "v1/a"`:                  func(op *runtime.Operation) { op.Path = "v1/a" },
		`not "/v1/:a"`:                func(op *runtime.Operation) { op.Path = "/v1/:a" },
		"not unique":                  func(op *runtime.Operation) { op.ID = "loadTable" },
		"same method and path":        func(op *runtime.Operation) { op.Method = "GET" },
		"different generated package": func(op *runtime.Operation) { op.ID = "dropView" },
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("setup panicked with %q, want %q", got, want)
				}
			}()
			op := *generated.OperationUpdateTable
			change(&op)
			runtime.Middleware(guard, []*runtime.Operation{generated.OperationLoadTable, &op})
		})
	}
}

// An application can move to generated handlers one operation at a time.
func TestGeneratedHandlerBehindMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, key := newGuard(t, runtime.Config{}), newKey()
		routes := generated.Routes(generated.API{
			CreateNamespace: func(_ context.Context, in generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
				return &generated.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
			},
		}, guard)
		wrap := runtime.Middleware(guard, generated.Operations)
		server := wrap(wrap(codec.NewRouter(routes)))
		wantResponse(t, send(server, "POST /v1/namespaces", key), 200, `{"namespace":["sales"]}`, false)
		wantResponse(t, send(server, "POST /v1/namespaces", key), 200, `{"namespace":["sales"]}`, true)
		if got := send(server, "DELETE /v1/namespaces/sales", newKey()); got.Code != http.StatusNotImplemented {
			t.Errorf("drop returned %d, want the handler's 501", got.Code)
		}
	})
}

package docs

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/labstack/echo/v4"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/memory"
)

// addErrorHeaders is the Echo v4 middleware that docs/generator/other-apis.md links to. It sees the
// final status, even on a replay. On other routers, wrap the http.ResponseWriter and set the header
// in WriteHeader.
func addErrorHeaders(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		response := c.Response()
		response.Before(func() {
			if response.Status == http.StatusUnauthorized {
				response.Header().Set("WWW-Authenticate", `Bearer realm="orders"`)
			}
		})
		return next(c)
	}
}

func TestMiddlewareSetsAHeaderOnAnError(t *testing.T) {
	t.Parallel()
	const challenge = `Bearer realm="orders"`
	results := map[string]error{"typed": runtime.Errorf(http.StatusUnauthorized, "", "expired"), "echo": echo.ErrUnauthorized, "success": nil}
	api := catalog.API{DropNamespace: func(ctx context.Context, in catalog.DropNamespaceInput) error {
		runtime.SetHeader(ctx, "X-Function", "set")
		return results[in.Namespace]
	}}
	for setup, install := range map[string]func(*echo.Echo, *runtime.Guard){
		"Register": func(e *echo.Echo, guard *runtime.Guard) {
			e.Use(addErrorHeaders)
			catalog.Register(e, api, guard)
		},
		"Mount": func(e *echo.Echo, guard *runtime.Guard) {
			echov4.Mount(e, e.Group("", addErrorHeaders), catalog.Routes(api, guard))
		},
	} {
		for name, result := range results {
			t.Run(setup+"/"+name, func(t *testing.T) {
				t.Parallel()
				records, err := memory.New(memory.Options{})
				if err != nil {
					t.Fatal(err)
				}
				defer records.Close()
				guard, err := runtime.NewGuard(records, runtime.Config{})
				if err != nil {
					t.Fatal(err)
				}
				defer guard.Close(t.Context())
				e := echo.New()
				install(e, guard)

				want := [2]string{challenge, ""}
				if result == nil {
					want = [2]string{"", "set"}
				}
				for _, header := range []http.Header{{}, {"Idempotency-Key": {"00000000-0000-7000-8000-0123456789ab"}}} {
					request := httptest.NewRequest(http.MethodDelete, "/v1/namespaces/"+name, nil)
					request.Header = header
					response := httptest.NewRecorder()
					e.ServeHTTP(response, request)
					sent := response.Result().Header
					if got := [2]string{sent.Get("WWW-Authenticate"), sent.Get("X-Function")}; got != want {
						t.Errorf("with %v: got %d %q, want %q", header, response.Code, got, want)
					}
				}
			})
		}
	}
}

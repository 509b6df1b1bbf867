package mount

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

var createCart = &runtime.Operation{ID: "createCart", Method: "POST", Path: "/carts", Status: 201, Idempotent: true, KeyHeader: "Idempotency-Key"}

// withOneRoute returns a server for createCart whose only route returns Echo's own error for status,
// or else sends status. v.base is the path of a group with Middleware, or empty for Echo's Protect.
func withOneRoute(v version, guard *runtime.Guard, method, path string, status int) http.Handler {
	operations := []*runtime.Operation{createCart}
	if strings.HasSuffix(v.name, "4") {
		e := echo4.New()
		handle := func(c echo4.Context) error {
			if err := map[int]error{404: echo4.ErrNotFound, 405: echo4.ErrMethodNotAllowed}[status]; err != nil {
				return err
			}
			return c.JSON(status, struct{}{})
		}
		if v.base != "" {
			e.Group(v.base, echov4.Middleware(guard, operations)).Add(method, path, handle)
			return runtime.Protect(e, guard, createCart)
		}
		echov4.Protect(e, guard, createCart)
		e.Add(method, path, handle)
		return e
	}
	e := echo5.New()
	handle := func(c *echo5.Context) error {
		if err := map[int]error{404: echo5.ErrNotFound, 405: echo5.ErrMethodNotAllowed}[status]; err != nil {
			return err
		}
		return c.JSON(status, struct{}{})
	}
	if v.base != "" {
		e.Group(v.base, echov5.Middleware(guard, operations)).Add(method, path, handle)
		return runtime.Protect(e, guard, createCart)
	}
	echov5.Protect(e, guard, createCart)
	e.Add(method, path, handle)
	return e
}

func TestOnlyHandlers404IsStored(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
			dsn := "sqlite:" + filepath.Join(t.TempDir(), "keys.db")
			guard, closeGuard, err := sqlguard.Open(t.Context(), dsn, runtime.Config{Mode: mode, SealKey: make([]byte, 32)})
			if err != nil {
				t.Fatal(err)
			}
			deployed := signIn(withOneRoute(v, guard, "POST", "/carts", 201))
			for _, test := range []struct {
				method, path string
				status       int
			}{
				{"POST", "/other", 201},
				{"GET", "/carts", 201},
				{"POST", "/carts", 404},
				{"POST", "/carts", 405},
				{"POST", "/*", 404},
				{"POST", "/:name", 404},
			} {
				for _, user := range []string{"ann", ""} {
					headers := []string{"Idempotency-Key", uuid.Must(uuid.NewV7()).String(), "Authorization", user}
					v.send(signIn(withOneRoute(v, guard, test.method, test.path, test.status)), "POST /carts", headers...)
					if got := v.send(deployed, "POST /carts", headers...); got.Code != test.status {
						t.Errorf("%v mode, with %v: the retry of %q got %d %s", mode, test, user, got.Code, got.Body)
					}
				}
			}
			closeGuard()
		}
	})
}

func TestAllowListsOwnMethods(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		cancel := &runtime.Operation{ID: "cancel", Method: "POST", Path: "/orders/{id}:cancel", Status: 200}
		table := codec.NewRouteTable(nil)
		for _, op := range []*runtime.Operation{getOrder, cancel} {
			table.Add(op, nil, func(http.ResponseWriter, *http.Request) error { return nil })
		}
		s := newShop(v, signIn)
		s.mount(table.Routes())
		s.own("PATCH", "/orders/:id", sends(new(204)))
		s.own("DELETE", "/orders/:id/notes", sends(new(204)))
		for _, request := range []string{"PUT /orders/1", "POST /orders/1"} {
			w := v.send(s, request)
			if got := fmt.Sprint(w.Code, " ", strings.TrimPrefix(w.Header().Get("Allow"), "OPTIONS, ")); got != "405 GET, PATCH" {
				t.Errorf("%s: got %s, want 405 with GET and PATCH", request, got)
			}
		}
	})
}

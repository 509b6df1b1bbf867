// Command orders is a small in-memory server for a non-Iceberg API. See
// docs/generator/other-apis.md for how the guard treats such APIs.
package main

import (
	"cmp"
	"crypto/rand"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/examples/orders/internal/api"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

//go:generate go tool gen

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "address of the server")
	token := flag.String("token", "", "token of the only customer (default random)")
	flag.Parse()
	if *token == "" {
		*token = rand.Text()
		fmt.Println("token:", *token)
	}
	if err := serve(*listen, *token); err != nil {
		fmt.Fprintln(os.Stderr, "orders:", err)
		os.Exit(1)
	}
}

func serve(address, token string) error {
	records, err := memory.New(memory.Options{})
	if err != nil {
		return err
	}
	guard, err := newGuard(records)
	if err != nil {
		return err
	}
	handler := newRouter(&shop{}, guard, customers{token: "customer"})
	server := &http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: time.Minute}
	return server.ListenAndServe()
}

// newGuard returns a guard that encrypts its records with SEAL_KEY, which only the in-memory store can
// do without. Keep that key out of version control and images.
func newGuard(records store.Store) (*runtime.Guard, error) {
	return runtime.NewGuard(records, runtime.Config{
		SealKey:   []byte(os.Getenv("SEAL_KEY")),
		ErrorBody: func(_ *runtime.Operation, e *runtime.Error) any { return api.Failure{Reason: e.Message} },
	})
}

func newRouter(s *shop, guard *runtime.Guard, known customers) http.Handler {
	e := echo.New()
	e.Use(known.authenticate)
	api.Register(e, s.functions(), guard)
	return e
}

// customers maps tokens to customer names.
type customers map[string]string

// authenticate accepts a token in any of the places that the spec's security schemes allow.
func (known customers) authenticate(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r := c.Request()
		bearer := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		token := cmp.Or(bearer, r.Header.Get("X-Badge"), c.QueryParam("link"))
		if cookie, err := r.Cookie("visit"); err == nil {
			token = cmp.Or(token, cookie.Value)
		}
		if known[token] == "" {
			return runtime.Errorf(http.StatusUnauthorized, "", "Unknown token")
		}
		c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), known[token])))
		return next(c)
	}
}

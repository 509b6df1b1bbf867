package txcatalog

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// Position is where the transaction middleware sits relative to the guard.
type Position string

// NoGuard is the control. TransactionBehind is the position that the manual shows.
const (
	NoGuard           Position = "no-guard"
	TransactionBefore Position = "transaction-before"
	TransactionBehind Position = "transaction-behind"
)

// Positions lists every Position.
var Positions = []Position{NoGuard, TransactionBefore, TransactionBehind}

// Router selects a node's router and where its middleware is installed.
type Router string

// HTTP is an http.ServeMux behind http.TimeoutHandler. Echo installs its middleware on the server,
// and EchoGroup on a group.
const (
	HTTP      Router = "http"
	Echo      Router = "echo"
	EchoGroup Router = "echo-group"
)

// Routers lists every Router.
var Routers = []Router{HTTP, Echo, EchoGroup}

// StartNode starts a node on loopback and returns its URL. The node accepts any token. Its guard
// stores records in the catalog's database, using a separate pool.
func (c *Catalog) StartNode(router Router, position Position, cfg runtime.Config) string {
	var guard *runtime.Guard // a nil guard is a no-op
	if position != NoGuard {
		opened, closeGuard, err := sqlguard.Open(c.t.Context(), c.dsn, cfg)
		if err != nil {
			c.t.Fatal(err)
		}
		guard = opened
		c.t.Cleanup(func() {
			if err := closeGuard(); err != nil {
				c.t.Error(err)
			}
		})
	}
	var handler http.Handler
	if router == HTTP {
		handler = c.onServeMux(guard, position)
	} else {
		handler = c.onEcho(guard, position, router == EchoGroup)
	}
	server := httptest.NewServer(signalReturn(handler))
	c.t.Cleanup(server.Close)
	return server.URL
}

func (c *Catalog) onServeMux(guard *runtime.Guard, position Position) http.Handler {
	router, transaction := http.NewServeMux(), c.httpTransaction
	for i, route := range c.routes(nil) {
		router.HandleFunc(route.Method+" /v1"+route.Path, func(w http.ResponseWriter, r *http.Request) {
			status, body := c.handle(r, i, plaincatalog.Name{Namespace: r.PathValue("namespace"), Table: r.PathValue("table")})
			respond(w, status, body)
		})
	}
	authenticate := func(next http.Handler) http.Handler { return http.TimeoutHandler(requireToken(next), time.Hour, "") }
	if position == TransactionBefore {
		return runtime.Protect(authenticate(transaction(runtime.Middleware(guard, runtime.IcebergOperations())(router))), guard)
	}
	handler := transaction(router) // without transaction middleware: http.Handler(router)
	handler = runtime.Middleware(guard, runtime.IcebergOperations())(handler)
	handler = authenticate(handler) // and your other middleware
	handler = runtime.Protect(handler, guard)
	return handler
}

// httpTransaction buffers the response until after the commit, so that it can report a failed
// commit.
func (c *Catalog) httpTransaction(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := httptest.NewRecorder()
		if err := c.transact(r, func(r *http.Request) int { next.ServeHTTP(held, r); return held.Code }); err != nil {
			status, body := failure(err)
			respond(w, status, body)
			return
		}
		maps.Copy(w.Header(), held.Header())
		w.WriteHeader(held.Code)
		_, _ = held.Body.WriteTo(w) // the client may have disconnected
	})
}

func (c *Catalog) onEcho(guard *runtime.Guard, position Position, onGroup bool) http.Handler {
	e := echo.New()
	use, add, prefix := e.Use, e.Add, "/v1"
	if onGroup {
		group := e.Group("/v1")
		use, add, prefix = group.Use, group.Add, ""
	}
	use(echo.WrapMiddleware(requireToken))
	if position == TransactionBefore {
		use(c.echoTransaction)
	}
	if onGroup {
		use(echov4.Middleware(guard, runtime.IcebergOperations()))
	}
	echov4.Protect(e, guard)
	if position != TransactionBefore {
		use(c.echoTransaction)
	}
	for i, route := range c.routes(nil) {
		add(route.Method, prefix+strings.NewReplacer("{", ":", "}", "").Replace(route.Path), func(ec echo.Context) error {
			status, body := c.handle(ec.Request(), i, plaincatalog.Name{Namespace: ec.Param("namespace"), Table: ec.Param("table")})
			respond(ec.Response(), status, body)
			return nil
		})
	}
	return e
}

func (c *Catalog) echoTransaction(next echo.HandlerFunc) echo.HandlerFunc {
	return func(ec echo.Context) (err error) {
		txErr := c.transact(ec.Request(), func(r *http.Request) int {
			ec.SetRequest(r)
			if err = next(ec); err != nil {
				return http.StatusInternalServerError
			}
			return ec.Response().Status
		})
		if txErr != nil {
			return txErr
		}
		return err
	}
}

func requireToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			status, body := plaincatalog.Failure(http.StatusUnauthorized, "NotAuthorizedException", "The request has no token")
			respond(w, status, body)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func respond(w http.ResponseWriter, status int, body plaincatalog.Object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if body != nil {
		_ = json.NewEncoder(w).Encode(body) // the client may have disconnected
	}
}

type returnKey struct{}

// signalReturn adds a channel to the request context that is closed when next returns. With
// http.TimeoutHandler, that happens on a disconnect, while the handler is still running.
func signalReturn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		returned := make(chan struct{})
		defer close(returned)
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), returnKey{}, returned)))
	})
}

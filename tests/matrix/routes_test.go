package matrix

import (
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

// routesEntries is wired like cmd/server: all hooks, no outer layer, and an authentication that
// calls Guard.ConfirmCommit and Guard.Refuse. The guard cannot load tables in this position.
var routesEntries = []*entry{{
	name: "routes", server: onOwnRoutes, control: onEcho4(plain), needsHooks: true,
	backends: []backend{{name: "router-bare", auth: onRouter}},
}}

// routesScenarios returns the keyless commits that write files, which only their marks and the
// node's memory protect.
func routesScenarios(e *entry) []scenario {
	commits := e.combine(where(operations, addsFile), faults, events)
	return where(commits, func(s scenario) bool { return oneOf(s.engine.name, "duckdb pyiceberg") })
}

func onOwnRoutes(n *node) http.Handler {
	n.adoption = generatedHandlers
	e := echo.New()
	for _, route := range n.mountedRoutes() {
		e.Add(route.Operation.Method, route.ColonPath(), echo.WrapHandler(n.withRefuse(route)))
	}
	return e
}

func (n *node) withRefuse(route codec.Route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		token := r.Header.Get("Authorization")
		if rejection := n.world.Load().authenticate(n, r.Method, token); rejection.status != 0 {
			err := runtime.Errorf(rejection.status, rejection.errorType, catalogErrorMessage)
			if !n.guard.ConfirmCommit(w, r, route.Operation, err) {
				runtime.WriteError(w, r, n.guard.Refuse(r, route.Operation, err))
			}
			return
		}
		route.Handler.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), principalOf(token))))
	}
}

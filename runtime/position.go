package runtime

import (
	"errors"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// This file describes where the guard runs in a server, and handles the positions in a router from which
// it does not wrap the whole server.

// position is the place of the guard in the server, for one request.
type position struct {
	layer layer
	// entry is where the guard sends its reads. It is nil if the guard sends none.
	entry *entry.Point
	// canRead is true if these reads reach the server's router.
	canRead bool
}

// layer is the function through which a request has reached the guard.
type layer int

const (
	inHandler    layer = iota // Guard.Handler, around the function of one operation
	inMiddleware              // Middleware, after the authentication of an existing server
	inProtect                 // Protect, around a whole server
)

// wrapsServer reports whether the handler is an existing server, with its own routing, errors and content codings.
func (p position) wrapsServer() bool { return p.layer != inHandler }

// isBeforeAuthentication reports whether the server's authentication runs only within the handler.
func (p position) isBeforeAuthentication() bool { return p.layer == inProtect }

// locate returns the position of the guard for a request that has reached it in a layer.
func (g *Guard) locate(r *http.Request, l layer, hasRule bool) position {
	point := entry.Of(r.Context())
	if point != nil {
		point.Claim()
	}
	hasAllHooks := g.cfg.Authorize != nil && g.cfg.Reconcile != nil && g.cfg.Replay != nil
	switch {
	case !hasRule && l != inProtect, isInTransaction(r.Context()), point == nil && hasAllHooks:
		return position{layer: l}
	case point == nil:
		point = pointAt(r)
	}
	return position{layer: l, entry: point, canRead: point.Server != nil || httpServerOf(r) != nil}
}

// pointAt returns an entry point whose reads go to the handler of the http.Server.
func pointAt(r *http.Request) *entry.Point { return &entry.Point{Request: r} }

// httpServerOf returns the server that has received a request, or nil.
func httpServerOf(r *http.Request) *http.Server {
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	return server
}

// routerOf returns a server for the guard's reads. It returns nil if the server is mounted for a single
// method: it may then take a read for the mutation.
func routerOf(server http.Handler, r *http.Request) http.Handler {
	if strings.Contains(r.Pattern, " ") {
		return nil
	}
	return server
}

// protectedServer is the result of Protect for a handler that may not be a router. The method Use of a
// router passes the handler of a single route, and a read that reached dropTable would drop the table.
type protectedServer struct{ guarded http.Handler }

// withSafeReads returns guarded, which wraps server. Unless the result is the handler of the http.Server,
// or server is certainly a router, the guard's reads go to the http.Server.
func withSafeReads(guarded, server http.Handler) http.Handler {
	switch server.(type) {
	case *http.ServeMux, *entry.SecondPass:
		return guarded
	}
	return &protectedServer{guarded}
}

func (p *protectedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if server := httpServerOf(r); server != nil && server.Handler != p {
		r = entry.Mark(r, nil)
	}
	p.guarded.ServeHTTP(w, r)
}

func fiberMiddlewareError() error {
	return ruled("wrong-set-up", Errorf(http.StatusInternalServerError, "",
		"The server is set up wrongly: adaptor.HTTPMiddleware hides responses from the guard; serve runtime.Protect(adaptor.FiberApp(app), guard)"))
}

var errBypassed = errors.New("the handler has written its response past the guard; serve runtime.Protect(router, guard)")

// detectBypass changes a handler so that it fails if it responds through w, and not through the guard. The
// outcome is then unknown. Otherwise the guard would store an empty 200.
func detectBypass(w http.ResponseWriter, h Handler) (http.ResponseWriter, Handler) {
	outer := routers.NewBypassWriter(w)
	if outer == nil {
		return w, h
	}
	return outer, func(w http.ResponseWriter, r *http.Request) error {
		err := h(w, r)
		if a, isBuffered := w.(*attempt); isBuffered && a.status == 0 && outer.DetectBypass() {
			return stateUnknownError("wrong-set-up", "The response is lost", errBypassed)
		}
		return err
	}
}

// warnOfPosition logs once that a commit has passed an authentication whose refusals the guard cannot see.
func (g *Guard) warnOfPosition(r *http.Request, state *requestState) {
	if g.store == nil || state.position.isBeforeAuthentication() || state.position.entry == nil || !state.op.StateUnknown || r.Header.Get("Authorization") == "" {
		return
	}
	if id, _, hasOuterLayer := g.arrivalOf(r, state.op); id.key != "" && !hasOuterLayer && !g.hasWarned.Swap(true) {
		g.cfg.Logger.Warn("wrap the server in Protect: if your authentication refuses the retry of a commit, clients delete files of the table")
	}
}

package runtime

import (
	"context"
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
	// entry is where the guard sends its reads to a catalog. It is nil if the guard sends none.
	entry *entry.Point
	// statusEntry takes the place of entry in other APIs. They get only the read that checks the right to a replay.
	statusEntry *entry.Point
	// canRead is true if these reads reach the server's router.
	canRead bool
	// inner routes a read from the guard's own position, so that it passes no earlier middleware and uses up
	// no quota and no token. It is nil if the guard knows only the entry point.
	inner *entry.Point
	// isInnerDirect is false if inner is the position of an earlier layer, from which a read passes the middlewares of a group.
	isInnerDirect bool
	// isProtected is true if the server has Protect.
	isProtected bool
}

// layer is the function through which a request has reached the guard.
type layer int

const (
	inHandler    layer = iota // Guard.Handler, around the function of one operation
	inMiddleware              // Middleware, after the authentication of an existing server
	inRouter                  // the middleware that the Protect of an adapter adds to its router
	inProtect                 // Protect, around a whole server
)

// wrapsServer reports whether the handler is an existing server, with its own routing, errors and content codings.
func (p position) wrapsServer() bool { return p.layer != inHandler }

// isBeforeAuthentication reports whether all of the server's middlewares run within the handler.
func (p position) isBeforeAuthentication() bool { return p.layer == inProtect }

// locate completes the position of the guard for a request that has reached it. point may be nil.
func (g *Guard) locate(r *http.Request, point *entry.Point, state *requestState, hasRule bool) position {
	p := state.position
	p.isProtected = isOneOf(p.layer, inProtect, inRouter)
	p.isInnerDirect = p.inner != nil
	if point != nil {
		point.Claim()
		p.isProtected = p.isProtected || point.IsProtected
		if p.inner == nil {
			p.inner = point.Inner.Load()
		}
	}

	hooksReplaceReads := point == nil && g.hasAllHooks()
	if !state.op.isMutation() || isInTransaction(r.Context()) || hooksReplaceReads {
		return position{layer: p.layer, isProtected: p.isProtected}
	}
	if point == nil {
		point = pointAt(r)
	}
	if !hasRule && !p.countsAsCatalog(state.op) {
		p.statusEntry = point
		return p
	}

	p.entry = point
	p.canRead = point.Server != nil || httpServerOf(r) != nil
	if !p.canRead {
		p.inner = nil
		p.isInnerDirect = false
	}
	return p
}

// countsAsCatalog reports whether the guard may send the reads of a catalog for an operation that has no rule.
func (p position) countsAsCatalog(op *Operation) bool {
	if op.needsPrincipal() { // it does not belong to Iceberg's API
		return false
	}
	return p.isProtected || op.Rule != nil
}

// hasAllHooks reports whether the team's hooks can replace all reads of the guard.
func (g *Guard) hasAllHooks() bool {
	return g.cfg.Authorize != nil && g.cfg.Reconcile != nil && g.cfg.Replay != nil
}

// IsGuardRequest reports whether the guard has sent a request itself, such as the loadTable that looks for a
// failed commit. Use it to leave such requests out of your access log, metrics and quotas. The mark is in the
// context, so no client can forge it. The request has the headers of a client, so you must still check its rights.
func IsGuardRequest(ctx context.Context) bool { return entry.ReadOf(ctx) != nil }

// noteMissingRoute tells the guard that the 400 of its read only means that the server has no such route.
func noteMissingRoute(ctx context.Context) {
	if read := entry.ReadOf(ctx); read != nil {
		read.HasNoRoute.Store(true)
	}
}

// endsHere records that a read has reached the guard within the server. It reports whether that is all that the read checks,
// and then responds, so that an access log has a status.
func (g *Guard) endsHere(w http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet {
		return false
	}
	if !g.seesReads.Load() {
		g.seesReads.Store(true)
	}
	read := entry.ReadOf(r.Context())
	if read == nil {
		return false
	}
	read.HasReachedGuard.Store(true)
	if read.EndsAtGuard {
		w.WriteHeader(http.StatusOK)
	}
	return read.EndsAtGuard
}

// warnOfReads logs once that the guard's reads pass a middleware that counts them.
func (g *Guard) warnOfReads() {
	if !g.hasCostlyReads.Swap(true) {
		g.cfg.Logger.Warn("the guard's reads pass your rate limit or authentication, and use up the quota or the token of a client; " +
			"move the guard behind them: call echov4.Protect(e, guard) after e.Use, or put " +
			"runtime.Middleware(guard, runtime.IcebergOperations())(router) directly around the router; " +
			"a middleware can also recognise the reads with runtime.IsGuardRequest (logged once)")
	}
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
// router passes the handler of a single route, and a read that reached dropTable would drop the table. So the
// guard's reads go to the http.Server, unless the protectedServer is itself the handler of that server.
type protectedServer struct{ guarded http.Handler }

func (p *protectedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if server := httpServerOf(r); server != nil && server.Handler != p {
		r = entry.Mark(r, nil)
	}
	p.guarded.ServeHTTP(w, r)
}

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
			return stateUnknownError("wrong-set-up", "The response is lost",
				errors.New("the handler has written its response past the guard; serve runtime.Protect(router, guard)"))
		}
		return err
	}
}

// warnOfPosition logs once that a commit has passed an authentication whose refusals the guard cannot see.
func (g *Guard) warnOfPosition(r *http.Request, state *requestState) {
	if g.store == nil || state.position.isProtected || state.position.entry == nil {
		return
	}
	isCommitWithToken := state.op.StateUnknown && r.Header.Get("Authorization") != ""
	if !isCommitWithToken {
		return
	}
	commit, hasOuterLayer := g.arrivalOf(r.Context(), r.Header, state.op)
	if commit.key == "" || hasOuterLayer {
		return
	}
	if !g.hasWarned.Swap(true) {
		g.cfg.Logger.Warn("wrap the server in Protect: if your authentication refuses the retry of a commit, " +
			"clients delete files of the table")
	}
}

package runtime

import (
	"errors"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// This file determines where in a server the guard runs, and detects setups in which it can't see
// every key or response.

// locate returns the guard's full position for a request that has reached it. point may be nil.
func (g *Guard) locate(r *http.Request, point *entry.Point, state *requestState, hasRule bool) entry.Position {
	p := state.position
	p.IsProtected = isOneOf(p.Layer, entry.InProtect, entry.InRouter)
	p.IsInnerDirect = p.Inner != nil
	if point != nil {
		point.Claim()
		p.IsProtected = p.IsProtected || point.IsProtected
		if p.Inner == nil {
			p.Inner = point.Inner.Load()
		}
	}

	if !state.op.isMutation() || isInTransaction(r.Context()) {
		return entry.Position{Layer: p.Layer, IsProtected: p.IsProtected}
	}
	if point == nil && g.hasAllHooks() {
		return entry.Position{Layer: p.Layer, IsProtected: p.IsProtected, ReliesOnHooks: true}
	}
	if point == nil {
		point = entry.PointAt(r)
	}
	if !hasRule && !countsAsCatalog(p, state.op) {
		p.StatusEntry = point
		return p
	}

	p.Entry = point
	p.CanSend = point.Server != nil || entry.HTTPServerOf(r) != nil
	if !p.CanSend {
		p.Inner = nil
		p.IsInnerDirect = false
	}
	return p
}

// countsAsCatalog reports whether the guard may send catalog subrequests for an operation that has
// no rule.
func countsAsCatalog(p entry.Position, op *Operation) bool {
	if op.needsPrincipal() { // not part of Iceberg's API
		return false
	}
	return p.IsProtected || op.Rule != nil
}

// hasAllHooks reports whether the application's hooks can replace all subrequests.
func (g *Guard) hasAllHooks() bool {
	return g.cfg.Authorize != nil && g.cfg.Reconcile != nil && g.cfg.Replay != nil
}

// routerOf returns server as the target for subrequests, or nil if it is mounted for a single
// method, in which case it might mistake a subrequest for the mutation.
func routerOf(server http.Handler, r *http.Request) http.Handler {
	if hasMethodPattern(r) {
		return nil
	}
	return server
}

// hasMethodPattern reports whether r matched a pattern such as "POST /v1/namespaces".
func hasMethodPattern(r *http.Request) bool { return strings.Contains(r.Pattern, " ") }

// protectedServer is what Protect returns for a handler that may not be a router. A router's Use
// method passes in a single route's handler, and a subrequest that reached dropTable would drop the
// table. Subrequests therefore go to the http.Server's handler, unless the protectedServer is that
// handler.
type protectedServer struct{ guarded http.Handler }

func (p *protectedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if server := entry.HTTPServerOf(r); server != nil && server.Handler != p {
		marked := entry.Mark(r, nil)
		defer entry.Track(r, marked).CopyBack()
		r = marked
	}
	p.guarded.ServeHTTP(w, r)
}

// detectBypass wraps h to fail with an unknown outcome if it writes directly to w instead of the
// guard's writer. The guard would otherwise store an empty 200.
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

// warnAboutPosition logs once that a commit passed through authentication whose rejections the
// guard can't see.
func (g *Guard) warnAboutPosition(r *http.Request, state *requestState) {
	if g.store == nil || state.position.IsProtected || state.position.Entry == nil {
		return
	}
	isCommitWithToken := state.op.StateUnknown && r.Header.Get("Authorization") != ""
	if !isCommitWithToken {
		return
	}
	key := r.Header.Get(state.op.KeyHeader)
	_, hasOuterLayer := g.arrivals.TimeOf(r.Context(), key)
	if key == "" || hasOuterLayer {
		return
	}
	if !g.hasWarned.Swap(true) {
		g.cfg.Logger.Warn("wrap the server in Protect: if your authentication refuses the retry of a commit, " +
			"clients delete files of the table")
	}
}

package runtime

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/identity"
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
	if op.isKeyedNonIceberg() {
		return false
	}
	return p.IsProtected || op.Idempotent || op.Rule != nil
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
			return stateUnknownError("wrong-set-up", "The response was lost",
				errors.New("the handler's response bypassed the guard; serve runtime.Protect(router, guard)"))
		}
		return err
	}
}

// hidesLifetime reports whether the response to r, a request for the configuration, must not advertise
// keys.
func (g *Guard) hidesLifetime(r *http.Request) bool {
	return g.missesRejections(r) || g.cfg.HideLifetime
}

// missesRejections reports whether r or an earlier request has shown that the server has authentication
// whose rejections the guard can't see. A key makes Java resend a commit, and delete live files if that
// retry is rejected. A server with all hooks calls Refuse itself.
func (g *Guard) missesRejections(r *http.Request) bool {
	if g.Lifetime() == 0 || g.hasOuterLayer.Load() || g.hasAllHooks() {
		return false
	}
	if showsAuthentication(r) && !g.hasAuthentication.Swap(true) {
		g.cfg.Logger.Error("wrap the server in Protect: until then it doesn't advertise keys, because clients " +
			"delete live files if your authentication rejects a retried commit (logged once)")
	}
	return g.hasAuthentication.Load()
}

// showsAuthentication reports whether the server appears to check r's caller. Authentication may have
// removed the token, or may set no principal.
func showsAuthentication(r *http.Request) bool {
	return Principal(r.Context()) != "" || len(identity.Tokens(r)) > 0
}

// reachedGuardKey is the context key for an *atomic.Bool that is set once a guard serves the
// request.
type reachedGuardKey struct{}

// warnAboutIgnoredKeys wraps a protected server and logs a warning for the first mutation whose key
// no guard handles. It checks after the request, because the server may rewrite the path or contain
// another guard.
func (g *Guard) warnAboutIgnoredKeys(server http.Handler) http.Handler {
	if g.store == nil {
		return server
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.watchesKey(r) {
			server.ServeHTTP(w, r)
			return
		}

		var reached atomic.Bool
		method := r.Method
		path := escapedPath(r)
		entry.ServeWith(context.WithValue(r.Context(), reachedGuardKey{}, &reached), server, w, r)
		if reached.Load() {
			return
		}

		// Authentication may have rejected the request before it reached a generated handler.
		if route, _ := g.served.routes().find(method, path); route == nil && !g.hasIgnoredKey.Swap(true) {
			// Don't log the path: on an unknown route, it may contain a secret.
			g.cfg.Logger.Warn("Idempotency-Key ignored on a route unknown to the guard, so a retry runs again; "+
				"declare the route with its key in your spec or an overlay, generate a package, "+
				"and register it or pass its Operations to Protect (logged once)",
				slog.String("method", method[:min(len(method), 16)]))
		}
	})
}

// watchesKey reports whether warnAboutIgnoredKeys needs to check that a guard handles r's key.
func (g *Guard) watchesKey(r *http.Request) bool {
	isRead := isOneOf(r.Method, http.MethodGet, http.MethodHead, http.MethodOptions)
	if isRead || r.Header.Get("Idempotency-Key") == "" {
		return false
	}
	if g.hasIgnoredKey.Load() { // the warning is logged only once
		return false
	}
	alreadyWatched := r.Context().Value(reachedGuardKey{}) != nil
	return !alreadyWatched
}

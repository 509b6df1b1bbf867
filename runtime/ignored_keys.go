package runtime

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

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
			g.cfg.Logger.Warn("Idempotency-Key ignored on a route that the guard does not know, so a retry runs again; "+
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

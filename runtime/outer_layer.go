package runtime

import (
	"maps"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// The guard's inner layer wraps the handler, and "before the guard" and "behind the guard" are
// relative to it. The outer layer wraps the application's middleware, so it sees the response that
// leaves the server. It has two jobs:
//
//   - Finish the exchange once all middleware has returned; see pendingResponse.
//   - Override unsafe rejections of commits that never reach the inner layer, such as a 401 from
//     authentication.

// serveOuterLayer passes a mutation, already marked with its entry point, to server. It reports
// whether the server sent a success that bypassed the inner layer. pass is zero on the first pass.
func (g *Guard) serveOuterLayer(
	w http.ResponseWriter, r *http.Request, op *Operation, server http.Handler, pass nextPass,
) (isUnguarded bool) {
	defer pass.key.Release()
	entryPoint := entry.Of(r.Context())
	if !op.Idempotent || entryPoint == nil {
		server.ServeHTTP(w, r)
		return false
	}
	ctx, leave := g.arrive(r.Context(), r.Header, op)
	defer leave()

	outer := &outerWriter{
		ResponseWriter: w,
		op:             op,
		r:              r,
		pending: pendingResponse{
			guard:      g,
			entryPoint: entryPoint,
			lifetime:   ctx,
			header:     w.Header().Clone(),
			previous:   pass,
		},
		untrack: g.trackKeylessCommit(r, op),
	}
	if outer.untrack != nil {
		defer outer.untrack()
	}
	if hasReturned := outer.runMiddleware(server); !hasReturned {
		return false
	}

	isGuarded := entryPoint.IsClaimed()
	if next := outer.finish(); next != nil {
		clear(w.Header())
		maps.Copy(w.Header(), outer.pending.header)
		g.serveOuterLayer(w, next.request(ctx, entryPoint), op, server, *next)
	}
	return !isGuarded && outer.showsSuccess()
}

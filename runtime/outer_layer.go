package runtime

import (
	"maps"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// The inner layer of the guard runs around the handler; "before the guard" and "behind the guard" refer to that layer.
// The outer layer runs before the middlewares, so it sees the response that leaves the server. It has two jobs. It finishes
// the exchange when the middlewares have returned; see pendingResponse. And it corrects the refusals of commits that do not
// reach the inner layer, such as the 401 of an authentication.

// serveOuterLayer gives a mutation with an entry point to the server. It reports whether the server has sent a success
// that has not passed the inner layer. pass is the zero value at the first pass; see next_pass.go.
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

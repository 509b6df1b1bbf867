// Package entry records where a request entered a server. The guard sends its subrequests to the
// same place, so that they go through the server's authentication and routing. Start with [Point]
// and [Position].
package entry

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Point is a handler that routes all of a server's requests, along with the request it received.
type Point struct {
	// Server is nil if the handler is not known to be a router.
	Server http.Handler
	// Request is a copy, because middleware may change the path or strip credentials.
	Request *http.Request
	// IsProtected is true if the point was created by runtime.Protect, around the whole server.
	IsProtected bool
	// HasLeftEcho is true if timeout middleware in an Echo around the point has started its goroutine.
	HasLeftEcho bool
	// Inner is the position of the router's layer, if that layer left the request to a later one.
	Inner atomic.Pointer[Point]

	claimed, hasServedRead, counted atomic.Bool
}

type pointKey struct{}

// Mark returns r with an entry point in its context. It returns r unchanged if an outer layer
// already set one, and for GET and HEAD requests.
func Mark(r *http.Request, server http.Handler) *http.Request {
	if !needsPoint(r) {
		return r
	}
	return r.WithContext(MarkedContext(r, server))
}

// MarkedContext returns the context that Mark gives r. It saves a copy if r is about to be copied
// anyway.
func MarkedContext(r *http.Request, server http.Handler) context.Context {
	if !needsPoint(r) {
		return r.Context()
	}
	return &marked{Context: r.Context(), point: Point{Server: server, Request: r.Clone(r.Context())}}
}

func needsPoint(r *http.Request) bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead && Of(r.Context()) == nil
}

// marked combines a context and its point in one allocation.
type marked struct {
	context.Context
	point Point
}

func (m *marked) Value(key any) any {
	if key == (pointKey{}) {
		return &m.point
	}
	return m.Context.Value(key)
}

// Of returns the entry point of a request that has not reached the guard yet, or nil.
func Of(ctx context.Context) *Point {
	if p, ok := ctx.Value(pointKey{}).(*Point); ok && !p.IsClaimed() {
		return p
	}
	return nil
}

// Claim records that the request has reached the guard. If the handler sends another request with
// the same context, that request gets its own point.
func (p *Point) Claim() { p.claimed.Store(true) }

// IsClaimed reports whether Claim was called.
func (p *Point) IsClaimed() bool { return p.claimed.Load() }

// NoteRead records that the guard served a read with the point's context.
func (p *Point) NoteRead() { p.hasServedRead.Store(true) }

// MayHaveReachedGuard is like IsClaimed, but allows for middleware that turns the request into a
// read by overriding its method.
func (p *Point) MayHaveReachedGuard() bool { return p.IsClaimed() || p.hasServedRead.Load() }

// CountOnce returns true on the first call only. Several layers of the guard may respond to a
// request, but only one may count it.
func (p *Point) CountOnce() bool { return !p.counted.Swap(true) }

// Guarded is the handler of a guarded operation.
type Guarded interface {
	// WrapServer adds the guard's outer layer to the server that contains this handler.
	// isShadowed reports whether one of the application's routes takes a request from the API.
	WrapServer(server http.Handler, isShadowed func(*http.Request) bool) http.Handler
	// WithErrorForm returns a request for which runtime.WriteError uses the error format of this
	// handler's spec.
	WithErrorForm(r *http.Request) *http.Request
	// SetSiblings registers all of the API's handlers, so that subrequests can bypass the server's
	// middleware. Passing nil makes them go through it.
	SetSiblings(siblings []Guarded)
	// SetSeparatorSource lets Config.Authorize split namespaces the same way as the API's
	// functions. source may be nil.
	SetSeparatorSource(source *separators.Source)
	// LacksFunction reports whether the generated API is known to have no function for the
	// operation.
	LacksFunction() bool
}

// Reentry sends requests through a router again, which lets the router's first middleware wrap
// the whole router. Calling that middleware's next would not do: Echo v4 routes the request that it
// first received, and so would miss a method or path that e.Pre middleware sets on the guard's copy.
type Reentry struct {
	Router http.Handler
	// Inner is the middleware that does the work inside the router, and Log is the guard's logger.
	// Package runtime sets both.
	Inner func(next http.Handler) http.Handler
	Log   *slog.Logger
}

// ServeHTTP implements http.Handler.
func (e *Reentry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ServeWith(r.Context(), e, w, r)
}

// ServeWith serves a copy of r with a different context and copies the server's changes back; see
// Copy.
func ServeWith(ctx context.Context, server http.Handler, w http.ResponseWriter, r *http.Request) {
	server, copied := CopyFor(ctx, server, r)
	defer Track(r, copied).CopyBack()
	server.ServeHTTP(w, copied)
}

// CopyFor returns a copy of r with a different context, and the handler to pass it to. If server is
// a Reentry, that is its router, which saves another copy.
func CopyFor(ctx context.Context, server http.Handler, r *http.Request) (http.Handler, *http.Request) {
	reentry, ok := server.(*Reentry)
	if !ok {
		return server, r.WithContext(ctx)
	}
	c := &reentered{Context: ctx, reentry: reentry}
	c.request = *r.WithContext(c)
	return reentry.Router, &c.request
}

// reentered combines the request and context of a reentry in one allocation.
type reentered struct {
	context.Context
	reentry *Reentry
	request http.Request
}

func (c *reentered) Value(key any) any {
	if key == (reenteredKey{}) || key == c.reentry {
		return true
	}
	return c.Context.Value(key)
}

// IsNeeded reports whether r has yet to pass through the outer layer and e.ServeHTTP.
func (e *Reentry) IsNeeded(r *http.Request) bool { return r.Context().Value(e) == nil }

// Package entry records where a request has entered a server. The guard sends its own subrequests to the
// same place, so that they pass the server's authentication and routing.
package entry

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Point is a handler that routes all requests of a server, and the request that it has received.
type Point struct {
	// Server is nil if the handler is not known to be a router.
	Server http.Handler
	// Request is a copy, because middlewares may change the path or remove credentials.
	Request *http.Request
	// IsProtected is true if runtime.Protect has made the point, around the whole server.
	IsProtected bool
	// Inner is the position of the router's layer, if that layer has left the request to a later one.
	Inner atomic.Pointer[Point]

	claimed, counted atomic.Bool
}

type pointKey struct{}

// Mark returns the request with an entry point in its context. It keeps the point of an outer layer.
// GET and HEAD requests get no point.
func Mark(r *http.Request, server http.Handler) *http.Request {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || Of(r.Context()) != nil {
		return r
	}
	m := &marked{Context: r.Context(), point: Point{Server: server, Request: r.Clone(r.Context())}}
	m.request = *r.WithContext(m)
	return &m.request
}

// marked is a request with its context and its point, in one allocation.
type marked struct {
	context.Context
	point   Point
	request http.Request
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

// Claim records that the request has reached the guard. If its handler sends another request with the
// same context, that request gets its own point.
func (p *Point) Claim() { p.claimed.Store(true) }

// IsClaimed reports whether Claim was called.
func (p *Point) IsClaimed() bool { return p.claimed.Load() }

// CountOnce returns true at its first call only. Several layers of the guard may respond to a request,
// and only one of them may count it.
func (p *Point) CountOnce() bool { return !p.counted.Swap(true) }

// Guarded is the handler of an operation with a guard.
type Guarded interface {
	// WrapServer adds the guard's outer layer to the server that contains this handler.
	WrapServer(server http.Handler) http.Handler
	// WithErrorForm returns a request for which runtime.WriteError writes the errors of this handler's spec.
	WithErrorForm(r *http.Request) *http.Request
	// SetSiblings names all handlers of the API, so that the guard's subrequests need not pass the server's middlewares.
	// After a call with nil, they do pass them.
	SetSiblings(siblings []Guarded)
	// SetSeparatorSource lets Config.Authorize split a namespace as the functions of the API do. source may be nil.
	SetSeparatorSource(source *separators.Source)
	// LacksFunction reports whether the generated API is known to have no function for the operation.
	LacksFunction() bool
	// Logger returns the logger of the guard.
	Logger() *slog.Logger
}

// SecondPass sends requests to a router again. With it, the first middleware of a router can wrap
// the whole router.
type SecondPass struct {
	Router http.Handler
	// Inner is the middleware that does the work within the router, and Log is the guard's logger. Package runtime sets them.
	Inner func(next http.Handler) http.Handler
	Log   *slog.Logger
}

// ServeHTTP implements http.Handler.
func (s *SecondPass) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ServeWith(r.Context(), s, w, r)
}

// ServeWith gives a server a copy of r with another context, and copies the server's changes back;
// see Copy. If the server is a SecondPass, it needs no further copy.
func ServeWith(ctx context.Context, server http.Handler, w http.ResponseWriter, r *http.Request) {
	var copied *http.Request
	if pass, ok := server.(*SecondPass); ok {
		p := &passed{Context: ctx, pass: pass}
		p.request = *r.WithContext(p)
		server, copied = pass.Router, &p.request
	} else {
		copied = r.WithContext(ctx)
	}
	defer Track(r, copied).CopyBack()
	server.ServeHTTP(w, copied)
}

// passed is the request of a second pass with its context, in one allocation.
type passed struct {
	context.Context
	pass    *SecondPass
	request http.Request
}

func (p *passed) Value(key any) any {
	if key == (passedKey{}) || key == p.pass {
		return true
	}
	return p.Context.Value(key)
}

// HasSent reports whether a request has passed ServeHTTP.
func (s *SecondPass) HasSent(r *http.Request) bool { return r.Context().Value(s) != nil }

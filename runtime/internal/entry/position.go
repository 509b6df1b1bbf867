package entry

import (
	"maps"
	"net/http"
)

// Position describes where the guard sits in the server for one request.
type Position struct {
	Layer Layer
	// Entry is where the guard sends subrequests to a catalog, or nil if it sends none.
	Entry *Point
	// StatusEntry replaces Entry for non-Iceberg APIs, whose only subrequest is the authorization
	// check before a replay.
	StatusEntry *Point
	// CanSend is true if these subrequests reach the server's router.
	CanSend bool
	// Inner routes a subrequest from the guard's own position, bypassing earlier middleware so that
	// it consumes no quota or token. It is nil if the guard knows only the entry point.
	Inner *Point
	// IsInnerDirect is false if Inner belongs to an earlier layer, from which a subrequest still
	// goes through a group's middleware.
	IsInnerDirect bool
	// IsProtected is true if runtime.Protect wraps the server, so the guard sees the responses of
	// all middleware.
	IsProtected bool
	// ReliesOnHooks is true if Entry is nil because the application's hooks replace subrequests.
	ReliesOnHooks bool
}

// Layer identifies the runtime or adapter function through which a request reached the guard.
type Layer int

// The layers, from innermost to outermost.
const (
	InHandler    Layer = iota // Guard.Handler, around one operation's function
	InMiddleware              // Middleware, after an existing server's authentication
	InRouter                  // the middleware that an adapter's Protect adds to its router
	InProtect                 // Protect, around a whole server
)

// WrapsServer reports whether the handler is an existing server with its own routing, errors and
// content codings.
func (p Position) WrapsServer() bool { return p.Layer != InHandler }

// IsBeforeAuthentication reports whether all of the server's middleware runs inside the guard.
func (p Position) IsBeforeAuthentication() bool { return p.Layer == InProtect }

// PointAt returns an entry point whose subrequests go to the http.Server's handler.
func PointAt(r *http.Request) *Point { return &Point{Request: r} }

// HTTPServerOf returns the server that received r, or nil.
func HTTPServerOf(r *http.Request) *http.Server {
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	return server
}

// Entered returns the request as it entered the server, or r itself if there is no entry point. For
// non-Iceberg APIs, it returns r plus the headers that middleware removed, such as a token or a
// tenant.
func (p Position) Entered(r *http.Request) *http.Request {
	if p.Entry != nil {
		return p.Entry.Request
	}
	if p.StatusEntry == nil {
		return r
	}
	for name := range p.StatusEntry.Request.Header {
		if r.Header[name] == nil {
			restored := r.WithContext(r.Context())
			restored.Header = maps.Clone(p.StatusEntry.Request.Header)
			maps.Copy(restored.Header, r.Header)
			return restored
		}
	}
	return r
}

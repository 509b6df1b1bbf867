package entry

import "net/http"

// Position is the place of the guard in the server, for one request.
type Position struct {
	Layer Layer
	// Entry is where the guard sends its subrequests to a catalog. It is nil if the guard sends none.
	Entry *Point
	// StatusEntry takes the place of Entry in other APIs. They get only the subrequest that checks the right to a replay.
	StatusEntry *Point
	// CanSend is true if these subrequests reach the server's router.
	CanSend bool
	// Inner routes a subrequest from the guard's own position, so that it passes no earlier middleware and uses up
	// no quota and no token. It is nil if the guard knows only the entry point.
	Inner *Point
	// IsInnerDirect is false if Inner is the position of an earlier layer, from which a subrequest passes the middlewares of a group.
	IsInnerDirect bool
	// IsProtected is true if runtime.Protect wraps the server, so that the guard sees the responses of all middlewares.
	IsProtected bool
	// ReliesOnHooks is true if Entry is nil because the application's hooks replace subrequests.
	ReliesOnHooks bool
}

// Layer is the function of package runtime or of an adapter through which a request has reached the guard.
type Layer int

// These are the layers, from the innermost to the outermost.
const (
	InHandler    Layer = iota // Guard.Handler, around the function of one operation
	InMiddleware              // Middleware, after the authentication of an existing server
	InRouter                  // the middleware that the Protect of an adapter adds to its router
	InProtect                 // Protect, around a whole server
)

// WrapsServer reports whether the handler is an existing server, with its own routing, errors and content codings.
func (p Position) WrapsServer() bool { return p.Layer != InHandler }

// IsBeforeAuthentication reports whether all of the server's middlewares run within the handler.
func (p Position) IsBeforeAuthentication() bool { return p.Layer == InProtect }

// PointAt returns an entry point whose subrequests go to the handler of the http.Server.
func PointAt(r *http.Request) *Point { return &Point{Request: r} }

// HTTPServerOf returns the server that has received a request, or nil.
func HTTPServerOf(r *http.Request) *http.Server {
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	return server
}

// Entered returns a request as it has entered the server. It returns r itself if the position has no entry point.
func (p Position) Entered(r *http.Request) *http.Request {
	if p.Entry != nil {
		return p.Entry.Request
	}
	return r
}

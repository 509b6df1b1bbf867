package entry

import (
	"context"
	"net/http"
	"sync/atomic"
)

// Chain is the rest of a router's chain of middlewares for one request, from the guard's position on.
type Chain struct {
	http.Handler
	// Subrequests routes a subrequest from the same position. It is nil if the adapter cannot do that.
	Subrequests http.Handler
	// Router is the whole router, with all its middlewares.
	Router http.Handler
	// Failure tells the guard about the error of the handler, and the adapter about the guard's decision.
	Failure Failure
}

// Subrequest is in the context of a request that the guard has sent itself.
type Subrequest struct {
	// EndsAtGuard is true if the subrequest only checks the authentication, and must not reach its handler.
	EndsAtGuard bool
	// EndsAtStatus is true if the guard cancels the subrequest as soon as it has a status.
	EndsAtStatus bool
	// Layer is the layer of the guard that has sent the subrequest.
	Layer Layer
	// HasReachedGuard is true once the subrequest has passed all middlewares before the guard.
	HasReachedGuard atomic.Bool
	// HasError is true if the subrequest has skipped these middlewares, and its handler has returned an error or panicked.
	// One of them may turn that error into another response, or prepare a value that the handler needs.
	HasError atomic.Bool
	// HasNoRoute is true if the 400 of the subrequest comes from runtime.RouteNotFound.
	HasNoRoute atomic.Bool
}

type subrequestKey struct{}

// WithSubrequest returns the context for a subrequest.
func WithSubrequest(ctx context.Context, mark *Subrequest) context.Context {
	return context.WithValue(ctx, subrequestKey{}, mark)
}

// SubrequestOf returns nil for the request of a client.
func SubrequestOf(ctx context.Context) *Subrequest {
	mark, _ := ctx.Value(subrequestKey{}).(*Subrequest)
	return mark
}

// Failure is an error that a handler has returned to its router. The adapter lets the router's error handler write
// a response for the guard to check. If the guard keeps that response, it sends none, and the adapter returns the
// error instead. So the middlewares before the guard get the same errors as without the guard.
type Failure struct {
	// Writer has received the response of the error handler.
	Writer http.ResponseWriter
	// IsPassedOn is true if the guard has kept that response.
	IsPassedOn bool
	// Err is set if the guard has sent another failure. The adapter returns it, so that a middleware can roll back.
	Err error
}

// PassError tells the guard that a handler has returned an error. If the result is true, the guard needs no response
// for that error, and the adapter must return it to the router.
func PassError(w http.ResponseWriter) bool {
	direct, ok := w.(interface{ PassError() bool })
	return ok && direct.PassError()
}

// OperationKey is the key of the *runtime.Operation in the context of a handler.
type OperationKey struct{}

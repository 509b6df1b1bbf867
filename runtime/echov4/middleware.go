package echov4

import (
	"context"
	"maps"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Middleware is runtime.Middleware for Echo. If you authenticate on a group, call Protect and also
// add Middleware to the group, after its authentication and before its routes:
//
//	v1.Use(echov4.Middleware(guard, runtime.IcebergOperations()))
//
// When a mutation's handler returns an error, the middleware calls your HTTPErrorHandler so that
// the guard can store the response. With Protect, outer middleware still receives the error unless
// the guard overrides the response. Without Protect, it sees only the status.
func Middleware(guard *runtime.Guard, operations []*runtime.Operation) echo.MiddlewareFunc {
	wrap := runtime.Middleware(guard, operations)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error { return serve(c, wrap, next, nil) }
	}
}

// serve passes a request through the guard to next. subrequests is optional; see entry.Chain.
func serve(c echo.Context, wrap func(http.Handler) http.Handler, next echo.HandlerFunc, subrequests http.Handler) error {
	if reentered, ok := c.Get(entry.ContextName).(context.Context); ok {
		c.SetRequest(entry.Restore(reentered, c.Request()))
	}
	p := &middlewareCall{c: c, next: next, request: entry.Mark(c.Request(), c.Echo()), response: c.Response()}
	p.chain = entry.Chain{Handler: p, Subrequests: subrequests, Router: c.Echo(), IsMounted: c.Get(entry.ErrorWriterName) != nil}
	if c.Get(entry.ContextName) == nil {
		p.chain.PooledBy = c.Echo()
	}
	wrap(&p.chain).ServeHTTP(p.response, p.request)
	if p.chain.Failure.IsPassedOn {
		maps.Copy(p.response.Header(), p.header)
		return p.failed
	}
	if p.chain.Failure.Err != nil {
		return p.chain.Failure.Err
	}
	return p.err
}

// middlewareCall is serve's per-request state, kept in one struct so that it takes one allocation.
type middlewareCall struct {
	c        echo.Context
	next     echo.HandlerFunc
	request  *http.Request
	response *echo.Response
	chain    entry.Chain

	err    error       // next's error, if the error handler hasn't received it
	failed error       // the error for which the error handler wrote a response
	header http.Header // before the error handler ran
}

// ServeHTTP calls next with the writer and request that the guard supplies.
func (p *middlewareCall) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := p.c
	if r == p.request { // the guard passed the request through
		if p.err = p.next(c); p.err != nil {
			runtime.RecordError(r.Context(), p.err)
		}
		return
	}
	c.SetRequest(r)
	if w != p.response {
		link := w
		if p.chain.PooledBy != nil {
			// middleware.Timeout may put its writer back after Echo has reused p.response, which w
			// wraps. That cycle would overflow the stack.
			temporary := echo.NewResponse(w, c.Echo())
			defer func(client http.ResponseWriter) { temporary.Writer = client }(p.response.Writer)
			link = temporary
		}
		c.SetResponse(echo.NewResponse(link, c.Echo()))
		c.Response().Status = http.StatusOK // Echo's default
		defer c.SetResponse(p.response)
		defer c.SetRequest(p.request) // r's context ends with its transaction
	}
	routed := c.Path()
	p.err = p.next(c)
	if p.err == nil {
		return
	}
	if c.Path() == routed && hasNoRoute(c, p.err) { // a handler may have routed the request again
		runtime.RecordNoRoute(r)
	}
	needsResponse := runtime.RecordError(r.Context(), p.err)
	if !needsResponse || entry.PassError(w) { // Echo gets the error
		return
	}
	// A mounted function failed, and the error handler has already run.
	if c.Response().Committed && p.chain.Failure.Err != nil {
		p.err = nil
		return
	}
	if !c.Response().Committed {
		p.chain.Failure.Writer = w
		p.failed = p.err
		p.header = w.Header().Clone()
	}
	c.Error(p.err)
	HandleError(p.err, c) // in case the error handler wrote nothing
	p.err = nil
}

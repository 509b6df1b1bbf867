package mount

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// call carries the context of Echo from a route to the handler of its operation, and the error back.
// One route may serve several operations; see codec.JoinRoutes.
type call[C Context] struct {
	http.ResponseWriter
	c   C
	err error
}

// routeHandler returns the handler for Echo. h must call one of the results of operationHandler. path is
// the path of the route within the group.
func (a *API[C]) routeHandler(path string, h http.Handler) func(C) error {
	return func(c C) error {
		r := c.Request()
		// In Echo v4, the last parameter of a route also matches further segments. A middleware could then check
		// the rights for one table, and the handler, which reads the end of the path, would serve another.
		if strings.Count(routedPath(r), "/") > strings.Count(a.base, "/")+strings.Count(path, "/") {
			return a.routeNotFound(c)
		}
		current := &call[C]{ResponseWriter: a.router.Response(c), c: c}
		h.ServeHTTP(current, r)
		return current.err
	}
}

// operationHandler returns the handler that runs the middlewares of an operation, and then h. wrap may be nil.
func (a *API[C]) operationHandler(h http.Handler, wrap Wrapper[C]) http.Handler {
	serve := func(c C) error { return a.serveOperation(c, h) }
	if wrap != nil {
		serve = wrap(serve)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		current := w.(*call[C])
		current.err = serve(current.c)
	})
}

// serveOperation runs the handler of an operation. If the operation's function fails, it writes the response and also returns the error.
func (a *API[C]) serveOperation(c C, h http.Handler) error {
	w, r := a.router.Response(c), c.Request()
	for direct := findErrorWriter(w); direct != nil; direct = findErrorWriter(direct.ResponseWriter) {
		direct.hasReachedHandler.Store(true)
	}
	writer := a.errorWriterOf(c)
	if earlier := writer.loadFailure(); earlier != nil { // a middleware repeats the request after the error
		if a.router.IsCommitted(c) {
			return earlier.err // the client could not get the result of a second run
		}
		writer.failure.Store(nil)
	}

	values, areListed := routers.ValuesOf(c)
	o := &operationCall[C]{Context: r.Context(), api: a, c: c, writer: writer, values: values, response: failureWriter{ResponseWriter: w}}
	if !areListed {
		live := &liveValues{Context: r.Context(), get: c.Get}
		defer live.end()
		o.Context = live
	}
	o.request = *r.WithContext(o)
	h.ServeHTTP(&o.response, &o.request)

	failed := &o.response.failure
	if failed.status == 0 {
		return nil
	}
	if writer != nil {
		writer.failure.Store(failed)
	}
	failed.writeTo(w)
	if writer == nil && runtime.IsGuardRequest(o) { // Protect would call the error handler again
		return nil
	}
	return failed.err
}

// operationCall is the context of a request for an operation, and its entry.ErrorHandler. It is one struct, so that
// a request needs one allocation.
type operationCall[C Context] struct {
	context.Context
	api    *API[C]
	c      C
	writer *ErrorWriter // nil if the request has none
	// values is a copy of the values in c, because Echo reuses c for another request, and a function may keep its context for longer.
	values   []routers.Value
	request  http.Request
	response failureWriter
}

// Value also returns the values of the Echo context by their names.
func (o *operationCall[C]) Value(key any) any {
	if key == (entry.ErrorHandlerKey{}) {
		return o
	}
	value := o.Context.Value(key)
	if name, isName := key.(string); isName && value == nil {
		for _, v := range o.values {
			if v.Name == name {
				return v.Value
			}
		}
	}
	return value
}

// liveValues returns the values of an Echo context that cannot be listed, because that context has an application's own type.
type liveValues struct {
	context.Context
	mu  sync.RWMutex
	get func(name string) any // nil after end
}

func (c *liveValues) Value(key any) any {
	value := c.Context.Value(key)
	if name, isName := key.(string); isName && value == nil {
		c.mu.RLock()
		defer c.mu.RUnlock()
		if c.get != nil {
			return c.get(name)
		}
	}
	return value
}

// end hides the values before Echo reuses its context.
func (c *liveValues) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.get = nil
}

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
			return runtime.RouteNotFound(r)
		}
		current := &call[C]{ResponseWriter: a.router.Response(c), c: c}
		h.ServeHTTP(current, r)
		return current.err
	}
}

// operationHandler returns the handler that runs the middlewares of an operation, and then h. wrap may be nil.
func (a *API[C]) operationHandler(h http.Handler, wrap Wrapper[C]) http.Handler {
	serve := func(c C) error {
		w, r := a.router.Response(c), c.Request()
		if writer := findErrorWriter(w); writer != nil {
			writer.hasReachedHandler.Store(true)
		}
		switch values, ok := routers.ValuesOf(c, entry.ContextName); {
		case !ok:
			live := &liveValues{Context: r.Context(), get: c.Get}
			defer live.end()
			r = r.WithContext(live)
		case len(values) > 0:
			r = r.WithContext(&copiedValues{r.Context(), values})
		}
		h.ServeHTTP(w, r)
		return nil
	}
	if wrap != nil {
		serve = wrap(serve)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		current := w.(*call[C])
		current.err = serve(current.c)
	})
}

// copiedValues is a context that also returns the values of an Echo context by their names. It has a copy of
// them, because Echo reuses its context for another request, and a function may keep its own for longer.
type copiedValues struct {
	context.Context
	values []routers.Value
}

func (c *copiedValues) Value(key any) any {
	value := c.Context.Value(key)
	if name, isName := key.(string); isName && value == nil {
		for _, v := range c.values {
			if v.Name == name {
				return v.Value
			}
		}
	}
	return value
}

// liveValues is like copiedValues for an Echo context whose values cannot be listed, such as a team's own type.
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

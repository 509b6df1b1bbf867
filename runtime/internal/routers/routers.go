// Package routers isolates the code that depends on the internals of third-party routers, without
// importing any of them. ".ci/run library" tests it against these versions:
//
//   - chi v5.5.0: the name of its context key
//   - Echo v4 and v5, as pinned in go.mod: the field that holds a context's values, and ServeHTTP
//     on the call stack
//   - Fiber v2.52.16 and v3.7.0: the name of the function in adaptor.HTTPMiddleware
//   - Gin v1.12.0: its writer's Written method, and its responses to a request without a route
package routers

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// IsRouter reports whether h is known to route every request by method and path. Any other handler
// may serve a single route and mistake a subrequest for its mutation.
func IsRouter(h http.Handler) bool {
	if _, isMux := h.(*http.ServeMux); isMux {
		return true
	}
	switch typeName(h) {
	case "github.com/go-chi/chi/v5.Mux", ginEngine, "github.com/gorilla/mux.Router",
		"github.com/labstack/echo/v4.Echo", "github.com/labstack/echo/v5.Echo":
		return true
	}
	return false
}

const ginEngine = "github.com/gin-gonic/gin.Engine"

// typeName returns the qualified name of the type that h points to, or "".
func typeName(h http.Handler) string {
	t := reflect.TypeOf(h)
	if t == nil || t.Kind() != reflect.Pointer {
		return ""
	}
	return t.Elem().PkgPath() + "." + t.Elem().Name()
}

// HasNoRoute reports whether h's response to r is known to come from a router that ran no handler.
// Status and text aren't enough, because a handler can call http.NotFound after a change.
func HasNoRoute(h http.Handler, r *http.Request, status int, header http.Header, body []byte) bool {
	if status != http.StatusNotFound && status != http.StatusMethodNotAllowed {
		return false
	}
	if mux, isMux := h.(*http.ServeMux); isMux {
		_, pattern := mux.Handler(r)
		return pattern == ""
	}
	// Only Gin's router omits the charset. Context.String and http.NotFound don't.
	isDefault := string(body) == "404 page not found" || string(body) == "405 method not allowed"
	return typeName(h) == ginEngine && isDefault && header.Get("Content-Type") == "text/plain"
}

// Value is a named value in an Echo context.
type Value struct {
	Name  string
	Value any
}

// ValuesOf lists the values in an Echo context, except the adapters' own; Echo has no method for
// this. It returns false if c has a different type, such as an application's custom context, or if
// Echo's fields have changed.
func ValuesOf(c interface{ Get(name string) any }) (values []Value, ok bool) {
	v := reflect.ValueOf(c)
	index := storeIndex(v.Type())
	if index == nil {
		return nil, false
	}
	store := v.Elem().FieldByIndex(index)
	own := []string{entry.ContextName, entry.ErrorWriterName, entry.MountedName}
	others := store.Len()
	for _, name := range own {
		if c.Get(name) != nil {
			others--
		}
	}
	if others == 0 {
		return nil, true
	}
	for _, key := range store.MapKeys() {
		if name := key.String(); !slices.Contains(own, name) {
			values = append(values, Value{name, c.Get(name)})
		}
	}
	return values, true
}

// storeIndexes caches storeIndex, because field lookup is slow. A binary has only a few context
// types.
var storeIndexes sync.Map

// storeIndex returns the index of the field that holds the values, or nil if t is not Echo's
// context type.
func storeIndex(t reflect.Type) (index []int) {
	if known, ok := storeIndexes.Load(t); ok {
		index, _ = known.([]int)
		return index
	}
	if t.Kind() == reflect.Pointer && strings.HasPrefix(t.Elem().PkgPath(), "github.com/labstack/echo/") {
		if field, ok := t.Elem().FieldByName("store"); ok && field.Type.Kind() == reflect.Map && field.Type.Key().Kind() == reflect.String {
			index = field.Index
		}
	}
	storeIndexes.Store(t, index)
	return index
}

// WithoutChiRoute returns a context that hides an outer chi router's match. An inner chi router
// would otherwise reuse its method and path, and run the mutation's handler for a subrequest.
func WithoutChiRoute(ctx context.Context) context.Context { return unroutedContext{ctx} }

type unroutedContext struct{ context.Context }

func (c unroutedContext) Value(key any) any {
	if named, ok := key.(fmt.Stringer); ok && named.String() == "chi context value RouteContext" {
		return nil
	}
	return c.Context.Value(key)
}

// IsFiberMiddleware reports whether the calling middleware is being applied by Fiber's
// adaptor.HTTPMiddleware. That adapter runs the handler after the middleware has returned, so the
// guard would store an empty 200. Only the call stack distinguishes it from adaptor.HTTPHandler,
// which works.
func IsFiberMiddleware() bool {
	var callers [6]uintptr // kept small, because Echo applies middleware on every request
	return slices.ContainsFunc(callers[:runtime.Callers(3, callers[:])], func(pc uintptr) bool {
		caller := runtime.FuncForPC(pc - 1)
		return strings.Contains(caller.Name(), ".HTTPMiddleware.") && isInModule(caller, pc-1, "gofiber/")
	})
}

// MayHaveEcho returns false if the binary is known not to contain Echo.
var MayHaveEcho = sync.OnceValue(func() bool {
	info, ok := debug.ReadBuildInfo()
	if !ok || len(info.Deps) == 0 {
		return true
	}
	return slices.ContainsFunc(info.Deps, func(m *debug.Module) bool { return strings.Contains(m.Path, "labstack/echo") })
})

// Stack describes the calling goroutine, to show whether timeout middleware inside Echo has started it.
// The response writer's type can't: it is the same behind an http.TimeoutHandler around the whole
// Echo, which is safe, and any middleware can hide it.
type Stack struct {
	// StartsInTimeoutHandler is true if http.TimeoutHandler, which middleware.Timeout uses, started it.
	StartsInTimeoutHandler bool
	// StartsInEcho is true if it ran Echo's middleware before any call to Echo's ServeHTTP.
	StartsInEcho bool
	// ServesEcho is true if it is inside Echo's ServeHTTP.
	ServesEcho bool
}

// ReadStack describes the calling goroutine.
func ReadStack() (s Stack) {
	var callers [256]uintptr
	count := runtime.Callers(2, callers[:])
	if count == len(callers) { // the outermost frames are missing
		return Stack{ServesEcho: true}
	}
	for _, pc := range slices.Backward(callers[:count]) {
		caller := runtime.FuncForPC(pc - 1)
		switch name := caller.Name(); {
		case strings.HasSuffix(name, ".(*Echo).ServeHTTP"):
			s.ServesEcho = true
			return s
		case strings.HasPrefix(name, "net/http.(*timeoutHandler).ServeHTTP."):
			s.StartsInTimeoutHandler = true
		case !s.StartsInEcho:
			s.StartsInEcho = isInModule(caller, pc-1, "labstack/echo")
		}
	}
	return s
}

// isInModule tests a function's file, because an inlined closure is named after its caller's package.
func isInModule(f *runtime.Func, pc uintptr, module string) bool {
	file, _ := f.FileLine(pc)
	return strings.Contains(file, module)
}

// sharedWriter is the writer of a router such as Gin, whose handlers get it from the router's own
// context.
type sharedWriter interface {
	http.ResponseWriter
	Written() bool
}

// BypassWriter wraps a writer that handlers can reach directly, bypassing middleware. It discards
// the middleware's response if a handler has already responded to the client.
type BypassWriter struct {
	sharedWriter
	isBypassed bool
}

// NewBypassWriter wraps w if it belongs to a router such as Gin, and otherwise returns nil.
func NewBypassWriter(w http.ResponseWriter) *BypassWriter {
	if shared, ok := w.(sharedWriter); ok {
		return &BypassWriter{sharedWriter: shared}
	}
	return nil
}

// DetectBypass reports whether a handler has responded to the client. If so, w discards later
// writes.
func (w *BypassWriter) DetectBypass() bool {
	w.isBypassed = w.Written()
	return w.isBypassed
}

// Unwrap lets http.ResponseController find the router's writer.
func (w *BypassWriter) Unwrap() http.ResponseWriter { return w.sharedWriter }

// WriteHeader implements http.ResponseWriter.
func (w *BypassWriter) WriteHeader(status int) {
	if !w.isBypassed {
		w.sharedWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *BypassWriter) Write(p []byte) (int, error) {
	if w.isBypassed {
		return len(p), nil
	}
	return w.sharedWriter.Write(p)
}

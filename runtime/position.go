package runtime

import (
	"errors"
	"net/http"
	goruntime "runtime"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file handles the positions in a router from which the guard does not wrap the whole server.

// protectedServer is the result of Protect for a handler that may not be a router. The method Use of a
// router passes the handler of a single route, and a read that reached dropTable would drop the table.
type protectedServer struct{ guarded http.Handler }

// withSafeReads returns guarded, which wraps server. Unless the result is the handler of the http.Server,
// or server is certainly a router, the guard's reads go to the http.Server.
func withSafeReads(guarded, server http.Handler) http.Handler {
	switch server.(type) {
	case *http.ServeMux, *entry.SecondPass:
		return guarded
	}
	return &protectedServer{guarded}
}

func (p *protectedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if server := httpServerOf(r); server != nil && server.Handler != p {
		r = entry.Mark(r, nil)
	}
	p.guarded.ServeHTTP(w, r)
}

// isFiberMiddleware reports whether Fiber's adaptor.HTTPMiddleware applies the guard to a handler. That
// adapter runs the handler after the guard has returned, so the guard would store an empty 200. Only the
// stack distinguishes it from adaptor.HTTPHandler, which works.
func isFiberMiddleware() bool {
	var callers [6]uintptr // few, because Echo applies its middlewares for each request
	return slices.ContainsFunc(callers[:goruntime.Callers(3, callers[:])], func(pc uintptr) bool {
		caller := goruntime.FuncForPC(pc - 1)
		if !strings.Contains(caller.Name(), ".HTTPMiddleware.") {
			return false
		}
		file, _ := caller.FileLine(pc - 1)
		return strings.Contains(file, "gofiber/")
	})
}

func fiberMiddlewareError() *Error {
	return Errorf(http.StatusInternalServerError, "",
		"The server is set up wrongly: adaptor.HTTPMiddleware hides responses from the guard; serve runtime.Protect(adaptor.FiberApp(app), guard)")
}

// routerWriter is the writer of a router such as Gin, which gives it to the handlers in its own context.
type routerWriter interface {
	http.ResponseWriter
	Written() bool
}

var errBypassed = errors.New("the handler has written its response past the guard; serve runtime.Protect(router, guard)")

// bypassWriter discards the guard's response if the handler has already responded to the client.
type bypassWriter struct {
	routerWriter
	isBypassed bool
}

// detectBypass changes a handler so that it fails if it responds through w, and not through the guard. The
// outcome is then unknown. Otherwise the guard would store an empty 200.
func detectBypass(w http.ResponseWriter, h Handler) (http.ResponseWriter, Handler) {
	router, ok := w.(routerWriter)
	if !ok {
		return w, h
	}
	outer := &bypassWriter{routerWriter: router}
	return outer, func(w http.ResponseWriter, r *http.Request) error {
		err := h(w, r)
		if a, isBuffered := w.(*attempt); isBuffered && a.status == 0 && router.Written() {
			outer.isBypassed = true
			return stateUnknownError("The response is lost", errBypassed)
		}
		return err
	}
}

func (w *bypassWriter) Unwrap() http.ResponseWriter { return w.routerWriter }

func (w *bypassWriter) WriteHeader(status int) {
	if !w.isBypassed {
		w.routerWriter.WriteHeader(status)
	}
}

func (w *bypassWriter) Write(p []byte) (int, error) {
	if w.isBypassed {
		return len(p), nil
	}
	return w.routerWriter.Write(p)
}

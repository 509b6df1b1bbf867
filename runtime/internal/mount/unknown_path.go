package mount

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// A client may get 400 or 405 where Echo's router reports 404. Access logs and metrics take the
// status from either the error or the context, so this file puts the client's status in both.

// UnknownPath returns the error that middleware sees in place of the router's 404. It still matches
// notFound with errors.Is.
func (a *API[C]) UnknownPath(c C, notFound error) error {
	r := c.Request()
	if !a.resemblesAPIPath(r) || a.ownerOf(r) != ownerNobody {
		return notFound
	}
	response := a.noRoute(c)
	cause := fmt.Errorf("find the route: %w", notFound) // Echo v4 would use a direct cause's status
	return a.router.NewError(response.Status, response.Message, cause)
}

// noRoute returns the error for a request that matches no operation. Echo itself finds no 405 in a
// group that has middleware.
func (a *API[C]) noRoute(c C) *runtime.Error {
	return a.unrouted.ErrorFor(a.newCall(c), c.Request(), a.depthOf(c.Request()))
}

// OwnMethods returns the methods for which the application's routes serve the request's path.
func (current *call[C]) OwnMethods() (methods []string) {
	a, probe := current.api, *current.c.Request()
	listed := map[string]bool{}
	for _, route := range a.router.Routes() {
		listed[route.Method] = true
	}
	for probe.Method = range listed {
		if found := a.router.Find(&probe); probe.Method != notFoundMethod && !a.routes[found] && a.hasRoute(found) {
			methods = append(methods, probe.Method)
		}
	}
	return methods
}

// depthOf returns the number of segments after the group's path, or 0 for a path outside the API.
func (a *API[C]) depthOf(r *http.Request) int {
	if !a.Covers(r) {
		return 0
	}
	return strings.Count(routedPath(r), "/") - strings.Count(a.base, "/")
}

// resemblesAPIPath reports whether r's path starts like one of the API's, as /v1/nope does. For
// other paths, middleware may depend on the router's 404; Echo's Static uses it to serve a web
// application's index page.
func (a *API[C]) resemblesAPIPath(r *http.Request) bool { return beginsWithAny(r, &a.beginnings) }

// ShowStatus sets the context's status to the one that the client will get, if the ErrorWriter is
// going to replace the error handler's response.
func (a *API[C]) ShowStatus(c C) {
	writer := findErrorWriter(a.router.Response(c))
	if writer == nil || !writer.isHeld {
		return
	}
	err := writer.replacement()
	if response, ok := errors.AsType[*runtime.Error](err); ok {
		a.router.SetStatus(c, response.Status)
	} else if err != nil {
		a.router.SetStatus(c, http.StatusInternalServerError)
	}
}

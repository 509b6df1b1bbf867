package mount

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// The client gets 400 for an unknown path, but Echo's router reports 404. Access logs and metrics take the status from
// the error or from the context, so this file puts the client's status into both places.

// UnknownPath returns the error that the middlewares get in place of the router's 404. That error still matches notFound.
func (a *API[C]) UnknownPath(c C, notFound error) error {
	r := c.Request()
	if !a.resemblesAPIPath(r) || a.ownerOf(r) != ownerNobody {
		return notFound
	}
	response := runtime.RouteNotFound(r)
	cause := fmt.Errorf("find the route: %w", notFound) // Echo v4 would send the status of a direct cause
	return a.router.NewError(response.Status, response.Message, cause)
}

// resemblesAPIPath reports whether a path begins like a path of the API, as /v1/nope does. For other paths, a middleware may
// depend on the router's 404: Echo's Static then serves the start page of a web application.
func (a *API[C]) resemblesAPIPath(r *http.Request) bool {
	path := routedPath(r)
	length := strings.Count(a.base, "/") + 2 // the segments of the group's path, and one more
	return slices.ContainsFunc(a.roots, func(root []string) bool { return beginsWith(path, root[:min(length, len(root))]) })
}

// ShowStatus gives the context the status that the client will get, if the ErrorWriter will replace the response of
// the application's error handler.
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

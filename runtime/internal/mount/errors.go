package mount

import (
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Owns reports whether the API covers a request, and the team has no route for it.
func (a *API[C]) Owns(r *http.Request) bool { return a.Covers(r) && a.ownerOf(r) != ownerTeam }

// HandleError writes the response for an error of a middleware or of the router. It returns false if the team's error handler
// must get the error instead. That is so on the team's routes, and for the team's own types of errors: only that handler knows
// their status. On a route of the API, the ErrorWriter then replaces its response.
//
// isCommitted is true if Echo has begun the response.
func (a *API[C]) HandleError(c C, err error, isCommitted bool) bool {
	w, r := a.router.Response(c), c.Request()
	owner := a.ownerOf(r)
	if owner == ownerTeam {
		return false
	}
	response := responseTo(r, owner, err)
	if writer := findErrorWriter(w); writer != nil && a.hasIcebergErrors {
		if writer.cause.Store(&err); response == nil && !isCommitted {
			return false
		}
	}
	if isCommitted {
		return true
	}
	if a.Guarded != nil {
		r = a.Guarded.WithErrorForm(r)
	}
	if response != nil {
		err = response
	}
	runtime.WriteError(w, r, err)
	return true
}

// responseTo returns the error to send for an error of the runtime or of Echo. It returns nil for other errors.
func responseTo(r *http.Request, owner owner, err error) error {
	if _, ok := errors.AsType[*runtime.Error](err); ok {
		return err
	}
	if status, message := entry.RouterStatus(err); status != 0 {
		return statusError(r, owner, status, message, err)
	}
	return nil
}

// statusError returns the error with a status that a middleware or the router has chosen.
func statusError(r *http.Request, owner owner, status int, message string, cause error) *runtime.Error {
	if status == http.StatusNotFound && owner == ownerAPI { // the route exists
		return &runtime.Error{Status: status, Message: message, Cause: cause}
	}
	return codec.RouterError(r, status, message, cause)
}

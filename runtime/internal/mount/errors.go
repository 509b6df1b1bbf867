package mount

import (
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// NeedsErrorWriter reports whether an error handler must add an ErrorWriter. A request for the API has none if a middleware of e.Pre has
// failed before the adapter's own, or has rewritten the path after it.
func (a *API[C]) NeedsErrorWriter(c C) bool {
	return !HasErrorWriter(a.router.Response(c)) && a.Covers(c.Request()) && a.ownerOf(c.Request()) != ownerTeam
}

// HandleError handles an error of a middleware or of the router. It returns false if the team's error handler must get the error.
//
// That handler also gets most errors on the routes of Iceberg's API, because it may log them, choose their status or add headers. The
// ErrorWriter then replaces its body. isCommitted is true if Echo has begun the response.
func (a *API[C]) HandleError(c C, err error, isCommitted bool) bool {
	w, r := a.router.Response(c), c.Request()
	who := a.ownerOf(r)
	if who == ownerTeam {
		return false
	}
	writer := findErrorWriter(w)
	if writer != nil {
		writer.Fail(err)
	}
	if isCommitted {
		return true
	}
	if _, hasForm := errors.AsType[*runtime.Error](err); !hasForm && writer != nil && a.hasIcebergErrors {
		return false
	}
	if a.Guarded != nil {
		r = a.Guarded.WithErrorForm(r)
	}
	runtime.WriteError(w, r, responseTo(r, who, err))
	return true
}

// responseTo returns the error to send for an error of a middleware or of the router.
func responseTo(r *http.Request, who owner, err error) error {
	if _, hasForm := errors.AsType[*runtime.Error](err); hasForm {
		return err
	}
	if status, message := entry.RouterStatus(err); status != 0 {
		return statusError(r, who, status, message, err)
	}
	return err
}

// statusError returns the error with a status that a middleware or the router has chosen.
func statusError(r *http.Request, who owner, status int, message string, cause error) *runtime.Error {
	if status == http.StatusNotFound && who == ownerAPI { // the route exists
		return &runtime.Error{Status: status, Message: message, Cause: cause}
	}
	return codec.RouterError(r, status, message, cause)
}

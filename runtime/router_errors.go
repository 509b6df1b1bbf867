package runtime

import (
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// withRouterErrors returns a handler for which an error of the team's router, such as an *echo.HTTPError, becomes an
// Error with the same status and message.
func withRouterErrors(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := h(w, r)
		if _, isOwn := errors.AsType[*Error](err); err == nil || isOwn {
			return err
		}
		if status, message := entry.RouterStatus(err); status != 0 {
			return &Error{Status: status, Message: message, Cause: err}
		}
		return err
	}
}

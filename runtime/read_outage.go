package runtime

import (
	"errors"
	"net/http"
	"time"
)

// readOutageAs503 replaces the 500 of a GET or HEAD that failed in a database outage, so that
// clients keep retrying. cause is the handler's error, and routed is that error with the status
// that the router chose. g may be nil.
//
// Mutations keep their status, because 503 with Retry-After would claim that nothing was applied.
// So do the subrequests from which the guard determines a mutation's outcome.
func (g *Guard) readOutageAs503(r *http.Request, cause, routed error) error {
	if cause == nil || g == nil || g.outages == nil {
		return routed
	}
	if !isOneOf(r.Method, http.MethodGet, http.MethodHead) || IsGuardRequest(r.Context()) {
		return routed
	}
	if _, isComplete := errors.AsType[*Error](cause); isComplete {
		return routed
	}
	if toError(routed).Status != http.StatusInternalServerError || !g.outages.IsOutage(r.Context(), cause) {
		return routed
	}
	if handler := errorHandlerOf(r); handler != nil {
		handler.RecordOutage(r)
	}
	return &Error{
		Status:     http.StatusServiceUnavailable,
		Message:    "The database is busy or unavailable",
		RetryAfter: time.Second,
		Cause:      cause,
	}
}

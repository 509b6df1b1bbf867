// Package httpmsg answers simple questions about HTTP messages for all parts of the guard: the class of a status,
// the media type, the content coding, and the members of a JSON body.
package httpmsg

import (
	"net/http"
	"slices"
)

// StatusAuthenticationTimeout is the status 419 of Iceberg's spec. net/http has no name for it.
const StatusAuthenticationTimeout = 419

// StatusClientClosed is the status that some frameworks send when the context of a request ends.
const StatusClientClosed = 499

// IsSuccess reports whether a status is a 2xx.
func IsSuccess(status int) bool { return status >= 200 && status <= 299 }

// IsRedirect reports whether a status is a 3xx.
func IsRedirect(status int) bool { return status >= 300 && status <= 399 }

// IsClientError reports whether a status is a 4xx.
func IsClientError(status int) bool { return status >= 400 && status <= 499 }

// IsTimeout reports whether a status is one of the 4xx that follow the end of a context.
func IsTimeout(status int) bool {
	return status == http.StatusRequestTimeout || status == StatusClientClosed
}

// IsUnauthenticated reports whether a status asks the client to log in.
func IsUnauthenticated(status int) bool {
	return slices.Contains([]int{http.StatusUnauthorized, http.StatusProxyAuthRequired, StatusAuthenticationTimeout}, status)
}

// AllowsBody reports whether a response with a status may have a body.
func AllowsBody(status int) bool {
	return status != http.StatusNoContent && status != http.StatusNotModified
}

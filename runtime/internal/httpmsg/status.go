// Package httpmsg provides the HTTP helpers shared across the guard: status classes, media types,
// content codings and the fields of JSON bodies.
package httpmsg

import (
	"net/http"
	"slices"
)

// StatusAuthenticationTimeout is the Iceberg spec's status 419, which net/http doesn't define.
const StatusAuthenticationTimeout = 419

// StatusClientClosed is the status that some frameworks send when a request's context is canceled.
const StatusClientClosed = 499

// IsSuccess reports whether a status is a 2xx.
func IsSuccess(status int) bool { return status >= 200 && status <= 299 }

// IsRedirect reports whether a status is a 3xx.
func IsRedirect(status int) bool { return status >= 300 && status <= 399 }

// IsClientError reports whether a status is a 4xx.
func IsClientError(status int) bool { return status >= 400 && status <= 499 }

// IsTimeout reports whether a status is a 4xx that results from a canceled or expired context.
func IsTimeout(status int) bool {
	return status == http.StatusRequestTimeout || status == StatusClientClosed
}

// IsUnauthenticated reports whether a status asks the client to log in.
func IsUnauthenticated(status int) bool {
	return slices.Contains([]int{http.StatusUnauthorized, http.StatusProxyAuthRequired, StatusAuthenticationTimeout}, status)
}

// AllowsBody reports whether a response with this status may have a body.
func AllowsBody(status int) bool {
	return status != http.StatusNoContent && status != http.StatusNotModified
}

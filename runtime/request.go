package runtime

import (
	"context"
	"net/http"
)

// Request is the parameter of Config.Authorize, Config.Reconcile and Config.Replay. It is valid only
// during the call.
type Request struct {
	// Operation is the requested operation.
	Operation *Operation
	// Principal identifies who sent the request. It is empty without authentication.
	Principal string

	http  *http.Request
	state *requestState
}

// HTTP returns the request. Use Body to read its body.
func (r *Request) HTTP() *http.Request { return r.http }

// PathValue returns a path parameter; see the function PathValue. For a namespace, use NamespaceLevels.
func (r *Request) PathValue(name string) (value string, ok bool, err error) {
	return r.state.pathValue(name)
}

// RawPathValue returns a path parameter before decoding; see the function RawPathValue.
func (r *Request) RawPathValue(name string) string { return r.state.findPathValue(name).Raw }

// Query returns the first value of a query parameter, or an empty string.
func (r *Request) Query(name string) string { return r.http.URL.Query().Get(name) }

// Body returns the request body, which must not be changed. The handler can read it too. The
// error is a 413 if the body is too large, and a 415 if it has a content coding.
func (r *Request) Body() ([]byte, error) { return r.state.readBody(r.http) }

// SetValue passes a value from Config.Authorize to the handler, for example a parsed body. The
// handler gets it from its context by the key; see context.WithValue.
func (r *Request) SetValue(key, value any) {
	r.http = r.http.WithContext(context.WithValue(r.http.Context(), key, value))
}

package runtime

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/separators"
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

// responseState has the values that SetHeader, AddHeader, SetStatus and Summarize have set.
type responseState struct {
	header     http.Header
	added      http.Header // see AddHeader
	status     int
	summary    []byte
	summarized bool
	cause      error // the error of the handler, also if its router has written the response
}

// newState returns the state of a request of which only the operation is known.
func newState(op *Operation) *requestState { return &requestState{endpoint: endpoint{op: op}} }

type (
	requestStateKey  struct{}
	requestHeaderKey struct{}
	wrappingKey      struct{} // for the state of the innermost request that Middleware serves
)

// stateContext has the values that the guard gives each request. A context for each value would cost more.
type stateContext struct {
	context.Context
	state  *requestState
	header http.Header
}

func (c *stateContext) Value(key any) any {
	switch {
	case key == requestStateKey{}, key == wrappingKey{} && c.state.wrapper != nil:
		return c.state
	case key == requestHeaderKey{}:
		return c.header
	case key == entry.OperationKey{}:
		return c.state.op
	case key == separators.SplitterKey{} && c.state.separators != nil:
		return c.state
	case key == entry.HasStatusKey{}:
		return c.state.response.status != 0
	}
	return c.Context.Value(key)
}

func requestStateOf(ctx context.Context) *requestState {
	state, _ := ctx.Value(requestStateKey{}).(*requestState)
	return state
}

// findPathValue returns the zero value if the path has no such parameter.
func (s *requestState) findPathValue(name string) pathmatch.Value {
	return pathmatch.Find(s.pathValues, name)
}

func (s *requestState) pathValue(name string) (value string, ok bool, err error) {
	found := s.findPathValue(name)
	if value, err = url.QueryUnescape(found.Raw); err != nil {
		return "", true, Errorf(http.StatusBadRequest, "", "Path parameter %s is not validly encoded: %q", name, found.Raw)
	}
	return value, found != pathmatch.Value{}, nil
}

func readLimited(r *http.Request, limit int64, allowCoding bool) ([]byte, error) {
	if r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
		return nil, nil
	}
	if coding := httpmsg.ContentCoding(r.Header); coding != "" && !allowCoding {
		return nil, Errorf(http.StatusUnsupportedMediaType, "",
			"Request body has the content coding %.100q, and must be sent without one", coding)
	}
	if r.ContentLength > limit {
		return nil, bodyTooLargeError(limit)
	}
	body, err := readAll(io.LimitReader(r.Body, limit+1), r.ContentLength)
	if err != nil {
		return nil, unreadableBodyError(r, err)
	}
	if int64(len(body)) > limit {
		return nil, bodyTooLargeError(limit)
	}
	return body, nil
}

// unreadableBodyError returns the response to an error of a request's body. If a middleware has replaced the body,
// its error keeps its status.
func unreadableBodyError(r *http.Request, err error) error {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal
	}
	if maxBytes, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return bodyTooLargeError(maxBytes.Limit)
	}
	if status, _ := entry.RouterStatus(err); status != 0 { // such as the 413 of Echo's BodyLimit for a chunked body
		return routeError(r, err)
	}
	return &Error{Status: http.StatusBadRequest, Message: "Request body could not be read to its end", Cause: err}
}

// readAll is like io.ReadAll, but copies little if the body has the announced length. The buffer grows
// in steps, so that a client cannot occupy much memory by only announcing a large body.
func readAll(r io.Reader, announced int64) ([]byte, error) {
	const firstSize, growth = 32 << 10, 8
	var body []byte
	for int64(len(body)) <= announced {
		if len(body) == cap(body) {
			size := announced + 1 // the last Read needs space to report the end
			for size > firstSize && size/growth > int64(len(body)) {
				size /= growth
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := r.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if err == io.EOF {
			return body, nil
		}
		if err != nil {
			return nil, err
		}
	}
	// The length is unknown, or a middleware has replaced the body.
	return io.ReadAll(io.MultiReader(bytes.NewReader(body), r))
}

func bodyTooLargeError(limit int64) *Error {
	return Errorf(http.StatusRequestEntityTooLarge, "", "Request body is larger than %d bytes", limit)
}

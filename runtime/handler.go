package runtime

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// Handler serves an operation. If it returns an error, the guard sends the error in Iceberg's
// format; see Error.
type Handler func(w http.ResponseWriter, r *http.Request) error

// WithPrincipal returns a context with the principal of a request. If your authentication calls it, a
// key belongs to its principal. Otherwise a caller gets a replay only with the credentials of the
// first request, or if it can read the same object. The name must identify the user or service, and
// not its token, because tokens are renewed between retries.
func WithPrincipal(ctx context.Context, name string) context.Context {
	return identity.WithPrincipal(ctx, name)
}

// Principal returns the name that WithPrincipal has stored, or an empty string.
func Principal(ctx context.Context) string {
	return identity.Principal(ctx)
}

// Key returns the idempotency key of a handler's request. It is empty if the request has no
// key or if keys are ignored. For a key that is no UUID, it is a hash of the key and the principal.
func Key(ctx context.Context) string {
	if state := requestStateOf(ctx); state != nil {
		return state.key
	}
	return ""
}

// TakenOver reports whether an earlier attempt of the request ended without a stored outcome, so
// that its changes may have been applied already. That attempt ran in two-phase mode.
func TakenOver(ctx context.Context) bool {
	state := requestStateOf(ctx)
	return state != nil && state.takenOver
}

// RawBody returns the request body as it was sent. It must not be changed. It is nil for
// operations without a body.
func RawBody(ctx context.Context) []byte {
	if state := requestStateOf(ctx); state != nil {
		return state.body
	}
	return nil
}

// WithRawBody returns a context in which RawBody returns body. It is for tests that call the
// function of an operation without an HTTP request.
func WithRawBody(ctx context.Context, body []byte) context.Context {
	state := newState(&Operation{})
	state.setBody(body)
	return context.WithValue(ctx, requestStateKey{}, state)
}

// RequestHeader returns the first value of a header of the request, or an empty string. It is for headers that the spec
// does not declare, such as User-Agent. Headers do not belong to the key, so a retry may have other values.
func RequestHeader(ctx context.Context, name string) string {
	header, _ := ctx.Value(requestHeaderKey{}).(http.Header)
	return header.Get(name)
}

// PathValue returns a path parameter, decoded once. "+" is a plus, except in requests of
// Iceberg's Java client, which encodes a space as "+". ok is false if the path has no such
// parameter, for example because the optional prefix was left out. The error is a 400.
func PathValue(ctx context.Context, name string) (value string, ok bool, err error) {
	if state := requestStateOf(ctx); state != nil {
		return state.pathValue(name)
	}
	return "", false, nil
}

// RawPathValue returns a path parameter before decoding, or an empty string. Use it to split a
// namespace on a separator that can also be part of a level, and decode the parts with
// url.QueryUnescape.
func RawPathValue(ctx context.Context, name string) string {
	if state := requestStateOf(ctx); state != nil {
		return state.findPathValue(name).Raw
	}
	return ""
}

// SetHeader sets a header of the success response under exactly this name: net/http would send
// ETag as Etag, which Iceberg's Java client does not find.
func SetHeader(ctx context.Context, name, value string) {
	if state := requestStateOf(ctx); state != nil {
		if state.response.header == nil {
			state.response.header = http.Header{}
		}
		state.response.header[name] = []string{value}
		state.response.added.Del(name)
	}
}

// AddHeader adds a value to a header of the success response. Unlike SetHeader, it keeps the values that the handler
// and the middlewares have set. Use it to send two cookies, for example.
func AddHeader(ctx context.Context, name, value string) {
	if state := requestStateOf(ctx); state != nil {
		if state.response.added == nil {
			state.response.added = http.Header{}
		}
		state.response.added.Add(name, value)
	}
}

// SetStatus sets the status of the success response. The default is Operation.Status, or in generated code
// the lowest status that the spec declares for the result. For a status without a body, such as 304, the handler returns a nil body.
func SetStatus(ctx context.Context, status int) {
	if state := requestStateOf(ctx); state != nil {
		state.response.status = status
	}
}

// Summarize gives the guard a summary to store instead of the response body, such as the
// location of a table's metadata. Config.Replay rebuilds the response from it. The summary
// must not contain a secret and must not be changed afterwards. It is used if the request has
// a key and succeeds.
func Summarize(ctx context.Context, summary []byte) {
	if state := requestStateOf(ctx); state != nil {
		state.response.summary = summary
		state.response.summarized = true
	}
}

// MetadataForSummary returns the part of a table's or view's metadata that a summary may contain; see [Summarize].
// With it, Config.Replay can build the response after the metadata file at location was deleted.
//
// It follows the rule for the responses that the guard stores itself. The result has no secrets, and isWhole is false
// if it lacks one. The result is nil if the request has no key, or if the metadata has more than 32 KiB (256 KiB for
// a creation). A staged table has no location and cannot be loaded, so these limits do not apply to it.
func MetadataForSummary(ctx context.Context, location string, metadata []byte) (stored []byte, isWhole bool) {
	state := requestStateOf(ctx)
	if state == nil || state.key == "" {
		return nil, false
	}
	return recovery.MetadataToStore(state.rule(), state.responses, location, metadata)
}

// ReadBody returns the request body. Only a Handler may call it. Generated code calls it. The error is a
// 413 if the body is too large, and a 415 if it has a content coding.
func ReadBody(r *http.Request) ([]byte, error) {
	if state := requestStateOf(r.Context()); state != nil {
		return state.readBody(r)
	}
	return readLimited(r, DefaultMaxRequestBody, false)
}

// ResponseStatus returns the status of the success response: that of SetStatus, or
// Operation.Status by default.
func ResponseStatus(ctx context.Context) int {
	if state := requestStateOf(ctx); state != nil {
		return cmp.Or(state.response.status, state.op.Status, http.StatusOK)
	}
	return http.StatusOK
}

// WriteResponse writes the success response of a Handler, with the status and the headers that
// SetStatus, SetHeader and AddHeader have set. Generated code calls it.
func WriteResponse(w http.ResponseWriter, r *http.Request, contentType string, body []byte) {
	if state := requestStateOf(r.Context()); state != nil {
		for name, values := range state.response.header {
			w.Header().Del(name)
			w.Header()[name] = values
		}
		for name, values := range state.response.added {
			w.Header()[name] = slices.Concat(w.Header()[name], values)
		}
	}
	status := ResponseStatus(r.Context())
	if !httpmsg.AllowsBody(status) {
		w.WriteHeader(status)
		return
	}
	if contentType != "" && len(w.Header()["Content-Type"]) == 0 {
		w.Header()["Content-Type"] = []string{contentType}
	}
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the client has disconnected
}

package runtime

import "context"

// WithRawBody returns a context in which RawBody returns body. It is for tests that call the
// function of an operation without an HTTP request.
func WithRawBody(ctx context.Context, body []byte) context.Context {
	return context.WithValue(ctx, requestStateKey{}, &requestState{endpoint: endpoint{op: &Operation{}}, bodyRead: true, body: body})
}

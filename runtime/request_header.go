package runtime

import (
	"context"
	"net/http"
)

type requestHeaderKey struct{}

func withRequestHeader(r *http.Request) context.Context {
	return context.WithValue(r.Context(), requestHeaderKey{}, r.Header)
}

// RequestHeader returns the first value of a header of the request, or an empty string. It is for headers that the spec
// does not declare, such as User-Agent. Headers do not belong to the key, so a retry may have other values.
func RequestHeader(ctx context.Context, name string) string {
	header, _ := ctx.Value(requestHeaderKey{}).(http.Header)
	return header.Get(name)
}

package entry

import (
	"context"
	"net/http"
)

// ContextName is the name under which a router's own context keeps the context of a second pass.
const ContextName = "onceberg.context"

type passedKey struct{}

// Restore returns the request with the values of the context of its second pass. A middleware may have
// started a new context. The guard would then serve the request again, and wait for its own key.
func Restore(passed context.Context, r *http.Request) *http.Request {
	if r.Context().Value(passedKey{}) != nil {
		return r
	}
	return r.WithContext(restoredContext{r.Context(), context.WithoutCancel(passed)})
}

type restoredContext struct {
	context.Context
	earlier context.Context
}

func (c restoredContext) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.earlier.Value(key)
}

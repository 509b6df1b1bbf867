package entry

import (
	"context"
	"net/http"
)

// ContextName is the key under which a router's own context stores the context of a Reentry,
// or true if there is none. It is set only in contexts that the router won't reuse.
const ContextName = "onceberg.context"

type reenteredKey struct{}

// Restore returns r with the context values of its reentry. Middleware may have replaced the
// context with a fresh one, in which case the guard would serve the request again and wait on its
// own key.
func Restore(reentered context.Context, r *http.Request) *http.Request {
	if r.Context().Value(reenteredKey{}) != nil {
		return r
	}
	return r.WithContext(restoredContext{r.Context(), context.WithoutCancel(reentered)})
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

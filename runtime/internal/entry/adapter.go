package entry

import (
	"net/http"
	"slices"
)

// Adapter is what package runtime needs from a router's package, which it must not import.
type Adapter struct {
	// StatusOf is RouterStatus for the router's error type.
	StatusOf func(error) (status int, message string)
	// StopContextReuse is StopContextReuse for the router's type. It returns false for any other.
	StopContextReuse func(server http.Handler) bool
}

var adapters []Adapter

// AddAdapter registers an adapter. It must be called from init.
func AddAdapter(a Adapter) { adapters = append(adapters, a) }

// StopContextReuse makes an Echo router create a context for each request, and reports whether
// server now does. Echo otherwise reuses a context as soon as timeout middleware returns, which it
// also does on a disconnect, and a handler that is still running would write to another client.
func StopContextReuse(server http.Handler) bool {
	_, isReentry := server.(*Reentry) // its adapter has already done so
	return isReentry || slices.ContainsFunc(adapters, func(a Adapter) bool { return a.StopContextReuse(server) })
}

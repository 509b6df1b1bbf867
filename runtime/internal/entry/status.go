package entry

// HasStatusKey is the context key of a bool, which is true if the handler has called runtime.SetStatus.
type HasStatusKey struct{}

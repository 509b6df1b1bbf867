package entry

// HasStatusKey is the context key for a bool that is true if the handler called runtime.SetStatus.
type HasStatusKey struct{}

package iceberg

import (
	"context"
	"strings"
)

// The guard builds a read from the request of a mutation. The generator must know which parameters that read has.

// IsHeaderOfRead reports whether a read keeps a header of the mutation. name is in canonical form.
func IsHeaderOfRead(name string) bool {
	switch name {
	case "Accept-Encoding", "Expect", "Range":
		return false
	}
	describesMutation := strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasSuffix(name, "Method-Override")
	return !describesMutation
}

// IsQueryOfRead reports whether a read keeps an entry in the query of the mutation.
func IsQueryOfRead(name string) bool { return name != "purgeRequested" && name != "snapshots" }

// GuardLoadsTablesKey is the context key for [GuardLoadsTables]. The guard gives it a non-nil value.
type GuardLoadsTablesKey struct{}

// GuardLoadsTables reports whether ctx belongs to a transaction whose tables the guard will load,
// to look for an earlier application, before it forwards a rejection.
func GuardLoadsTables(ctx context.Context) bool { return ctx.Value(GuardLoadsTablesKey{}) != nil }

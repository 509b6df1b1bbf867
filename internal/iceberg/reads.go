package iceberg

import (
	"context"
	"strings"
)

// The guard derives a read request from a mutation. The generator shares these rules, because it
// must know which parameters that read will have.

// IsHeaderOfRead reports whether the read inherits the named header from the mutation. name must be
// in canonical form.
func IsHeaderOfRead(name string) bool {
	switch name {
	case "Accept-Encoding", "Expect", "Range":
		return false
	}
	describesMutation := strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasSuffix(name, "Method-Override")
	return !describesMutation
}

// IsQueryOfRead reports whether the read inherits the named query parameter from the mutation.
func IsQueryOfRead(name string) bool { return name != "purgeRequested" && name != "snapshots" }

// GuardLoadsTablesKey is the context key for [GuardLoadsTables]. The guard sets it to a non-nil
// value.
type GuardLoadsTablesKey struct{}

// GuardLoadsTables reports whether ctx belongs to a transaction whose tables the guard will load,
// to look for an earlier application, before it forwards a rejection.
func GuardLoadsTables(ctx context.Context) bool { return ctx.Value(GuardLoadsTablesKey{}) != nil }

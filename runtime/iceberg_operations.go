package runtime

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
)

// IcebergOperations returns the operations in the Iceberg REST spec, for servers without a
// generated package. The caller must not modify them.
func IcebergOperations() []*Operation { return slices.Clone(icebergTable) }

// endpoint is an operation that a server serves, with the data that the guard derives from it.
type endpoint struct {
	op *Operation
	// standard holds op's rule or, if it has none, only the path after the prefix. It is nil
	// without a guard.
	standard *iceberg.Operation
	// route is the same for an element of IcebergOperations and its generated counterpart.
	route string
	// responses is nil without a guard.
	responses *outcome.Policy
}

func newEndpoint(op *Operation) endpoint {
	standard := iceberg.Identify(op.ID, op.Method, op.Path)
	if op.Rule != nil {
		declared, _ := iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status) // an invalid rule is opaque
		standard.Path = declared.Path
		standard.Rule = declared.Rule
	}
	if standard.Effect == iceberg.NoChange { // no subrequest can verify such a request
		standard.Rule = iceberg.Rule{}
	}
	return endpoint{op, &standard, op.routeWithoutNames(), policyOf(op)}
}

// rule returns the operation's rule, or nil if the guard doesn't know how to load its object. The
// rule's effect may still be unknown.
func (e endpoint) rule() *iceberg.Rule {
	if !e.standard.HasLoad() {
		return nil
	}
	return &e.standard.Rule
}

// escapedPath returns the request's encoded path, in which "+" means a space; see
// iceberg.EscapedPath.
func escapedPath(r *http.Request) string { return iceberg.EscapedPath(r) }

// expectedErrorType returns the error type that Iceberg clients expect from op for status, or an
// empty string. op may be nil.
func expectedErrorType(op *Operation, status int) string {
	if op == nil {
		return ""
	}
	contract, _ := iceberg.ContractOf(op.Method, op.Path)
	return contract.DefaultType(status)
}

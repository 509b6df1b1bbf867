package runtime

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// IcebergOperations returns the operations of Iceberg's REST spec, for a server without a generated
// package. The operations must not be changed.
func IcebergOperations() []*Operation { return slices.Clone(icebergTable) }

// endpoint is an operation of a server.
type endpoint struct {
	op *Operation
	// standard has the rule of op. If there is none, it has only the path after the prefix. It is nil without a guard.
	standard *iceberg.Operation
	// route is equal for an element of IcebergOperations and its generated counterpart.
	route string
}

func newEndpoint(op *Operation) endpoint {
	standard := iceberg.Identify(op.ID, op.Method, op.Path)
	if op.Rule != nil {
		declared, _ := iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status) // an invalid rule is opaque
		standard.Path = declared.Path
		standard.Rule = declared.Rule
	}
	if standard.Effect == iceberg.NoChange { // no read can check such a request
		standard.Rule = iceberg.Rule{}
	}
	return endpoint{op, &standard, op.routeWithoutNames()}
}

// hasRule reports whether the guard knows the load of the operation's object. It may not know the effect.
func (e endpoint) hasRule() bool { return e.standard != nil && e.standard.Read != "" }

// splitPath splits the escaped path of a request after its prefix.
func (e endpoint) splitPath(u *url.URL) (base string, segments []string, ok bool) {
	template := strings.Split(e.standard.Path, "/")[1:]
	escaped := cmp.Or(u.RawPath, u.EscapedPath())
	for _, variant := range pathVariants {
		segments = strings.Split(variant(escaped), "/")
		if _, ok := matchEnd(template, segments); ok {
			start := len(segments) - len(template)
			return strings.Join(segments[:start], "/"), segments[start:], true
		}
	}
	return "", nil, false
}

// pathVariants are the forms of a path that routers commonly accept, the most common first.
var pathVariants = []func(string) string{
	func(escaped string) string { return escaped },
	func(escaped string) string { return path.Clean("/" + escaped) },
	slashDecoder.Replace,
}

// escapedPath returns the encoded path of a request, in which "+" means a space; see iceberg.EscapedPath.
func escapedPath(r *http.Request) string { return iceberg.EscapedPath(r) }

// expectedErrorType returns the type that Iceberg's clients expect for an error of an operation, or an empty string. op may be nil.
func expectedErrorType(op *Operation, status int) string {
	if op == nil {
		return ""
	}
	contract, _ := iceberg.ContractOf(op.Method, op.Path)
	return contract.DefaultType(status)
}

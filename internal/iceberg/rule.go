// Package iceberg describes the behavior of Iceberg's operations and engines that matters for
// retries. The guard, commitcheck and the client base their decisions on a [Rule] and an [Engine]
// rather than on operation IDs or engine names. The package does no I/O.
package iceberg

import "slices"

// Rule describes what an operation does to the catalog. The zero value describes an unknown
// operation, which gets the strictest treatment.
type Rule struct {
	Effect Effect
	// Kind is the kind of object that the operation acts on.
	Kind Kind
	// Name says where the request carries that object's name.
	Name Naming
	// Read is the path template for loading the object, relative to the prefix. It may be set even
	// if the effect is unknown.
	Read string
	// Response says how much of the object a successful response contains.
	Response Response
	// Members lists additional fields of the load that a Metadata response includes.
	Members []string
	// UUID is the field of "metadata" that identifies an object of kind Other, or empty if there is
	// none.
	UUID string
}

// Effect is the change that an operation makes. It determines what harm a second run can do.
type Effect int

const (
	// Opaque is an unknown change. The request must not run again without proof that it was not
	// applied.
	Opaque Effect = iota
	// Create adds an object, and fails if the name is in use.
	Create
	// Register adds an object from a metadata file. With "overwrite" it replaces an object of the
	// same name.
	Register
	// Commit applies updates to tables if their requirements hold. Most commits can be found in the
	// table's history.
	Commit
	// Replace applies updates to a view. It has no requirement that prevents a second run.
	Replace
	// SetProperties sets and removes properties. A second run may overwrite newer values.
	SetProperties
	// Rename renames an object. A second run may rename a new object that has taken the old name.
	Rename
	// Drop removes an object from the catalog. A second run may remove a new object of the same
	// name.
	Drop
	// Plan starts, continues or cancels scan planning. It leaves the table unchanged.
	Plan
	// NoChange leaves the catalog unchanged, although the operation's method is POST.
	NoChange
	// Update changes an object in an unspecified way. Each change writes a new metadata file.
	Update
)

// Kind is a kind of object in a catalog.
type Kind int

// The kinds of objects.
const (
	NoKind Kind = iota
	Namespace
	Table
	View
	// Other is any other loadable object, such as a function.
	Other
)

// Naming says where a request carries its object's name.
type Naming int

const (
	// Unnamed means that the request names no object that is known to be loadable.
	Unnamed Naming = iota
	// InPath means that the request path starts with the object's path.
	InPath
	// InBody means that the name is in the body, as "namespace" for a namespace and "name"
	// otherwise. The request path starts with the path of the object's parent.
	InBody
	// InSourceAndDestination means that the body contains the old and new identifiers.
	InSourceAndDestination
	// InChanges means that each element of "table-changes" in the body has an identifier.
	InChanges
)

// Response says how a successful response's body relates to a load of the object.
type Response int

const (
	// NoDetails is a response without the object's metadata, properties or credentials.
	NoDetails Response = iota
	// Details is a response with metadata, properties or credentials, which is not rebuilt from a
	// load.
	Details
	// Metadata is a response with the load's "metadata" and "metadata-location" fields.
	Metadata
	// Loaded is a response with the same fields as the load.
	Loaded
)

// IsKnown reports whether the effect of the operation is known.
func (r Rule) IsKnown() bool { return r.Effect != Opaque }

// IsPartial reports whether the rule describes only an operation's shape, or only its load.
// Iceberg's semantics for namespaces, tables and views may not hold for it; for example, a second
// create may succeed.
func (r Rule) IsPartial() bool {
	return r.Kind == Other || r.Effect == Update || r.Effect == Opaque && r.Read != ""
}

// IsTransaction reports whether the operation commits to several tables. Its successful response
// has no body.
func (r Rule) IsTransaction() bool { return r.Effect == Commit && r.Name == InChanges }

// ReturnsObject reports whether a successful response contains a table or view that the client
// could also load.
func (r Rule) ReturnsObject() bool { return r.Response == Metadata || r.Response == Loaded }

// ReturnsDetails reports whether a successful response contains metadata, properties or
// credentials, which may include secrets that the spec doesn't declare.
func (r Rule) ReturnsDetails() bool { return r.Response != NoDetails }

// ReturnsMember reports whether a successful response includes the named field of the load
// response.
func (r Rule) ReturnsMember(name string) bool {
	return r.Response == Loaded || r.Response == Metadata && (name == "metadata" || name == "metadata-location" || slices.Contains(r.Members, name))
}

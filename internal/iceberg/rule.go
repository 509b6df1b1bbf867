// Package iceberg has the facts about Iceberg's operations and engines that retries depend on. The
// guard, commitcheck and the client decide by a [Rule] and an [Engine], and never by the ID of an
// operation or by the name of an engine. The package does no I/O.
package iceberg

import "slices"

// Rule describes what an operation does to the catalog. The zero value describes an unknown operation,
// which gets the strictest treatment.
type Rule struct {
	Effect Effect
	// Kind is the kind of the object that the operation is about.
	Kind Kind
	// Name says where a request has the name of that object.
	Name Naming
	// Read is the path template of the operation that loads the object, after the prefix. An unknown effect may have one too.
	Read string
	// Response says how much of the object a success returns.
	Response Response
	// Members lists more members of the load that a response of the form Metadata has.
	Members []string
	// UUID is the member of "metadata" that identifies an object of the kind Other. It is empty if there is none.
	UUID string
}

// Effect is the change that an operation makes. It determines the harm of a second run.
type Effect int

const (
	// Opaque is an unknown change. The request must not run again without proof that it was not applied.
	Opaque Effect = iota
	// Create adds an object, and fails if the name is in use.
	Create
	// Register adds an object from a metadata file. With "overwrite" it replaces an object of the same name.
	Register
	// Commit applies updates to tables if their requirements hold. The history of a table shows most commits.
	Commit
	// Replace applies updates to a view. It has no requirement that prevents a second run.
	Replace
	// SetProperties sets and removes properties. A second run may overwrite newer values.
	SetProperties
	// Rename gives an object another name. A second run may rename a new object with the old name.
	Rename
	// Drop removes an object from the catalog. A second run may remove a new object of the same name.
	Drop
	// Plan starts, continues or cancels the planning of a scan. It leaves the table unchanged.
	Plan
	// NoChange leaves the catalog unchanged, although the operation's method is POST.
	NoChange
	// Update changes an object in a way that is unknown here. Each change writes a new metadata file.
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
	// Other is any other object with a load, such as a function.
	Other
)

// Naming is the place where a request has the name of its object.
type Naming int

const (
	// Unnamed means that the request names no object that is known to have a load.
	Unnamed Naming = iota
	// InPath means that the path of the request starts with the path of the object.
	InPath
	// InBody means that the body has the name, as "namespace" for a namespace and otherwise as "name".
	// The path of the request starts with the path of the object's parent.
	InBody
	// InSourceAndDestination means that the body has the old and the new identifier.
	InSourceAndDestination
	// InChanges means that each element of "table-changes" in the body has an identifier.
	InChanges
)

// Response says how the body of a success relates to the load of the object.
type Response int

const (
	// NoDetails is a response without metadata, properties or credentials of the object.
	NoDetails Response = iota
	// Details is a response with metadata, properties or credentials, which is not rebuilt from a load.
	Details
	// Metadata is a response with the members "metadata" and "metadata-location" of the load.
	Metadata
	// Loaded is a response with the same members as the load.
	Loaded
)

// IsKnown reports whether the effect of the operation is known.
func (r Rule) IsKnown() bool { return r.Effect != Opaque }

// IsPartial reports whether the rule describes only the shape of an operation, or only its load. Iceberg's rules for
// namespaces, tables and views need not hold for it: for example, a second creation may succeed.
func (r Rule) IsPartial() bool {
	return r.Kind == Other || r.Effect == Update || r.Effect == Opaque && r.Read != ""
}

// IsTransaction reports whether the operation commits to several tables. Its success has no body.
func (r Rule) IsTransaction() bool { return r.Effect == Commit && r.Name == InChanges }

// ReturnsObject reports whether a success has a table or view that the client can also load.
func (r Rule) ReturnsObject() bool { return r.Response == Metadata || r.Response == Loaded }

// ReturnsDetails reports whether a success has metadata, properties or credentials. These may contain
// secrets that the spec does not declare.
func (r Rule) ReturnsDetails() bool { return r.Response != NoDetails }

// ReturnsMember reports whether a success has a member of the response to the object's load.
func (r Rule) ReturnsMember(name string) bool {
	return r.Response == Loaded || r.Response == Metadata && (name == "metadata" || name == "metadata-location" || slices.Contains(r.Members, name))
}

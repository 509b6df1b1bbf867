// Package extension names the extensions with which a stage of the generator passes facts about a schema to later stages.
package extension

// The extensions of schemas.
const (
	// Enum is the list of the values of an enum. Unlike the keyword, it may have values that oapi-codegen does not support.
	Enum = "x-onceberg-enum"
	// Constants is an object with the Go name and the value of each constant of an enum.
	Constants = "x-onceberg-constants"
	// Const and Default are strings with the JSON of a property's only value, and of its default.
	Const   = "x-onceberg-const"
	Default = "x-onceberg-default"
	// Alias is the Go name that release 0.6 gave to an allOf of a $ref and a description.
	Alias = "x-onceberg-alias"
	// NotNull marks raw JSON that must not be null.
	NotNull = "x-onceberg-not-null"
	// Union is the pointer under which the plan describes a union.
	Union = "x-onceberg-union"
	// Mapping lists the values of a discriminator in the order of the spec.
	Mapping = "x-onceberg-mapping"
	// Literals is an object whose keys are the values of a discriminator that are numbers or booleans.
	Literals = "x-onceberg-literals"
)

// GoName is the x-go-name of an operation, if it applies.
const GoName = "x-onceberg-go-name"

// MoreGoNames is set by the application, at the root of its spec. If it is true, x-go-name applies to operations and constants.
// The setting go-names cannot serve for this, because it would rename them in the projects that already have that setting.
const MoreGoNames = "x-onceberg-go-names"

// MoreGoNamesAdvice is the part of a warning that asks for MoreGoNames.
const MoreGoNamesAdvice = `set "` + MoreGoNames + `: true" at the top level of the spec`

// Unsimplified marks the root of a spec whose schemas get the Go types that their spellings had in release 0.6.
const Unsimplified = "x-onceberg-unsimplified"

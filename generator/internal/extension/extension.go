// Package extension names the OpenAPI extensions that generator stages use to pass information to
// later stages.
package extension

// Schema extensions.
const (
	// Enum lists an enum's values. Unlike the enum keyword, it may include values that oapi-codegen
	// doesn't support.
	Enum = "x-onceberg-enum"
	// Constants maps the Go name of each enum constant to its value.
	Constants = "x-onceberg-constants"
	// Const and Default hold a property's only value and its default, as JSON text.
	Const   = "x-onceberg-const"
	Default = "x-onceberg-default"
	// NotNull marks raw JSON that must not be null.
	NotNull = "x-onceberg-not-null"
	// Union is the pointer under which the plan describes a union.
	Union = "x-onceberg-union"
	// Mapping lists a discriminator's values in spec order.
	Mapping = "x-onceberg-mapping"
	// Literals is an object whose keys are the discriminator values that are numbers or booleans.
	Literals = "x-onceberg-literals"
	// Parents maps each discriminator value to the indexes of the variants that accept it besides
	// the one that it selects, most specific first. These are normally that variant's parents.
	Parents = "x-onceberg-parents"
)

// SplitDecoded marks a list parameter whose clients may encode the separating commas, as in Swagger's csv.
const SplitDecoded = "x-onceberg-split-decoded"

// TabDelimited is the style of a Swagger form's tsv list, for which OpenAPI 3 has none.
const TabDelimited = "tabDelimited"

// Class holds the x-class of a Swagger schema, which is its discriminator value in go-swagger.
const Class = "x-onceberg-class"

// GoName holds an operation's x-go-name, if it takes effect.
const GoName = "x-onceberg-go-name"

// MoreGoNames is set by the user at the root of the spec to make x-go-name apply to operations and
// constants too. It is separate from the go-names setting, which would otherwise rename them in
// projects that already enable it.
const MoreGoNames = "x-onceberg-go-names"

// MoreGoNamesAdvice is the warning text that tells the user to set MoreGoNames.
const MoreGoNamesAdvice = `set "` + MoreGoNames + `: true" at the top level of the spec`

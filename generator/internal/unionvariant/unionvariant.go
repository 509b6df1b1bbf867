// Package unionvariant decides whether a value could match two union variants, either within a spec
// or across two versions of it.
package unionvariant

import "slices"

// Description mirrors plan.Variant.
type Description struct {
	Types                       []string
	Tag                         string
	Values, Required, Forbidden []string
}

// Overlap reports whether a value could match both descriptions.
func Overlap(a, b Description) bool {
	share := func(name string) bool { return Allows(a.Types, name) && Allows(b.Types, name) }
	if slices.ContainsFunc([]string{"null", "boolean", "integer", "number", "array"}, share) {
		return true
	}
	if !haveDifferentValues(a, b) {
		return share("string") || share("object")
	}
	if share("string") && a.Tag != "" {
		return true
	}
	requiresTag := slices.Contains(a.Required, a.Tag) || slices.Contains(b.Required, a.Tag)
	return share("object") && !requiresTag
}

func haveDifferentValues(a, b Description) bool {
	if a.Tag != b.Tag || a.Values == nil || b.Values == nil {
		return false
	}
	return !slices.ContainsFunc(a.Values, func(value string) bool { return slices.Contains(b.Values, value) })
}

// Allows reports whether a list of JSON types allows a type. An empty list allows all.
func Allows(types []string, name string) bool {
	if name == "integer" && slices.Contains(types, "number") {
		return true
	}
	return len(types) == 0 || slices.Contains(types, name)
}

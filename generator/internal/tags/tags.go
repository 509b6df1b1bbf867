// Package tags describes discriminators whose values are numbers or booleans, which it calls
// literals. Mapping keys are always strings, so only the variants' schemas reveal that a value is a
// literal.
package tags

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Tag describes what a schema declares about a discriminator property.
type Tag struct {
	// Types are the declared JSON types.
	Types []string
	// Values lists the allowed literals as JSON. It is empty if the schema lists none.
	Values []string
}

// IsLiteral reports whether the property is a number or a boolean, and never a string.
func (t Tag) IsLiteral() bool {
	has := func(name string) bool { return slices.Contains(t.Types, name) }
	return !has("string") && slices.ContainsFunc([]string{"integer", "number", "boolean"}, has)
}

// Literal returns the JSON for a mapping key, and reports whether it is a literal. Booleans are
// case-insensitive, because Python and C# write True.
func Literal(key string) (string, bool) {
	if lower := strings.ToLower(key); lower == "true" || lower == "false" {
		return lower, true
	}
	return key, jsonread.IsNumber([]byte(key))
}

// Of describes a property of a schema, taking its base schemas and union variants into account.
func Of(d *document.Document, schema *document.Node, property string) Tag {
	ofValue := newSearch(d, describeValue)
	ofObject := newSearch(d, func(n *document.Node) Tag { return ofValue.describe(n.At("properties", property)) })
	return ofObject.describe(schema)
}

func describeValue(n *document.Node) Tag {
	tag := Tag{Types: n.Get("type").Strings()}
	if tag.Types == nil {
		tag.Types = spelling.ValueTypes(n)
	}
	for _, value := range spelling.ListedValues(n) {
		if literal, ok := Literal(value.Text); ok {
			tag.Values = append(tag.Values, literal)
		}
	}
	return tag
}

// search follows $ref, allOf, oneOf and anyOf.
type search struct {
	doc   *document.Document
	own   func(*document.Node) Tag // describes a schema without these keywords
	known map[*document.Node]Tag
}

func newSearch(d *document.Document, own func(*document.Node) Tag) search {
	return search{d, own, map[*document.Node]Tag{}}
}

func (s search) describe(n *document.Node) Tag {
	if tag, ok := s.known[n]; ok || n == nil {
		return tag
	}
	tag := s.own(n)
	s.known[n] = tag // a variant may extend its union

	if ref, ok := n.Ref(); ok {
		tag.narrow(s.describe(s.doc.Lookup(ref)))
	}
	for _, member := range n.Get("allOf").Elements() {
		tag.narrow(s.describe(member))
	}
	var union Tag
	for _, variant := range slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements()) {
		next := s.describe(variant)
		union.Types = join(union.Types, next.Types)
		union.Values = join(union.Values, next.Values)
	}
	tag.narrow(union)
	s.known[n] = tag
	return tag
}

// narrow merges in another schema for the same value. The shorter list of values wins, because it
// is the subtype's.
func (t *Tag) narrow(other Tag) {
	t.Types = join(t.Types, other.Types)
	isShorter := len(t.Values) == 0 || len(other.Values) < len(t.Values)
	if len(other.Values) > 0 && isShorter {
		t.Values = other.Values
	}
}

// join returns the sorted union of a and b.
func join(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

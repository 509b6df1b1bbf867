// Package spelling normalizes the many ways to write "a nullable X", "an X with a description" and
// "an enum". Both the Go types and request validation are derived from the result of [Simplify], so
// neither depends on which spelling a spec uses.
package spelling

import (
	"bytes"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// Annotations are the keywords that only document a schema. They are not inherited through allOf.
var Annotations = []string{"description", "summary", "title", "example", "examples", "deprecated", "default", "$comment"}

// RawKeywords are the schema keywords that no generated Go type can express.
var RawKeywords = []string{"patternProperties", "prefixItems", "if", "then", "else", "dependentSchemas", "$dynamicRef", "unevaluatedItems"}

// Simplify rewrites a spec's schemas in place.
func Simplify(d *document.Document) {
	var schemas []schema
	d.WalkSchemas(func(at document.Pointer, n *document.Node) { schemas = append(schemas, schema{n, d, at}) })
	slices.Reverse(schemas) // children before parents

	simplifySchemas(schemas)

	d.WalkStructure(func(at document.Pointer, n *document.Node) {
		if n.Has("in") && n.Has("schema") {
			simplifyParameter(d, n)
		} else if isRequestBody(at) {
			simplifyBody(d, n.Get("content"))
		}
	})
}

func simplifySchemas(schemas []schema) {
	for _, s := range schemas {
		s.hoistVariants()
		s.simplifyNullVariants()
		// A component that extends another has its own Go type, and may be a subtype.
		if !s.isComponent() || slices.ContainsFunc(s.Get("allOf").Elements(), onlyAddsNull) {
			s.simplifyAllOf()
		}
		s.simplifyConstants()
		s.simplifyOnlyVariant()
		s.addTypeOfValues()
	}
	for _, s := range schemas { // all reference targets are final by now
		s.simplifyNullableRef()
		s.hoistReadOnly()
	}
}

// schema is a schema together with its location in a spec.
type schema struct {
	*document.Node
	doc *document.Document
	at  document.Pointer
}

func (s schema) isComponent() bool { return s.at == s.at.Component() }

// isModifier reports whether an allOf member only annotates or constrains the other members.
func isModifier(n *document.Node) bool {
	return n.Kind == document.Object && !n.HasStructure() && !slices.ContainsFunc([]string{"$ref", "discriminator"}, n.Has)
}

// simplifyAllOf hoists the keywords of an allOf's modifiers into the schema itself.
func (s schema) simplifyAllOf() {
	list := s.Get("allOf")
	if len(list.Elements()) == 0 {
		return
	}
	list.Items = slices.DeleteFunc(list.Items, func(member *document.Node) bool {
		return isModifier(member) && !s.changesType(member) && absorb(s.Node, member, "")
	})
	switch {
	case len(list.Items) == 0:
		s.Delete("allOf")
	case len(list.Items) > 1 || hasOtherStructure(s.Node, "allOf"):
	// A plain $ref stays in its allOf, because a sibling description would be lost.
	case !list.Items[0].Has("$ref"), DeclaresNull(list.Items[0]):
		absorb(s.Node, list.Items[0], "allOf")
	}
}

// hoistVariants moves the variants of an allOf member into the schema itself if their discriminator
// is declared apart from them: in the schema, or in another member.
func (s schema) hoistVariants() {
	members := s.Get("allOf").Elements()
	hasVariants := func(n *document.Node) bool { return s.doc.Resolve(n).Has("oneOf") || s.doc.Resolve(n).Has("anyOf") }
	hasDiscriminator := func(n *document.Node) bool { return s.doc.Resolve(n).Has("discriminator") }
	i := slices.IndexFunc(members, hasVariants)
	if i < 0 || s.Has("$ref") || hasVariants(s.Node) || slices.ContainsFunc(members[i+1:], hasVariants) || hasDiscriminator(members[i]) {
		return
	}
	if !s.Has("discriminator") && !slices.ContainsFunc(members, hasDiscriminator) {
		return
	}
	union := s.doc.Resolve(members[i]).Clone() // a component keeps its own
	for _, keyword := range []string{"oneOf", "anyOf"} {
		if union.Has(keyword) {
			s.Set(keyword, union.Get(keyword))
			union.Delete(keyword)
		}
	}
	members[i] = union
}

// hoistReadOnly marks a schema as readOnly if it wraps a $ref to one that is.
func (s schema) hoistReadOnly() {
	seen := map[*document.Node]bool{}
	for n := s.Node; !s.Has("$ref") && !s.Has("readOnly") && wrappedRef(n) != nil && !seen[n]; {
		seen[n] = true
		if n = s.doc.Resolve(wrappedRef(n)); n.Get("readOnly").True() {
			s.Set("readOnly", document.NewBool(true))
		}
	}
}

// changesType reports whether a modifier narrows an enum, or has a type or format that a $ref in
// the same allOf lacks.
func (s schema) changesType(modifier *document.Node) bool {
	return slices.ContainsFunc(s.Get("allOf").Elements(), func(member *document.Node) bool {
		if !member.Has("$ref") {
			return false
		}
		target := s.doc.Resolve(member)
		if ListedValues(modifier) != nil {
			return ListedValues(target) != nil
		}
		if modifier.Has("format") && modifier.Get("format").Str() != target.Get("format").Str() {
			return true
		}
		if !target.Has("type") && target.HasStructure() {
			return false
		}
		return modifier.Has("type") && !slices.Equal(typesWithoutNull(modifier), typesWithoutNull(target))
	})
}

// simplifyOnlyVariant replaces a union that has a single non-null variant with that variant.
func (s schema) simplifyOnlyVariant() {
	keyword, variants := plainUnion(s.Node)
	if len(variants) != 1 {
		return
	}
	nullable := DeclaresNull(s.Node)
	switch {
	case s.isComponent() && !nullable: // a named union may gain variants later
	case !nullable && ListedValues(variants[0]) == nil: // so may an inline one, unless it is an enum
	case nullable && wrappedRef(variants[0]) != nil: // already the canonical OpenAPI 3.1 form
	case absorb(s.Node, variants[0], keyword) && nullable:
		allowNull(s.Node)
	}
}

// plainUnion returns a union's keyword and its non-null variants. It returns no variants if the
// schema also has a discriminator or other structure.
func plainUnion(n *document.Node) (keyword string, variants []*document.Node) {
	keyword = "oneOf"
	if !n.Has(keyword) {
		keyword = "anyOf"
	}
	if !n.Has(keyword) || hasOtherStructure(n, keyword) {
		return "", nil
	}
	return keyword, slices.DeleteFunc(slices.Clone(n.Get(keyword).Elements()), isNull)
}

func hasOtherStructure(n *document.Node, keyword string) bool {
	rest := document.Node{Kind: document.Object, Fields: slices.Clone(n.Fields)}
	rest.Delete(keyword)
	return !isModifier(&rest)
}

// soleSubschema returns the only allOf member or union variant of n, and its keyword. It returns
// nil for other schemas.
func soleSubschema(n *document.Node) (keyword string, part *document.Node) {
	if members := n.Get("allOf").Elements(); len(members) == 1 && !hasOtherStructure(n, "allOf") {
		return "allOf", members[0]
	}
	keyword, variants := plainUnion(n)
	if len(variants) != 1 {
		return "", nil
	}
	return keyword, variants[0]
}

// wrappedRef returns the $ref that n is or merely wraps, or nil.
func wrappedRef(n *document.Node) *document.Node {
	for n != nil && !n.Has("$ref") {
		_, n = soleSubschema(n)
	}
	return n
}

// unwrap repeatedly replaces a schema with its sole subschema, discarding any null variant.
func unwrap(n *document.Node) {
	keyword, part := soleSubschema(n)
	if part != nil && absorb(n, part, keyword) {
		unwrap(n)
	}
}

// absorb replaces keyword in n with the keywords of the subschema part. If the two have conflicting
// constraints, it leaves n unchanged and returns false.
func absorb(n, part *document.Node, keyword string) bool {
	if part.Kind != document.Object {
		return false
	}
	for name, value := range part.Members() {
		switch {
		case name == keyword, !n.Has(name), isAnnotation(name):
		case name == "type" && slices.Equal(typesWithoutNull(n), typesWithoutNull(part)):
		case !bytes.Equal(n.Get(name).JSON(), value.JSON()):
			return false
		}
	}
	n.Delete(keyword)
	for name, value := range part.Members() {
		if !n.Has(name) {
			n.Set(name, value)
		}
	}
	if DeclaresNull(part) {
		allowNull(n)
	}
	return true
}

func isAnnotation(keyword string) bool {
	return slices.Contains(Annotations, keyword) || strings.HasPrefix(keyword, "x-")
}

// simplifyParameter normalizes a parameter's schema. Every OpenAPI style serializes null as an
// empty string, so a nullable parameter allows empty values.
func simplifyParameter(d *document.Document, parameter *document.Node) {
	own := parameter.Get("schema")
	if DeclaresNull(own) || DeclaresNull(d.Resolve(wrappedRef(own))) {
		parameter.Set("allowEmptyValue", document.NewBool(true))
	}
	for _, n := range []*document.Node{own, own.Get("items")} {
		if wrappedRef(n) != nil && !keepsWrapper(d, n) {
			unwrap(n)
			n.Delete("nullable", "type")
		}
	}
}

// keepsWrapper reports whether a parameter's wrapped $ref stays as written. That is so for a union
// with one variant, as in simplifyOnlyVariant, and for an allOf around a schema with no structure.
func keepsWrapper(d *document.Document, n *document.Node) bool {
	if n.Has("$ref") || DeclaresNull(n) {
		return false
	}
	return !n.Has("allOf") || !d.Resolve(wrappedRef(n)).HasStructure()
}

// IsInTextParameter reports whether p points into a parameter's schema, as opposed to its content.
func IsInTextParameter(p document.Pointer) bool {
	tokens := p.Tokens()
	i := slices.Index(tokens, "parameters")
	if i < 1 || i > 3 || tokens[1] == "schemas" {
		return false
	}
	return len(tokens) > i+2 && tokens[i+2] == "schema"
}

// Package spelling rewrites the many ways to say "a nullable X", "an X with a description" and "an enum" to their plain
// forms. The Go types and the checks of requests both come from the result, so that neither depends on the spelling.
package spelling

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
)

// Annotations are the keywords that describe a schema to people. A schema does not inherit them by an allOf.
var Annotations = []string{"description", "summary", "title", "example", "examples", "deprecated", "default", "$comment"}

// ErrTooManyCopies ends the repair of an unsimplified spec, which has a copy for each path through its described references.
// At the same limit, release 0.6 made the remaining schemas raw JSON. Generating that code can take minutes.
var ErrTooManyCopies = errors.New("the spec has too many nested allOf")

// Simplify rewrites the schemas of a spec in place. Without idiomatic, it rewrites only the spellings of null, because
// the models of version 1 keep their Go types. A further rewrite would change the Go types of existing projects, so it
// needs a new setting; see CONTRIBUTING.md.
func Simplify(d *document.Document, idiomatic bool) {
	var schemas []schema
	d.WalkSchemas(func(at document.Pointer, n *document.Node) { schemas = append(schemas, schema{n, d, at}) })
	slices.Reverse(schemas) // the parts of a schema come first

	isUnsimplified := d.Root.Has(extension.Unsimplified)
	if !isUnsimplified {
		simplifySchemas(schemas, idiomatic)
	} else if idiomatic {
		for _, s := range schemas {
			s.simplifyPlainConstants()
		}
	}

	d.WalkStructure(func(_ document.Pointer, n *document.Node) {
		if n.Has("in") && n.Has("schema") {
			simplifyParameter(d, n, idiomatic && !isUnsimplified)
		}
	})
}

func simplifySchemas(schemas []schema, idiomatic bool) {
	for _, s := range schemas {
		s.simplifyNullVariants()
		// A component that extends another one has a Go type of its own, and may be a subtype.
		mayLoseType := idiomatic && !s.isComponent()
		if mayLoseType || slices.ContainsFunc(s.Get("allOf").Elements(), onlyAddsNull) {
			s.simplifyAllOf()
		}
		if idiomatic {
			s.simplifyConstants()
			s.simplifyOnlyVariant()
			s.addTypeOfValues()
		}
	}
	for _, s := range schemas { // the targets of all references have their final form now
		s.simplifyNullableRef()
	}
}

// schema is a schema with its place in a spec.
type schema struct {
	*document.Node
	doc *document.Document
	at  document.Pointer
}

func (s schema) isComponent() bool { return s.at == s.at.Component() }

// isModifier reports whether a member of an allOf only describes or limits the other members.
func isModifier(n *document.Node) bool {
	return n.Kind == document.Object && !n.HasStructure() && !slices.ContainsFunc([]string{"$ref", "discriminator"}, n.Has)
}

// simplifyAllOf moves the keywords of the modifiers in an allOf to the schema itself.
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
	case !list.Items[0].Has("$ref"), DeclaresNull(list.Items[0]): // a plain $ref keeps the allOf, because a description beside it is lost
		absorb(s.Node, list.Items[0], "allOf")
	}
}

// changesType reports whether a modifier has a type or a format that a $ref in the same allOf lacks, or narrows an enum.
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

// simplifyOnlyVariant replaces a union that has one variant besides null by that variant.
func (s schema) simplifyOnlyVariant() {
	keyword, variants := plainUnion(s.Node)
	if len(variants) != 1 {
		return
	}
	nullable := DeclaresNull(s.Node)
	switch {
	case s.isComponent() && !nullable: // a named union, which may get more variants
	case !nullable && ListedValues(variants[0]) == nil: // programs use the union's Go type
	case nullable && wrappedRef(variants[0]) != nil: // the plain form of OpenAPI 3.1
	case absorb(s.Node, variants[0], keyword) && nullable:
		allowNull(s.Node)
	}
}

// plainUnion returns the keyword of a union and its variants except null. It returns no variants if the schema also
// has a discriminator or other parts.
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

// soleSubschema returns the only member of an allOf or the only variant of a union, and its keyword. It returns nil for other schemas.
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

// wrappedRef returns the $ref that a schema consists of, or nil.
func wrappedRef(n *document.Node) *document.Node {
	for n != nil && !n.Has("$ref") {
		_, n = soleSubschema(n)
	}
	return n
}

// unwrap replaces a schema by its only part, as often as possible. A variant null is lost.
func unwrap(n *document.Node) {
	keyword, part := soleSubschema(n)
	if part != nil && absorb(n, part, keyword) {
		unwrap(n)
	}
}

// absorb replaces a keyword of a schema by the keywords of a part. If both have a limit with different values, it
// changes nothing and returns false.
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

// simplifyParameter gives the schema of a parameter its plain form. In each style of OpenAPI, null is an empty text.
func simplifyParameter(d *document.Document, parameter *document.Node, idiomatic bool) {
	own := parameter.Get("schema")
	if DeclaresNull(own) || DeclaresNull(d.Resolve(wrappedRef(own))) {
		parameter.Set("allowEmptyValue", document.NewBool(true))
	}
	for _, n := range []*document.Node{own, own.Get("items")} {
		if idiomatic && wrappedRef(n) != nil && !keepsWrapper(d, n) {
			unwrap(n)
			n.Delete("nullable", "type")
		}
	}
}

// keepsWrapper reports whether programs may use a Go type that a parameter has only with the wrapper around its $ref.
func keepsWrapper(d *document.Document, n *document.Node) bool {
	if n.Has("$ref") || DeclaresNull(n) {
		return false
	}
	return !n.Has("allOf") || !d.Resolve(wrappedRef(n)).HasStructure()
}

// IsInTextParameter reports whether a pointer leads into the schema of a parameter, and not into its content.
func IsInTextParameter(p document.Pointer) bool {
	tokens := p.Tokens()
	i := slices.Index(tokens, "parameters")
	if i < 1 || i > 3 || tokens[1] == "schemas" {
		return false
	}
	return len(tokens) > i+2 && tokens[i+2] == "schema"
}

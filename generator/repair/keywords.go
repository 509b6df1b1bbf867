package repair

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// removeExtensions records the x-go-name values and then removes all extensions. It also replaces
// boolean schemas with empty ones.
func (r *repairer) removeExtensions() {
	namesConstants := r.Root.Get(extension.MoreGoNames).True()
	r.goNames = map[document.Origin]*document.Node{}
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		if name := n.Get("x-go-name"); name.Str() != "" {
			r.goNames[n.Origin()] = name
		}
		if namesConstants {
			r.recordConstantNames(n)
		}
		n.Fields = slices.DeleteFunc(n.Fields, func(f document.Field) bool { return strings.HasPrefix(f.Name, "x-") })
		if n.Kind == document.Bool && p.Last() != "additionalProperties" {
			n.Kind = document.Object
		}
	})
}

// unusedKeywords are schema keywords that only constrain values and don't affect the Go type.
// Request validation is derived from the original spec, so it doesn't need them here.
var unusedKeywords = []string{"not", "contains", "propertyNames", "dependentRequired", "unevaluatedProperties"}

// removeUnusedKeywords removes the keywords that don't affect the Go type. That includes all
// siblings of a $ref except those that allow null, since document.Load has already wrapped any $ref
// with extra properties in an allOf.
func (r *repairer) removeUnusedKeywords() {
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		n.Delete(unusedKeywords...)
		if !n.Has("$ref") {
			return
		}
		addsNull := spelling.DeclaresNull(n) && !spelling.DeclaresNull(r.Resolve(n))
		n.Fields = document.NewObject("$ref", n.Get("$ref")).Fields
		if addsNull {
			addNull(n)
		}
	})
}

// removeRequiredUnions removes each oneOf and anyOf whose variants only list required properties.
// The object gets a single Go type in which those properties are optional.
func (r *repairer) removeRequiredUnions() {
	type union struct {
		at       document.Pointer
		schema   *document.Node
		required []string
	}

	var unions []union // collected up front, because a union can be a variant of another
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		for _, keyword := range []string{"oneOf", "anyOf"} {
			list := n.Get(keyword).Elements()
			// If all variants are typed, each has a Go type of its own, so the union stays.
			untyped := slices.ContainsFunc(list, func(variant *document.Node) bool { return !r.Resolve(variant).Has("type") })
			if required, ok := r.onlyRequired(list, map[*document.Node]bool{}); ok && untyped && len(required) > 0 {
				unions = append(unions, union{p.To(keyword), n, required})
			}
		}
	})

	for _, u := range unions {
		u.schema.Delete(u.at.Last())
		r.report("required", u.at, "its variants only list required properties; the object has a single Go type")
		if isObject(u.schema.Get("additionalProperties")) || isUnion(u.schema) {
			continue // the Go type keeps undeclared properties
		}
		if !u.schema.Has("properties") && !u.schema.Has("allOf") && !strings.Contains(string(u.at), "/allOf/") {
			continue // the object has no declared properties, so it becomes a map
		}
		for _, name := range u.required {
			if !u.schema.Has("properties") {
				u.schema.Set("properties", document.NewObject())
			}
			if properties := u.schema.Get("properties"); !properties.Has(name) {
				// Another schema in an allOf may add the type.
				properties.Set(name, document.NewObject())
			}
		}
	}
}

// onlyRequired returns the properties that schemas require. ok is false if a schema also describes
// their values.
func (r *repairer) onlyRequired(schemas []*document.Node, seen map[*document.Node]bool) (required []string, ok bool) {
	for _, schema := range schemas {
		schema = r.Resolve(schema)
		if seen[schema] {
			continue
		}
		seen[schema] = true
		for keyword, value := range schema.Members() {
			switch {
			case keyword == "required":
				required = append(required, value.Strings()...)
			case keyword == "allOf" || keyword == "anyOf" || keyword == "oneOf":
				nested, ok := r.onlyRequired(value.Items, seen)
				if !ok {
					return nil, false
				}
				required = append(required, nested...)
			case keyword == "type" && value.Str() == "object":
			case slices.Contains(spelling.Annotations, keyword), slices.Contains(unusedKeywords, keyword):
			default:
				return nil, false
			}
		}
	}
	return required, true
}

// addImpliedTypes adds a schema's missing type if other keywords imply it, as properties implies an
// object.
func (r *repairer) addImpliedTypes() {
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		switch types := spelling.ValueTypes(n); {
		case n.Has("type") || n.Has("$ref"):
		case len(types) > 0:
			n.Set("type", newTypeNode(types))
		case n.Has("allOf") || isUnion(n):
		case n.Has("properties") || isObject(n.Get("additionalProperties")):
			n.Set("type", document.NewString("object"))
		case n.Has("items"):
			n.Set("type", document.NewString("array"))
		}
	})
}

// newTypeNode returns a value for the type keyword: a string for one type, or else an array.
func newTypeNode(types []string) *document.Node {
	if len(types) == 1 {
		return document.NewString(types[0])
	}
	n := document.NewArray()
	for _, name := range types {
		n.Items = append(n.Items, document.NewString(name))
	}
	return n
}

// convertNullable replaces OpenAPI 3.0's nullable keyword with OpenAPI 3.1's null type.
func (r *repairer) convertNullable() {
	is31 := r.Is31()
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		nullable := n.Get("nullable")
		n.Delete("nullable")
		if nullable.True() {
			addNull(n)
			if is31 {
				r.report("nullable", p, "OpenAPI 3.1 has no nullable keyword; the schema's types now include null")
			}
		}

		// Collapse a union of null and one inline schema into a nullable schema, because
		// oapi-codegen supports only a $ref there.
		list := variants(n)
		hasOneInlineVariant := len(list) == 1 && !list[0].Has("$ref") && !list[0].Has("allOf")
		if hasOneInlineVariant && len(n.Fields) == 1 && r.allowsNull(n) {
			n.Fields = list[0].Fields
			addNull(n)
		}
	})
	r.Root.Set("openapi", document.NewString("3.1.0"))
}

// addNull makes null a valid value of a schema.
func addNull(n *document.Node) {
	null := document.NewObject("type", "null")
	types := n.Get("type").Strings()
	switch {
	case slices.Contains(types, "null"):
	case n.Has("oneOf"):
		n.Get("oneOf").Items = append(n.Get("oneOf").Items, null)
	case n.Has("anyOf"):
		n.Get("anyOf").Items = append(n.Get("anyOf").Items, null)
	case len(types) > 0 && !n.Has("allOf"):
		n.Set("type", newTypeNode(append(types, "null")))
	default:
		variant := &document.Node{Kind: document.Object, Fields: n.Fields}
		n.Fields = []document.Field{{Name: "oneOf", Value: document.NewArray(variant, null)}}
	}
}

// allowsNull reports whether null is a valid value of a schema.
func (r *repairer) allowsNull(schema *document.Node) bool {
	results := map[*document.Node]bool{}
	var allows func(*document.Node) bool
	allows = func(n *document.Node) bool {
		n = r.Resolve(n)
		if result, known := results[n]; known {
			return result
		}
		results[n] = false // a union may contain itself
		switch {
		case n.Has("x-go-type"):
		case n.Has("type"):
			results[n] = slices.Contains(n.Get("type").Strings(), "null")
		case isUnion(n):
			results[n] = slices.ContainsFunc(slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements()), allows)
		default:
			results[n] = !slices.ContainsFunc(n.Get("allOf").Elements(), func(member *document.Node) bool { return !allows(member) })
		}
		return results[n]
	}
	return allows(schema)
}

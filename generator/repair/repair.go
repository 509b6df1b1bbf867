// Package repair changes a spec in memory so that the generated Go code compiles and keeps all data.
//
// Iceberg's and Polaris' specs use some constructs that oapi-codegen does not support, or for which it generates code
// that loses data. A repair replaces such a construct by an equivalent that is supported. Unsupported constructs without
// a repair are errors. To avoid an error, a user can list the schema under raw in the configuration.
package repair

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/oapi"
)

// Repair is a change of a spec.
type Repair struct {
	Name    string `json:"name"`    // kind of repair, such as "nullable"
	Pointer string `json:"pointer"` // JSON pointer to the changed value
	Reason  string `json:"reason"`
}

// Options are the parts of the configuration that change a spec.
type Options struct {
	Raw      []string          // component schemas that become raw JSON in Go
	Optional []string          // properties, as Schema.property, that become optional
	Renames  map[string]string // Go names of component schemas
}

// Apply repairs a spec in place and returns the changes. It fails if the options name a schema that does not exist,
// or if the spec uses a construct that the generator does not support.
func Apply(d *document.Document, opts Options) ([]Repair, error) {
	r := &repairer{Document: d, repairs: []Repair{}}
	for _, step := range []func(){
		r.removeUnusedKeywords,
		r.addImpliedTypes,
		r.convertNullable,
		r.convertHeaderParameters,
		func() { r.applyOptionalOption(opts.Optional) },
		func() { r.applyRawOption(opts.Raw) },
		r.replaceBaseSchemas,
		r.addDiscriminators,
		r.mergeAllOf,
		r.keepUntypedAsRaw,
		r.addTextTypes,
		func() { r.applyRenames(opts.Renames) },
		r.nameInlineSchemas,
		r.renameConflictingSchemas,
	} {
		if step(); r.err != nil {
			return nil, r.err
		}
	}
	return r.repairs, nil
}

// repairer applies the repairs to a spec, and records them.
type repairer struct {
	*document.Document
	repairs []Repair
	err     error // the first error
	merges  int   // number of allOf that were merged
}

// report records a repair. name is the kind of repair, as in Repair.
func (r *repairer) report(name string, p document.Pointer, format string, args ...any) {
	r.repairs = append(r.repairs, Repair{Name: name, Pointer: string(p), Reason: fmt.Sprintf(format, args...)})
}

// fail records an error, if it is the first. Apply then returns it.
func (r *repairer) fail(p document.Pointer, format string, args ...any) {
	if r.err == nil {
		r.err = r.Errorf(p, format, args...)
	}
}

func (r *repairer) schemas() *document.Node { return r.Root.At("components", "schemas") }

// listSchemas returns a copy of the list of component schemas. So the caller can add schemas while it iterates.
func (r *repairer) listSchemas() []document.Field {
	if schemas := r.schemas(); schemas != nil {
		return slices.Clone(schemas.Fields)
	}
	return nil
}

func schemaPointer(name string) document.Pointer {
	return document.Pointer("/components/schemas").To(name)
}

// unusedKeywords are the schema keywords that have no effect on the Go type. They only reduce the valid values.
var unusedKeywords = []string{"not", "contains", "propertyNames", "dependentRequired", "unevaluatedProperties"}

// allowedWithRef are the keywords that are allowed next to a $ref. They have no effect on the Go type either.
var allowedWithRef = []string{"$ref", "const", "enum", "default", "deprecated", "description", "example", "examples", "readOnly", "summary", "title", "writeOnly"}

// removeUnusedKeywords removes extensions and the keywords that have no effect on the Go type. It refuses other
// keywords next to a $ref, and properties with the same Go name.
func (r *repairer) removeUnusedKeywords() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		n.Fields = slices.DeleteFunc(n.Fields, func(f document.Field) bool { return strings.HasPrefix(f.Name, "x-") })
		if n.Kind == document.Bool && p.Last() != "additionalProperties" {
			n.Kind = document.Object
		}
	})
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		n.Delete(unusedKeywords...)
		properties := map[string]string{} // by Go name
		for name := range n.Get("properties").Members() {
			goName := oapi.TypeName(name)
			if first := properties[goName]; first != "" {
				r.fail(p.To("properties", name), "the properties %s and %s have the same Go name %s", first, name, goName)
			}
			properties[goName] = name
		}
		if !n.Has("$ref") {
			return
		}
		for name := range n.Members() {
			if !slices.Contains(allowedWithRef, name) {
				r.fail(p, "%s next to a $ref is not supported; put the $ref into an allOf", name)
			}
		}
		n.Fields = []document.Field{{Name: "$ref", Value: n.Get("$ref")}}
	})
}

// addImpliedTypes adds the missing type of a schema if other keywords imply it: properties imply an object, for
// example.
func (r *repairer) addImpliedTypes() {
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		switch types := valueTypes(n); {
		case n.Has("type") || n.Has("$ref"):
		case len(types) > 0:
			n.Set("type", newTypeNode(types))
		case n.Has("allOf") || isUnion(n):
		case n.Has("properties") || n.Get("additionalProperties") != nil && n.Get("additionalProperties").Kind == document.Object:
			n.Set("type", document.NewString("object"))
		case n.Has("items"):
			n.Set("type", document.NewString("array"))
		}
	})
}

// valueTypes returns the types of the values in const or enum. null is the last type.
func valueTypes(n *document.Node) []string {
	var types []string
	null := false
	for _, value := range append(n.Get("enum").Elements(), n.Get("const")) {
		if value == nil {
			continue
		}
		name := value.Kind.String()
		if value.Kind == document.Number && !strings.ContainsAny(value.Text, ".eE") {
			name = "integer"
		}
		if value.Kind == document.Null {
			null = true
		} else if !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	if null {
		types = append(types, "null")
	}
	return types
}

// newTypeNode returns a value for the keyword type: a string for a single type, and otherwise an array.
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

// convertNullable replaces nullable, a keyword of OpenAPI 3.0, by the type null of OpenAPI 3.1.
func (r *repairer) convertNullable() {
	is31 := r.Is31()
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		nullable := n.Get("nullable")
		n.Delete("nullable")
		if nullable.True() {
			addNull(n)
			if is31 {
				r.report("nullable", p, "OpenAPI 3.1 has no keyword nullable; the schema has the type null now")
			}
		}
		// A union of null and one inline schema is that schema with the type null. oapi-codegen supports only a $ref there.
		if list := variants(n); len(list) == 1 && len(n.Fields) == 1 && r.allowsNull(n, 0) && !list[0].Has("$ref") && !list[0].Has("allOf") {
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

// convertHeaderParameters replaces each response header that is a $ref to a parameter by a header with the name and the
// schema of the parameter.
func (r *repairer) convertHeaderParameters() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		headers := n.Get("headers")
		for key, header := range headers.Members() {
			ref, _ := header.Ref()
			if !strings.HasPrefix(string(ref), "/components/parameters/") {
				continue
			}
			converted := r.Resolve(header).Clone()
			name := converted.Get("name").Str()
			if converted.Get("in").Str() != "header" {
				r.fail(p.To("headers", key), "%s is not a header", ref.Ref())
				return
			}
			converted.Delete("name", "in", "allowEmptyValue", "allowReserved")
			headers.Set(key, converted)
			headers.Rename(key, name)
			r.report("header", p.To("headers", key), "a response header cannot refer to a parameter; it is the header %s now", name)
		}
	})
}

// applyOptionalOption makes required properties optional. Each has the form Schema.property.
func (r *repairer) applyOptionalOption(properties []string) {
	for _, entry := range properties {
		schema, property, _ := strings.Cut(entry, ".")
		required := r.schemas().At(schema, "required")
		if !slices.Contains(required.Strings(), property) {
			r.err = fmt.Errorf("optional: %q is not a required property; write Schema.property, with the schema that requires it", entry)
			return
		}
		required.Items = slices.DeleteFunc(required.Items, func(item *document.Node) bool { return item.Text == property })
		r.report("optional", schemaPointer(schema).To("required"), "%s is optional, by configuration", property)
	}
}

// addTextTypes adds "type: string" to the schemas of plain-text bodies, and to those of parameters and headers that
// have several types or none.
func (r *repairer) addTextTypes() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		schema := r.Resolve(n.Get("schema"))
		items := r.Resolve(schema.Get("items"))
		tokens := p.Tokens()
		isParameter := n.Has("in") || len(tokens) > 1 && tokens[len(tokens)-2] == "headers"
		text := document.NewObject("type", "string")
		switch {
		case schema == nil:
			return
		case isParameter && (items.IsRawJSON() || isUnion(items)):
			n.Set("schema", document.NewObject("type", "array", "items", text))
		case isParameter && (schema.IsRawJSON() || isUnion(schema)), p.Last() == "text/plain" && typeOf(schema) != "string":
			n.Set("schema", text)
		default:
			return
		}
		r.report("text", p, "its schema has no single type; it is text now")
	})
}

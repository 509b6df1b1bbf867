package golden

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator/document"
)

// instances generates random values that are valid for a schema according to JSON Schema and
// OpenAPI. It reads the spec as it was before the generator's repairs, so it tests the repairs too.
type instances struct {
	doc *document.Document
	// otherCase adds unknown fields whose names differ from known ones only in case.
	otherCase bool
}

// object is a random JSON object. A receiver may drop its unknown fields.
type object struct{ known, unknown map[string]any }

// withUnknown converts a random value to decoded JSON, including unknown fields.
func withUnknown(v any) any { return toJSONValue(v, true) }

// withoutUnknown converts a random value to decoded JSON, omitting unknown fields.
func withoutUnknown(v any) any { return toJSONValue(v, false) }

func toJSONValue(v any, unknownMembers bool) any {
	switch v := v.(type) {
	case object:
		out := map[string]any{}
		for name, member := range v.known {
			out[name] = toJSONValue(member, unknownMembers)
		}
		if unknownMembers {
			maps.Copy(out, v.unknown)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, element := range v {
			out[i] = toJSONValue(element, unknownMembers)
		}
		return out
	}
	return v
}

// Optional parts are omitted below optionalDepth, and exceeding maxDepth fails the test.
const optionalDepth, maxDepth = 5, 40

// draw returns a random value for the schema n.
func (in instances) draw(t *rapid.T, n *document.Node, depth int) any {
	if depth > maxDepth {
		t.Fatalf("the schema has no finite value")
	}
	if in.nullable(n, 0) && (onlyNull(n) || depth > optionalDepth || rapid.IntRange(0, 5).Draw(t, "null") == 0) {
		return nil // this also ends a recursion
	}
	parts := in.schemaParts(t, n, false, depth)
	if fixed, ok := fixedValue(t, parts); ok {
		return fixed
	}
	switch kind := in.selectType(t, parts); kind {
	case "object":
		return in.randomObject(t, parts, depth)
	case "array":
		return in.randomArray(t, parts, depth)
	case "":
		return randomValue(t, 2)
	default:
		return randomScalar(t, kind, firstKeyword(parts, "format").Str())
	}
}

// nullable reports whether a schema allows null in either OpenAPI 3.0 or 3.1.
func (in instances) nullable(n *document.Node, depth int) bool {
	if depth > optionalDepth || n == nil {
		return false
	}
	if n.Get("nullable").True() || slices.Contains(n.Get("type").Strings(), "null") {
		return true
	}
	if ref, ok := n.Ref(); ok && in.nullable(in.doc.Lookup(ref), depth+1) {
		return true
	}
	for _, keyword := range []string{"oneOf", "anyOf"} {
		for _, member := range n.Get(keyword).Elements() {
			if in.nullable(member, depth+1) {
				return true
			}
		}
	}
	all := n.Get("allOf").Elements()
	return len(all) == 1 && in.nullable(all[0], depth+1)
}

// schemaParts returns all schemas that apply to one value of n, following $ref and allOf and
// picking a random variant of each union. If asBase is true, the caller has already picked a
// subtype of n, so n's discriminator is ignored.
func (in instances) schemaParts(t *rapid.T, n *document.Node, asBase bool, depth int) []*document.Node {
	if depth > maxDepth {
		t.Fatalf("the schema contains only itself")
	}
	parts := []*document.Node{n}
	if ref, ok := n.Ref(); ok {
		parts = append(parts, in.schemaParts(t, in.doc.Lookup(ref), asBase, depth+1)...)
	}
	union := n.Has("oneOf") || n.Has("anyOf")
	if n.Has("discriminator") && !union && !asBase {
		value, subtype := in.selectSubtype(t, n)
		if subtype != nil {
			return in.withDiscriminator(n, value, in.schemaParts(t, subtype, true, depth+1))
		}
	}
	// An allOf with a single $ref only adds keywords to it.
	wrapper := len(n.Get("allOf").Elements()) == 1 && !n.Has("properties") && !n.Has("required")
	for _, member := range n.Get("allOf").Elements() {
		parts = append(parts, in.schemaParts(t, member, !wrapper, depth+1)...)
	}
	for _, keyword := range []string{"oneOf", "anyOf"} {
		members := slices.DeleteFunc(slices.Clone(n.Get(keyword).Elements()), onlyNull)
		if len(members) > 0 {
			parts = append(parts, in.selectMember(t, n, members, depth)...)
		}
	}
	return parts
}

func onlyNull(n *document.Node) bool {
	types := n.Get("type").Strings()
	return len(types) == 1 && types[0] == "null"
}

// selectMember picks a random variant of a union, and returns the schemas that apply to its value,
// including one that fixes the discriminator.
func (in instances) selectMember(t *rapid.T, union *document.Node, members []*document.Node, depth int) []*document.Node {
	if depth > optionalDepth { // the simplest member ends a recursion
		members = []*document.Node{slices.MinFunc(members, func(a, b *document.Node) int { return in.minDepth(a, 0) - in.minDepth(b, 0) })}
	}
	member := rapid.SampledFrom(members).Draw(t, "member")
	parts := in.schemaParts(t, member, false, depth+1)
	if !union.Has("discriminator") {
		if base, value := in.baseOf(member); base != nil {
			return in.withDiscriminator(base, value, parts)
		}
		return parts
	}
	ref := member.Get("$ref").Str()
	if ref == "" { // an inline variant has no discriminator value
		return parts
	}
	value := document.SchemaName(ref)
	for v, target := range union.At("discriminator", "mapping").Members() {
		if document.SchemaName(target.Str()) == document.SchemaName(ref) {
			value = v
			break
		}
	}
	return in.withDiscriminator(union, value, parts)
}

// minDepth estimates the nesting depth of a schema's simplest value.
func (in instances) minDepth(n *document.Node, depth int) int {
	if depth > 8 || n == nil {
		return 100
	}
	if ref, ok := n.Ref(); ok {
		return in.minDepth(in.doc.Lookup(ref), depth+1)
	}
	most := 0
	required := n.Get("required").Strings()
	for name, property := range n.Get("properties").Members() {
		if slices.Contains(required, name) {
			most = max(most, 1+in.minDepth(property, depth+1))
		}
	}
	for _, member := range n.Get("allOf").Elements() {
		most = max(most, in.minDepth(member, depth+1))
	}
	for _, keyword := range []string{"oneOf", "anyOf"} {
		least := 1000
		for _, member := range n.Get(keyword).Elements() {
			least = min(least, in.minDepth(member, depth+1))
		}
		if n.Has(keyword) {
			most = max(most, least)
		}
	}
	return most
}

// selectSubtype selects a random subtype of a schema with a discriminator.
func (in instances) selectSubtype(t *rapid.T, base *document.Node) (value string, schema *document.Node) {
	choices := in.subtypes(base, map[*document.Node]bool{})
	if len(choices) == 0 {
		return "", nil
	}
	value = rapid.SampledFrom(sortedKeys(choices)).Draw(t, "subtype")
	return value, choices[value]
}

// subtypes returns the direct and indirect subtypes of base, keyed by discriminator value. The
// direct subtypes are the schemas in its mapping or, without a mapping, those that include base
// through allOf.
func (in instances) subtypes(base *document.Node, seen map[*document.Node]bool) map[string]*document.Node {
	found := map[string]*document.Node{}
	if seen[base] {
		return found
	}
	seen[base] = true
	schemas := in.doc.Root.At("components", "schemas")
	for value, target := range base.At("discriminator", "mapping").Members() {
		found[value] = schemas.Get(document.SchemaName(target.Str()))
	}
	if len(found) == 0 {
		property := base.At("discriminator", "propertyName").Str()
		for name, schema := range schemas.Members() {
			if in.extends(schema, base) {
				found[in.discriminatorValue(schema, property, name)] = schema
			}
		}
	}
	for _, subtype := range found {
		if !subtype.Has("oneOf") && !subtype.Has("anyOf") && subtype.Has("discriminator") {
			for value, below := range in.subtypes(subtype, seen) {
				if found[value] == nil {
					found[value] = below
				}
			}
		}
	}
	return found
}

// baseOf returns a subtype's base schema and the discriminator value that selects the subtype.
func (in instances) baseOf(member *document.Node) (base *document.Node, value string) {
	n := in.doc.Resolve(member)
	for _, base := range in.doc.Root.At("components", "schemas").Members() {
		if !base.Has("discriminator") || base.Has("oneOf") || base.Has("anyOf") || n.Has("discriminator") {
			continue
		}
		subtypes := in.subtypes(base, map[*document.Node]bool{})
		for _, value := range sortedKeys(subtypes) {
			if subtypes[value] == n {
				return base, value
			}
		}
		if ref, ok := member.Ref(); ok && in.extends(n, base) { // the mapping lacks the subtype
			return base, in.discriminatorValue(n, base.At("discriminator", "propertyName").Str(), ref.Last())
		}
	}
	return nil, ""
}

func (in instances) extends(schema, base *document.Node) bool {
	for _, member := range schema.Get("allOf").Elements() {
		if member.Has("$ref") && in.doc.Resolve(member) == base {
			return true
		}
	}
	return false
}

// discriminatorValue returns the single value that schema allows for the discriminator property,
// falling back to the schema's name.
func (in instances) discriminatorValue(schema *document.Node, property, name string) string {
	for _, part := range append([]*document.Node{schema}, schema.Get("allOf").Elements()...) {
		p := part.At("properties", property)
		if value := p.Get("const").Str(); value != "" {
			return value
		}
		if values := p.Get("enum").Strings(); len(values) == 1 {
			return values[0]
		}
	}
	return name
}

// withDiscriminator prepends a schema to parts that fixes the discriminator, which n declares, to
// value. If the discriminator is a number or a boolean and value is only a variant's name, the
// actual value is derived from parts.
func (in instances) withDiscriminator(n *document.Node, value string, parts []*document.Node) []*document.Node {
	property := n.At("discriminator", "propertyName").Str()
	constant := document.NewString(value)
	for _, part := range append([]*document.Node{n}, parts...) {
		declared := part.At("properties", property)
		listed := append(declared.Get("enum").Elements(), declared.Get("const"))[0]
		switch name := declared.Get("type").Str(); {
		case name == "boolean":
			constant = document.NewBool(strings.EqualFold(value, "true"))
		case name == "integer" && json.Valid([]byte(value)):
			constant = &document.Node{Kind: document.Number, Text: value}
		case name != "string" && listed != nil && listed.Kind == document.Number:
			constant = listed
		}
	}
	tagged := document.NewObject(
		"type", "object",
		"required", document.NewArray(property),
		"properties", document.NewObject(property, document.NewObject("const", constant)))
	return append([]*document.Node{tagged}, parts...)
}

// firstKeyword returns the keyword's value from the first part that has it.
func firstKeyword(parts []*document.Node, keyword string) *document.Node {
	for _, p := range parts {
		if p.Has(keyword) {
			return p.Get(keyword)
		}
	}
	return nil
}

// fixedValue returns the const in parts, or a random value from their shortest enum. It returns
// false if they have neither.
func fixedValue(t *rapid.T, parts []*document.Node) (value any, ok bool) {
	if value := firstKeyword(parts, "const"); value != nil {
		return decodeNode(value), true
	}
	var values []*document.Node
	for _, p := range parts {
		if list := p.Get("enum").Elements(); list != nil && (values == nil || len(list) < len(values)) {
			values = list
		}
	}
	values = slices.DeleteFunc(slices.Clone(values), func(v *document.Node) bool { return v.Kind == document.Null })
	if len(values) == 0 {
		return nil, false
	}
	return decodeNode(rapid.SampledFrom(values).Draw(t, "enum")), true
}

// decodeNode converts a node to decoded JSON.
func decodeNode(n *document.Node) any {
	var v any
	decoder := json.NewDecoder(strings.NewReader(string(n.JSON())))
	decoder.UseNumber()
	if err := decoder.Decode(&v); err != nil {
		panic(fmt.Sprintf("the node is not valid JSON: %v", err))
	}
	return v
}

// selectType picks a random type from the shortest type list in parts, or infers one from their
// other keywords. It returns "" if any type is allowed.
func (in instances) selectType(t *rapid.T, parts []*document.Node) string {
	var allowed []string
	for _, p := range parts {
		types := slices.DeleteFunc(p.Get("type").Strings(), func(s string) bool { return s == "null" })
		if len(types) > 0 && (allowed == nil || len(types) < len(allowed)) {
			allowed = types
		}
	}
	if len(allowed) > 0 {
		return rapid.SampledFrom(allowed).Draw(t, "type")
	}
	for _, p := range parts {
		switch {
		case p.Has("properties") || p.Has("required") || p.Has("additionalProperties") || p.Has("patternProperties"):
			return "object"
		case p.Has("items") || p.Has("prefixItems"):
			return "array"
		}
	}
	return ""
}

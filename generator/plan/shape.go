package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
)

// Shape describes the JSON values that a schema allows. Generated servers validate request bodies
// against shapes, because a Go type can't distinguish a missing field from a zero value. Shapes
// refer to each other by name, since schemas can be recursive; the empty name allows any value.
type Shape struct {
	Name string
	// Types lists the allowed JSON types in the order of jsonTypes. An empty list allows all.
	Types []string
	// Required lists the properties that must be present. They may be null if their shape allows
	// it.
	Required []string
	// Members holds the shapes of the declared properties, Items that of array elements, and Values
	// that of undeclared properties.
	Members []Member
	Items   string
	Values  string
	// Tuple replaces Items if the schema has prefixItems. Its last shape is that of all remaining
	// elements.
	Tuple []string `json:",omitempty"`
	// Open is true if the schema allows undeclared properties.
	Open bool
	// NullOr is the shape of values other than null. If it is set, null is allowed, and all
	// other fields are empty.
	NullOr string
	// Discriminator names the property that selects a shape from Variants.
	Discriminator string
	Variants      []Member
	// AnyOf lists the variants of a union without a discriminator. If the value of the Tag property
	// is a key of Tagged, only the variants listed there can match.
	AnyOf  []string
	Tag    string
	Tagged map[string][]string
	// EitherOr is as in codec.Shape.
	EitherOr []Member `json:",omitempty"`
	// Closed is true if undeclared properties are rejected. EitherOr, Closed, Limits and Constraints
	// are only set with Options.Validate.
	Closed      bool
	Limits      []Limit
	Constraints *Constraints `json:",omitempty"`
	// WriteOnly lists the properties that a response must not contain.
	WriteOnly []string
	// ReadOnly is as in codec.Shape. It is only set in Plan.ExactShapes.
	ReadOnly map[string]string `json:",omitempty"`
}

// Member is the name and shape of an object's property. In Shape.Variants, Name is a discriminator
// value.
type Member struct{ Name, Shape string }

// maxShapes limits the size of the generated code. When several unions apply to one value, every
// combination of their variants needs a shape.
const maxShapes = 30_000

// shapeBuilder builds shapes from the original spec, because the repairs remove validation keywords
// that don't affect Go types.
type shapeBuilder struct {
	*flattener         // of the original spec
	repaired           *flattener
	originals, repairs schemaIndex

	byName map[string]Shape
	names  map[string]string // by flatSchema.key
	warn   func(at document.Pointer, format string, args ...any)
	warned map[document.Pointer]bool

	isExact bool // builds Plan.ExactShapes

	outermost *nesting // of the schemas whose constraints are being built
	// tangled is the first schema that exceeded maxNesting. No shapes are added after that.
	tangled document.Pointer
}

func (b *builder) newShapeBuilder() *shapeBuilder {
	s := &shapeBuilder{
		repaired:  &flattener{doc: b.doc, discriminated: declaredDiscriminator},
		originals: newSchemaIndex(b.read), repairs: newSchemaIndex(b.doc),
		byName: map[string]Shape{}, names: map[string]string{}, warn: b.warn, warned: map[document.Pointer]bool{},
	}
	s.flattener = &flattener{doc: b.read, opts: b.opts, discriminated: s.repairedDiscriminator}
	return s
}

// setBody sets the fields of an operation that describe its request body.
func (b *builder) setBody(op *Operation, operationAt document.Pointer) {
	at, body := b.read.ResolveAt(operationAt.To("requestBody"))
	_, repaired := b.doc.ResolveAt(operationAt.To("requestBody"))
	op.BodyRequired = body.Get("required").True()
	b.setForm(op, at.To("content", FormType), repaired.At("content", FormType, "schema"))
	for mediaType := range body.Get("content").Members() {
		if media.Base(mediaType) == media.Multipart {
			if name := b.addNumberShape(at.To("content", mediaType, "schema")); name != "" {
				op.MultipartNumberShape = name
			}
		}
		isUnreadForm := media.Base(mediaType) == FormType && !media.HasKnownCharset(mediaType)
		if isUnreadForm && body.At("content", mediaType).Has("schema") && !b.opts.TableOnly {
			b.warn(at.To("content", mediaType), "a form in this charset is passed on as unchecked bytes; "+
				"check it in your function, and remove its schema with an overlay")
		}
		source := schemaSource(body.Get("content"), mediaType)
		schema := b.shapes.flatten(at.To("content", source, "schema"))
		if named, ok := repaired.At("content", source, "schema").Ref(); ok && componentName(schema.at) == "" {
			schema.at = named
		}
		// RFC 6749 lets a client send its credentials in a header instead, and has a dedicated
		// error code for unknown grant types, so the variants of a token request are left to the
		// application.
		if op.OAuthErrors && mediaType == FormType {
			schema.unions = slices.DeleteFunc(schema.unions, func(u union) bool { return u.discriminator == "" })
		}

		isLimitedText := mediaType == TextType && (b.shapes.limits(schema) != nil || b.shapes.mayHaveConstraints(schema))
		// Specs also use text/json with a string schema, or none, for a file that is passed on
		// unchecked.
		isDescribedJSON := media.IsUnofficialJSON(mediaType) && !allows(b.shapes.types(schema), "string")
		if IsJSON(source) || isDescribedJSON || mediaType == FormType || isLimitedText {
			op.Shapes[mediaType] = b.shapes.addShape(schema)
		}
		if mediaType == FormType && op.FormAsValues {
			b.shapes.warnAboutValues(op.Shapes[mediaType], schema)
		}
	}
}

// schemaSource returns the media type whose schema defines the shape for mediaType. Plain JSON
// media types share a shape if their schemas are equal, even if they are inline.
func schemaSource(content *document.Node, mediaType string) string {
	if !media.IsPlainJSON(mediaType) {
		return mediaType
	}
	textOf := func(name string) string {
		return string(cmp.Or(content.At(name, "schema"), document.NewObject()).JSON())
	}
	for other := range content.Members() {
		if media.Base(other) == media.JSON && textOf(other) == textOf(mediaType) {
			return other
		}
	}
	return mediaType
}

// shapeKeywords are the keywords that affect a shape, besides those of unions.
var shapeKeywords = slices.Concat(numericKeywords, constraintKeywords, []string{
	"type", "properties", "required", "items", "additionalProperties", "enum", "const", "pattern", "format", "uniqueItems",
	"prefixItems", "$dynamicRef",
})

// key returns a string that is equal for schemas with the same shape, or "" if any value is
// allowed.
func (f *flattener) key(s flatSchema) string {
	var key []string
	for _, part := range s.parts {
		if slices.ContainsFunc(shapeKeywords, part.Has) || f.isExclusive(part.Node) {
			key = append(key, string(part.at))
		}
	}
	for _, u := range s.unions {
		key = append(key, string(u.owner.at.To(u.keyword)))
	}
	if s.outer != nil {
		if outer := f.key(*s.outer); outer != "" {
			key = append(key, outer)
		}
	}
	if s.unchecked || key == nil {
		return ""
	}
	slices.Sort(key)
	return fmt.Sprintf("%t %q", s.null, key)
}

// addShape adds the shapes of a schema and its subschemas, and returns the name of the former. It
// returns "" if the schema allows any value.
func (b *shapeBuilder) addShape(schema flatSchema) string {
	if b.opts.Validate && !schema.unchecked && schema.isFalse() {
		b.byName["=false"] = Shape{Name: "=false", Limits: []Limit{{"enum", "[]"}}}
		return "=false"
	}
	key := b.key(schema)
	if name, known := b.names[key]; known || key == "" || b.isIncompleteInIceberg(schema) {
		return name
	}
	if b.tangled != "" {
		return ""
	}
	if len(b.byName) > maxShapes || b.count > maxFlattened {
		b.warnOnce(schemasPointer, "the unions have too many combinations, so handlers do not check all schemas; "+
			"list the largest unions under "+b.opts.Source.Where("raw"))
		return ""
	}
	s := Shape{Types: b.types(schema)}
	if len(schema.unions) == 0 {
		s.Limits = b.limits(schema)
	}
	if s.Name = b.sharedName(s, schema); s.Name == "" {
		s.Name = b.ownName(schema)
	}

	// Register the shape before filling it in, because the schema may be recursive.
	b.names[key] = s.Name
	b.byName[s.Name] = s

	switch {
	case isNullableObject(s, schema) && strings.HasPrefix(s.Name, "?"):
		s.Types = nil
		s.Limits = nil
		s.NullOr = strings.TrimPrefix(s.Name, "?")
	case len(schema.unions) > 0:
		b.setUnion(&s, schema)
		s.EitherOr = b.eitherOr(s, schema)
	default:
		b.setMembers(&s, schema)
		b.setItems(&s, schema)
		s.Constraints = b.constraints(schema)
	}
	b.byName[s.Name] = s
	return s.Name
}

// isIncompleteInIceberg reports whether schema is one of two unions in Iceberg's spec that omit
// variants used by its Java library. Up to Iceberg 1.11, Expression lacks the filter true. Term
// lacks references written as objects.
func (b *shapeBuilder) isIncompleteInIceberg(schema flatSchema) bool {
	name := componentName(schema.at)
	if name != "Expression" && name != "Term" {
		return false
	}
	return b.doc.Lookup(schemasPointer.To("TransformTerm")) != nil
}

func isNullableObject(s Shape, schema flatSchema) bool {
	return schema.null && slices.Equal(s.Types, []string{"null", "object"})
}

// sharedName returns the structural name of a simple shape that many schemas can share, or "". For
// example, "=string" is a string, "?[]=string" is a nullable array of strings, and "{}Thing" is a
// map of Things.
func (b *shapeBuilder) sharedName(s Shape, schema flatSchema) string {
	if isNullableObject(s, schema) {
		schema.null = false
		if slices.Contains(b.types(schema), "null") { // a variant allows it
			return ""
		}
		return "?" + b.addShape(schema)
	}
	types := s.Types
	null := ""
	if len(types) > 1 && types[0] == "null" {
		types = types[1:]
		null = "?"
	}
	switch {
	case len(types) != 1 || len(schema.unions) > 0 || b.mayHaveConstraints(schema):
	case !isComposite(types[0]):
		var name strings.Builder
		name.WriteString(null + "=" + types[0])
		for _, limit := range s.Limits {
			name.WriteString(" " + limit.Keyword + " " + limit.Value)
		}
		if !schema.has("enum", "const", "pattern") || s.Limits == nil {
			return name.String()
		}
	case componentName(schema.at) != "" || schema.has("$ref"): // may be recursive
	case s.Limits != nil || schema.outer != nil || schema.isClosed() || schema.has("prefixItems", "patternProperties", "properties", "required"):
	case types[0] == "array":
		return null + "[]" + b.addShape(b.child(schema, "items"))
	default:
		return "{}" + b.addShape(b.child(schema, "additionalProperties"))
	}
	return ""
}

// ownName returns a schema's component name or JSON pointer. If additional keywords apply to a
// component, the name says where they come from, as in "Circle in Figure".
func (b *shapeBuilder) ownName(schema flatSchema) string {
	nameAt := func(at document.Pointer) string { return cmp.Or(componentName(at), string(at)) }
	first := schema.withOuter().parts[0].at
	own := nameAt(cmp.Or(schema.at, first))
	if componentName(schema.at) != "" && schema.at != first {
		if alone := b.key(b.flatten(schema.at)); alone != "" && alone != b.key(schema) {
			own += " in " + nameAt(first)
		}
	}
	name := own
	for n := 2; b.byName[name].Name != ""; n++ {
		name = fmt.Sprint(own, " ", n)
	}
	return name
}

// setMembers sets the fields of s that describe an object's properties.
func (b *shapeBuilder) setMembers(s *Shape, schema flatSchema) {
	if !allows(s.Types, "object") {
		return
	}
	s.Required = b.required(schema)
	for _, name := range schema.propertyNames() {
		property := b.child(schema, "properties", name)
		s.Members = append(s.Members, Member{name, b.addShape(property)})
		if property.isTrue("writeOnly") {
			s.WriteOnly = append(s.WriteOnly, name)
		}
	}
	if b.isExact {
		s.ReadOnly = b.readOnlyValues(schema)
	}
	s.Closed = b.opts.Validate && schema.isClosed()
	allowsExtraProperties := schema.has("additionalProperties", "patternProperties") && !schema.isClosed()
	s.Open = s.Members == nil || allowsExtraProperties
	if s.Open && !s.Closed && !schema.has("patternProperties") {
		s.Values = b.addShape(b.child(schema, "additionalProperties"))
	}
}

// setItems sets the fields of s that describe an array's elements.
func (b *shapeBuilder) setItems(s *Shape, schema flatSchema) {
	switch {
	case !allows(s.Types, "array"):
	case !schema.has("prefixItems"):
		s.Items = b.addShape(b.child(schema, "items"))
	case b.opts.Validate:
		for i := range schema.tupleSize() + 1 {
			s.Tuple = append(s.Tuple, b.addShape(b.element(schema, i)))
		}
	}
}

// setUnion sets the variants of s. Each variant includes the union's sibling keywords.
func (b *shapeBuilder) setUnion(s *Shape, schema flatSchema) {
	u := schema.unions[0]
	s.Discriminator = u.discriminator
	var outlines [][]outline
	for i, at := range u.variants {
		if u.discriminator != "" && slices.Index(u.values, u.values[i]) < i {
			continue // the mapping gives this variant's name to another
		}
		variant := b.choose(schema, at)
		name := b.addShape(variant)
		if u.discriminator != "" {
			s.Variants = append(s.Variants, Member{u.values[i], name})
		} else if !slices.Contains(s.AnyOf, name) {
			s.AnyOf = append(s.AnyOf, name)
			outlines = append(outlines, b.outlines(variant))
		}
	}
	all := slices.Concat(outlines...)
	if s.Tag = findTag(all); s.Tag == "" {
		return
	}
	s.Tagged = map[string][]string{}
	for _, tagged := range all {
		for _, value := range tagged.propertyStrings[s.Tag] {
			s.Tagged[value] = nil
		}
	}
	for value := range s.Tagged {
		for i, name := range s.AnyOf {
			if slices.ContainsFunc(outlines[i], func(o outline) bool { return o.admits(s.Tag, value) }) {
				s.Tagged[value] = append(s.Tagged[value], name)
			}
		}
	}
}

func sortShapes(byName map[string]Shape) []Shape {
	return slices.SortedFunc(maps.Values(byName), func(a, b Shape) int { return cmp.Compare(a.Name, b.Name) })
}

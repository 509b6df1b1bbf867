package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// ParameterType selects the Go type of a parameter.
type ParameterType int

// The Go types of parameters.
const (
	AsSchema  ParameterType = iota // the type of the schema
	AsString                       // string, which the function parses
	AsStrings                      // []string
	AsValues                       // url.Values
)

// Parameter describes how a handler reads a parameter.
type Parameter struct {
	Type ParameterType
	// Shape is empty if the Go type is enough to check the value.
	Shape string
	// Separator delimits the elements within a single query parameter.
	Separator string
	// SplitDecoded is true if an encoded comma separates elements too, except inside the enum values in
	// Whole.
	SplitDecoded bool
	Whole        []string
	// Exploded is true if each element or property is a separate cookie, or each property is a
	// separate query parameter. Others then lists the query names that belong to other parameters.
	Exploded bool
	Others   []string
	// AllowReserved is true if "+" in the query is not a space.
	AllowReserved bool
	// Default is the JSON of the default value, or "".
	Default string
	// NumberShape names the shape in Plan.ExactShapes that the handler uses to reject NaN and
	// infinity. It is empty unless the parameter is passed on unparsed and may contain a number.
	NumberShape string
}

// setParameters sets op.Parameters. It reads the original spec, because some repairs remove types.
func (b *builder) setParameters(op *Operation, itemAt document.Pointer, method string) error {
	declared := map[string]schemaAt{}
	var inQuery []string
	for _, list := range []document.Pointer{itemAt.To("parameters"), itemAt.To(method, "parameters")} {
		for i := range b.read.Lookup(list).Elements() {
			at, p := b.read.ResolveAt(list.Index(i))
			name := p.Get("name").Str()
			in := p.Get("in").Str()
			switch {
			case strings.ContainsAny(name, "\"`") || strings.ContainsFunc(name, unicode.IsControl):
				return b.read.Errorf(list.Index(i), "the parameter %s has a name that cannot be used in Go code", name)
			case !slices.Contains([]string{"path", "query", "header", "cookie"}, in):
				return b.read.Errorf(list.Index(i), "the parameter %s is not in the path, the query, a header or a cookie", name)
			case b.read.IsHeader(p, b.header):
				continue
			case in == "query":
				inQuery = append(inQuery, name)
			}
			declared[in+" "+name] = schemaAt{p, at}
		}
	}
	op.Parameters = map[string]Parameter{}
	for _, key := range slices.Sorted(maps.Keys(declared)) {
		node := declared[key]
		p := b.newParameter(node.Node)
		p.Shape = b.parameterShape(node, p.Type)
		if p.Type == AsValues {
			b.shapes.warnAboutValues(p.Shape, b.shapes.flatten(node.at.To("schema")))
		}
		p.Default = b.shapes.values(b.shapes.flatten(node.at.To("schema"))).Default
		if p.SplitDecoded {
			p.Whole = b.shapes.child(b.shapes.flatten(node.at.To("schema")), "items").valuesWithCommas()
		}
		if p.Type == AsValues && p.Exploded {
			own := append(b.shapes.flatten(node.at.To("schema")).propertyNames(), node.Get("name").Str())
			p.Others = slices.DeleteFunc(slices.Clone(inQuery), func(name string) bool { return slices.Contains(own, name) })
		}
		if b.isPassedAsText(node, p.Type) {
			p.NumberShape = b.addNumberShape(node.at.To("schema"))
		}
		op.Parameters[key] = p
	}
	return nil
}

// valuesWithCommas returns the strings in the enums of s that contain a comma.
func (s flatSchema) valuesWithCommas() (values []string) {
	for _, part := range s.parts {
		values = append(values, s.declaredValues(part.Node).Strings()...)
	}
	return slices.DeleteFunc(values, func(value string) bool { return !strings.Contains(value, ",") })
}

var separators = map[string]string{"spaceDelimited": " ", "pipeDelimited": "|", extension.TabDelimited: "\t"}

func (b *builder) newParameter(node *document.Node) Parameter {
	in := node.Get("in").Str()
	style := cmp.Or(node.Get("style").Str(), "form")
	schema := node.Get("schema")
	p := Parameter{AllowReserved: in == "query" && node.Get("allowReserved").True()}
	for mediaType := range node.Get("content").Members() {
		if !IsJSON(mediaType) {
			p.Type = AsString
		}
	}
	types := b.possibleTypes(schema, 0)
	isObject := slices.Contains(types, "object")
	isArray := slices.Contains(types, "array")
	isStructured := isObject || isArray
	isNestedList := isArray && b.hasCompositeItems(schema, 0)
	isNested := isObject || isNestedList

	explode := style == "form" // OpenAPI's default
	if node.Has("explode") {
		explode = node.Get("explode").True()
	}
	separator := cmp.Or(separators[style], ",")
	hasPrefix := style == "label" || style == "matrix"
	needsOwnParser := isNested || hasPrefix
	isDeepObject := in == "query" && isStructured && style == "deepObject"
	isExplodedObject := isObject && explode

	switch {
	case in != "query" && needsOwnParser:
		p.Type = AsString
		p.Exploded = in == "cookie" && explode
	case isNestedList, isDeepObject, isExplodedObject:
		p.Type = AsValues
		p.Exploded = isExplodedObject && style != "deepObject"
	case isObject && len(types) == 1:
		p.Type = AsValues
		p.Separator = separator
	case isStructured:
		p.Exploded = in == "cookie" && explode
		p.SplitDecoded = node.Get(extension.SplitDecoded).True()
		if in == "query" && !explode {
			p.Separator = separator
		}
		if !b.isList(schema) || b.isRawList(schema) {
			p.Type = AsStrings
		}
	}
	return p
}

// parameterShape adds a parameter's shape and returns its name, or "" if the handler needs none.
func (b *builder) parameterShape(p schemaAt, goType ParameterType) string {
	if !b.opts.Validate || goType == AsString {
		return ""
	}
	for mediaType := range p.Get("content").Members() {
		return b.shapes.addShape(b.shapes.flatten(p.at.To("content", mediaType, "schema")))
	}
	schema := b.shapes.flatten(p.at.To("schema"))
	isRestricted := func(s flatSchema) bool {
		return b.shapes.limits(s) != nil || s.has("oneOf", "anyOf") || b.shapes.mayHaveConstraints(s)
	}
	hasOneType := len(schema.unions) == 0 && len(schema.declaredTypes()) == 1
	switch {
	// A one-element list is indistinguishable from a single value.
	case goType == AsStrings && !hasOneType:
	// This header is only an offer, in which newer clients may list unknown mechanisms.
	case p.Get("name").Str() == "X-Iceberg-Access-Delegation":
	case goType != AsSchema || isRestricted(schema) || isRestricted(b.shapes.child(schema, "items")):
		return b.shapes.addShape(schema)
	}
	return ""
}

// setForm sets the fields of op that describe its form. repaired is the form's schema after the repairs.
func (b *builder) setForm(op *Operation, at document.Pointer, repaired *document.Node) {
	media := b.read.Lookup(at)
	lists := map[string]Parameter{}
	var delimited string // the first field that may be such a list
	for name, encoding := range media.Get("encoding").Members() {
		field := b.shapes.child(b.shapes.flatten(at.To("schema")), "properties", name)
		separator, types := fieldSeparator(encoding), b.shapes.types(field)
		if separator != "" && slices.Contains(types, "array") {
			lists[name] = Parameter{Separator: separator, Whole: b.shapes.child(field, "items").valuesWithCommas()}
		}
		if separator != "" && (len(types) == 0 || slices.Contains(types, "array")) {
			delimited = cmp.Or(delimited, name)
		}
	}
	op.FormAsValues = !b.isFlatForm(media, len(lists) > 0)
	if !op.FormAsValues {
		op.FormLists, op.FormAsJSON = lists, repaired.IsRawJSON()
	} else if delimited != "" && !b.opts.TableOnly {
		b.warn(at.To("encoding", delimited),
			"the form is url.Values in Go, and its lists are neither split nor checked; do both in your function")
	}
}

// fieldSeparator returns the text between the elements of a form field's list, or "" if the field is
// repeated or has another style.
func fieldSeparator(encoding *document.Node) string {
	style := cmp.Or(encoding.Get("style").Str(), "form")
	switch {
	case encoding.Get("explode").True():
		return ""
	case style == "form" && encoding.Has("explode"):
		return ","
	}
	return separators[style]
}

// isFlatForm reports whether a struct can represent a form, which requires that all fields be
// scalars or lists of scalars, in the default encoding or delimited.
func (b *builder) isFlatForm(media *document.Node, hasDelimitedLists bool) bool {
	for _, encoding := range media.Get("encoding").Members() {
		for keyword, value := range encoding.Members() {
			delimits := hasDelimitedLists && fieldSeparator(encoding) != "" && (keyword == "style" || keyword == "explode")
			if !delimits && !isDefaultEncoding(keyword, value) && !strings.HasPrefix(keyword, "x-") {
				return false
			}
		}
	}
	return b.hasFlatFields(media.Get("schema"), false, 0)
}

// isDefaultEncoding reports whether a form field's encoding keyword has OpenAPI's default value.
func isDefaultEncoding(keyword string, value *document.Node) bool {
	switch keyword {
	case "explode":
		return value.True()
	case "style":
		return value.Str() == "form"
	case "contentType":
		return value.Str() == TextType
	}
	return false
}

// hasFlatFields implements isFlatForm for one schema. Inside a union, all fields must be strings,
// because the handler doesn't know which variant a field belongs to.
func (b *builder) hasFlatFields(schema *document.Node, inUnion bool, depth int) bool {
	schema = b.read.Resolve(schema)
	if schema == nil || depth > maxDepth {
		return true
	}
	if extra := schema.Get("additionalProperties"); extra != nil {
		isClosed := extra.Kind == document.Bool && !extra.True()
		if !isClosed {
			return false
		}
	}
	if types := b.possibleTypes(schema, 0); len(types) > 0 && !slices.Equal(types, []string{"object"}) {
		return false
	}

	for _, field := range schema.Get("properties").Members() {
		if !b.isFlatField(field, inUnion) {
			return false
		}
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		for _, member := range schema.Get(keyword).Elements() {
			if !b.hasFlatFields(member, inUnion || keyword != "allOf", depth+1) {
				return false
			}
		}
	}
	return true
}

// isFlatField implements hasFlatFields for one field.
func (b *builder) isFlatField(field *document.Node, inUnion bool) bool {
	types := b.possibleTypes(field, 0)
	if inUnion {
		return slices.Equal(types, []string{"string"})
	}
	if slices.ContainsFunc(types, isComposite) {
		return b.isList(field) && !b.hasCompositeItems(field, 0)
	}
	return true
}

// hasCompositeItems reports whether a schema allows a list of lists or objects.
func (b *builder) hasCompositeItems(schema *document.Node, depth int) bool {
	schema = b.read.Resolve(schema)
	if slices.ContainsFunc(b.possibleTypes(schema.Get("items"), 0), isComposite) {
		return true
	}
	if depth >= maxDepth {
		return false
	}

	members := slices.Concat(schema.Get("allOf").Elements(), schema.Get("anyOf").Elements(), schema.Get("oneOf").Elements())
	return slices.ContainsFunc(members, func(member *document.Node) bool { return b.hasCompositeItems(member, depth+1) })
}

func isComposite(name string) bool { return name == "array" || name == "object" }

// isList reports whether a schema is a plain array, rather than a union or an allOf.
func (b *builder) isList(schema *document.Node) bool {
	schema = b.read.Resolve(schema)
	combinesSchemas := schema.Has("allOf") || schema.Has("oneOf") || schema.Has("anyOf")
	return !combinesSchemas && slices.Equal(b.possibleTypes(schema, 0), []string{"array"})
}

// isRawList reports whether the repairs make a list raw JSON, as they do with a tuple.
func (b *builder) isRawList(schema *document.Node) bool {
	ref, _ := schema.Ref()
	return slices.Contains(b.opts.Raw, componentName(ref)) || slices.ContainsFunc(spelling.RawKeywords, b.read.Resolve(schema).Has)
}

// possibleTypes returns the non-null JSON types that a schema allows. It infers missing types from
// enum and const values, and from keywords such as properties.
func (b *builder) possibleTypes(schema *document.Node, depth int) []string {
	schema = b.read.Resolve(schema)
	types := schema.Get("type").Strings()
	for _, value := range append(schema.Get("enum").Elements(), schema.Get("const")) {
		if value != nil {
			types = append(types, value.Kind.String())
		}
	}

	describesProperties := schema.Has("properties") || schema.Has("additionalProperties")
	if !schema.Has("type") && describesProperties {
		types = append(types, "object")
	}
	if !schema.Has("type") && (schema.Has("items") || schema.Has("prefixItems")) {
		types = append(types, "array")
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		for _, member := range schema.Get(keyword).Elements() {
			if depth < maxDepth {
				types = append(types, b.possibleTypes(member, depth+1)...)
			}
		}
	}
	slices.Sort(types)
	return slices.DeleteFunc(slices.Compact(types), func(name string) bool { return name == "null" })
}

package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// flatSchema collects all the schemas that apply to one value, with every $ref and allOf resolved.
type flatSchema struct {
	parts  []schemaAt // the value must match every part
	unions []union    // the value must match a variant of each union
	// at is the schema that names the shape.
	at document.Pointer
	// null is true if a part allows null. JSON Schema needs all parts to allow it, but specs
	// commonly add nullable next to a $ref.
	null bool
	// unchecked is true if any value is allowed, because a part is raw JSON.
	unchecked bool
	// outer is set for a branch such as then. It holds the schemas that apply to the value anyway,
	// which declare its types and properties but needn't be checked again.
	outer *flatSchema
}

// schemaAt is a schema with its pointer.
type schemaAt struct {
	*document.Node
	at document.Pointer
}

// union is a oneOf, an anyOf, or the subtypes of a schema with a discriminator.
type union struct {
	owner    schemaAt
	keyword  string
	variants []document.Pointer // without the type null
	// values holds each variant's discriminator value.
	discriminator string
	values        []string
}

// maxFlattened bounds the work on unions whose combinations multiply.
const maxFlattened = 1_000_000

// flattener builds the flatSchemas of a spec.
type flattener struct {
	doc  *document.Document
	opts Options
	// discriminated returns the union that a schema's discriminator describes.
	discriminated func(schemaAt) (union, bool)
	count         int
}

// flatten combines the given schemas into one.
func (f *flattener) flatten(schemas ...document.Pointer) flatSchema {
	return f.flattenWithin(nil, schemas...)
}

// flattenWithin is like flatten for a value that also matches outer, which may be nil.
func (f *flattener) flattenWithin(outer *flatSchema, schemas ...document.Pointer) flatSchema {
	flat := flatSchema{outer: outer}
	for _, at := range schemas {
		flat.at = ""
		f.add(&flat, at, false)
	}
	return f.simplify(flat)
}

// flattenUntyped is like flatten, but keywords such as properties imply no type, because the value has
// no Go type.
func (f *flattener) flattenUntyped(schemas ...document.Pointer) flatSchema {
	return f.flattenWithin(&flatSchema{}, schemas...)
}

// choose returns the schema for a variant of the first union.
func (f *flattener) choose(flat flatSchema, variant document.Pointer) flatSchema {
	chosen := flatSchema{parts: slices.Clone(flat.parts), unions: slices.Clone(flat.unions[1:]), outer: flat.outer}
	f.add(&chosen, variant, false)
	if chosen.at == "" {
		chosen.at = variant
	}
	return f.simplify(chosen)
}

// simplify resolves the unions whose variant is already known, because the schema is a subtype that
// extends the union or because there is only one variant.
func (f *flattener) simplify(flat flatSchema) flatSchema {
	flat.unions = slices.DeleteFunc(flat.unions, func(u union) bool {
		return slices.ContainsFunc(u.variants, func(variant document.Pointer) bool {
			_, node := f.doc.ResolveAt(variant)
			isSubtype := u.discriminator != "" || f.extends(node, u.owner.Node, 0)
			return node != u.owner.Node && flat.includes(node) && isSubtype
		})
	})
	if len(flat.unions) == 0 || len(flat.unions[0].variants) > 1 || flat.unions[0].discriminator != "" {
		return flat
	}
	chosen := f.choose(flat, flat.unions[0].variants[0])
	chosen.null = chosen.null || flat.null
	chosen.unchecked = chosen.unchecked || flat.unchecked
	return chosen
}

// extends reports whether a schema includes base through allOf.
func (f *flattener) extends(schema, base *document.Node, depth int) bool {
	return depth < maxDepth && slices.ContainsFunc(schema.Get("allOf").Elements(), func(member *document.Node) bool {
		member = f.doc.Resolve(member)
		return member == base || f.extends(member, base, depth+1)
	})
}

// withOuter returns s combined with its outer schemas.
func (s flatSchema) withOuter() *flatSchema {
	if s.outer == nil {
		return &s
	}
	return &flatSchema{parts: slices.Concat(s.parts, s.outer.parts), null: s.null || s.outer.null}
}

func (s flatSchema) includes(n *document.Node) bool {
	return slices.ContainsFunc(s.withOuter().parts, func(part schemaAt) bool { return part.Node == n })
}

// add adds the schema at the given pointer to flat. asBase is true if it is reached as the base of
// a subtype, in which case its other subtypes don't apply.
func (f *flattener) add(flat *flatSchema, at document.Pointer, asBase bool) {
	s := schemaAt{f.doc.Lookup(at), at}
	if s.Node == nil || flat.includes(s.Node) {
		return
	}
	f.count++
	if f.count > maxFlattened || s.IsRawJSON() || slices.Contains(f.opts.Raw, componentName(at)) {
		flat.unchecked = true
		return
	}
	flat.parts = append(flat.parts, s)
	flat.null = flat.null || s.Get("nullable").True() || slices.Contains(s.Get("type").Strings(), "null")
	members := s.Get("allOf").Elements()
	extends := s.Has("properties") || s.Has("required") || countFunc(members, hasStructure) > 1
	ref, isRef := s.Ref()
	refersToOthers := isRef || len(members) > 0
	isOwnType := extends || !refersToOthers
	if flat.at == "" && isOwnType {
		flat.at = at
	}
	if isRef {
		f.add(flat, ref, asBase)
	}
	for i := range members {
		f.add(flat, at.To("allOf").Index(i), asBase || extends)
	}
	f.addUnions(flat, s, asBase)
}

// hasStructure reports whether an allOf member does more than annotate or constrain the others.
func hasStructure(n *document.Node) bool {
	return slices.ContainsFunc([]string{"$ref", "type", "properties", "required", "allOf", "oneOf", "anyOf"}, n.Has)
}

func (f *flattener) addUnions(flat *flatSchema, s schemaAt, asBase bool) {
	var unions []union
	for _, keyword := range []string{"oneOf", "anyOf"} {
		u := union{owner: s, keyword: keyword}
		variants := s.Get(keyword).Elements()
		for i, variant := range variants {
			if isNull(variant) && len(variants) > 1 {
				flat.null = true
			} else {
				u.variants = append(u.variants, s.at.To(keyword).Index(i))
			}
		}
		if len(u.variants) > 0 {
			unions = append(unions, u)
		}
	}

	selectsSubtype := s.Has("discriminator") && !asBase
	if len(unions) > 0 || selectsSubtype {
		if u, ok := f.discriminated(s); ok {
			unions = []union{u}
		}
	}
	flat.unions = append(flat.unions, unions...)
}

func isFalse(n *document.Node) bool { return n != nil && n.Kind == document.Bool && !n.True() }

func isNull(n *document.Node) bool { return slices.Equal(n.Get("type").Strings(), []string{"null"}) }

func countFunc[T any](list []T, matches func(T) bool) int {
	count := 0
	for _, element := range list {
		if matches(element) {
			count++
		}
	}
	return count
}

const schemasPointer document.Pointer = "/components/schemas"

// componentName returns the name of the component schema at a pointer, or "" if it isn't one.
func componentName(at document.Pointer) string {
	if name, ok := strings.CutPrefix(string(at), string(schemasPointer)+"/"); !ok || strings.Contains(name, "/") {
		return ""
	}
	return at.Last()
}

// has reports whether any part has one of the keywords.
func (s flatSchema) has(keywords ...string) bool {
	return slices.ContainsFunc(s.parts, func(part schemaAt) bool { return slices.ContainsFunc(keywords, part.Has) })
}

// isFalse reports whether any part is the schema false, which allows no value.
func (s flatSchema) isFalse() bool {
	return slices.ContainsFunc(s.parts, func(part schemaAt) bool { return isFalse(part.Node) })
}

// isTrue reports whether any part sets keyword to true.
func (s flatSchema) isTrue(keyword string) bool {
	return slices.ContainsFunc(s.withOuter().parts, func(part schemaAt) bool { return part.Get(keyword).True() })
}

// child combines the subschemas at a path, such as "properties", "name", in all parts of s.
func (f *flattener) child(s flatSchema, path ...string) flatSchema {
	var children []document.Pointer
	for _, part := range s.parts {
		if part.At(path...) != nil {
			children = append(children, part.at.To(path...))
		}
	}
	if s.outer != nil && (path[0] == "properties" || children != nil) {
		return f.flattenWithin(new(f.child(*s.outer, path...)), children...)
	}
	return f.flatten(children...)
}

// tupleSize returns the length of the longest prefixItems in s.
func (s flatSchema) tupleSize() (size int) {
	for _, part := range s.parts {
		size = max(size, len(part.Get("prefixItems").Elements()))
	}
	return size
}

// element combines the schemas for the element at an index in all parts of s.
func (f *flattener) element(s flatSchema, index int) flatSchema {
	var children []document.Pointer
	for _, part := range s.parts {
		if index < len(part.Get("prefixItems").Elements()) {
			children = append(children, part.at.To("prefixItems").Index(index))
		} else if part.Has("items") {
			children = append(children, part.at.To("items"))
		}
	}
	return f.flattenUntyped(children...)
}

// propertyNames returns the sorted names of the declared properties.
func (s flatSchema) propertyNames() []string {
	var names []string
	if len(s.parts) == 0 { // the outer schemas only contribute a type then
		return nil
	}
	for _, part := range s.withOuter().parts {
		for name := range part.Get("properties").Members() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// required returns the properties that a request must include. readOnly properties are left out,
// since they appear only in responses.
func (f *flattener) required(s flatSchema) []string { return f.requiredIf(s, false) }

// inlineMembers matches the end of a pointer that leads from a schema into its allOf.
var inlineMembers = regexp.MustCompile(`(/allOf/\d+)+$`)

// requiredIf returns the required properties that are readOnly, or those that aren't.
func (f *flattener) requiredIf(s flatSchema, readOnly bool) []string {
	var names []string
	for _, part := range s.parts {
		owner := componentName(document.Pointer(inlineMembers.ReplaceAllString(string(part.at), "")))
		for _, name := range part.Get("required").Strings() {
			optional := slices.Contains(f.opts.Optional, owner+"."+name)
			if !optional && !slices.Contains(names, name) && f.child(s, "properties", name).isTrue("readOnly") == readOnly {
				names = append(names, name)
			}
		}
	}
	return names
}

// isClosed reports whether a schema forbids undeclared properties.
func (s flatSchema) isClosed() bool {
	return !s.has("patternProperties") && slices.ContainsFunc(s.parts, func(part schemaAt) bool {
		return isFalse(part.Get("additionalProperties"))
	})
}

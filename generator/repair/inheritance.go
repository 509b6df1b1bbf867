package repair

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
)

// isUnion reports whether a schema has a oneOf or an anyOf.
func isUnion(n *document.Node) bool { return n.Has("oneOf") || n.Has("anyOf") }

// variants returns the non-null schemas in oneOf and anyOf.
func variants(n *document.Node) []*document.Node {
	return slices.DeleteFunc(slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements()), isNull)
}

func isNull(n *document.Node) bool { return n.Get("type").Str() == "null" }

// isWrappedRef reports whether a schema is just an allOf with a single $ref, which specs use to add
// a description to a reference.
func isWrappedRef(n *document.Node) bool {
	all := n.Get("allOf").Elements()
	if len(all) != 1 || !all[0].Has("$ref") {
		return false
	}
	describesParts := n.Has("properties") || n.Has("required") || n.Has("items")
	if describesParts || isUnion(n) || allowsAdditionalProperties(n) {
		return false
	}
	return !slices.Contains(n.Get("type").Strings(), "null")
}

// allowsAdditionalProperties reports whether a schema has additionalProperties other than false.
func allowsAdditionalProperties(n *document.Node) bool {
	extra := n.Get("additionalProperties")
	return extra.True() || isObject(extra)
}

// isObject reports whether n exists and is a JSON object, which the boolean schemas are not.
func isObject(n *document.Node) bool { return n != nil && n.Kind == document.Object }

// replaceBaseSchemas replaces each base schema, meaning one with a discriminator mapping but no
// oneOf, with the union of its subtypes. A value of the base schema is really one of the subtypes,
// whose fields a plain struct would lose. The base's own fields move to a new schema, which the
// subtypes extend.
func (r *repairer) replaceBaseSchemas() {
	fields := map[string]string{} // $ref of each base to the $ref of its fields
	bases := map[*document.Node]bool{}
	for _, component := range r.listSchemas() {
		name := component.Name
		base := component.Value
		if !isBase(base) {
			continue
		}
		own := base.Clone()
		ownName := uniqueName(name+"Base", r.schemas().Has)
		own.Delete("discriminator")
		r.schemas().Set(ownName, own)
		fields[document.SchemaPointer(name).Ref()] = document.SchemaPointer(ownName).Ref()
		base.Fields = slices.DeleteFunc(base.Fields, func(f document.Field) bool {
			return f.Name != "description" && f.Name != "discriminator"
		})
		bases[base] = true
	}

	subtypes := map[*document.Node]bool{}
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		if !isBase(n) {
			return
		}
		r.addUnionOfSubtypes(n, fields)
		for _, variant := range variants(n) {
			subtypes[r.Resolve(variant)] = true
		}
		if bases[n] {
			own := document.SchemaName(fields[p.Ref()])
			subtypes[r.schemas().Get(own)] = true
			r.report("base", p, "it is now the union of its %d subtypes; %s has its own fields", len(variants(n)), own)
		}
	})

	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		// An inline allOf that adds no properties is not a subtype, and still stands for any of
		// them.
		isInline := strings.Contains(string(p), "/properties/") || p.Last() == "items" || p.Last() == "schema"
		onlyDescribes := isInline && !addsProperties(n)
		standsForBase := isWrappedRef(n) || onlyDescribes
		if standsForBase && !subtypes[n] {
			return
		}
		for _, member := range n.Get("allOf").Elements() {
			if ref := fields[member.Get("$ref").Str()]; ref != "" {
				member.Set("$ref", document.NewString(ref))
			}
		}
	})
}

// addsProperties reports whether a schema with an allOf may have more properties than its first
// $ref.
func addsProperties(n *document.Node) bool {
	sources := 0
	for _, part := range slices.Concat(n.Get("allOf").Elements(), []*document.Node{n}) {
		mayHaveProperties := part.Has("$ref") || part.Has("properties") || isUnion(part)
		isNestedAllOf := part != n && part.Has("allOf")
		if mayHaveProperties || isNestedAllOf {
			sources++
		}
	}
	return sources > 1
}

func isBase(n *document.Node) bool { return n.Get("discriminator").Has("mapping") && !isUnion(n) }

// addUnionOfSubtypes gives a base schema a oneOf of its mapping's targets. fields is as in
// replaceBaseSchemas.
func (r *repairer) addUnionOfSubtypes(base *document.Node, fields map[string]string) {
	discriminator := base.Get("discriminator")
	union := document.NewArray()
	property := discriminator.Get("propertyName").Str()
	for _, target := range discriminator.Get("mapping").Members() {
		p := document.SchemaPointer(document.SchemaName(target.Text))
		target.Text = p.Ref()
		// If the target is a base schema with the same discriminator, the value selects the base
		// itself rather than one of its subtypes.
		if own := fields[p.Ref()]; own != "" && r.Lookup(p).At("discriminator", "propertyName").Str() == property {
			target.Text = own
		}
		if !slices.ContainsFunc(union.Items, func(variant *document.Node) bool { return variant.Get("$ref").Str() == target.Text }) {
			union.Items = append(union.Items, document.NewObject("$ref", target.Text))
		}
	}
	base.Delete("discriminator")
	base.Set("oneOf", union)
	base.Set("discriminator", discriminator)
}

// removeUnsupportedDiscriminators removes the discriminators that oapi-codegen rejects. The union's
// Go type still preserves all data, but lacks the discriminator methods.
func (r *repairer) removeUnsupportedDiscriminators() {
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		if !n.Has("discriminator") {
			return
		}
		if reason := discriminatorProblem(n); reason != "" {
			n.Delete("discriminator")
			r.report("discriminator", p, "%s; the Go type has no discriminator", reason)
			return
		}
		// oapi-codegen also rejects duplicate variants.
		list := cmp.Or(n.Get("oneOf"), n.Get("anyOf"))
		seen := map[string]int{}
		list.Items = slices.DeleteFunc(list.Items, func(variant *document.Node) bool {
			seen[variant.Get("$ref").Str()]++
			return seen[variant.Get("$ref").Str()] > 1
		})
	})
}

// removeDiscriminatorFields removes the discriminator from a union's own properties unless it is a
// plain string, because the FromX methods couldn't assign to its field. The value is still kept in
// the union's JSON.
func (r *repairer) removeDiscriminatorFields() {
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		name := n.At("discriminator", "propertyName").Str()
		property := r.Resolve(n.At("properties", name))
		for isWrappedRef(property) {
			property = r.allOfMembers(property)[0]
		}
		if name == "" || property == nil {
			return
		}

		isPlainString := slices.Equal(property.Get("type").Strings(), []string{"string"})
		if !isPlainString && hasOneValuePerVariant(n) {
			n.Get("properties").Delete(name)
			r.report("discriminator", p, "%s is not always a string; only the variants have a field for it", name)
		}
	})
}

// hasOneValuePerVariant reports whether no two discriminator values select the same variant. Only
// then do the FromX methods set the value.
func hasOneValuePerVariant(union *document.Node) bool {
	seen := map[string]bool{}
	for _, target := range union.At("discriminator", "mapping").Members() {
		if seen[target.Text] {
			return false
		}
		seen[target.Text] = true
	}
	return true
}

// discriminatorProblem returns why oapi-codegen would reject a schema's discriminator, or "".
func discriminatorProblem(n *document.Node) string {
	if len(variants(n)) == 0 || slices.ContainsFunc(variants(n), func(variant *document.Node) bool { return !variant.Has("$ref") }) {
		return "its variants are not all component schemas"
	}
	var names strings.Builder
	names.WriteString(n.At("discriminator", "propertyName").Str())
	for value := range n.At("discriminator", "mapping").Members() {
		names.WriteString(value)
	}
	if strings.ContainsAny(names.String(), "\"`\\") || strings.ContainsFunc(names.String(), unicode.IsControl) {
		return "the discriminator contains a quote, a backslash or a control character"
	}
	return ""
}

// addDiscriminators adds a discriminator to each union whose variants are subtypes of one base
// schema. It also adds subtypes that are in no union, such as set-partition-statistics in Iceberg
// specs from before 2026.
func (r *repairer) addDiscriminators() {
	inUnion := map[string]bool{} // by $ref
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		for _, variant := range variants(n) {
			inUnion[variant.Get("$ref").Str()] = inUnion[variant.Get("$ref").Str()] || !n.Has("discriminator")
		}
	})

	bases := newBaseIndex(r.listSchemas())
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		if len(variants(n)) == 0 || n.Has("discriminator") {
			return
		}
		for _, base := range bases.withTarget(variants(n)[0].Get("$ref").Str()) {
			mapping := document.NewObject()
			covered := 0
			for _, variant := range variants(n) {
				before := len(mapping.Fields)
				for value, target := range base.At("discriminator", "mapping").Members() {
					if target.Str() == variant.Get("$ref").Str() {
						mapping.Set(value, target)
					}
				}
				if len(mapping.Fields) > before {
					covered++
				}
			}
			if covered > 0 && covered == len(variants(n)) {
				r.addMissingSubtypes(p, n, base, mapping, inUnion)
				property := base.At("discriminator", "propertyName")
				n.Set("discriminator", document.NewObject("propertyName", property, "mapping", mapping))
				bases.add(n)
				r.report("discriminator", p, "it is a union of subtypes, which differ in %s; that property is now its discriminator", property.Str())
				return
			}
		}
	})
}

// baseIndex finds component schemas by the targets of their discriminator mappings.
type baseIndex struct {
	positions map[*document.Node]int
	byTarget  map[string][]*document.Node
}

func newBaseIndex(schemas []document.Field) baseIndex {
	x := baseIndex{map[*document.Node]int{}, map[string][]*document.Node{}}
	for i, schema := range schemas {
		x.positions[schema.Value] = i
		x.add(schema.Value)
	}
	return x
}

// add indexes the mapping of a schema, unless the schema is inline.
func (x baseIndex) add(schema *document.Node) {
	if _, isComponent := x.positions[schema]; !isComponent {
		return
	}
	for _, target := range schema.At("discriminator", "mapping").Members() {
		x.byTarget[target.Str()] = append(x.byTarget[target.Str()], schema)
	}
}

// withTarget returns the schemas that map a value to ref, in the order of the spec.
func (x baseIndex) withTarget(ref string) []*document.Node {
	bases := x.byTarget[ref]
	slices.SortFunc(bases, func(a, b *document.Node) int { return cmp.Compare(x.positions[a], x.positions[b]) })
	return bases
}

// addMissingSubtypes extends a union with the subtypes of base that are in no union, provided that
// it already contains more than half of the subtypes.
func (r *repairer) addMissingSubtypes(p document.Pointer, union, base, mapping *document.Node, inUnion map[string]bool) {
	all := base.At("discriminator", "mapping")
	if 2*len(mapping.Fields) <= len(all.Fields) {
		return
	}
	for value, target := range all.Members() {
		if inUnion[target.Str()] {
			continue
		}
		list := union.Get("anyOf")
		if list == nil {
			list = union.Get("oneOf")
		}
		list.Items = append(list.Items, document.NewObject("$ref", target))
		mapping.Set(value, target)
		subtype := document.SchemaName(target.Str())
		r.report("subtype", p, "the discriminator maps %s to %s, which was not in any union; this union now includes it", value, subtype)
	}
}

package document

import (
	"cmp"
	"maps"
	"slices"

	"github.com/onceberg/onceberg/generator/internal/extension"
)

// variants returns the schemas in oneOf and anyOf.
func (n *Node) variants() []*Node {
	return slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements())
}

// isBase reports whether n's discriminator selects among the schemas that extend it, rather than
// among a oneOf or anyOf.
func (n *Node) isBase() bool {
	return n.Get("discriminator").Has("propertyName") && !n.Has("oneOf") && !n.Has("anyOf")
}

// completeMappings fills in the discriminator mappings that the spec leaves implicit. A base schema
// without subtypes loses its discriminator, as does any schema where no valid value could select a
// variant.
func (d *Document) completeMappings() {
	schemas := d.Root.At("components", "schemas")
	subtypes := map[string][]string{} // by the name of the schema that they extend
	for name, schema := range schemas.Members() {
		for _, member := range schema.Get("allOf").Elements() {
			if ref, ok := member.Ref(); ok {
				subtypes[ref.Last()] = append(subtypes[ref.Last()], name)
			} else if member.isBase() && !schema.Has("discriminator") {
				schema.Set("discriminator", member.Get("discriminator"))
				member.Delete("discriminator")
			}
		}
	}
	for name, schema := range schemas.Members() {
		if schema.isBase() && !schema.hasMapping() && len(subtypes[name]) > 0 {
			d.addImplicitMapping(name, subtypes)
		}
	}
	d.WalkSchemas(func(_ Pointer, n *Node) {
		d.addDeclaredValues(n)
		property := n.At("discriminator", "propertyName")
		isSelectable := func(variant *Node) bool {
			ref, isRef := variant.Ref()
			isUnion := len(d.Resolve(variant).variants()) > 0 // whose own variants have the values
			return !isRef || isUnion || d.allowsName([]*Node{d.Resolve(variant), n}, property.Str(), ref.Last())
		}
		if property != nil && !n.hasMapping() && !slices.ContainsFunc(n.variants(), isSelectable) {
			n.Delete("discriminator")
		}
	})
	d.WalkSchemas(func(_ Pointer, n *Node) { d.mergeNestedMappings(n) })
}

// allowsName reports whether the schemas and their parents allow a variant's name in a discriminator
// property, or a parent maps other values.
func (d *Document) allowsName(schemas []*Node, property, name string) bool {
	allowed := true
	for i := 0; i < len(schemas); i++ { // the loop appends parents
		if schemas[i].hasMapping() {
			return true
		}
		if values := d.allowedStrings(schemas[i], property); len(values) > 0 && !slices.Contains(values, name) {
			allowed = false
		}
		for _, member := range schemas[i].Get("allOf").Elements() {
			if parent := d.Resolve(member); !slices.Contains(schemas, parent) {
				schemas = append(schemas, parent)
			}
		}
	}
	return allowed
}

func (n *Node) hasMapping() bool {
	mapping := n.At("discriminator", "mapping")
	if mapping == nil {
		return false
	}
	return len(mapping.Fields) > 0 || mapping.Kind != Object // Check reports the wrong type
}

// addImplicitMapping maps a base schema and all of its subtypes. Each schema's discriminator value
// is its name, unless it declares another. If the base's enum allows no value that selects a
// subtype, there is no mapping.
func (d *Document) addImplicitMapping(base string, subtypes map[string][]string) {
	discriminator := d.Lookup(SchemaPointer(base)).Get("discriminator")
	property := discriminator.Get("propertyName").Str()
	family := []string{base}
	for i := 0; i < len(family); i++ {
		for _, subtype := range subtypes[family[i]] {
			if !slices.Contains(family, subtype) {
				family = append(family, subtype)
			}
		}
	}

	own := map[string]string{}      // each schema's value
	enums := map[string][]string{}  // of the schemas whose enum rules out that value
	claims := map[string][]string{} // the subtypes that list a value in such an enum
	for _, name := range family {
		schema := d.Lookup(SchemaPointer(name))
		own[name] = cmp.Or(declaredValue(schema, property), name)
		if allowed := d.allowedStrings(schema, property); !slices.Contains(allowed, own[name]) {
			enums[name] = allowed
		}
		for _, value := range enums[name] {
			if name != base {
				claims[value] = append(claims[value], name)
			}
		}
	}
	taken := slices.Collect(maps.Values(own))
	mapping := discriminator.object("mapping")
	for _, name := range family {
		// The base gets the values that no subtype or several subtypes claim.
		values := slices.DeleteFunc(enums[name], func(value string) bool {
			return slices.Contains(taken, value) || (len(claims[value]) == 1) == (name == base)
		})
		if len(values) == 0 {
			values = []string{own[name]}
		}
		// The other values stay valid, because only go-swagger's clients know x-class.
		if class := d.classOf(name, base, property); class != "" && !slices.Contains(taken, class) {
			mapping.Set(class, NewString(SchemaPointer(name).Ref()))
		}
		for _, value := range values {
			mapping.Set(value, NewString(SchemaPointer(name).Ref()))
		}
	}

	selectsSubtype := func(value string) bool { return mapping.Has(value) && SchemaName(mapping.Get(value).Str()) != base }
	if allowed := d.allowedStrings(d.Lookup(SchemaPointer(base)), property); len(allowed) > 0 && !slices.ContainsFunc(allowed, selectsSubtype) {
		discriminator.Delete("mapping")
	}
}

// classOf returns a schema's x-class, or "" if it has none, declares another discriminator value, or
// its base forbids this one.
func (d *Document) classOf(name, base, property string) string {
	schema := d.Lookup(SchemaPointer(name))
	class := schema.Get(extension.Class).Str()
	allowed := d.allowedStrings(d.Lookup(SchemaPointer(base)), property)
	isForbidden := len(allowed) > 0 && !slices.Contains(allowed, class)
	if isForbidden || declaredValue(schema, property) != "" {
		return ""
	}
	return class
}

// declaredValue returns the discriminator value that a schema declares through a constant or a
// common extension, or "".
func declaredValue(schema *Node, property string) string {
	value := cmp.Or(schema.Get("x-discriminator-value").Str(), schema.Get("x-ms-discriminator-value").Str())
	for _, part := range slices.Concat([]*Node{schema}, schema.Get("allOf").Elements()) {
		value = cmp.Or(value, part.At("properties", property, "const").Str())
		if enum := part.At("properties", property, "enum").Strings(); len(enum) == 1 {
			value = cmp.Or(value, enum[0])
		}
	}
	return value
}

// addDeclaredValues adds a union's unmapped variants to its mapping if they declare their
// discriminator values with const or enum. OpenAPI's default, the variant's name, would be invalid
// for them.
func (d *Document) addDeclaredValues(union *Node) {
	discriminator := union.Get("discriminator")
	if !discriminator.Has("propertyName") {
		return
	}
	if mapping := discriminator.Get("mapping"); mapping != nil && mapping.Kind != Object {
		return // Check reports the wrong type
	}

	mapped := map[string]bool{}    // by the name of the variant
	claims := map[string]int{}     // how many variants have each value
	stated := map[*Node][]string{} // the values of each missing variant
	for value, target := range discriminator.Get("mapping").Members() {
		mapped[SchemaName(target.Str())] = true
		claims[value]++
	}

	for _, variant := range union.variants() {
		if ref, ok := variant.Ref(); ok && !mapped[ref.Last()] {
			values := d.allowedStrings(d.Resolve(variant), discriminator.Get("propertyName").Str())
			for _, value := range values {
				claims[value]++
			}
			if !slices.Contains(values, ref.Last()) {
				stated[variant] = values
			}
		}
	}

	for _, variant := range union.variants() {
		for _, value := range stated[variant] {
			if claims[value] == 1 {
				discriminator.object("mapping").Set(value, variant.Get("$ref").Clone())
			}
		}
	}
}

// allowedStrings returns the const or enum of a property that a schema declares itself.
func (d *Document) allowedStrings(schema *Node, name string) []string {
	for _, part := range slices.Concat([]*Node{schema}, schema.Get("allOf").Elements()) {
		property := part.At("properties", name)
		for _, n := range []*Node{property, d.Resolve(property)} {
			if values := cmp.Or(n.Get("const"), n.Get("enum")); values != nil {
				return values.Strings()
			}
		}
	}
	return nil
}

// mergeNestedMappings handles variants that are themselves base schemas with the same
// discriminator, whose values must appear in both the outer and the inner mapping.
func (d *Document) mergeNestedMappings(outer *Node) {
	mapping := outer.At("discriminator", "mapping")
	property := outer.At("discriminator", "propertyName").Str()
	for i := 0; mapping != nil && i < len(mapping.Fields); i++ { // the loop appends fields
		entry := mapping.Fields[i]
		inner := d.Lookup(SchemaPointer(SchemaName(entry.Value.Str())))
		if inner == outer || !inner.isBase() || inner.At("discriminator", "propertyName").Str() != property {
			continue
		}
		nested := inner.At("discriminator", "mapping")
		nested.addMissingFields(NewObject(entry.Name, entry.Value.Clone()))
		for value, target := range nested.Members() {
			if !outer.isBase() {
				target = entry.Value // a union's mapping may only point to its own variants
			}
			mapping.addMissingFields(NewObject(value, target.Clone()))
		}
	}
}

package plan

import (
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/tags"
)

// Variant describes what distinguishes a union variant from the others. It mirrors codec.Variant.
type Variant struct {
	Types                       []string
	Tag                         string
	Values, Required, Forbidden []string
}

// schemaIndex looks up a spec's schemas by source position.
type schemaIndex map[document.Origin][]schemaAt

func newSchemaIndex(d *document.Document) schemaIndex {
	index := schemaIndex{}
	d.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if n.Line > 0 {
			index[n.Origin()] = append(index[n.Origin()], schemaAt{n, at})
		}
		// Merging an allOf moves an inline member's discriminator to the enclosing schema.
		if d := n.Get("discriminator"); d != nil && d.Line > 0 {
			index[d.Origin()] = append(index[d.Origin()], schemaAt{n, at})
		}
	})
	return index
}

// originalOf maps a pointer in the repaired spec to the corresponding one in the original.
func (b *shapeBuilder) originalOf(at document.Pointer) (document.Pointer, bool) {
	at, n := b.repaired.doc.ResolveAt(at)
	if n == nil || len(b.originals[n.Origin()]) == 0 {
		return "", false
	}
	found := b.originals[n.Origin()] // several if YAML aliases copied the schema
	return found[max(0, slices.IndexFunc(found, func(s schemaAt) bool { return s.at == at }))].at, true
}

// declaredDiscriminator returns the union that a repaired schema's discriminator describes. An
// unmapped variant's discriminator value is its name.
func declaredDiscriminator(s schemaAt) (union, bool) {
	u := union{owner: s, discriminator: s.At("discriminator", "propertyName").Str()}
	for value, target := range s.At("discriminator", "mapping").Members() {
		u.values = append(u.values, value)
		u.variants = append(u.variants, schemasPointer.To(document.SchemaName(target.Str())))
	}
	for _, variant := range slices.Concat(s.Get("oneOf").Elements(), s.Get("anyOf").Elements()) {
		if target, ok := variant.Ref(); ok && !slices.Contains(u.variants, target) {
			u.values = append(u.values, target.Last())
			u.variants = append(u.variants, target)
		}
	}
	return u, u.discriminator != "" && len(u.variants) > 0
}

// repairedDiscriminator returns the union for an original schema that has a discriminator after the
// repairs, so that its shape has the same variants as its Go type.
func (b *shapeBuilder) repairedDiscriminator(s schemaAt) (union, bool) {
	candidates := b.repairs[s.Node.Origin()]
	if d := s.Get("discriminator"); len(candidates) == 0 && d != nil {
		candidates = b.repairs[d.Origin()]
	}
	for _, repaired := range candidates {
		u, ok := declaredDiscriminator(repaired)
		for i := 0; ok && i < len(u.variants); i++ {
			u.variants[i], ok = b.originalOf(u.variants[i])
		}
		u.owner = s
		if ok {
			return u, true
		}
	}
	return union{}, false
}

// outline summarizes what can distinguish a variant of a union without a discriminator.
type outline struct {
	types, strings       []string
	properties, required []string
	propertyStrings      map[string][]string // allowed strings by property
	closed               bool
}

// outlines returns the outline of a schema. For a union, it returns the outline of each variant.
func (f *flattener) outlines(s flatSchema) []outline {
	if s.unchecked {
		return []outline{{}}
	}
	if len(s.unions) == 0 {
		return []outline{f.outline(s)}
	}
	s.unions = s.unions[:1]
	u := s.unions[0]
	if u.discriminator != "" {
		values := map[string][]string{u.discriminator: u.values}
		return []outline{{types: []string{"object"}, required: []string{u.discriminator}, propertyStrings: values}}
	}
	var outlines []outline
	for _, variant := range u.variants {
		outlines = append(outlines, f.outlines(f.choose(s, variant))...)
	}
	return outlines
}

func (f *flattener) outline(s flatSchema) outline {
	o := outline{f.types(s), s.allowedStrings(), s.propertyNames(), f.required(s), map[string][]string{}, s.isClosed()}
	for _, name := range o.properties {
		property := f.child(s, "properties", name)
		if values := property.allowedStrings(); values != nil {
			o.propertyStrings[name] = values
		}
		if property.isTrue("writeOnly") { // absent from responses
			o.required = slices.DeleteFunc(o.required, func(required string) bool { return required == name })
		}
	}
	return o
}

// admits reports whether the variant could be an object whose tag property has the given value.
func (o outline) admits(tag, value string) bool {
	if !allows(o.types, "object") {
		return false
	}
	return o.propertyStrings[tag] == nil || slices.Contains(o.propertyStrings[tag], value)
}

// findTag returns the property that acts as an implicit discriminator, such as "type" in Iceberg's
// column types, or "". It picks the one with the most distinct lists of allowed strings, or else
// one with a constant value.
func findTag(outlines []outline) string {
	lists := map[string]map[string]bool{}
	tag := ""
	for _, o := range outlines {
		for name, values := range o.propertyStrings {
			if lists[name] == nil {
				lists[name] = map[string]bool{}
			}
			lists[name][strings.Join(values, "\x00")] = true
		}
	}
	for _, o := range outlines {
		for name, values := range o.propertyStrings {
			count := len(lists[name])
			canBeTag := count > 1 || len(values) == 1
			if !canBeTag {
				continue
			}

			best := len(lists[tag])
			winsTie := count == best && name < tag // independent of map iteration order
			if count > best || winsTie {
				tag = name
			}
		}
	}
	return tag
}

// plainUnions returns the value of Plan.Unions.
func (b *shapeBuilder) plainUnions() map[document.Pointer][][]Variant {
	unions := map[document.Pointer][][]Variant{}
	b.repaired.doc.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if n.Has("discriminator") {
			return
		}
		variants := b.variantOutlines(schemaAt{n, at})
		tag := findTag(slices.Concat(variants...))
		for i, outlines := range variants {
			others := slices.Concat(slices.Concat(variants[:i], variants[i+1:])...)
			var descriptions []Variant
			for _, o := range outlines {
				v := o.distinguish(others, tag)
				if !slices.ContainsFunc(descriptions, func(other Variant) bool { return reflect.DeepEqual(v, other) }) {
					descriptions = append(descriptions, v)
				}
			}
			unions[at] = append(unions[at], descriptions)
		}
	})
	return unions
}

// variantOutlines returns the outlines of each Go type in a repaired union. It prefers the original
// schemas, because the repairs remove some constants.
func (b *shapeBuilder) variantOutlines(s schemaAt) [][]outline {
	var variants [][]outline
	var own *document.Node // the union before its repairs
	if original, ok := b.originalOf(s.at); ok {
		own = b.doc.Lookup(original)
	}
	for _, at := range typedVariants(s) {
		f := b.repaired
		if original, ok := b.originalOf(at); ok {
			f = b.flattener
			at = original
		}
		flat := f.flatten(at)
		outlines := f.outlines(flat)
		if name := componentName(at); name != "" && len(outlines) == 1 {
			outlines[0].addMappedValues(f.doc, name, own.Get("discriminator"))
			for _, base := range flat.parts {
				outlines[0].addMappedValues(f.doc, name, base.Get("discriminator"))
			}
		}
		variants = append(variants, outlines)
	}
	return variants
}

// addMappedValues adds the values that a discriminator maps to a component, unless the component
// lists its own. It is needed because a union's Go type loses its discriminator if it has inline
// variants, or subtypes that are missing from their base's mapping.
func (o outline) addMappedValues(d *document.Document, component string, discriminator *document.Node) {
	tag := discriminator.Get("propertyName").Str()
	if tag == "" || !slices.Contains(o.properties, tag) || o.propertyStrings[tag] != nil {
		return
	}
	isLiteral := tags.Of(d, d.Lookup(schemasPointer.To(component)), tag).IsLiteral()
	for value, target := range discriminator.Get("mapping").Members() {
		isValid := true
		if isLiteral {
			value, isValid = tags.Literal(value)
		}
		if isValid && document.SchemaName(target.Str()) == component {
			o.propertyStrings[tag] = append(o.propertyStrings[tag], value)
		}
	}
	if o.propertyStrings[tag] == nil && !isLiteral {
		o.propertyStrings[tag] = []string{component} // OpenAPI's default
	}
}

// typedVariants returns a variant for each Go type in a repaired union.
func typedVariants(s schemaAt) []document.Pointer {
	var variants []document.Pointer
	seen := map[string]bool{}
	for _, keyword := range []string{"anyOf", "oneOf"} {
		for i, variant := range s.Get(keyword).Elements() {
			if ref := variant.Get("$ref").Str(); !isNull(variant) && !seen[ref] {
				seen[ref] = ref != ""
				variants = append(variants, s.at.To(keyword).Index(i))
			}
		}
	}
	return variants
}

// distinguish returns what sets a variant apart from the others. If the tag is enough, the other
// required properties are omitted.
func (o outline) distinguish(others []outline, tag string) Variant {
	v := Variant{Types: o.types, Required: o.required}
	if values := o.propertyStrings[tag]; tag != "" && values != nil {
		v.Tag = tag
		v.Values = values
		shared := slices.ContainsFunc(others, func(other outline) bool {
			return slices.ContainsFunc(values, func(value string) bool { return other.admits(tag, value) })
		})
		if !shared && slices.Contains(o.required, tag) {
			v.Required = []string{tag}
			return v
		}
	} else if slices.ContainsFunc(others, func(other outline) bool { return allows(other.types, "string") }) {
		v.Values = o.strings
	}
	for _, other := range others {
		for _, name := range other.properties {
			if o.closed && !slices.Contains(o.properties, name) && !slices.Contains(v.Forbidden, name) {
				v.Forbidden = append(v.Forbidden, name)
			}
		}
	}
	return v
}

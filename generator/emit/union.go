package emit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/tags"
	"github.com/onceberg/onceberg/generator/internal/unionvariant"
	"github.com/onceberg/onceberg/generator/plan"
)

// unions provides the data for the union template.
type unions struct {
	plan  *plan.Plan
	taken map[string]bool // Go names
}

// union holds the names and variants of a union's Go type.
type union struct {
	codegen.TypeDefinition
	// Visitor and Funcs name the visitor interface and its struct-of-functions implementation.
	// Visit names the method that takes a visitor, and Other the fallback function for unhandled
	// variants.
	Visitor, Funcs, Visit, Other string
	Variants                     []variant
	// Shape and Mapping are as in plan.Overlap.
	Shape   string
	Mapping *plan.Mapping
	// ResponseShape is the union's entry in plan.Plan.ReadOnlyUnions.
	ResponseShape string
	// Parents lists, by discriminator value, the parents that also accept it, nearest first.
	Parents map[string][]parentLink
}

// parentLink pairs two variants of a union, one of which extends the other.
type parentLink struct {
	Subtype, Parent *variant
}

// HasFields reports whether the union has properties of its own.
func (u union) HasFields() bool {
	return len(u.Schema.Properties) > 0 || u.Schema.HasAdditionalProperties
}

// clearFieldArguments returns the arguments of codec.ClearField for each exclusion whose property
// the union declares and doesn't require.
func (u union) clearFieldArguments(exclusions []plan.Exclusion) (calls []string) {
	for _, exclusion := range exclusions {
		isOptional := func(p codegen.Property) bool { return !p.Required && p.JsonFieldName == exclusion.Property }
		if !slices.ContainsFunc(u.Schema.Properties, isOptional) {
			continue
		}
		var arguments strings.Builder
		arguments.WriteString(quoteList([]string{exclusion.Property}))
		for _, required := range exclusion.Unless {
			arguments.WriteString(", []string{" + quoteList(required) + "}")
		}
		calls = append(calls, arguments.String())
	}
	return calls
}

// Fallbacks returns the scalar variants that can take a value in place of another variant.
func (u union) Fallbacks() []variant {
	return slices.DeleteFunc(slices.Clone(u.Variants), func(v variant) bool { return !v.isScalar || v.Overlap < 0 })
}

// variant is a Go type in a union.
type variant struct {
	codegen.UnionElement
	// Func is its field in the struct of functions, and Label its name in messages.
	Func, Label string
	// With names the method that returns a union with this variant.
	With string
	// Decode names the method that Visit tries. In a union with fields it is an unexported AsX that
	// skips looking for changes, because Visit does that once for all variants.
	Decode string
	// Descriptions and Tag are the trailing arguments of codec.As and codec.From respectively,
	// including the leading comma.
	Descriptions, Tag string
	// Values are the discriminator values that the variant accepts, its own before its subtypes'.
	Values []string
	// Parents are the variants that accept any of its own values, nearest first.
	Parents []*variant
	// IsLiteral is true if these values are numbers or booleans.
	IsLiteral bool
	// Overlap is its index in plan.Overlap.Variants, or -1.
	Overlap int
	// Mapped is its index in plan.Mapping.Variants, or -1.
	Mapped int
	// Excluded holds the codec.ClearField arguments for each union field that FromX clears.
	Excluded []string

	isScalar bool
}

// markUnions annotates unions with the extensions that describe reads.
func markUnions(d *document.Document, p *plan.Plan, taken map[string]bool) unions {
	d.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if p.Unions[at] != nil || p.Excluded[at] != nil || p.ReadOnlyUnions[at] != "" {
			n.Set(extension.Union, document.NewString(string(at)))
			markLiterals(d, n, slices.Concat(p.Unions[at]...))
		}
		var values []any
		for value := range n.At("discriminator", "mapping").Members() {
			values = append(values, document.NewString(value))
		}
		if values != nil {
			n.Set(extension.Mapping, document.NewArray(values...))
		}
	})
	return unions{p, taken}
}

// markLiterals sets extension.Literals on a union whose Go type has no discriminator but whose
// variants have a tag.
func markLiterals(d *document.Document, union *document.Node, descriptions []plan.Variant) {
	literals := document.NewObject()
	for _, v := range descriptions {
		if v.Tag != "" && tags.Of(d, union, v.Tag).IsLiteral() {
			for _, value := range v.Values {
				literals.Set(value, document.NewBool(true))
			}
			union.Set(extension.Literals, literals)
		}
	}
}

// describe returns the template data for a union type.
func (all unions) describe(t codegen.TypeDefinition) union {
	u := union{TypeDefinition: t}
	var extensions map[string]any
	if t.Schema.OAPISchema != nil {
		extensions = t.Schema.OAPISchema.Extensions
	}
	at, _ := extensions[extension.Union].(string)
	order, _ := extensions[extension.Mapping].([]any)
	literals, _ := extensions[extension.Literals].(map[string]any)
	u.ResponseShape = all.plan.ReadOnlyUnions[document.Pointer(at)]
	planned := all.plan.Unions[document.Pointer(at)]
	overlap := all.plan.Overlaps[document.Pointer(at)]
	excluded := all.plan.Excluded[document.Pointer(at)]
	for i, element := range t.Schema.UnionElements {
		v := variant{UnionElement: element, Label: element.Method(), Overlap: -1, Mapped: -1}
		if t.Schema.Discriminator != nil {
			v.setDiscriminator(t.Schema, order)
		} else if len(planned) == len(t.Schema.UnionElements) {
			v.Descriptions = formatDescriptions(planned[i]...)
			v.Overlap = slices.Index(overlap.Variants, i)
			v.isScalar = !slices.ContainsFunc(planned[i], allowsComposite)
			u.Shape = overlap.Shape
			u.Mapping = overlap.Mapping
			if u.Mapping != nil {
				v.Mapped = slices.Index(u.Mapping.Variants, i)
			}
			if only := planned[i]; len(only) == 1 && only[0].Tag != "" && len(only[0].Values) == 1 {
				v.setTag(only[0].Tag, only[0].Values)
			}
		}
		if len(excluded) == len(t.Schema.UnionElements) {
			v.Excluded = u.clearFieldArguments(excluded[i])
		}
		if len(v.Values) > 0 {
			v.Label = strings.Join(v.Values, " or ")
		}
		v.IsLiteral = len(v.Values) > 0 && literals[v.Values[0]] != nil
		v.Decode = "As" + v.Method()
		if u.HasFields() && len(t.Schema.DiscriminatorCases()) == 0 {
			v.Decode = "as" + v.Method()
		}
		u.Variants = append(u.Variants, v)
	}
	if parents, ok := extensions[extension.Parents].(map[string]any); ok {
		u.linkParents(parents)
	}
	u.setNames(all.taken)
	return u
}

// linkParents makes parents accept their subtypes' values, given the value of extension.Parents.
func (u *union) linkParents(parents map[string]any) {
	u.Parents = map[string][]parentLink{}
	for _, c := range u.Schema.DiscriminatorCases() {
		i := slices.IndexFunc(u.Variants, func(v variant) bool { return v.Method() == c.Method })
		subtype := &u.Variants[i]
		indexes, _ := parents[c.Value].([]any)
		for _, index := range indexes {
			parent := &u.Variants[int(index.(float64))]
			if len(parent.Values) > 0 { // otherwise it already accepts every value
				parent.accept(u.Schema.Discriminator.Property, append(parent.Values, c.Value))
			}
			u.Parents[c.Value] = append(u.Parents[c.Value], parentLink{subtype, parent})
			if !slices.Contains(subtype.Parents, parent) {
				subtype.Parents = append(subtype.Parents, parent)
			}
		}
	}
}

func allowsComposite(v plan.Variant) bool {
	return unionvariant.Allows(v.Types, "object") || unionvariant.Allows(v.Types, "array")
}

// setDiscriminator fills in a variant of a discriminated union. order lists the mapping's values in
// spec order.
func (v *variant) setDiscriminator(union codegen.Schema, order []any) {
	var values []string
	for _, c := range union.DiscriminatorCases() {
		if c.Method == v.Method() {
			values = append(values, c.Value)
		}
	}
	slices.SortStableFunc(values, func(a, b string) int { return slices.Index(order, any(a)) - slices.Index(order, any(b)) })
	v.accept(union.Discriminator.Property, values)
}

// accept sets the discriminator values that AsX and FromX accept.
func (v *variant) accept(tag string, values []string) {
	v.Descriptions = formatDescriptions(plan.Variant{Types: []string{"object"}, Tag: tag, Values: values, Required: []string{tag}})
	if values != nil {
		v.setTag(tag, values)
	}
}

func (v *variant) setTag(tag string, values []string) {
	v.Tag = fmt.Sprintf(", %q, %s", tag, quoteList(values))
	v.Values = values
}

// setNames chooses names such as TableUpdateVisitor and Visit, adding a suffix if the spec already
// uses one of them.
func (u *union) setNames(taken map[string]bool) {
	lengthen := func(name, suffix string, isTaken func(string) bool) string {
		for isTaken(name) {
			name += suffix
		}
		return name
	}
	hasField := func(name string) bool {
		return slices.ContainsFunc(u.Schema.Properties, func(p codegen.Property) bool { return p.GoFieldName() == name })
	}
	// A field's inline type may also have the name.
	hasType := func(suffix string) bool { return taken[u.TypeName+suffix] || hasField(suffix) }
	inFuncs := func(name string) bool {
		return slices.ContainsFunc(u.Variants, func(v variant) bool { return v.Func == name || "Visit"+v.Method() == name })
	}
	isMember := func(name string) bool {
		return hasField(name) || slices.ContainsFunc(u.Variants, func(v variant) bool { return v.With == name })
	}
	u.Visitor = u.TypeName + lengthen("Visitor", "Interface", hasType)
	u.Funcs = u.TypeName + lengthen("Funcs", "Struct", hasType)
	for i, v := range u.Variants {
		u.Variants[i].Func = lengthen(v.Method(), "Func", inFuncs)
		u.Variants[i].With = lengthen("With"+v.Method(), "Variant", isMember)
	}
	u.Visit = lengthen("Visit", "Variant", hasField)
	u.Other = lengthen("Other", "Variant", inFuncs)
}

// formatDescriptions returns a codec.Variant literal for each description, each preceded by a
// comma.
func formatDescriptions(descriptions ...plan.Variant) string {
	var arguments strings.Builder
	for _, v := range descriptions {
		var fields []string
		if len(v.Types) > 0 {
			fields = append(fields, "Types: "+typesExpression(v.Types))
		}
		if v.Tag != "" {
			fields = append(fields, fmt.Sprintf("Tag: %q", v.Tag))
		}
		addList := func(name string, list []string) {
			if len(list) > 0 {
				fields = append(fields, fmt.Sprintf("%s: %#v", name, list))
			}
		}
		addList("Values", v.Values)
		addList("Required", v.Required)
		addList("Forbidden", v.Forbidden)
		arguments.WriteString(",\ncodec.Variant{" + strings.Join(fields, ", ") + "}")
	}
	return arguments.String()
}

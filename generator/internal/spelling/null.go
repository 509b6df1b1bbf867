package spelling

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// DeclaresNull reports whether a schema's own keywords allow null, in OpenAPI 3.0 or 3.1 style.
func DeclaresNull(n *document.Node) bool {
	return n.Get("nullable").True() || hasTypeNull(n) || slices.ContainsFunc(allVariants(n), isNull)
}

func allVariants(n *document.Node) []*document.Node {
	return slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements())
}

func isNull(n *document.Node) bool { return n.Get("type").Str() == "null" }

func hasTypeNull(n *document.Node) bool { return slices.Contains(n.Get("type").Strings(), "null") }

func typesWithoutNull(n *document.Node) []string {
	return slices.DeleteFunc(n.Get("type").Strings(), func(name string) bool { return name == "null" })
}

func onlyAddsNull(n *document.Node) bool { return isModifier(n) && DeclaresNull(n) && !n.Has("type") }

// UnifyNull rewrites two schemas that allow null in different ways, so that both use only
// "nullable: true". It returns any other pair unchanged, and never modifies its arguments.
func UnifyNull(a, b *document.Node) (_, _ *document.Node) {
	first, second := nullSpelling(a), nullSpelling(b)
	if first == second || first == "" || second == "" {
		return a, b
	}
	return withNullable(a), withNullable(b)
}

// nullSpelling describes how a schema's own keywords allow null, or returns "" if they don't.
func nullSpelling(n *document.Node) (spelling string) {
	if n.Get("nullable").True() {
		spelling += "nullable "
	}
	if hasTypeNull(n) {
		spelling += "type "
	}
	if spelling == "" && n.Has("type") { // a variant can't allow what the type forbids
		return ""
	}
	for _, keyword := range []string{"oneOf", "anyOf"} {
		if i := slices.IndexFunc(n.Get(keyword).Elements(), standsForNull); i >= 0 {
			spelling += keyword + string(n.Get(keyword).Items[i].JSON())
		}
	}
	return spelling
}

func withNullable(n *document.Node) *document.Node {
	n = n.Clone()
	for _, keyword := range []string{"oneOf", "anyOf"} {
		if only := removeNull(n.Get(keyword), standsForNull); only != nil {
			absorb(n, only, keyword)
		}
	}
	if only := removeNull(n.Get("type"), func(name *document.Node) bool { return name.Str() == "null" }); only != nil {
		n.Set("type", only)
	}
	removeNull(n.Get("enum"), func(value *document.Node) bool { return value.Kind == document.Null })
	n.Set("nullable", document.NewBool(true))
	return n
}

// removeNull deletes the matching elements of a list that has several. If just one element remains,
// it returns that element.
func removeNull(list *document.Node, matches func(*document.Node) bool) *document.Node {
	if len(list.Elements()) > 1 {
		list.Items = slices.DeleteFunc(list.Items, matches)
	}
	if len(list.Elements()) != 1 {
		return nil
	}
	return list.Items[0]
}

func standsForNull(variant *document.Node) bool { return meansNull(variant) || isOnlyNullable(variant) }

// allowNull makes null a valid value of a schema.
func allowNull(n *document.Node) {
	switch name := n.Get("type").Str(); {
	case DeclaresNull(n):
	case name != "":
		n.Set("type", document.NewArray(name, "null"))
	default:
		n.Set("nullable", document.NewBool(true))
	}
}

// simplifyNullVariants rewrites each variant that stands for null as "type: null".
func (s schema) simplifyNullVariants() {
	for _, variant := range allVariants(s.Node) {
		if meansNull(s.doc.Resolve(variant)) || isOnlyNullable(variant) {
			variant.Fields = document.NewObject("type", "null").Fields
		}
	}
}

// meansNull reports whether null is the only value of a schema.
func meansNull(n *document.Node) bool {
	if values := ListedValues(n); len(values) == 1 {
		return values[0].Kind == document.Null
	}
	return hasTypeNull(n) && len(typesWithoutNull(n)) == 0
}

// isOnlyNullable reports whether a variant is just "nullable: true", which specs write for null
// because OpenAPI 3.0 has no null type. It doesn't apply to components, where that form is the
// usual way to allow any value.
func isOnlyNullable(n *document.Node) bool {
	isConstraint := func(f document.Field) bool { return f.Name != "nullable" && !isAnnotation(f.Name) }
	return n.Get("nullable").True() && !slices.ContainsFunc(n.Fields, isConstraint)
}

// simplifyNullableRef simplifies a schema that only wraps a $ref, if it or the target allows null.
func (s schema) simplifyNullableRef() {
	ref := wrappedRef(s.Node)
	if ref == nil || ref == s.Node {
		return
	}
	target := s.doc.Resolve(ref)
	switch {
	case s.isComponent():
	case DeclaresNull(target):
		unwrap(s.Node)
	// OpenAPI 3.0 requires a type next to nullable, which just repeats the target's.
	case DeclaresNull(s.Node) && s.Has("type"):
		if target.HasStructure() || slices.Equal(typesWithoutNull(s.Node), typesWithoutNull(target)) {
			s.Delete("type")
			allowNull(s.Node)
		}
	}
}

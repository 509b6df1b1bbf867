package requestdiff

import (
	"cmp"
	"slices"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
)

// This file decides whether the order of two variants matters. Visit uses it only to break a tie,
// which takes a value that matches both.

// findEitherOrs returns the positions of the unions whose handlers reject a value that matches
// several variants.
func findEitherOrs(v *generator.Analysis) map[document.Origin]bool {
	origins := map[document.Origin]bool{}
	for _, s := range v.Plan.Shapes {
		if s.EitherOr == nil {
			continue
		}
		at := document.Pointer(s.Name)
		if name := componentName.FindString(s.Name); name != "" {
			at = document.SchemaPointer(name)
		}
		if union := cmp.Or(v.Read.Lookup(at), v.Repaired.Lookup(at)); union != nil {
			origins[union.Origin()] = true
		}
	}
	return origins
}

// mayTie reports whether a value may match two variants equally well. An either-or rejects an object
// with the required properties of both, unless they are null.
func (t shapeTable) mayTie(first, second string, isEitherOr bool) bool {
	const depth = 3
	requiresValue := func(s plan.Shape) bool {
		members := shapesByName(s.Members)
		return slices.ContainsFunc(s.Required, func(name string) bool { return !allows(t.get(members[name]), "null") })
	}
	isRejected := isEitherOr && (requiresValue(t.get(first)) || requiresValue(t.get(second)))
	return !isRejected && !t.areDisjoint(first, second, depth)
}

// areDisjoint reports whether it can prove that no value matches both shapes, by looking at their
// required properties to the given depth.
func (t shapeTable) areDisjoint(first, second string, depth int) bool {
	a, b := t.get(first), t.get(second)
	shared := slices.DeleteFunc([]string{"null", "boolean", "integer", "string", "array", "object"}, func(name string) bool {
		return !allows(a, name) || !allows(b, name)
	})
	if len(shared) == 0 || haveDisjointEnums(a, b) {
		return true
	}
	excludes := func(s, other plan.Shape) bool {
		own, others := shapesByName(s.Members), shapesByName(other.Members)
		return slices.ContainsFunc(s.Required, func(name string) bool {
			shape, isDeclared := others[name]
			isForbidden := !isDeclared && other.Closed && other.Constraints == nil
			return isForbidden || isDeclared && t.areDisjoint(own[name], shape, depth-1)
		})
	}
	return depth > 0 && slices.Equal(shared, []string{"object"}) && (excludes(a, b) || excludes(b, a))
}

func haveDisjointEnums(a, b plan.Shape) bool {
	isEnum := func(l plan.Limit) bool { return l.Keyword == "enum" }
	i, j := slices.IndexFunc(a.Limits, isEnum), slices.IndexFunc(b.Limits, isEnum)
	return i >= 0 && j >= 0 && slices.Equal(lostValues(a.Limits[i].Value, b.Limits[j].Value), lostValues(a.Limits[i].Value, "[]"))
}

package repair

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// reachable returns the schemas reachable from start in one or more steps, so it includes start
// only if that is part of a cycle.
func reachable(start *document.Node, step func(*document.Node) []*document.Node) map[*document.Node]bool {
	seen := map[*document.Node]bool{}
	for queue := slices.Clone(step(start)); len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; n != nil && !seen[n] {
			seen[n] = true
			queue = append(queue, step(n)...)
		}
	}
	return seen
}

// allOfMembers returns the resolved members of n's allOf.
func (r *repairer) allOfMembers(n *document.Node) []*document.Node {
	var members []*document.Node
	for _, member := range n.Get("allOf").Elements() {
		members = append(members, r.Resolve(member))
	}
	return members
}

// parts returns the schemas of n's properties, elements and variants. Some may be nil.
func parts(n *document.Node) []*document.Node {
	list := append(variants(n), n.Get("items"), n.Get("additionalProperties"))
	for _, property := range n.Get("properties").Members() {
		list = append(list, property)
	}
	return list
}

// isRecursive reports whether a schema or any of its subschemas contains itself.
func (r *repairer) isRecursive(schema *document.Node) bool {
	open := map[*document.Node]bool{} // false after the search has left the schema
	var search func(*document.Node) bool
	search = func(n *document.Node) bool {
		n = r.Resolve(n)
		if isOpen, seen := open[n]; seen || n == nil {
			return isOpen
		}
		open[n] = true
		defer func() { open[n] = false }()
		return slices.ContainsFunc(append(parts(n), r.allOfMembers(n)...), search)
	}
	return search(schema)
}

// breakAllOfCycles rewrites the schemas that mergeAllOf would expand forever. A schema that extends
// itself becomes raw JSON, and an inline schema that extends an enclosing one becomes a component.
func (r *repairer) breakAllOfCycles() {
	copied := func(n *document.Node) []*document.Node {
		list := slices.DeleteFunc(parts(n), isWrappedRef)
		return append(list, r.allOfMembers(n)...)
	}
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		tokens := p.Tokens()
		switch {
		case !n.Has("allOf"):
		case reachable(n, r.allOfMembers)[n]:
			r.keepRaw(p, n, "its allOf contains the schema itself")
		case p != p.Component() && tokens[len(tokens)-2] != "allOf" && reachable(n, copied)[n]:
			r.nameRecursiveSchema(p, n)
		}
	})
}

// nameRecursiveSchema turns a recursive inline schema into a component, because its Go type needs a
// name.
func (r *repairer) nameRecursiveSchema(p document.Pointer, n *document.Node) document.Field {
	words := slices.DeleteFunc(p.Tokens()[2:], func(token string) bool { return token == "properties" })
	component := r.moveToComponent(n, strings.Join(words, "_"))
	r.report("name", p, "it contains itself; it is now the schema %s", component.Name)
	return component
}

// breakRequiredCycles makes a required property raw JSON if every value of it must contain the
// property again, since a Go struct can't contain itself.
func (r *repairer) breakRequiredCycles() {
	embedded := func(n *document.Node) []*document.Node {
		if n.Has("$ref") {
			return []*document.Node{r.Resolve(n)}
		}
		list := r.allOfMembers(n)
		for _, name := range n.Get("required").Strings() {
			property := n.At("properties", name)
			schema := r.Resolve(property)
			if schema != nil && !isReadOrWriteOnly(schema) && !r.allowsNull(schema) {
				list = append(list, property) // the other fields are pointers or maps
			}
		}
		return list
	}

	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		for _, name := range n.Get("required").Strings() {
			property := n.At("properties", name)
			refersToSchema := property.Has("$ref") || property.Has("allOf")
			if refersToSchema && reachable(property, embedded)[property] {
				r.keepRaw(p.To("properties", name), property, "it is required and contains itself, which a Go struct cannot do")
			}
		}
	})
}

// isReadOrWriteOnly reports whether a property appears only in responses or only in requests. Its
// field is optional even if the property is required.
func isReadOrWriteOnly(schema *document.Node) bool {
	return schema.Get("readOnly").True() || schema.Get("writeOnly").True()
}

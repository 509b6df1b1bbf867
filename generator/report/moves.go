package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// This file finds the counterpart of a value that moved: behind a $ref, out of one, or within a list.

// addMovedChanges compares two values by their content if only one is written as a reference, and
// reports whether it did.
func (d *Diff) addMovedChanges(place, keyword string, old, new *document.Node) bool {
	if old.Get("$ref").Str() == new.Get("$ref").Str() && old.Has("allOf") == new.Has("allOf") {
		return false
	}
	before, oldTarget := expand(d.oldSpec, old)
	after, newTarget := expand(d.newSpec, new)
	namesOtherComponent := old.Has("$ref") && new.Has("$ref") && oldTarget != newTarget
	if namesOtherComponent || before.Has("$ref") || after.Has("$ref") || before == old && after == new {
		return false
	}

	// Schemas may be recursive. Each outermost move starts afresh, because it has its own operations.
	if d.expanded == nil {
		d.expanded = map[string]bool{}
		defer func() { d.expanded = nil }()
	}
	if pair := fmt.Sprint(old.Origin(), jsonOf(old), new.Origin(), jsonOf(new)); !d.expanded[pair] {
		d.expanded[pair] = true
		d.addChanges(place, keyword, before, after)
	}
	return true
}

// expand returns n merged with the target of its $ref or with its only allOf member, and the last
// reference that it followed. It stops where both set a keyword to different values.
func expand(spec *document.Document, n *document.Node) (_ *document.Node, target document.Pointer) {
	for range 100 { // references may form a cycle
		var inner *document.Node
		keyword := "allOf"
		if ref, ok := n.Ref(); ok {
			keyword, inner, target = "$ref", spec.Lookup(ref), ref
		} else if members := n.Get("allOf").Elements(); len(members) == 1 {
			inner = members[0]
		}
		if inner == nil || inner.Kind != document.Object {
			break
		}
		merged := &document.Node{Kind: document.Object, Fields: slices.Clone(inner.Fields)}
		for name, value := range n.Members() {
			if name == keyword {
				continue
			}
			if inner.Has(name) && name != "default" && jsonOf(inner.Get(name)) != jsonOf(value) {
				return n, target
			}
			merged.Set(name, value)
		}
		n = merged
	}
	return n, target
}

// pairElements gives the unmatched variants or parameters in after the keys of their counterparts
// in before, starting with the most similar pair.
func (d *Diff) pairElements(before, after []child) {
	type pair struct {
		old, new   *element
		similarity float64
	}
	var pairs []pair
	news := unmatched(d.newSpec, after, before)
	for _, old := range unmatched(d.oldSpec, before, after) {
		for _, new := range news {
			areComponents := old.value.Has("$ref") && new.value.Has("$ref")
			if !areComponents && old.parameter == new.parameter {
				pairs = append(pairs, pair{old, new, old.similarity(new)})
			}
		}
	}
	slices.SortStableFunc(pairs, func(a, b pair) int { return cmp.Compare(b.similarity, a.similarity) })
	isPaired := map[*element]bool{}
	for _, p := range pairs {
		if !isPaired[p.old] && !isPaired[p.new] {
			isPaired[p.old], isPaired[p.new] = true, true
			p.new.key = p.old.key
		}
	}
}

// element is a variant or a parameter whose key the other spec's list lacks.
type element struct {
	*child
	parameter string // as from parameterKey
	leaves    map[string]bool
}

func unmatched(spec *document.Document, list, others []child) (elements []*element) {
	values := valuesByKey(others)
	for i, c := range list {
		if values[c.key] == nil {
			e := &element{&list[i], parameterKey(spec.Resolve(c.value)), map[string]bool{}}
			for _, leaf := range leavesOf(spec, "", c.value, 2) {
				e.leaves[leaf] = true
			}
			elements = append(elements, e)
		}
	}
	return elements
}

// similarity returns the share of the two elements' leaves that both have.
func (e *element) similarity(other *element) float64 {
	shared := 0
	for leaf := range e.leaves {
		if other.leaves[leaf] {
			shared++
		}
	}
	return float64(shared+1) / float64(len(e.leaves)+len(other.leaves)-shared+1)
}

// leavesOf returns each scalar in n with its path, which omits list indexes. It follows references
// to the given depth.
func leavesOf(spec *document.Document, path string, n *document.Node, depth int) (leaves []string) {
	if target := spec.Resolve(n); target != n && target != nil && depth > 0 {
		return leavesOf(spec, path, target, depth-1)
	}
	if n.Kind > document.Array {
		return []string{path + "=" + n.Text}
	}
	for name, value := range n.Members() {
		leaves = append(leaves, leavesOf(spec, path+"."+name, value, depth)...)
	}
	for _, item := range n.Items {
		leaves = append(leaves, leavesOf(spec, path, item, depth)...)
	}
	return leaves
}

package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// This file compares security requirements by the credentials that they accept.

// addSecurityChange adds a change if an operation accepts different credentials. It is breaking only
// if some client's credentials are no longer enough.
func (d *Diff) addSecurityChange(place string, old, new *document.Node) {
	before, after := requirements(d.oldSpec, old), requirements(d.newSpec, new)
	change := Change{place, jsonOf(old), jsonOf(new), []string{}, d.usageOf(place).operations}
	switch {
	case !eachHas(before, after, requirement.meets):
		change.Breaks = []string{Clients}
	case eachHas(before, after, requirement.equals) && eachHas(after, before, requirement.equals):
		return
	}
	d.Changes = append(d.Changes, change)
}

// eachHas reports whether each element of list matches one of others.
func eachHas[T any](list, others []T, matches func(T, T) bool) bool {
	return !slices.ContainsFunc(list, func(a T) bool {
		return !slices.ContainsFunc(others, func(b T) bool { return matches(a, b) })
	})
}

// requirement lists the credentials that a client must send together.
type requirement []credential

type credential struct {
	scheme     string
	definition string // equal for schemes that differ only in their names and hints
	scopes     *document.Node
}

// meets reports whether a client that sends r satisfies other. A scheme that keeps its name counts
// as the same, because its own changes are listed under securitySchemes.
func (r requirement) meets(other requirement) bool {
	return eachHas(other, r, func(needed, sent credential) bool {
		return (sent.scheme == needed.scheme || sent.definition == needed.definition) && containsAll(sent.scopes, needed.scopes)
	})
}

func (r requirement) equals(other requirement) bool { return r.meets(other) && other.meets(r) }

// requirements returns the alternatives in a security field. Without any, clients may be anonymous.
func requirements(spec *document.Document, security *document.Node) []requirement {
	isHint := func(leaf string) bool {
		return strings.Contains(leaf, ".scopes.") || strings.HasPrefix(leaf, ".bearerFormat=")
	}
	all := make([]requirement, max(1, len(security.Elements())))
	for i, alternative := range security.Elements() {
		for name, scopes := range alternative.Members() {
			scheme := cmp.Or(spec.Root.At("components", "securitySchemes", name), document.NewString(name))
			leaves := slices.DeleteFunc(leavesOf(spec, "", scheme, 1), isHint)
			slices.Sort(leaves)
			all[i] = append(all[i], credential{name, strings.Join(leaves, "\n"), scopes})
		}
	}
	return all
}

// addSchemeUsages records which operations name a security scheme in both specs. For the others,
// addSecurityChange compares the schemes that they do name.
func (d *Diff) addSchemeUsages(old, new *document.Node) {
	for id, operation := range new.Get("operations").Members() {
		before := old.At("operations", id, "security").Elements()
		for _, alternative := range operation.Get("security").Elements() {
			for name := range alternative.Members() {
				if slices.ContainsFunc(before, func(n *document.Node) bool { return n.Has(name) }) {
					at, _ := d.newSpec.ResolveAt(document.Pointer("/components/securitySchemes").To(name))
					d.usageAt("securitySchemes."+name).add(id, false)
					d.usageAt("securitySchemes."+at.Last()).add(id, false)
				}
			}
		}
	}
}

package report

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// This file compares security requirements by the credentials that they accept.

// addSecurityChange adds a change if an operation accepts different credentials. It is breaking only
// if some client's credentials are no longer enough.
func (d *Diff) addSecurityChange(place string, old, new *document.Node) {
	before, after := requirements(d.oldSpec, d.newSpec, old), requirements(d.newSpec, d.oldSpec, new)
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
	// scheme is the scheme's name if both specs define it alike, since two bearer schemes take different
	// tokens. Otherwise it may have been renamed, so this is its definition.
	scheme string
	scopes *document.Node
}

// meets reports whether a client that sends r satisfies other.
func (r requirement) meets(other requirement) bool {
	return eachHas(other, r, func(needed, sent credential) bool {
		return sent.scheme == needed.scheme && containsAll(sent.scopes, needed.scopes)
	})
}

func (r requirement) equals(other requirement) bool { return r.meets(other) && other.meets(r) }

// requirements returns the alternatives in a security field. Without any, clients may be anonymous.
func requirements(spec, other *document.Document, security *document.Node) []requirement {
	all := make([]requirement, max(1, len(security.Elements())))
	for i, alternative := range security.Elements() {
		for name, scopes := range alternative.Members() {
			if own := definition(spec, name); own != "" && own != definition(other, name) {
				name = own
			}
			all[i] = append(all[i], credential{name, scopes})
		}
	}
	return all
}

// definition returns a string that is equal for schemes that differ only in their names and hints, or
// "" if the spec has no such scheme.
func definition(spec *document.Document, name string) string {
	scheme := spec.Root.At("components", "securitySchemes", name)
	if scheme == nil {
		return ""
	}
	leaves := slices.DeleteFunc(leavesOf(spec, "", scheme, 1), func(leaf string) bool {
		return strings.Contains(leaf, ".scopes.") || strings.HasPrefix(leaf, ".bearerFormat=")
	})
	slices.Sort(leaves)
	return strings.Join(leaves, "\n")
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

package requestdiff

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/internal/unionvariant"
	"github.com/onceberg/onceberg/generator/plan"
)

// This file compares what is decided by the Go types rather than the shapes: the range of an
// integer, and which variant of a union a value selects.

// variants returns the variants of a union in a repaired spec, in the order of plan.Plan.Unions.
func variants(n *document.Node) []*document.Node {
	all := slices.Concat(n.Get("anyOf").Elements(), n.Get("oneOf").Elements())
	return slices.DeleteFunc(all, func(variant *document.Node) bool { return variant.Get("type").Str() == "null" })
}

// resolve follows a $ref, including one in a wrapper that only adds a description or null.
func (v version) resolve(n *document.Node) *document.Node {
	n = v.Repaired.Resolve(n)
	if parts := slices.Concat(n.Get("allOf").Elements(), variants(n)); len(parts) == 1 && !n.Has("properties") {
		n = v.Repaired.Resolve(parts[0])
	}
	if parts := n.Get("allOf").Elements(); len(parts) == 1 {
		n = v.Repaired.Resolve(parts[0])
	}
	return n
}

// integerRange returns the number of value bits in an integer schema's Go type, and whether it is
// signed.
func integerRange(n *document.Node) (bits int, isSigned bool) {
	format := n.Get("format").Str()
	bits, _ = strconv.Atoi(strings.TrimLeft(format, "uint"))
	bits = cmp.Or(bits, 64)
	if strings.HasPrefix(format, "uint") {
		return bits, false
	}
	return bits - 1, true
}

// schemaPair compares the integer ranges of an old and a new schema. Operations share it.
type schemaPair struct {
	effect string // empty unless the range of an integer shrinks
	parts  []schemaPart
}

// schemaPart is a property, an element or a variant of a schemaPair.
type schemaPart struct {
	*schemaPair
	component string // replaces the place if the old schema is a $ref
	suffix    string // otherwise extends it
}

func (c *comparison) compareRanges(place string, old, new *document.Node) {
	c.reportRanges(place, c.appendPart(nil, "", old, new), map[*schemaPair]bool{})
}

func (c *comparison) reportRanges(parent string, parts []schemaPart, seen map[*schemaPair]bool) {
	for _, part := range parts {
		isEmpty := part.effect == "" && len(part.parts) == 0
		if isEmpty || seen[part.schemaPair] {
			continue
		}
		seen[part.schemaPair] = true
		place := part.component
		if place == "" {
			place = parent + part.suffix
		}
		if part.effect != "" {
			c.add(place, part.effect)
		}
		c.reportRanges(place, part.parts, seen)
	}
}

// appendPart appends the comparison of two schemas to parts, if both exist.
func (c *comparison) appendPart(parts []schemaPart, suffix string, old, new *document.Node) []schemaPart {
	ref, _ := old.Ref()
	old = c.old.resolve(old)
	new = c.new.resolve(new)
	if old == nil || new == nil {
		return parts
	}
	return append(parts, schemaPart{c.pairOf(old, new), ref.Last(), suffix})
}

func (c *comparison) pairOf(old, new *document.Node) *schemaPair {
	key := [2]*document.Node{old, new}
	if pair := c.pairs[key]; pair != nil {
		return pair
	}
	pair := &schemaPair{}
	c.pairs[key] = pair // before its parts, because a schema may be recursive

	if typeOf(new) == "integer" {
		oldBits, wasSigned := integerRange(old)
		newBits, isSigned := integerRange(new)
		losesSign := wasSigned && !isSigned
		if newBits < oldBits || losesSign {
			pair.effect = "must now fit in " + cmp.Or(new.Get("format").Str(), "int64")
		}
	}
	for name, property := range old.Get("properties").Members() {
		pair.parts = c.appendPart(pair.parts, "."+name, property, new.At("properties", name))
	}
	pair.parts = c.appendPart(pair.parts, "[]", old.Get("items"), new.Get("items"))
	pair.parts = c.appendPart(pair.parts, ".*", old.Get("additionalProperties"), new.Get("additionalProperties"))
	oldVariants := variants(old)
	newVariants := variantsByName(new)
	for i, name := range variantNames(old) {
		pair.parts = c.appendPart(pair.parts, "", oldVariants[i], newVariants[name])
	}
	return pair
}

// variantsByName returns the first variant with each of the variantNames.
func variantsByName(union *document.Node) map[string]*document.Node {
	all := variants(union)
	byName := map[string]*document.Node{}
	for i, name := range slices.Backward(variantNames(union)) {
		byName[name] = all[i]
	}
	return byName
}

// variantNames returns each variant's component name, or its index if it is inline.
func variantNames(union *document.Node) (names []string) {
	for i, variant := range variants(union) {
		name := strconv.Itoa(i)
		if ref, ok := variant.Ref(); ok {
			name = ref.Last()
		}
		names = append(names, name)
	}
	return names
}

// compareModels compares each union that an operation's request can contain. Renamed unions are
// skipped, because the compiler catches those.
func (c *comparison) compareModels(op plan.Operation) {
	item := document.Pointer("/paths").To(op.Path)
	method := strings.ToLower(op.Method)
	for _, at := range []document.Pointer{item.To("parameters"), item.To(method, "parameters"), item.To(method, "requestBody")} {
		c.reportModel(c.modelAt(at))
	}
}

// model holds the changes to the unions in one part of the old spec. Operations share it.
type model struct {
	findings    []finding
	references  []*model
	reportedFor string // the last operation that reached it
}

func (c *comparison) reportModel(m *model) {
	if m.reportedFor == c.operation {
		return
	}
	m.reportedFor = c.operation
	for _, f := range m.findings {
		c.add(f.place, f.effect)
	}
	for _, next := range m.references {
		c.reportModel(next)
	}
}

func (c *comparison) modelAt(at document.Pointer) *model {
	if c.models[at] == nil {
		c.models[at] = &model{}
		c.fillModel(c.models[at], at, c.old.Repaired.Lookup(at))
	}
	return c.models[at]
}

func (c *comparison) fillModel(m *model, at document.Pointer, n *document.Node) {
	if ref, ok := n.Ref(); ok {
		m.references = append(m.references, c.modelAt(ref))
	}
	if len(variants(n)) > 0 {
		c.compareVisit(at, func(place, effect string) { m.findings = append(m.findings, finding{place, effect}) })
	}
	for name, value := range n.Members() {
		c.fillModel(m, at.To(name), value)
	}
	for i, element := range n.Elements() {
		c.fillModel(m, at.Index(i), element)
	}
}

// compareVisit reports the union values for which Visit may call a different function, or none.
func (c *comparison) compareVisit(at document.Pointer, report func(place, effect string)) {
	old := c.old.Repaired.Lookup(at)
	new := c.new.Repaired.Resolve(c.new.Repaired.Lookup(at))
	// A single type that may be null is not a union in Go, however the spec spells it.
	isNullableType := func(n *document.Node) bool { return len(variants(n)) == 1 && spelling.DeclaresNull(n) }
	if len(variants(new)) == 0 || isNullableType(old) && isNullableType(new) {
		return
	}
	place := strings.NewReplacer("/components/schemas/", "", "/properties/", ".").Replace(string(at))
	before := c.old.candidates(at)
	after := c.new.candidates(at)
	c.undoRenames(before, after)
	newVariants := variantsByName(new)
	for _, name := range variantNames(old) {
		if newVariants[name] == nil && !slices.ContainsFunc(after, hasName(name)) {
			report(place, "no longer allows the variant "+name)
		}
	}
	if old.At("discriminator", "propertyName").Str() != new.At("discriminator", "propertyName").Str() {
		report(place, "changes its discriminator, so Visit may call another function")
		return
	}
	for value, target := range old.At("discriminator", "mapping").Members() {
		if now := new.At("discriminator", "mapping", value); now != nil && now.Str() != target.Str() {
			report(place, passesValue(value, document.SchemaName(now.Str())))
		}
	}

	if c.old.mappedProperty(at) != c.new.mappedProperty(at) {
		report(place, "changes its discriminator, so Visit may call another function")
		return
	}
	for _, effect := range compareMappings(before, after) {
		report(place, effect)
	}
	c.compareChoices(c.eitherOrs[old.Origin()], before, after, func(effect string) { report(place, effect) })
}

// compareChoices reports the variants that may take values from others in a union without a
// discriminator.
func (c *comparison) compareChoices(isEitherOr bool, before, after []candidate, report func(effect string)) {
	ranking := c.compareRanks(before, after)
	for _, taker := range after {
		var losers []string
		for _, loser := range before {
			if taker.name == loser.name || ranking.areSame(taker.name, loser.name) || !taker.overlaps(loser) {
				continue
			}
			taken := ranking[taker.name]
			onlyMoved := !taken.changed && !ranking[loser.name].changed
			if !onlyMoved || c.old.exactShapes.mayTie(before[taken.old[0]].exactShape, loser.exactShape, isEitherOr) {
				losers = append(losers, loser.name)
			}
		}
		if losers != nil {
			report("may now pass values of " + strings.Join(losers, ", ") + " to the function for " + taker.name)
		}
	}
}

// undoRenames gives each variant in after the name that it had before, if it only moved into or out
// of the components. Such a move also renumbers the names of other inline variants. It does nothing
// unless a name is gone, because only then does the compiler point to the change.
func (c *comparison) undoRenames(before, after []candidate) {
	isGone := func(old candidate) bool { return !slices.ContainsFunc(after, hasName(old.name)) }
	if !slices.ContainsFunc(before, isGone) {
		return
	}
	unmatched := slices.Clone(before)
	for i, new := range after {
		isSame := func(old candidate) bool {
			return (old.isInline || new.isInline || old.name == new.name) && c.isUnchanged(old, new)
		}
		if j := slices.IndexFunc(unmatched, isSame); j >= 0 {
			after[i].name = unmatched[j].name
			unmatched = slices.Delete(unmatched, j, j+1)
		}
	}
}

func hasName(name string) func(candidate) bool {
	return func(variant candidate) bool { return variant.name == name }
}

// candidate is a variant of a union without a discriminator.
type candidate struct {
	name         string
	isInline     bool // before the repairs
	descriptions []plan.Variant
	exactShape   string // set if the descriptions cannot distinguish the variant from another

	// These are set if a partial mapping selects the variant; see plan.Mapping.
	mappedValues []string
	mappedShape  string
}

func (v version) candidates(at document.Pointer) (list []candidate) {
	at, union := v.Repaired.ResolveAt(at)
	names, nodes := variantNames(union), variants(union)
	overlap := v.Plan.Overlaps[at]
	for i, descriptions := range v.Plan.Unions[at][:min(len(names), len(v.Plan.Unions[at]))] {
		next := candidate{name: names[i], descriptions: descriptions}
		next.isInline = nodes[i].Origin() == v.Repaired.Resolve(nodes[i]).Origin()
		if j := slices.Index(overlap.Variants, i); j >= 0 {
			next.exactShape = v.exactShapes.byName[overlap.Shape].AnyOf[j]
		}
		if m := overlap.Mapping; m != nil {
			if j := slices.Index(m.Variants, i); j >= 0 {
				next.mappedValues = m.Values[j]
				next.mappedShape = v.exactShapes.byName[m.Shape].AnyOf[j]
			}
		}
		list = append(list, next)
	}
	return list
}

// sortedDescriptions returns the descriptions in a form that is independent of the spec's order.
func (a candidate) sortedDescriptions() (texts []string) {
	sorted := func(list []string) []string { return slices.Sorted(slices.Values(list)) }
	for _, v := range a.descriptions {
		texts = append(texts, fmt.Sprintf("%q %q %q %q %q", v.Types, v.Tag, sorted(v.Values), sorted(v.Required), sorted(v.Forbidden)))
	}
	return sorted(texts)
}

func (a candidate) overlaps(b candidate) bool {
	return slices.ContainsFunc(a.descriptions, func(one plan.Variant) bool {
		return slices.ContainsFunc(b.descriptions, func(other plan.Variant) bool {
			return unionvariant.Overlap(unionvariant.Description(one), unionvariant.Description(other))
		})
	})
}

// rank holds a variant's positions in the old and new unions. A union may repeat a variant.
type rank struct {
	old, new []int
	changed  bool
}

// ranks holds the rank of each variant by name.
type ranks map[string]rank

func (c *comparison) compareRanks(before, after []candidate) ranks {
	all := ranks{}
	for i, variant := range before {
		r := all[variant.name]
		r.old = append(r.old, i)
		all[variant.name] = r
	}
	for i, variant := range after {
		r := all[variant.name]
		r.new = append(r.new, i)
		all[variant.name] = r
	}
	for name, r := range all {
		r.changed = !slices.EqualFunc(r.old, r.new, func(i, j int) bool { return c.isUnchanged(before[i], after[j]) })
		all[name] = r
	}
	return all
}

func (c *comparison) isUnchanged(old, new candidate) bool {
	if !slices.Equal(old.sortedDescriptions(), new.sortedDescriptions()) {
		return false
	}
	isSame := true
	differs := func(string, string) { isSame = false }
	compare := func(oldShape, newShape string) {
		compareShapes(c.old.exactShapes, c.new.exactShapes, differs).compare("", oldShape, newShape)
		compareShapes(c.new.exactShapes, c.old.exactShapes, differs).compare("", newShape, oldShape)
	}
	compare(old.exactShape, new.exactShape)
	if old.mappedShape != "" && new.mappedShape != "" { // compareMappings covers the other cases
		compare(old.mappedShape, new.mappedShape)
	}
	return isSame
}

// areSame reports whether two variants and their order are unchanged, so that Visit chooses between
// them as before.
func (r ranks) areSame(first, second string) bool {
	a, b := r[first], r[second]
	if a.changed || b.changed {
		return false
	}
	for i := range a.old {
		for j := range b.old {
			if cmp.Compare(a.old[i], b.old[j]) != cmp.Compare(a.new[i], b.new[j]) {
				return false
			}
		}
	}
	return true
}

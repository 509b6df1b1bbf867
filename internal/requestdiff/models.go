package requestdiff

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/unionvariant"
)

// This file compares what the Go types decide, and not the shapes: the range of an integer, and the variant of a union.

// variants returns the variants of a union in a repaired spec, in the order of plan.Plan.Unions.
func variants(n *document.Node) []*document.Node {
	all := slices.Concat(n.Get("anyOf").Elements(), n.Get("oneOf").Elements())
	return slices.DeleteFunc(all, func(variant *document.Node) bool { return variant.Get("type").Str() == "null" })
}

// resolve follows a $ref, also within the schemas that only add a description or null to it.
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

// integerRange returns the number of bits for positive values in the Go type of an integer.
func integerRange(n *document.Node) (bits int, isSigned bool) {
	format := n.Get("format").Str()
	bits, _ = strconv.Atoi(strings.TrimLeft(format, "uint"))
	bits = cmp.Or(bits, 64)
	if strings.HasPrefix(format, "uint") {
		return bits, false
	}
	return bits - 1, true
}

func (c *comparison) compareRanges(place string, old, new *document.Node, seen map[[2]*document.Node]bool) {
	if ref, ok := old.Ref(); ok {
		place = ref.Last()
	}
	old = c.old.resolve(old)
	new = c.new.resolve(new)
	pair := [2]*document.Node{old, new}
	if old == nil || new == nil || seen[pair] {
		return
	}
	seen[pair] = true

	if typeOf(new) == "integer" {
		oldBits, wasSigned := integerRange(old)
		newBits, isSigned := integerRange(new)
		losesSign := wasSigned && !isSigned
		if newBits < oldBits || losesSign {
			c.add(place, "must fit "+cmp.Or(new.Get("format").Str(), "int64")+" now")
		}
	}
	for name, property := range old.Get("properties").Members() {
		c.compareRanges(place+"."+name, property, new.At("properties", name), seen)
	}
	c.compareRanges(place+"[]", old.Get("items"), new.Get("items"), seen)
	c.compareRanges(place+".*", old.Get("additionalProperties"), new.Get("additionalProperties"), seen)
	for i, name := range variantNames(old) {
		if j := slices.Index(variantNames(new), name); j >= 0 {
			c.compareRanges(place, variants(old)[i], variants(new)[j], seen)
		}
	}
}

// variantNames returns the component of each variant, or its position if it is inline.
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

// compareModels compares each union that a request of an operation can contain. A union with another name is a change
// that the compiler shows.
func (c *comparison) compareModels(op plan.Operation) {
	seen := map[document.Pointer]bool{}
	var follow func(at document.Pointer, n *document.Node)
	follow = func(at document.Pointer, n *document.Node) {
		if ref, ok := n.Ref(); ok && !seen[ref] {
			seen[ref] = true
			follow(ref, c.old.Repaired.Lookup(ref))
		}
		if len(variants(n)) > 0 {
			c.compareVisit(at)
		}
		for name, value := range n.Members() {
			follow(at.To(name), value)
		}
		for i, element := range n.Elements() {
			follow(at.Index(i), element)
		}
	}
	item := document.Pointer("/paths").To(op.Path)
	method := strings.ToLower(op.Method)
	for _, at := range []document.Pointer{item.To("parameters"), item.To(method, "parameters"), item.To(method, "requestBody")} {
		follow(at, c.old.Repaired.Lookup(at))
	}
}

// compareVisit reports the values of a union for which Visit may call another function, or none.
func (c *comparison) compareVisit(at document.Pointer) {
	old := c.old.Repaired.Lookup(at)
	new := c.new.Repaired.Resolve(c.new.Repaired.Lookup(at))
	if len(variants(new)) == 0 {
		return
	}
	place := strings.NewReplacer("/components/schemas/", "", "/properties/", ".").Replace(string(at))
	for _, name := range variantNames(old) {
		if !slices.Contains(variantNames(new), name) {
			c.add(place, "loses the variant "+name)
		}
	}
	if old.At("discriminator", "propertyName").Str() != new.At("discriminator", "propertyName").Str() {
		c.add(place, "changes its discriminator, so Visit may call another function")
		return
	}
	for value, target := range old.At("discriminator", "mapping").Members() {
		if now := new.At("discriminator", "mapping", value); now != nil && now.Str() != target.Str() {
			c.add(place, "passes the value "+value+" to the function for "+document.SchemaName(now.Str())+" now")
		}
	}

	before := c.old.candidates(at)
	after := c.new.candidates(at)
	for _, taker := range after {
		var losers []string
		for _, loser := range before {
			if taker.name != loser.name && taker.overlaps(loser) && !c.haveSameRank(before, after, taker.name, loser.name) {
				losers = append(losers, loser.name)
			}
		}
		if losers != nil {
			c.add(place, "may pass values of "+strings.Join(losers, ", ")+" to the function for "+taker.name+" now")
		}
	}
}

// candidate is a variant of a union without a discriminator.
type candidate struct {
	name         string
	descriptions []plan.Variant
	exactShape   string // set if the descriptions cannot distinguish the variant from another
}

func (v version) candidates(at document.Pointer) (list []candidate) {
	at, union := v.Repaired.ResolveAt(at)
	names := variantNames(union)
	overlap := v.Plan.Overlaps[at]
	for i, descriptions := range v.Plan.Unions[at][:min(len(names), len(v.Plan.Unions[at]))] {
		next := candidate{name: names[i], descriptions: descriptions}
		if j := slices.Index(overlap.Variants, i); j >= 0 {
			next.exactShape = v.exactShapes[overlap.Shape].AnyOf[j]
		}
		list = append(list, next)
	}
	return list
}

func (a candidate) overlaps(b candidate) bool {
	return slices.ContainsFunc(a.descriptions, func(one plan.Variant) bool {
		return slices.ContainsFunc(b.descriptions, func(other plan.Variant) bool {
			return unionvariant.Overlap(unionvariant.Description(one), unionvariant.Description(other))
		})
	})
}

// haveSameRank reports whether two variants and their order are unchanged, so that Visit chooses between them as before.
func (c *comparison) haveSameRank(before, after []candidate, first, second string) bool {
	isOther := func(v candidate) bool { return v.name != first && v.name != second }
	before = slices.DeleteFunc(slices.Clone(before), isOther)
	after = slices.DeleteFunc(slices.Clone(after), isOther)
	return slices.EqualFunc(before, after, func(old, new candidate) bool {
		isSame := old.name == new.name && reflect.DeepEqual(old.descriptions, new.descriptions)
		differs := func(string, string) { isSame = false }
		compareShapes(c.old.exactShapes, c.new.exactShapes, differs).compare("", old.exactShape, new.exactShape)
		compareShapes(c.new.exactShapes, c.old.exactShapes, differs).compare("", new.exactShape, old.exactShape)
		return isSame
	})
}

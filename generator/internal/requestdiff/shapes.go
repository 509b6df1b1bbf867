package requestdiff

import (
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/unionvariant"
	"github.com/onceberg/onceberg/generator/plan"
)

const (
	requiredNow = "is now required"
	checkedNow  = "was not validated, and must now match its schema"
)

// shapeTable holds shapes by name. The zero shape allows any value.
type shapeTable struct {
	byName map[string]plan.Shape
	// changed holds the shapes that differ between the two specs, or contain one that does. All
	// others can be skipped, which matters when each operation reaches most of the spec.
	changed map[string]bool
}

func newShapeTables(oldShapes, newShapes []plan.Shape) (old, new shapeTable) {
	changed := map[string]bool{}
	parents := map[string][]string{}
	index := func(shapes []plan.Shape) shapeTable {
		t := shapeTable{map[string]plan.Shape{}, changed}
		for _, s := range shapes {
			t.byName[s.Name] = s
			for _, part := range partsOf(s) {
				parents[part] = append(parents[part], s.Name)
			}
		}
		return t
	}
	old = index(oldShapes)
	new = index(newShapes)

	var queue []string
	for _, s := range slices.Concat(oldShapes, newShapes) {
		if !reflect.DeepEqual(old.byName[s.Name], new.byName[s.Name]) {
			queue = append(queue, s.Name)
		}
	}
	for i := 0; i < len(queue); i++ {
		if name := queue[i]; !changed[name] {
			changed[name] = true
			queue = append(queue, parents[name]...)
		}
	}
	return old, new
}

// partsOf returns the names of the shapes that a shape contains directly. Some may be empty.
func partsOf(s plan.Shape) []string {
	parts := append(slices.Concat(variantsOf(s), s.Tuple, s.Constraints.Shapes()), s.Items, s.Values, s.NullOr)
	for _, member := range s.Members {
		parts = append(parts, member.Shape)
	}
	return parts
}

// get returns the named shape, with NullOr expanded so that null is just one of its types.
func (t shapeTable) get(name string) plan.Shape {
	s := t.byName[name]
	if s.NullOr != "" {
		s = t.byName[s.NullOr]
		s.Types = slices.Concat(s.Types, []string{"null"})
	}
	return s
}

// shapeComparison reports the values that an old shape accepts and a new one rejects.
type shapeComparison struct {
	old, new shapeTable
	report   func(place, effect string)
	seen     map[[2]string]bool // shapes may be recursive
	// isTrial is set while choosing among variants. A trial skips the components that both shapes
	// contain, or each union would multiply the work for all those within it.
	isTrial bool
}

func compareShapes(old, new shapeTable, report func(place, effect string)) shapeComparison {
	return shapeComparison{old, new, report, map[[2]string]bool{}, false}
}

// componentName matches the component in a shape name such as "Circle in Figure". The names of
// inline shapes start with punctuation.
var componentName = regexp.MustCompile(`^\w\S*`)

func (c shapeComparison) canSkip(oldName, newName string) bool {
	return oldName == newName && (!c.old.changed[oldName] || c.isTrial && componentName.MatchString(oldName))
}

func (c shapeComparison) compare(place, oldName, newName string) {
	if c.canSkip(oldName, newName) {
		return
	}
	old := c.old.get(oldName)
	new := c.new.get(newName)
	if new.Name == "" {
		return
	}
	if old.Name == "" {
		c.report(place, checkedNow)
		return
	}
	c.compareTypes(place, old, new)

	pair := [2]string{old.Name, new.Name}
	if c.seen[pair] {
		return
	}
	c.seen[pair] = !strings.ContainsAny(old.Name[:1], "=?[{") // many places share a simple shape
	if name := componentName.FindString(old.Name); name != "" {
		place = name
	}
	if len(variantsOf(old))+len(variantsOf(new)) > 0 {
		c.compareUnions(place, old, new)
		return
	}
	for _, limit := range new.Limits {
		c.compareLimit(place, old.Limits, limit)
	}
	c.compareConstraints(place, old.Constraints, new.Constraints)
	if allows(old, "array") {
		for i := range max(1, len(old.Tuple), len(new.Tuple)) {
			c.compare(place+"[]", elementOf(old, i), elementOf(new, i))
		}
	}
	if allows(old, "object") && allows(new, "object") {
		c.compareMembers(place, old, new)
	}
}

// elementOf returns the name of the shape for an array's element.
func elementOf(s plan.Shape, index int) string {
	if s.Tuple == nil {
		return s.Items
	}
	return s.Tuple[min(index, len(s.Tuple)-1)]
}

func allows(s plan.Shape, jsonType string) bool { return unionvariant.Allows(s.Types, jsonType) }

func (c shapeComparison) compareTypes(place string, old, new plan.Shape) {
	if len(old.Types) == 0 && len(new.Types) > 0 {
		c.report(place, "must now have the type "+strings.Join(new.Types, " or "))
	}
	for _, name := range old.Types {
		if !allows(new, name) {
			c.report(place, "no longer allows the type "+name)
		}
	}
}

// shapesByName maps property names to shapes. The first occurrence wins.
func shapesByName(members []plan.Member) map[string]string {
	shapes := make(map[string]string, len(members))
	for _, m := range slices.Backward(members) {
		shapes[m.Name] = m.Shape
	}
	return shapes
}

func (c shapeComparison) compareMembers(place string, old, new plan.Shape) {
	for _, name := range new.Required {
		if !slices.Contains(old.Required, name) {
			c.report(place+"."+name, requiredNow)
		}
	}
	newShapes := shapesByName(new.Members)
	for _, member := range old.Members {
		switch shape, ok := newShapes[member.Name]; {
		case ok:
			c.compare(place+"."+member.Name, member.Shape, shape)
		case new.Closed:
			c.report(place+"."+member.Name, "is now rejected")
		default:
			c.compare(place+"."+member.Name, member.Shape, new.Values)
		}
	}
	if new.Open && !old.Open && len(new.Members) > len(new.Required) {
		c.report(place, "now has additionalProperties, so null no longer counts as an absent property")
	}
	if old.Closed {
		return
	}
	if new.Closed {
		c.report(place, "now rejects unknown properties")
	}
	oldShapes := shapesByName(old.Members)
	for _, member := range new.Members {
		if _, ok := oldShapes[member.Name]; !ok {
			c.compare(place+"."+member.Name, old.Values, member.Shape)
		}
	}
	c.compare(place+".*", old.Values, new.Values)
}

func variantsOf(s plan.Shape) []string {
	names := slices.Clone(s.AnyOf)
	for _, variant := range s.Variants {
		names = append(names, variant.Shape)
	}
	return names
}

func (c shapeComparison) compareUnions(place string, old, new plan.Shape) {
	if old.EitherOr == nil && new.EitherOr != nil && len(old.AnyOf) > 0 {
		c.report(place, "must no longer match several variants")
	}
	switch {
	case new.Discriminator != "" && new.Discriminator != old.Discriminator:
		c.report(place+"."+new.Discriminator, "now selects the variant")
	case new.Discriminator != "":
		newShapes := shapesByName(new.Variants)
		for _, variant := range old.Variants {
			if shape, ok := newShapes[variant.Name]; ok {
				c.compare(place, variant.Shape, shape)
			} else {
				c.report(place+"."+new.Discriminator, "no longer allows the value "+variant.Name)
			}
		}
	case len(variantsOf(old)) > 0:
		for _, variant := range variantsOf(old) {
			c.compare(place, variant, new.Name)
		}
	default:
		c.compareWithVariants(place, old, new.AnyOf)
	}
}

// compareWithVariants compares a shape with its counterpart among a new union's variants, since the
// union accepts whatever that variant does.
// An inline variant is named after its position, so it is matched by content.
func (c shapeComparison) compareWithVariants(place string, old plan.Shape, variants []string) {
	isListed := slices.Contains(variants, old.Name)
	if isListed && (componentName.MatchString(old.Name) || c.countLosses(old.Name, old.Name) == 0) {
		c.compareUnlessTrial(place, old.Name, old.Name)
		return
	}
	closest, least := "", math.MaxInt
	for _, variant := range variants {
		distance := c.countLosses(old.Name, variant)
		if distance == 0 {
			c.compareUnlessTrial(place, old.Name, variant)
			return
		}
		if isListed && !c.isTrial {
			if distance += compareShapes(c.new, c.old, nil).countLosses(variant, old.Name); distance < least {
				closest, least = variant, distance
			}
		}
	}
	if closest == "" {
		c.report(place, "has values that may not match any variant of the new union")
		return
	}
	c.compare(place, old.Name, closest)
}

// countLosses returns the number of changes that a trial finds between two shapes.
func (c shapeComparison) countLosses(oldName, newName string) (n int) {
	trial := shapeComparison{c.old, c.new, func(string, string) { n++ }, map[[2]string]bool{}, true}
	if c.isTrial {
		maps.Copy(trial.seen, c.seen)
	}
	trial.compare("", oldName, newName)
	return n
}

// compareUnlessTrial compares what countLosses skipped.
func (c shapeComparison) compareUnlessTrial(place, oldName, newName string) {
	if !c.isTrial {
		c.compare(place, oldName, newName)
	}
}

func (c shapeComparison) compareLimit(place string, olds []plan.Limit, new plan.Limit) {
	effect := strings.TrimSpace("now has the constraint " + new.Keyword + " " + new.Value)
	for _, old := range olds {
		switch {
		case old.Keyword != new.Keyword:
		case old == new, isWider(old, new):
			return
		case old.Keyword == "enum":
			lost := lostValues(old.Value, new.Value)
			if len(lost) == 0 {
				return
			}
			effect = "no longer allows the value " + strings.Join(lost, " and ")
		}
	}
	c.report(place, effect)
}

// isWider reports whether a new lower or upper bound allows everything that the old one did.
func isWider(old, new plan.Limit) bool {
	from, fromOK := big.NewRat(0, 1).SetString(old.Value)
	to, toOK := big.NewRat(0, 1).SetString(new.Value)
	if !fromOK || !toOK {
		return false
	}
	keyword := strings.ToLower(new.Keyword)
	if strings.Contains(keyword, "min") {
		return to.Cmp(from) <= 0
	}
	return strings.Contains(keyword, "max") && to.Cmp(from) >= 0
}

// lostValues returns the elements of the JSON array old that are missing from new.
func lostValues(old, new string) (lost []string) {
	var before, after []json.RawMessage
	_ = json.Unmarshal([]byte(old), &before) // both were produced by package plan
	_ = json.Unmarshal([]byte(new), &after)
	kept := map[string]bool{}
	for _, value := range after {
		kept[string(value)] = true
	}
	for _, value := range before {
		if !kept[string(value)] {
			lost = append(lost, string(value))
		}
	}
	return lost
}

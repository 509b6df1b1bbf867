package codec

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// strictness selects which limits a decoder checks. Without the validate setting, a request may
// violate the limits of every variant of a union and must still get the closest one.
type strictness uint8

const (
	allLimits strictness = iota
	undecided            // the result of rank for a value that is too costly to check against all limits
	onlyEnums
	noLimits
	invalid // the result of fit for a value with the wrong structure
)

// score says how well a shape describes a value that it accepts.
type score struct {
	own, all tally // the properties of the outermost objects, and those at any depth
	nulls    int   // properties accepted only because null counts as absent
	ignored  int   // properties accepted only by ignoring them

	respelled int // numbers such as 2.0 that were read as integers

	gaps *gaps // only in a response
}

// tally counts properties.
type tally struct {
	values  int32 // declared and not null
	cleared int32 // declared as nullable, and null
	missed  int32 // not null, and undeclared in an object that declares others

	requiredValues, requiredCleared int32 // those of values and cleared that are required
}

func (t tally) plus(other tally) tally {
	return tally{
		t.values + other.values, t.cleared + other.cleared, t.missed + other.missed,
		t.requiredValues + other.requiredValues, t.requiredCleared + other.requiredCleared,
	}
}

func (s score) plus(other score) score {
	return score{
		s.own.plus(other.own), s.all.plus(other.all), s.nulls + other.nulls, s.ignored + other.ignored,
		s.respelled + other.respelled, s.gaps.join(other.gaps),
	}
}

// compare returns a negative number if s is the better score. Values come before nulls, because
// clients also send null for the properties of other variants.
func (s score) compare(other score) int {
	return cmp.Or(
		int(other.own.values-s.own.values), int(other.safelyCleared()-s.safelyCleared()),
		int(other.all.values-s.all.values), int(other.all.cleared-s.all.cleared), s.all.compareRequired(other.all),
		s.respelled-other.respelled, s.nulls-other.nulls, s.ignored-other.ignored,
	)
}

// compareRequired prefers the variant that requires a value to one that requires a null.
func (t tally) compareRequired(other tally) int {
	if t.requiredCleared == 0 && other.requiredCleared == 0 {
		return 0
	}
	return int(other.requiredValues - t.requiredValues)
}

// safelyCleared returns the number of nulls that outrank another variant's nested properties: the
// outermost ones, unless this variant misses a nested value.
func (s score) safelyCleared() int32 {
	if s.all.missed > s.own.missed {
		return 0
	}
	return s.own.cleared
}

// beats reports whether s is the better score. In a response, a variant that lacks nothing wins
// unless it ignores more properties.
func (s score) beats(other score) bool {
	if (s.gaps == nil) == (other.gaps == nil) {
		return s.compare(other) < 0
	}
	if s.ignored != other.ignored {
		return s.ignored < other.ignored
	}
	return s.gaps == nil
}

// scoreProperty adds the property whose value comes next to the score, and returns its tally. index
// is its position in object.properties, or -1.
func (d *decoder) scoreProperty(object *linkedShape, index int) (t tally) {
	switch isNull := d.Peek() == 'n'; {
	case index < 0 && object.open:
	case index < 0:
		d.score.ignored++
		if !isNull && object.properties != nil {
			t.missed = 1
		}
	case !isNull:
		t.values = 1
	case object.properties[index].shape.orAny().allowsNull():
		t.cleared = 1
	default:
		d.score.nulls++
	}
	if index < object.required {
		t.requiredValues, t.requiredCleared = t.values, t.cleared
	}
	d.score.all = d.score.all.plus(t)
	return t
}

// tryRemaining tries a union's remaining variants on the value just read, which begins at start,
// and keeps the best score. These attempts have their own budget, so only the limit for patterns
// can make a valid value fail.
func (d *decoder) tryRemaining(variants []*linkedShape, start jsonread.Reader) *shapeError {
	if !(JSONArray | JSONObject).allows(nextType(&start)) { // scalars have no properties
		return nil
	}
	end := d.Reader
	best := d.score
	budget := d.rereadBudget
	for _, variant := range variants {
		if !d.isRanking && (!d.prepaysVisit || !variant.isCostly) {
			continue
		}
		d.rankBudget -= end.Offset() - start.Offset()
		if d.rankBudget < 0 {
			break
		}
		d.Reader = start
		d.score = score{}
		switch err := d.readValue(variant, nil, reflect.Value{}, false); {
		case err == nil && d.score.beats(best):
			best = d.score
		case err != nil && err.isTooLarge && d.patterns.IsExceeded():
			return err
		}
		d.rankBudget -= budget - d.rereadBudget
		d.rereadBudget = budget
	}
	d.Reader = end
	d.score = best
	return nil
}

func (s *linkedShape) isClosedAt(level strictness) bool { return s.closed && level == allLimits }

func (s *linkedShape) limitsAt(level strictness) []limitCheck {
	switch level {
	case allLimits:
		return s.limits
	case onlyEnums:
		return s.enums
	}
	return nil
}

// checkAt validates text at one level. If isRanking is true, it also returns the score.
func (v *validator) checkAt(text []byte, s *linkedShape, level strictness, isRanking bool) (score, *shapeError) {
	d := newDecoder(text)
	d.patterns, d.strictness, d.isRanking = v.patterns, level, isRanking
	err := d.readValue(s, nil, reflect.Value{}, false)
	v.patterns = d.patterns
	return d.score, err
}

// fit returns the strictest level, starting from onlyEnums, at which text matches the shape.
func (v *validator) fit(text []byte, s *linkedShape, isRanking bool) (strictness, score) {
	for level := onlyEnums; level < invalid; level++ {
		if got, err := v.checkAt(text, s, level, isRanking); err == nil {
			return level, got
		}
	}
	return invalid, score{}
}

// rank is like fit, but also tries allLimits. isBeaten means that the result can only serve as a fallback.
func (v *validator) rank(text []byte, s *linkedShape, isBeaten bool) (strictness, score) {
	if s.isCostly { // the request hasn't paid for the patterns of a variant that is ruled out
		switch level, got := v.fit(text, s, true); {
		case level != onlyEnums:
			return level, got
		case isBeaten:
			return undecided, got
		}
	}
	exact, err := v.checkAt(text, s, allLimits, true)
	if err == nil {
		return allLimits, exact
	}
	level, got := v.fit(text, s, true)
	if level == onlyEnums && err.isTooLarge {
		level = undecided
	}
	return level, got
}

// RankVariants returns the indexes of the variants in the named shape's AnyOf that allow the
// union's JSON type. Valid variants come first, ordered by how many of its properties they declare.
func (c *Checker) RankVariants(union []byte, shape string) []int {
	variants := c.shape(shape).orAny().anyOf
	levels := make([]strictness, len(variants))
	scores := make([]score, len(variants))
	r := jsonread.New(union)
	found := nextType(&r)
	var ranked []int
	var v validator
	isBeaten := false // a string's first valid variant wins
	for i, variant := range variants {
		if variant.types.allows(found) || variant.types.allowsAsInteger(found, r) {
			levels[i], scores[i] = v.rank(union, variant, isBeaten)
			isBeaten = isBeaten || found == JSONString && levels[i] == allLimits
			ranked = append(ranked, i)
		}
	}
	slices.SortStableFunc(ranked, func(a, b int) int { return cmp.Or(cmp.Compare(levels[a], levels[b]), scores[a].compare(scores[b])) })
	return ranked
}

// RankChangedVariants is RankVariants for current, which is a union's stored JSON with its changed
// fields. While the stored variant is valid, it stays ahead of one that would lose its properties.
// Otherwise the fields that FromX leaves in place would bring back the previous variant.
func (c *Checker) RankChangedVariants(stored, current []byte, shape string) []int {
	ranked := c.RankVariants(current, shape)
	if len(ranked) < 2 || len(stored) == 0 || bytes.Equal(stored, current) {
		return ranked
	}
	variants := c.shape(shape).anyOf
	storedVariant := c.RankVariants(stored, shape)[0]
	// A closed variant is invalid as soon as one of the union's fields is set, so that doesn't
	// count.
	isValid := variants[storedVariant].closed || c.isValidVariant(current, shape, storedVariant)
	if !isValid && c.isValidVariant(current, shape, ranked[0]) {
		return ranked
	}
	remaining := jsonread.SplitObject[[]byte](jsonread.New(current))
	for name := range jsonread.SplitObject[[]byte](jsonread.New(stored)) {
		if remaining[name] != nil && variants[storedVariant].declares(name) && !variants[ranked[0]].declares(name) {
			others := slices.DeleteFunc(ranked, func(i int) bool { return i == storedVariant })
			return slices.Insert(others, 0, storedVariant)
		}
	}
	return ranked
}

// declares reports whether a shape or one of its variants declares a property.
func (s *linkedShape) declares(name string) bool {
	return slices.ContainsFunc(appendWithVariants(nil, s), func(s *linkedShape) bool { return s.propertyIndex([]byte(name)) >= 0 })
}

// CheckVariant returns ErrOtherVariant if a union matches another variant in the named shape's
// AnyOf better than the one at index. The only limits it compares are enums, so that a caller can
// still read a date in an unusual format.
func (c *Checker) CheckVariant(union []byte, shape string, index int) error {
	variants := c.shape(shape).anyOf
	var v validator
	own, ownScore := v.fit(union, variants[index], false)
	if ownScore.respelled > 0 && c.RankVariants(union, shape)[0] != index {
		return fmt.Errorf("%w: %w", ErrOtherVariant, wrongType(JSONInteger, JSONNumber))
	}
	if own == onlyEnums {
		return nil
	}
	for _, variant := range variants {
		if other, _ := v.fit(union, variant, false); other < own {
			_, mismatch := v.checkAt(union, variants[index], onlyEnums, false)
			return fmt.Errorf("%w: %w", ErrOtherVariant, mismatch)
		}
	}
	return nil
}

// isValidVariant reports whether a union satisfies the variant at index in the named shape's
// AnyOf, including all of its limits.
func (c *Checker) isValidVariant(union []byte, shape string, index int) bool {
	return new(validator).check(union, c.shape(shape).anyOf[index]) == nil
}

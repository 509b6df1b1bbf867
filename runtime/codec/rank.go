package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// strictness selects the limits that a decoder checks. Without the setting validate, a request may violate the limits of
// all variants of a union, and must still get the closest variant.
type strictness uint8

const (
	allLimits strictness = iota
	onlyEnums
	noLimits
	invalid // the result of fit for a value with the wrong structure
)

// nullMisfit counts for a null that is read as an absent member. Unlike an unknown member, it is invalid in JSON Schema.
const nullMisfit = 1 << 10

func (s *linkedShape) limitsAt(level strictness) []limitCheck {
	switch level {
	case allLimits:
		return s.limits
	case onlyEnums:
		return s.enums
	}
	return nil
}

// fit returns the strictest level, from the given one on, at which a text has the shape. It also returns decoder.misfit.
func (s *linkedShape) fit(text []byte, level strictness) (strictness, int) {
	for ; level < invalid; level++ {
		d := newDecoder(text)
		d.strictness = level
		if d.readValue(s, nil, reflect.Value{}, false) == nil {
			return level, d.misfit
		}
	}
	return invalid, 0
}

// RankVariants returns the indexes in the AnyOf of the named shape that allow the JSON type of a union's text. Valid variants
// come first, and among them those that declare most of its members.
func (c *Checker) RankVariants(union []byte, shape string) []int {
	variants := c.shape(shape).orAny().anyOf
	levels := make([]strictness, len(variants))
	misfits := make([]int, len(variants))
	r := jsonread.New(union)
	found := nextType(&r)
	var ranked []int
	for i, variant := range variants {
		if variant.types.allows(found) {
			levels[i], misfits[i] = variant.fit(union, allLimits)
			ranked = append(ranked, i)
		}
	}
	slices.SortStableFunc(ranked, func(a, b int) int { return cmp.Or(cmp.Compare(levels[a], levels[b]), misfits[a]-misfits[b]) })
	return ranked
}

// CheckVariant returns ErrOtherVariant if a union's text fits another variant in the AnyOf of the named shape better than
// the variant with this index. Of the limits it compares only enums, so that a caller can read a date in an unusual format.
func (c *Checker) CheckVariant(union []byte, shape string, index int) error {
	variants := c.shape(shape).anyOf
	own, _ := variants[index].fit(union, onlyEnums)
	if own == onlyEnums {
		return nil
	}
	for _, variant := range variants {
		if other, _ := variant.fit(union, onlyEnums); other < own {
			return fmt.Errorf("%w: %w", ErrOtherVariant, check(union, variants[index]))
		}
	}
	return nil
}

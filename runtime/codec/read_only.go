package codec

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// MarshalResponse returns a union's JSON for a response. At any depth of the named shape, it adds
// the empty value of each missing required readOnly property, and fails if one has no such value.
//
// The JSON doesn't say which variants it was made from, so this assumes those that account for most
// of its properties, and prefers those that lack nothing.
func (c *Checker) MarshalResponse(union json.Marshaler, shape string) ([]byte, error) {
	text, err := union.MarshalJSON()
	if err != nil {
		return nil, err
	}
	var out []byte
	copied := 0
	for _, g := range c.shape(shape).findGaps(text).list() {
		if g.value == "" {
			return nil, fmt.Errorf("the required read-only field %s in %T is %w", g.name, union, gotype.ErrUnset)
		}
		out = append(out, text[copied:g.offset]...)
		copied = g.offset
		if !g.isFirst {
			out = append(out, ',')
		}
		out = append(append(append(out, quote(g.name)...), ':'), g.value...)
	}
	if out == nil {
		return text, nil
	}
	return append(out, text[copied:]...), nil
}

// gap is a required readOnly property that an object lacks.
type gap struct {
	name, value string // as in Shape.ReadOnly
	offset      int    // of the object's closing brace
	isFirst     bool   // the object is otherwise empty
}

// gaps is an immutable list, so that the decoder can join lists and backtrack in constant time.
// The empty list is nil.
type gaps struct {
	before, after *gaps
	own           []gap
}

func (g *gaps) join(after *gaps) *gaps {
	switch {
	case g == nil:
		return after
	case after == nil:
		return g
	}
	return &gaps{before: g, after: after}
}

// list returns the gaps in the order of the text.
func (g *gaps) list() (list []gap) {
	for stack := []*gaps{g}; len(stack) > 0; {
		g, stack = stack[len(stack)-1], stack[:len(stack)-1]
		if g != nil {
			list = append(list, g.own...)
			stack = append(stack, g.after, g.before)
		}
	}
	slices.SortStableFunc(list, func(a, b gap) int { return a.offset - b.offset })
	return list
}

// findGaps returns the gaps of a response. It returns none if it can't identify the variants.
func (s *linkedShape) findGaps(text []byte) *gaps {
	for _, level := range []strictness{onlyEnums, noLimits} {
		d := newDecoder(text)
		d.strictness = level
		d.isResponse, d.isRanking = true, true
		if d.readValue(s, nil, reflect.Value{}, false) == nil && d.rankBudget >= 0 {
			return d.score.gaps
		}
	}
	return nil
}

func (s *linkedShape) appendIfReadOnly(names []string, name []byte) []string {
	if _, ok := s.readOnly[string(name)]; ok {
		return append(names, string(name))
	}
	return names
}

// noteGaps adds the gaps of the object that was just read to the score. present has the object's
// readOnly properties, and size is the number of all its properties.
func (d *decoder) noteGaps(object *linkedShape, present []string, size int) {
	if !d.isRanking || !d.isResponse {
		return
	}
	var own []gap
	for _, name := range slices.Sorted(maps.Keys(object.readOnly)) {
		if !slices.Contains(present, name) {
			own = append(own, gap{name, object.readOnly[name], d.Offset() - 1, size+len(own) == 0})
		}
	}
	if own != nil {
		d.score.gaps = d.score.gaps.join(&gaps{own: own})
	}
}

package requestdiff

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

// compareConstraints reports a constraint that the old shape lacks, and compares the shapes within
// the others. Either argument may be nil.
func (c shapeComparison) compareConstraints(place string, old, new *plan.Constraints) {
	const effect = "has a new or changed constraint, such as not, if or a lookahead, which may reject more values"
	if new == nil {
		return
	}
	if old == nil || len(old.Patterns) != len(new.Patterns) {
		c.report(place, effect)
		return
	}
	c.compare(place, old.Names, new.Names)
	c.compare(place, old.Others, new.Others)
	for i, pattern := range new.Patterns {
		c.compare(place, old.Patterns[i][0], pattern[0])
		c.compare(place, old.Patterns[i][1], pattern[1])
	}
	unmatched := map[string][]plan.Condition{}
	for _, condition := range old.Conditions {
		key := conditionKey(condition)
		unmatched[key] = append(unmatched[key], condition)
	}
	for _, condition := range new.Conditions {
		key := conditionKey(condition)
		if len(unmatched[key]) == 0 {
			c.report(place, effect)
			continue
		}
		c.compare(place, unmatched[key][0].Then, condition.Then)
		c.compare(place, unmatched[key][0].Else, condition.Else)
		unmatched[key] = unmatched[key][1:]
	}
}

// conditionKey returns a string that is equal for conditions whose schemas differ only in order.
func conditionKey(c plan.Condition) string { return unordered("", json.RawMessage(c.Schema)) }

func unordered(keyword string, value json.RawMessage) string {
	var parts []string
	var fields map[string]json.RawMessage
	var elements []json.RawMessage
	isSet := slices.Contains([]string{"oneOf", "anyOf", "allOf", "required", "type"}, keyword)
	switch {
	case json.Unmarshal(value, &fields) == nil && len(fields) > 0:
		for name, field := range fields {
			parts = append(parts, strconv.Quote(name)+unordered(name, field))
		}
	case isSet && json.Unmarshal(value, &elements) == nil:
		for _, element := range elements {
			parts = append(parts, unordered("", element))
		}
	default:
		return string(value)
	}
	slices.Sort(parts)
	return "(" + strings.Join(parts, ",") + ")"
}

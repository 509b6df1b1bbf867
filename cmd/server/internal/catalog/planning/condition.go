package planning

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/apache/iceberg-go"
)

// condition is a comparison with literals, prepared for evaluation against many ranges. A nil
// condition may match anything.
type condition struct {
	operation iceberg.Operation
	// operands are sorted.
	operands []operand
	isUUID   bool
}

// operand holds the keys of a literal's lowest and highest possible values.
type operand struct{ low, high key }

func compareOperands(a, b operand) int {
	return cmp.Or(cmp.Compare(a.high, b.high), cmp.Compare(a.low, b.low))
}

func newCondition(operation iceberg.Operation, literals []literal) *condition {
	c := &condition{operation: operation}
	for _, l := range literals {
		low, hasLow := keyOf(l.low)
		high, hasHigh := keyOf(l.high)
		if !hasLow || !hasHigh {
			return nil
		}
		_, c.isUUID = l.low.(iceberg.UUIDLiteral)
		c.operands = append(c.operands, operand{low, high})
	}
	slices.SortFunc(c.operands, compareOperands)
	return c
}

// mayMatch returns false only if no value in r satisfies the condition.
func (c *condition) mayMatch(r valueRange) bool {
	if c == nil {
		return true
	}
	switch c.operation {
	case iceberg.OpIsNull:
		return r.null
	case iceberg.OpNotNull:
		return r.nan || r.other
	case iceberg.OpIsNan:
		return r.nan
	case iceberg.OpNotNan:
		return r.null || r.other
	case iceberg.OpEQ, iceberg.OpIn:
		first, found := c.firstOperandFrom(r.lower)
		return r.other && found && (r.upper == nil || first.low <= *r.upper)
	case iceberg.OpStartsWith:
		prefix := c.operands[0].low
		return r.other && (r.lower == nil || *r.lower <= prefix || hasPrefix(r.lower, prefix)) && (r.upper == nil || *r.upper >= prefix)
	case iceberg.OpNEQ, iceberg.OpNotIn: // some clients return nulls for these predicates
		if r.null || r.nan || r.lower == nil || r.upper == nil || *r.lower != *r.upper {
			return true
		}
		_, isExcluded := slices.BinarySearchFunc(c.operands, operand{*r.lower, *r.lower}, compareOperands)
		return !isExcluded
	case iceberg.OpNotStartsWith:
		return r.null || !hasPrefix(r.lower, c.operands[0].low) || !hasPrefix(r.upper, c.operands[0].low)
	}
	return c.mayMatchInequality(r)
}

func (c *condition) mayMatchInequality(r valueRange) bool {
	o := c.operands[0]
	if r.cautious && (r.nan || r.null && (c.operation == iceberg.OpLT || c.operation == iceberg.OpLTEQ)) {
		return true
	}
	if c.isUUID && r.lower != nil && (!haveSameSign(*r.lower, o.low) || hasPrefix(r.lower, o.low[:8])) {
		return true // clients disagree on the order; see [valueRange.setBounds]
	}
	switch {
	case !r.other:
		return false
	case c.operation == iceberg.OpLT:
		return r.lower == nil || *r.lower < o.high
	case c.operation == iceberg.OpLTEQ:
		return r.lower == nil || *r.lower <= o.high
	case c.operation == iceberg.OpGT:
		return r.upper == nil || *r.upper > o.low || c.isUUID && *r.upper == o.low
	}
	return r.upper == nil || *r.upper >= o.low
}

// firstOperandFrom returns the first operand that isn't below bound, which may be nil.
func (c *condition) firstOperandFrom(bound *key) (_ operand, found bool) {
	i := sort.Search(len(c.operands), func(i int) bool { return bound == nil || c.operands[i].high >= *bound })
	if i == len(c.operands) {
		return operand{}, false
	}
	return c.operands[i], true
}

func hasPrefix(bound *key, prefix key) bool {
	return bound != nil && strings.HasPrefix(string(*bound), string(prefix))
}

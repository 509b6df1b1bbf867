package planning

import (
	"fmt"

	"github.com/apache/iceberg-go"
)

// expression is a node in a filter's syntax tree.
type expression struct {
	// kind is "true", "false", "not", "and" or "or". It is empty for a predicate.
	kind        string
	left, right *expression
	// comparison is nil if the planner doesn't evaluate the predicate.
	comparison *comparison
	// text is the predicate's JSON.
	text []byte
	// source is the predicate's column, or nil. transformed is true if the predicate applies a
	// transform to it.
	source      *iceberg.NestedField
	transformed bool
}

var alwaysTrue, alwaysFalse = &expression{kind: "true"}, &expression{kind: "false"}

// comparison is a predicate that compares a column with literals, or with null or NaN.
type comparison struct {
	column *column
	// transform, if non-nil, is applied to the column. Files can then be pruned only by partition
	// fields with the same transform.
	transform iceberg.Transform
	operation iceberg.Operation
	literals  []literal
	// matching is the condition on the column, and failing is its negation.
	matching, failing *condition
}

// outcomes is the set of results that a comparison may have over some rows. The result is undefined
// for null and NaN, on which clients disagree.
type outcomes struct{ match, fail, undefined bool }

var anyOutcome = outcomes{true, true, true}

// evaluator returns a comparison's outcomes over the rows of a manifest, partition or file.
type evaluator func(*comparison) outcomes

func (c *comparison) outcomesFor(r valueRange) outcomes {
	if c.transform != nil {
		return anyOutcome
	}
	return outcomes{c.matching.mayMatch(r), c.failing.mayMatch(r), true}
}

// mayMatch returns false only if no row matches e or, if negated is true, its negation.
func (e *expression) mayMatch(evaluate evaluator, negated bool) bool {
	switch {
	case e == alwaysTrue, e == alwaysFalse:
		return (e == alwaysTrue) != negated
	case e.kind == "not":
		return e.left.mayMatch(evaluate, !negated)
	case e.kind == "and" && !negated, e.kind == "or" && negated:
		return e.left.mayMatch(evaluate, negated) && e.right.mayMatch(evaluate, negated)
	case e.kind != "":
		return e.left.mayMatch(evaluate, negated) || e.right.mayMatch(evaluate, negated)
	case e.comparison == nil:
		return true
	case negated:
		return evaluate(e.comparison).fail
	}
	return evaluate(e.comparison).match
}

// residual simplifies e by folding the comparisons that have the same result for all rows.
func (e *expression) residual(evaluate evaluator) *expression {
	switch {
	case e.kind == "not":
		return negate(e.left.residual(evaluate))
	case e.kind == "and", e.kind == "or":
		return combine(e.kind, e.left.residual(evaluate), e.right.residual(evaluate))
	case e.comparison == nil:
		return e
	}
	switch evaluate(e.comparison) {
	case outcomes{match: true}:
		return alwaysTrue
	case outcomes{fail: true}:
		return alwaysFalse
	}
	return e
}

func negate(e *expression) *expression {
	switch e {
	case alwaysTrue:
		return alwaysFalse
	case alwaysFalse:
		return alwaysTrue
	}
	return &expression{kind: "not", left: e}
}

// combine returns an "and" or "or" of left and right, folding constants.
func combine(kind string, left, right *expression) *expression {
	neutral, decisive := alwaysTrue, alwaysFalse
	if kind == "or" {
		neutral, decisive = decisive, neutral
	}
	switch {
	case left == decisive, right == neutral:
		return left
	case right == decisive, left == neutral:
		return right
	}
	return &expression{kind: kind, left: left, right: right}
}

func (e *expression) appendJSON(text []byte) []byte {
	switch e.kind {
	case "":
		return append(text, e.text...)
	case "true", "false":
		return append(text, e.kind...)
	case "not":
		return append(e.left.appendJSON(append(text, `{"type":"not","child":`...)), '}')
	}
	text = e.left.appendJSON(fmt.Appendf(text, `{"type":%q,"left":`, e.kind))
	return append(e.right.appendJSON(append(text, `,"right":`...)), '}')
}

package report

import (
	"cmp"
	"fmt"

	"github.com/onceberg/onceberg/generator/plan"
)

// RuleChange describes an operation that gains the key, or whose rule changes.
type RuleChange struct {
	Operation string `json:"operation"`
	// Old and New are formatted like a report's "rule" line. Old is empty if the old spec lacks the
	// operation or its key.
	Old string `json:"old"`
	New string `json:"new"`
}

// String returns the change as a line for a terminal.
func (c RuleChange) String() string {
	if c.Old == "" {
		return c.Operation + ": " + c.New
	}
	return c.Operation + ": " + c.Old + " -> " + c.New
}

func compareRules(old, new *plan.Plan) []RuleChange {
	changes := []RuleChange{}
	oldIndex := plan.NewIndex(old.Operations)
	for _, op := range new.Operations {
		c := RuleChange{Operation: op.ID, New: describeRule(ruleOf(op))}
		before, existed := oldIndex.Find(op.ID)
		gainsKey := op.Idempotent && !before.Idempotent
		if existed && !gainsKey {
			c.Old = describeRule(ruleOf(before))
		}

		// A non-Iceberg API's operations have no rules. A mutation with a load matters even without a
		// key, because the also setting may add one.
		isNewlyKeyedNonIceberg := op.KeyShape != "" && c.Old == ""
		needsRule := op.Idempotent && !isNewlyKeyedNonIceberg
		isRelevant := needsRule || op.Rule.Load != ""
		if isRelevant && c.Old != c.New {
			changes = append(changes, c)
		}
	}
	return changes
}

func ruleOf(op plan.Operation) *plan.Rule {
	if op.Rule.Effect == "" {
		return nil
	}
	return &op.Rule
}

// describeRule returns a string such as "drop, reads loadFunction by function-uuid (derived)".
func describeRule(rule *plan.Rule) string {
	if rule == nil {
		return "no rule"
	}
	text := rule.Effect
	if rule.Load != "" {
		text += ", reads " + cmp.Or(rule.LoadID, rule.Load)
	}
	if rule.UUID != "" {
		text += " by " + rule.UUID
	}
	if rule.Source == "iceberg" {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, rule.Source)
}

package generator

import (
	"maps"
	"slices"

	"github.com/onceberg/onceberg/generator/plan"
)

// selectedRules returns the entries of Config.Rules without those of the operations that Config.Only omits. It must run
// before these operations are removed from the spec, so that the entry for a misspelled operation remains and is reported.
func (a *Analysis) selectedRules() map[string]plan.StatedRule {
	rules := maps.Clone(a.config.Rules)
	for _, op := range a.Read.Operations() {
		if id := op.Get("operationId").Str(); len(a.config.Only) > 0 && !slices.Contains(a.config.Only, id) {
			delete(rules, id)
		}
	}
	return rules
}

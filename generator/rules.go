package generator

import (
	"maps"
	"slices"

	"github.com/onceberg/onceberg/generator/plan"
)

// selectedRules returns Config.Rules without the entries for operations that Config.Only omits. It
// must run before those operations are removed from the spec, so that it can tell them from
// misspelled IDs, whose entries are kept and reported later.
func (a *Analysis) selectedRules() map[string]plan.StatedRule {
	rules := maps.Clone(a.config.Rules)
	for _, op := range a.Read.Operations() {
		if id := op.Get("operationId").Str(); len(a.config.Only) > 0 && !slices.Contains(a.config.Only, id) {
			delete(rules, id)
		}
	}
	return rules
}

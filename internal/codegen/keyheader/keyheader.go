// Package keyheader finds idempotency headers that the guard ignores.
package keyheader

import (
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

// Others returns the distinct request headers, apart from the configured key, whose names
// contain a form of "idempotent".
func Others(operations ...plan.Operation) []string {
	var names []string
	for _, op := range operations {
		for _, parameter := range slices.Sorted(maps.Keys(op.Parameters)) {
			name, isHeader := strings.CutPrefix(parameter, "header ")
			isKnown := slices.ContainsFunc(names, func(known string) bool { return strings.EqualFold(known, name) })
			if isHeader && !isKnown && strings.Contains(strings.ToLower(name), "idempoten") {
				names = append(names, name)
			}
		}
	}
	return names
}

// Package keyheader finds idempotency headers that the guard ignores.
package keyheader

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

// keyName matches any form of "idempotent", and the headers of OASIS Repeatable Requests and PayPal.
// Other request IDs are usually for tracing.
var keyName = regexp.MustCompile(`(?i)idempoten|^(repeatability|paypal)-request-id$`)

// Others returns the distinct idempotency headers of the operations, apart from the configured key.
func Others(operations ...plan.Operation) []string {
	var names []string
	for _, op := range operations {
		for _, parameter := range slices.Sorted(maps.Keys(op.Parameters)) {
			name, isHeader := strings.CutPrefix(parameter, "header ")
			isKnown := slices.ContainsFunc(names, func(known string) bool { return strings.EqualFold(known, name) })
			if isHeader && !isKnown && keyName.MatchString(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

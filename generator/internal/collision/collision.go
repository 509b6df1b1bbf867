// Package collision warns if several names of a spec want one Go name. A new name in a spec can take the Go name of
// an old one. The application still compiles then, but its code means another property, parameter, value or operation.
package collision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// Claim is a name of the spec, with the Go name that it would have alone.
type Claim struct {
	At document.Pointer
	// Label describes the name in a message, such as: the property "user_id".
	Label  string
	Wanted string
	// IsGranted is true if it has the wanted name.
	IsGranted bool
}

const usualCure = "give the newer one another name with x-go-name"

// Warnings returns a warning for each Go name that has several claims.
func Warnings(claims []Claim) []document.Warning {
	return WarningsWithCure(claims, usualCure)
}

// WarningsWithCure is like Warnings, with other advice at the end of the message.
func WarningsWithCure(claims []Claim, cure string) (warnings []document.Warning) {
	rivals := map[string][]Claim{}
	for _, claim := range claims {
		rivals[claim.Wanted] = append(rivals[claim.Wanted], claim)
	}
	for _, claim := range claims {
		if group := rivals[claim.Wanted]; len(group) > 1 {
			warnings = append(warnings, document.Warning{Pointer: claim.At, Problem: describe(group) + "; " + cure})
			delete(rivals, claim.Wanted)
		}
	}
	return warnings
}

func describe(rivals []Claim) string {
	labels := make([]string, len(rivals))
	for i, claim := range rivals {
		labels[i] = claim.Label
	}
	holder := "none of them"
	if i := slices.IndexFunc(rivals, func(c Claim) bool { return c.IsGranted }); i >= 0 {
		holder = labels[i]
	}
	return fmt.Sprintf("%s want the Go name %s, and %s has got it", strings.Join(labels, " and "), rivals[0].Wanted, holder)
}

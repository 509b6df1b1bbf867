// Package collision warns when several names in a spec map to the same Go name. A newly added name
// can take over an existing one's Go name, in which case the application still compiles but
// silently refers to a different property, parameter, value or operation.
package collision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// Claim pairs a name in the spec with the Go name that it would get if nothing collided.
type Claim struct {
	At document.Pointer
	// Label describes the name in a message, such as: the property "user_id".
	Label  string
	Wanted string
	// IsGranted is true if the claim got the wanted name.
	IsGranted bool
}

const defaultAdvice = "rename the newer one with x-go-name"

// Warnings returns a warning for each Go name that has several claims.
func Warnings(claims []Claim) []document.Warning {
	return WarningsWithCure(claims, defaultAdvice)
}

// WarningsWithCure is like Warnings, but ends each message with the given advice.
func WarningsWithCure(claims []Claim, advice string) (warnings []document.Warning) {
	contenders := map[string][]Claim{}
	for _, claim := range claims {
		contenders[claim.Wanted] = append(contenders[claim.Wanted], claim)
	}
	for _, claim := range claims {
		if group := contenders[claim.Wanted]; len(group) > 1 {
			warnings = append(warnings, document.Warning{Pointer: claim.At, Problem: describe(group) + "; " + advice})
			delete(contenders, claim.Wanted)
		}
	}
	return warnings
}

func describe(contenders []Claim) string {
	labels := make([]string, len(contenders))
	for i, claim := range contenders {
		labels[i] = claim.Label
	}
	holder := "none of them"
	if i := slices.IndexFunc(contenders, func(c Claim) bool { return c.IsGranted }); i >= 0 {
		holder = labels[i]
	}
	return fmt.Sprintf("%s map to the same Go name %s, which goes to %s", strings.Join(labels, " and "), contenders[0].Wanted, holder)
}

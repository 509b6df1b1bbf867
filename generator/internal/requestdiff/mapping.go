package requestdiff

import (
	"slices"

	"github.com/onceberg/onceberg/generator/document"
)

// This file compares partial discriminator mappings. The repairs remove them from the spec, so only
// the plan has them. Unlike a complete mapping, they never reject a value: Visit passes an unmapped
// one to the variant that fits best.

// mappedProperty returns the discriminator of a union's partial mapping, or "" if it has none.
func (v version) mappedProperty(at document.Pointer) string {
	at, _ = v.Repaired.ResolveAt(at)
	if m := v.Plan.Overlaps[at].Mapping; m != nil {
		return m.Property
	}
	return ""
}

// compareMappings returns the effect of each changed, added or removed entry of a partial mapping.
func compareMappings(before, after []candidate) (effects []string) {
	for _, taker := range after {
		for _, value := range taker.mappedValues {
			if takesValue(taker, value, before) {
				effects = append(effects, passesValue(value, taker.name))
			}
		}
	}
	for _, loser := range before {
		for _, value := range loser.mappedValues {
			if mappedVariant(after, value) == "" {
				effects = append(effects, "no longer maps the value "+value+", so Visit may call another function")
			}
		}
	}
	return effects
}

// takesValue reports whether a variant of the new union, which the value is mapped to, may receive
// requests that reached another function before.
func takesValue(taker candidate, value string, before []candidate) bool {
	if previous := mappedVariant(before, value); previous != "" {
		return previous != taker.name
	}
	return slices.ContainsFunc(before, func(loser candidate) bool { return loser.name != taker.name && taker.overlaps(loser) })
}

// mappedVariant returns the name of the variant that a value is mapped to, or "".
func mappedVariant(variants []candidate, value string) string {
	for _, variant := range variants {
		if slices.Contains(variant.mappedValues, value) {
			return variant.name
		}
	}
	return ""
}

func passesValue(value, variant string) string {
	return "now passes the value " + value + " to the function for " + variant
}

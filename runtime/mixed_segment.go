package runtime

import "github.com/onceberg/onceberg/runtime/internal/mixedpath"

// appendMixedValues appends the path parameters of a segment such as {name}.json. It reports whether the segment matches.
func appendMixedValues(values []pathValue, template, segment string) ([]pathValue, bool) {
	names, found := mixedpath.Names(template), mixedpath.Match(template, segment)
	for i, raw := range found {
		values = append(values, pathValue{names[i], raw})
	}
	return values, found != nil
}

package godoc

import (
	"regexp"
	"strings"
)

// directive matches text that a tool acts on if it starts a comment line, even after a space:
// a deprecation notice, a build constraint, a marker such as +kubebuilder, or a linter suppression.
// Other directives, such as go:generate and line, only count directly after the "//".
var directive = regexp.MustCompile(`^([/\s]*)(Deprecated:|` + marker + `|nolint\b\S*|#nosec\b)`)

// marker matches +build and the markers of Kubernetes' generators, but not a value such as the sort
// order +name. Markers have a namespace or an argument, apart from those listed.
const marker = `\+(?:[a-z][\w.-]*[:=]\S|(?:build|kubebuilder|genclient|optional|required|nullable|enum|union|unionDiscriminator|checklocks\w*)\b)\S*`

// escape makes a directive at the start of a line ordinary text.
func escape(line string) string {
	match := directive.FindStringSubmatch(line)
	if match == nil {
		return line
	}
	replacement := `"` + match[2] + `"`
	if match[2] == "Deprecated:" {
		replacement = "(Deprecated)"
	}
	return match[1] + replacement + strings.TrimPrefix(line, match[0])
}

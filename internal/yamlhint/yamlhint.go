// Package yamlhint explains syntax errors in YAML and JSON that come from editors or from copied text.
package yamlhint

import (
	"fmt"
	"regexp"
	"strings"
)

var causes = []struct {
	pattern *regexp.Regexp
	text    string
}{
	{regexp.MustCompile("^```"), "is the fence of a Markdown block"},
	{regexp.MustCompile(`^ *\t\s*[\w/$'-]`), "is indented with a tab"},
	{regexp.MustCompile(`^\s*(\S+:)?\x{a0}`), "has a non-breaking space"},
	{regexp.MustCompile(`^\s*[“”]\S+[“”]:`), "has typographic quotes"},
	{regexp.MustCompile(`^\s*(//|/\*) `), "has a comment that does not begin with #"},
}

// For returns a likely cause of a syntax error, such as "; line 3 is indented with a tab", or "".
func For(text string) string {
	for i, line := range strings.Split(text, "\n") {
		for _, cause := range causes {
			if cause.pattern.MatchString(line) {
				return fmt.Sprintf("; line %d %s", i+1, cause.text)
			}
		}
	}
	return ""
}

// Package yamlhint locates syntax errors in YAML, and explains those in YAML and JSON that come
// from editors or from copied text.
package yamlhint

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	tab   = "is indented with a tab, but YAML needs spaces"
	space = "has a non-breaking space (U+00A0), which YAML does not read as a space"
)

type cause struct {
	pattern *regexp.Regexp
	text    string
}

var likelyCauses = []cause{
	{regexp.MustCompile("^```"), "is a Markdown code fence"},
	{regexp.MustCompile(`^ *\t\s*[\w/$'-]`), tab},
	{regexp.MustCompile(`^\s*(\S+:)?\x{a0}`), space},
	{regexp.MustCompile(`^\s*[“”]\S+[“”]:`), "has typographic quotes"},
	{regexp.MustCompile(`^[\w-]+: \[?\*\]?\s*$|^\s*- \*\s*$`), "has a * without quotes"},
	{regexp.MustCompile(`^\s*(//|/\*) `), "has a comment that does not begin with #"},
}

// possibleCauses also match valid lines, such as description text or tab-indented JSON.
var possibleCauses = []cause{
	{regexp.MustCompile(`^ *\t`), tab},
	{regexp.MustCompile(`^[^#]*\x{a0}`), space},
}

// For returns a likely cause of a syntax error, such as "; line 3 has typographic quotes", or "".
// It never quotes the text, which may contain secrets.
func For(text string) string {
	hint := find(likelyCauses, text)
	if isJSON := strings.HasPrefix(strings.TrimSpace(text), "{"); hint != "" || isJSON {
		return hint
	}
	return find(possibleCauses, text)
}

func find(causes []cause, text string) string {
	for i, line := range strings.Split(text, "\n") {
		if hint := describeLine(causes, line, i); hint != "" {
			return hint
		}
	}
	return ""
}

func describeLine(causes []cause, line string, index int) string {
	for _, c := range causes {
		if c.pattern.MatchString(line) {
			return fmt.Sprintf("; line %d %s", index+1, c.text)
		}
	}
	return ""
}

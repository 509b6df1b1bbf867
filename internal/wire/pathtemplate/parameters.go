package pathtemplate

import "strings"

// WithoutNames replaces each parameter in a template with {}.
func WithoutNames(template string) string { return replaceParameters(template, "{}") }

// TextLength returns the length of the text around the parameters of a template. If several
// templates match a path, the one with the most text wins.
func TextLength(template string) int { return len(replaceParameters(template, "")) }

// replaceParameters replaces each parameter in a template with text. It avoids a regular
// expression because the guard builds route tables while it serves requests.
func replaceParameters(template, text string) string {
	var result strings.Builder
	for {
		end := strings.IndexByte(template, '}')
		if end < 0 {
			return result.String() + template
		}
		if start := strings.LastIndexAny(template[:end], "{/"); start >= 0 && template[start] == '{' && start+1 < end {
			result.WriteString(template[:start] + text)
		} else {
			result.WriteString(template[:end+1])
		}
		template = template[end+1:]
	}
}

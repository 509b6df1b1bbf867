package pathtemplate

import "strings"

// LooksMistaken reports whether a template lacks its leading slash, or seems to use a router's
// syntax instead of OpenAPI's, as /:id, /files/* and /{rest...} do.
func LooksMistaken(template string) bool {
	for segment := range strings.SplitSeq(template, "/") {
		text := segment
		if strings.LastIndexByte(segment, '{') == 0 && strings.HasSuffix(segment, "}") {
			text = segment[1 : len(segment)-1]
		} else if hasParameter(segment) {
			text = parameter.ReplaceAllString(segment, "x")
		}
		if strings.ContainsAny(text, "{}*?") || strings.HasPrefix(text, ":") || strings.HasSuffix(text, "...") {
			return true
		}
	}
	return !strings.HasPrefix(template, "/")
}

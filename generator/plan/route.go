package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
)

var pathParameter = regexp.MustCompile(`\{[^{}/]+\}`)

// RouteProblems returns an error for each path of a spec that routers cannot match.
func RouteProblems(d *document.Document) []*document.Error {
	var problems []*document.Error
	first := map[string]string{}
	for p := range d.Operations() {
		path := p.Tokens()[1]
		method := strings.ToUpper(p.Last())
		at := document.Pointer("/paths").To(path)
		route := method + " " + pathParameter.ReplaceAllString(path, "{}")
		if problem := pathProblem(path); problem != "" {
			problems = append(problems, d.Errorf(at, "%s", problem))
		} else if other, taken := first[route]; taken { // OpenAPI forbids this
			problems = append(problems, d.Errorf(at,
				"the paths %s and %s differ only in the names of their parameters, and a %s request matches both", other, path, method))
		}
		first[route] = path
	}
	return problems
}

// pathProblem returns the reason why routers cannot match a path, or "".
func pathProblem(path string) string {
	for _, segment := range strings.Split(path, "/") {
		switch {
		case strings.ContainsAny(pathParameter.ReplaceAllString(segment, ""), "{}"):
			return fmt.Sprintf("path segment %q has a brace that belongs to no parameter", segment)
		case strings.Contains(segment, "}{"):
			return fmt.Sprintf("path segment %q has no text between two parameters", segment)
		case strings.ContainsAny(segment, "\"`") || strings.ContainsFunc(segment, unicode.IsControl):
			return fmt.Sprintf("path segment %q has a quote or a control character", segment)
		case strings.Contains(segment, "*"):
			return fmt.Sprintf("path segment %q contains a *, which Echo treats as a wildcard", segment)
		}
	}
	names := pathParameter.FindAllString(path, -1)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return "the path has the parameter " + name + " twice"
		}
	}
	return ""
}

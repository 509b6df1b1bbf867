package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

var pathParameter = regexp.MustCompile(`\{[^{}/]+\}`)

// RouteProblems returns an error for each path of a spec that routers cannot match.
func RouteProblems(d *document.Document) []*document.Error {
	var problems []*document.Error
	first := map[string]string{}
	for p := range d.Operations() {
		path, method := p.Tokens()[1], strings.ToUpper(p.Last())
		at, route := document.Pointer("/paths").To(path), method+" "+pathParameter.ReplaceAllString(path, "{}")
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
		case strings.ContainsAny(segment, "{}") && pathParameter.FindString(segment) != segment:
			return fmt.Sprintf("path segment %q mixes a parameter with text, which routers cannot match", segment)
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

func (b *builder) checkDuplicateRoutes(*Plan) error {
	return document.Join(slices.DeleteFunc(RouteProblems(b.doc), func(e *document.Error) bool { return pathProblem(e.Pointer.Last()) != "" }))
}

func (b *builder) checkPath(at document.Pointer) error {
	if problem := pathProblem(at.Last()); problem != "" {
		return b.doc.Errorf(at, "%s", problem)
	}
	return nil
}

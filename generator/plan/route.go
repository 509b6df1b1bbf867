package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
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
	for segment := range strings.SplitSeq(path, "/") {
		switch {
		case strings.ContainsAny(pathParameter.ReplaceAllString(segment, ""), "{}"):
			return fmt.Sprintf("path segment %q has a brace that is not part of a parameter", segment)
		case strings.Contains(segment, "}{"):
			return fmt.Sprintf("path segment %q has no text between two parameters", segment)
		case strings.ContainsAny(segment, "\"`") || strings.ContainsFunc(segment, unicode.IsControl):
			return fmt.Sprintf("path segment %q contains a quote or a control character", segment)
		case strings.Contains(segment, "*"):
			return fmt.Sprintf("path segment %q contains a *, which Echo treats as a wildcard", segment)
		}
	}
	names := pathParameter.FindAllString(path, -1)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return "the path contains the parameter " + name + " twice"
		}
	}
	return ""
}

// planRoutes sets Operation.Verbatim, and warns about operations that some requests won't reach.
func (b *builder) planRoutes(p *Plan) {
	acceptsKeys := p.AcceptsKeys()
	for i, op := range p.Operations {
		p.Operations[i].Verbatim = !acceptsKeys || pathtemplate.LooksMistaken(op.Path)
		b.warnAboutColons(op)
	}
	if !b.opts.TableOnly {
		b.warnAboutHiddenOperations(p)
	}
	b.warnAboutAmbiguousOperations(p)
}

// warnAboutColons warns about parameters that op's path writes in Echo's syntax, as in /pets/:id.
func (b *builder) warnAboutColons(op Operation) {
	if !strings.Contains(op.Path, ":") {
		return
	}
	isDeclared := false
	for _, key := range slices.Sorted(maps.Keys(op.Parameters)) {
		name, inPath := strings.CutPrefix(key, "path ")
		if inPath && hasColonParameter(op.Path, name) {
			isDeclared = true
			b.warn(document.Pointer("/paths").To(op.Path), "OpenAPI treats :%s as literal text, so the parameter %[1]s is ignored "+
				"and a request with a value in its place doesn't match the path; write it as {%[1]s}", name)
		}
	}
	// The application's router probably treats the segment as a parameter; the guard doesn't.
	if !isDeclared && b.opts.TableOnly && op.Idempotent && strings.Contains(op.Path, "/:") {
		b.warn(operationPointer(op), "a segment that starts with a colon is literal text, so keys are ignored if your router "+
			"treats it as a parameter; write a parameter as {name}")
	}
}

var startsWithWord = regexp.MustCompile(`^\w`)

// hasColonParameter reports whether path contains :name, but not {name}.
func hasColonParameter(path, name string) bool {
	if strings.Contains(path, "{"+name+"}") {
		return false
	}
	followers := strings.Split(path, ":"+name)[1:]
	return slices.ContainsFunc(followers, func(text string) bool { return !startsWithWord.MatchString(text) })
}

// warnAboutAmbiguousOperations warns about the operations that the guard can't always identify
// without the router's help.
func (b *builder) warnAboutAmbiguousOperations(p *Plan) {
	suffixes := make([]pathtemplate.Suffix, len(p.Operations))
	var unanchored []string
	for i, op := range p.Operations {
		suffixes[i] = pathtemplate.NewSuffix(op.Path)
		if suffixes[i].HasUnanchoredPrefix() {
			unanchored = append(unanchored, op.ID)
		}
	}
	if len(unanchored) > 0 {
		b.warn("/paths", "Middleware and Protect may misread the path parameters of %s, because {prefix} spans any number of segments; "+
			"put a literal segment before it, or rename it", strings.Join(unanchored, ", "))
	}

	var pairs, versionPairs, versions []string
	for i, op := range p.Operations {
		// One pair of each kind is enough, but a harmless one must not hide the other.
		var hasPair, hasVersionPair bool
		for j, other := range p.Operations {
			if i == j || op.Method != other.Method || !suffixes[j].Captures(suffixes[i]) {
				continue
			}
			switch {
			case areVersions(suffixes[i], suffixes[j]):
				versions = append(versions, versionOf(suffixes[i]), versionOf(suffixes[j]))
				if !hasVersionPair {
					versionPairs = append(versionPairs, op.ID+" for "+other.ID)
				}
				hasVersionPair = true
			case hasPair:
			case suffixes[i].HasPrefix || suffixes[j].HasPrefix:
				hasPair = true
				pairs = append(pairs, op.ID+" for "+other.ID)
			default:
				hasPair = true
				b.warn(operationPointer(op), "Middleware and Protect may mistake %s for %s, because under a base path, "+
					"%s also matches the end of its path; set runtime.Config.BasePath", op.ID, other.ID, other.Path)
			}
		}
	}

	const problem = "with some prefixes, Middleware and Protect may mistake %s, because they match the end of a path " +
		"and let {prefix} span any number of segments; "
	if len(pairs) > 0 {
		b.warn("/paths", problem+"change one path of each pair", strings.Join(pairs, ", "))
	}
	if len(versionPairs) > 0 {
		b.warn("/paths", problem+"don't use %s as a segment of a prefix or base path, or change one path of each pair",
			strings.Join(versionPairs, ", "), strings.Join(slices.Compact(slices.Sorted(slices.Values(versions))), " or "))
		if !b.opts.TableOnly { // generated handlers route both versions correctly
			p.MinorWarnings = append(p.MinorWarnings, b.warnings[len(b.warnings)-1])
		}
	}
}

// areVersions reports whether two paths differ only in the literal segment before {prefix}, as
// /v1/{prefix}/tables and /v2/{prefix}/tables do.
func areVersions(a, b pathtemplate.Suffix) bool {
	if versionOf(a) == "" || versionOf(b) == "" {
		return false
	}
	isSame := func(x, y string) bool {
		return pathParameter.ReplaceAllString(x, "{}") == pathParameter.ReplaceAllString(y, "{}")
	}
	return slices.EqualFunc(a.Head[:len(a.Head)-1], b.Head[:len(b.Head)-1], isSame) && slices.EqualFunc(a.Tail, b.Tail, isSame)
}

// versionOf returns the segment before {prefix} if it is a literal, and otherwise "".
func versionOf(s pathtemplate.Suffix) string {
	if len(s.Head) == 0 || pathParameter.MatchString(s.Head[len(s.Head)-1]) {
		return ""
	}
	return s.Head[len(s.Head)-1]
}

// encodedPattern matches the escapes that Echo decodes to characters that a route can't contain.
var encodedPattern = regexp.MustCompile(`%(2A|7B|7D)`)

// warnAboutHiddenOperations warns about overlapping paths that the route tables can't resolve.
func (b *builder) warnAboutHiddenOperations(p *Plan) {
	warn := func(op Operation, format string, args ...any) {
		b.warn(operationPointer(op), "a request may not reach %s, because %s", op.ID, fmt.Sprintf(format, args...))
	}
	var routes []pathtemplate.Route
	var owners []Operation // of each route
	for _, op := range p.Operations {
		if !strings.HasPrefix(op.Path, "/") {
			warn(op, "its path doesn't start with a slash; add one")
		}
		if escape := encodedPattern.FindString(op.Path); escape != "" {
			warn(op, "Echo can't match %s in a path; use a parameter for that segment", escape)
		}
		for _, path := range slices.Compact([]string{op.Path, strings.Replace(op.Path, "/{prefix}/", "/", 1)}) {
			routes = append(routes, pathtemplate.Route{Method: op.Method, Path: path})
			owners = append(owners, op)
		}
	}
	for _, alias := range pathtemplate.Aliases(routes) {
		if alias.Displaces >= 0 {
			other := owners[alias.Displaces]
			warn(owners[alias.Of], "its path needs percent-encoding and overlaps %s; handle it in %s too, or change one of the paths",
				other.Path, other.ID)
			continue
		}
		routes = append(routes, alias.Route)
		owners = append(owners, owners[alias.Of])
	}
	for i, route := range routes {
		isMixed, hasColon := pathtemplate.HasMixedSegment(route.Path), pathtemplate.HasColonInName(route.Path)
		for j, other := range routes {
			switch {
			case hasColon && route.SharesRoute(other):
				warn(owners[j], "Echo can't match a parameter of %s, whose name contains a colon; rename it", owners[i].Path)
			case isMixed && route.Hides(other, routes):
				warn(owners[j], "routers try %s first and treat each segment with a parameter as matching anything; change one of the paths",
					owners[i].Path)
			}
		}
	}
}

package requestdiff

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

var pathParameter = regexp.MustCompile(`\{[^}]*\}`)

// routeOf joins a method and a path template, dropping the parameter names.
func routeOf(method, path string) string {
	return method + " " + pathParameter.ReplaceAllString(path, "{}")
}

// routes indexes the new spec's routes. Operations are identified by their position in its plan.
type routes struct {
	all   map[string][]int
	added *routeTree // the routes that the old spec lacks
}

func newRoutes(old, new *plan.Plan) routes {
	existed := map[string]bool{}
	for _, op := range old.Operations {
		existed[routeOf(op.Method, op.Path)] = true
	}
	r := routes{all: map[string][]int{}, added: newRouteTree()}
	for i, op := range new.Operations {
		route := routeOf(op.Method, op.Path)
		r.all[route] = append(r.all[route], i)
		if !existed[route] {
			r.added.add(strings.Split(route, "/"), i)
		}
	}
	return r
}

func (c *comparison) compareRoutes(before plan.Operation) {
	place := before.Method + " " + before.Path
	route := routeOf(before.Method, before.Path)
	withoutPrefix := routeOf(before.Method, strings.Replace(before.Path, "/{prefix}/", "/", 1))
	same := c.routes.all[route]
	reached := slices.Concat(same,
		c.routes.added.preferredTo(strings.Split(route, "/")),
		c.routes.added.preferredTo(strings.Split(withoutPrefix, "/")))
	slices.Sort(reached)

	for _, i := range reached {
		op := c.new.Plan.Operations[i]
		if !slices.Contains(same, i) {
			c.add(place, "now reaches "+op.ID+" if it matches "+op.Path)
		} else if op.ID != before.ID {
			c.add(place, "now reaches "+op.ID+" instead")
		}
	}
	if len(same) == 0 {
		c.add(place, "no longer has a route")
	}
}

// routeTree is a trie of route segments.
type routeTree struct {
	fixed, variable map[string]*routeTree // segments without and with a parameter
	operations      []int                 // those whose route ends here
}

func newRouteTree() *routeTree {
	return &routeTree{fixed: map[string]*routeTree{}, variable: map[string]*routeTree{}}
}

func isVariable(segment string) bool { return strings.Contains(segment, "{}") }

func (t *routeTree) add(segments []string, operation int) {
	for _, segment := range segments {
		children := t.fixed
		if isVariable(segment) {
			children = t.variable
		}
		if children[segment] == nil {
			children[segment] = newRouteTree()
		}
		t = children[segment]
	}
	t.operations = append(t.operations, operation)
}

// preferredTo returns the operations that a router prefers to a route for some path. It prefers
// fixed text in the first segment that differs.
func (t *routeTree) preferredTo(segments []string) (operations []int) {
	if len(segments) == 0 {
		return t.operations
	}
	for segment, child := range t.childrenMatching(segments[0]) {
		if segment == segments[0] {
			operations = append(operations, child.preferredTo(segments[1:])...)
		} else if segment != "{}" && isVariable(segments[0]) {
			operations = append(operations, child.overlapping(segments[1:])...)
		}
	}
	return operations
}

// overlapping returns the operations that may match the same path as a route.
func (t *routeTree) overlapping(segments []string) (operations []int) {
	if len(segments) == 0 {
		return t.operations
	}
	for _, child := range t.childrenMatching(segments[0]) {
		operations = append(operations, child.overlapping(segments[1:])...)
	}
	return operations
}

// childrenMatching returns the children that may match the same text as a segment.
func (t *routeTree) childrenMatching(segment string) map[string]*routeTree {
	children := maps.Clone(t.variable)
	if isVariable(segment) {
		maps.Copy(children, t.fixed)
	} else if child := t.fixed[segment]; child != nil {
		children[segment] = child
	}
	return children
}

package report

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// The values of Change.Breaks.
const (
	Clients = "clients"
	Servers = "servers"
)

// usage records which operations use a part of the spec, and which side sends it.
type usage struct {
	operations []string // operationIds
	request    bool     // clients send the value
	response   bool     // servers send the value

	listed map[string]bool // the set of operations
}

// add records that an operation uses the value in its response or request, and reports whether that
// was new.
func (u *usage) add(id string, response bool) (added bool) {
	if !u.listed[id] {
		u.listed[id] = true
		u.operations = append(u.operations, id)
		added = true
	}
	if response && !u.response {
		u.response = true
		added = true
	}
	if !response && !u.request {
		u.request = true
		added = true
	}
	return added
}

// addUsages fills d.usages for each operation and each component reachable from one.
func (d *Diff) addUsages(spec *document.Node) {
	graph := componentGraph{d, spec, map[document.Pointer]*component{}}
	for id, operation := range spec.Get("operations").Members() {
		d.usageAt("operations."+id).add(id, false)
		d.usageAt("operations."+id+".responses").add(id, true)
		for name, value := range operation.Members() {
			graph.markUsed(graph.targets(value), id, name == "responses")
		}
	}
}

// usageAt returns the entry of d.usages for place, creating it if necessary.
func (d *Diff) usageAt(place string) *usage {
	if d.usages[place] == nil {
		d.usages[place] = &usage{operations: []string{}, listed: map[string]bool{}}
	}
	return d.usages[place]
}

// componentGraph caches the references between components, since many operations share them.
type componentGraph struct {
	diff       *Diff
	spec       *document.Node
	components map[document.Pointer]*component
}

type component struct {
	usage   *usage
	unread  *document.Node // nil once targets is set
	targets []*component
}

// markUsed records that an operation uses components and everything they refer to.
func (g componentGraph) markUsed(components []*component, id string, response bool) {
	for _, c := range components {
		if !c.usage.add(id, response) {
			continue
		}
		if c.unread != nil {
			c.targets = g.targets(c.unread)
			c.unread = nil
		}
		g.markUsed(c.targets, id, response)
	}
}

// targets returns the components that a node refers to directly.
func (g componentGraph) targets(n *document.Node) (found []*component) {
	add := func(ref document.Pointer) {
		tokens := ref.Tokens() // "components", the section, the name
		if len(tokens) != 3 {
			return
		}
		if g.components[ref] == nil {
			u := g.diff.usageAt(tokens[1] + "." + tokens[2])
			g.components[ref] = &component{usage: u, unread: g.spec.At(tokens[1], tokens[2])}
		}
		found = append(found, g.components[ref])
	}

	if ref, ok := n.Ref(); ok {
		add(ref)
	}
	for _, target := range n.At("discriminator", "mapping").Members() {
		add(document.SchemaPointer(document.SchemaName(target.Str())))
	}
	for _, value := range n.Members() {
		found = append(found, g.targets(value)...)
	}
	for _, item := range n.Elements() {
		found = append(found, g.targets(item)...)
	}
	return found
}

// usageOf returns the usage of the operation or component that contains place, which is in the
// format of Change.Place.
func (d *Diff) usageOf(place string) usage {
	for end := len(place); end > 0; end = strings.LastIndexAny(place[:end], ".[") {
		if u := d.usages[place[:end]]; u != nil {
			return *u
		}
	}
	return usage{operations: []string{}}
}

// effect classifies how a change affects the values that the spec allows.
type effect int

const (
	harmless  effect = iota
	wider            // more values are valid
	narrower         // fewer values are valid
	missing          // an operation, a parameter or a field was removed
	different        // any other change
)

// effectOf classifies a change. keyword is as in child.keyword. old is nil if the value was added,
// and new if it was removed.
func effectOf(keyword string, old, new *document.Node) effect {
	ifAdded := func(added, removed effect) effect {
		switch {
		case old == nil:
			return added
		case new == nil:
			return removed
		}
		return different
	}

	switch keyword {
	case "deprecated", "default", "tags", "tags[]", "bearerFormat":
		return harmless
	case "components{}": // the places that use it have their own changes
		return ifAdded(harmless, harmless)
	case "operations{}", "properties", "properties{}", "headers", "headers{}", "parameters[]", "flows{}", "scopes{}", "refreshUrl":
		if new.Get("required").True() {
			return narrower
		}
		return ifAdded(harmless, missing)
	case "idempotent":
		if new.True() {
			return harmless
		}
		return missing
	case "enum[]", "oneOf[]", "anyOf[]", "type[]", "nullable", "allowEmptyValue", "content{}", "responses{}", "mapping{}":
		return ifAdded(wider, narrower)
	case "required", "required[]", "enum", "const", "additionalProperties", "pattern",
		"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems":
		return ifAdded(narrower, wider)
	case "type":
		return effectOfTypes(old, new)
	}
	return different
}

// effectOfTypes is effectOf for the type keyword, whose absence allows every type.
func effectOfTypes(old, new *document.Node) effect {
	switch {
	case new == nil, old != nil && containsAll(new, old):
		return wider
	case old == nil, containsAll(old, new):
		return narrower
	}
	return different
}

// containsAll reports whether n has every string in part.
func containsAll(n, part *document.Node) bool {
	return !slices.ContainsFunc(part.Strings(), func(name string) bool { return !slices.Contains(n.Strings(), name) })
}

// affectedSides returns which of Clients and Servers may break after a change with effect e.
func (u usage) affectedSides(e effect) []string {
	var clients, servers bool
	switch e {
	case wider:
		clients = u.response
		servers = u.request
	case narrower:
		clients = u.request
		servers = u.response
	case missing:
		clients = true
	case different:
		clients = true
		servers = true
	}

	breaks := []string{}
	if clients && len(u.operations) > 0 {
		breaks = append(breaks, Clients)
	}
	if servers && len(u.operations) > 0 {
		breaks = append(breaks, Servers)
	}
	return breaks
}

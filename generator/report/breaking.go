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

// usage describes which operations use a part of the spec, and whether clients or servers send it.
type usage struct {
	operations []string // operationIds
	request    bool     // clients send the value
	response   bool     // servers send the value
}

// add records that an operation uses the value in a response or in its request. It reports whether the usage has changed.
func (u *usage) add(id string, response bool) (added bool) {
	if !slices.Contains(u.operations, id) {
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

// addUsages sets d.usages for each operation, and for each component that an operation needs.
func (d *Diff) addUsages(spec *document.Node) {
	var follow func(n *document.Node, id string, response bool)
	add := func(place, id string, response bool) (added bool) {
		u := d.usages[place]
		if u == nil {
			u = &usage{operations: []string{}}
			d.usages[place] = u
		}
		return u.add(id, response)
	}

	refer := func(ref document.Pointer, id string, response bool) {
		tokens := ref.Tokens() // "components", the section, the name
		if len(tokens) == 3 && add(tokens[1]+"."+tokens[2], id, response) {
			follow(spec.At(tokens[1], tokens[2]), id, response)
		}
	}

	follow = func(n *document.Node, id string, response bool) {
		if ref, ok := n.Ref(); ok {
			refer(ref, id, response)
		}
		for _, target := range n.At("discriminator", "mapping").Members() {
			refer(document.Pointer("/components/schemas").To(document.SchemaName(target.Str())), id, response)
		}
		for _, value := range n.Members() {
			follow(value, id, response)
		}
		for _, item := range n.Elements() {
			follow(item, id, response)
		}
	}

	for id, operation := range spec.Get("operations").Members() {
		add("operations."+id, id, false)
		add("operations."+id+".responses", id, true)
		for name, value := range operation.Members() {
			follow(value, id, name == "responses")
		}
	}
}

// usageOf returns the usage of the operation or component that contains a place, as in Change.Place.
func (d *Diff) usageOf(place string) usage {
	found := usage{operations: []string{}}
	longest := 0
	for prefix, u := range d.usages {
		rest, ok := strings.CutPrefix(place, prefix)
		endsAfterName := rest == "" || rest[0] == '.' || rest[0] == '['
		if ok && endsAfterName && len(prefix) > longest {
			found = *u
			longest = len(prefix)
		}
	}
	return found
}

// effect is the effect of a change on the values that the spec allows.
type effect int

const (
	harmless  effect = iota
	wider            // more values are valid
	narrower         // fewer values are valid
	missing          // an operation, a parameter or a field was removed
	unnamed          // a component was removed, which has a Go type in servers
	different        // any other change
)

// effectOf returns the effect of a change. keyword is as in the type child. old is nil if the value was
// added, new if it was removed.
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

	contains := func(n, part *document.Node) bool {
		return !slices.ContainsFunc(part.Strings(), func(name string) bool { return !slices.Contains(n.Strings(), name) })
	}
	switch keyword {
	case "deprecated", "default", "tags", "tags[]":
		return harmless
	case "components{}":
		return ifAdded(harmless, unnamed)
	case "operations{}", "properties", "properties{}", "headers", "headers{}", "parameters[]":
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
		switch {
		case old == nil || new == nil:
			return ifAdded(narrower, wider)
		case contains(new, old):
			return wider
		case contains(old, new):
			return narrower
		}
	}
	return different
}

// affectedSides returns the sides that may fail after a change with an effect: Clients, Servers, both or none.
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
	case unnamed:
		servers = true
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

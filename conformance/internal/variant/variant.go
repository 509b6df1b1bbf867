// Package variant derives valid variants of a request from the REST spec: the request without each optional member or
// parameter, with each value of an enum, and with the boundary values of each type. A new member or value in the spec
// thus gives new variants. The table in rules.go has the limits that only the text of the specifications states.
//
// Clients differ in what they send, so a server must accept each variant, and must return each value as it was sent.
// Package catalog sends each variant to a new table or view, and lets it fail only for its own difference.
package variant

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// The members of a request. Query and Header contain the parameters by their names.
const (
	Body   = "body"
	Query  = "query"
	Header = "header"
)

// Spec is an OpenAPI spec. It is safe for concurrent use.
type Spec struct{ document object }

// Load parses a spec in YAML.
func Load(document []byte) (*Spec, error) {
	s := &Spec{}
	if err := yaml.Unmarshal(document, &s.document); err != nil {
		return nil, fmt.Errorf("parsing the spec: %w", err)
	}
	return s, nil
}

// Sample is a valid request.
type Sample struct {
	Operation string
	// Format is the format version of the table.
	Format int
	// Request has the members Body, Query and Header. Its numbers have the type json.Number.
	Request map[string]any
}

// Variant is a change of one member or parameter of a sample.
type Variant struct {
	// Subtype is the action of the update or the type of the requirement that contains the member, or "".
	Subtype string
	// Member is the path of the member below its update, its requirement or the body, such as snapshot.summary.
	Member string
	// Place names the member in the spec, such as Snapshot.summary or query.pageSize.
	Place string
	// Label names the new value, such as "max". It is "" if the variant omits the member.
	Label string
	// Value is the new value.
	Value any
	// Refusable is true if a server may refuse the variant.
	Refusable bool

	path     []string // from the request to the member; indexes are decimal
	replaced any
	entryKey string   // the key of the map entry that the variant adds, or ""
	links    []string // the names of the members that refer to the same thing
}

// Omits reports whether the variant removes a member.
func (v Variant) Omits() bool { return v.Label == "" }

// ID identifies the variant in users' baselines, so neither its form nor the labels may change.
func (v Variant) ID() string { return v.Member + " " + cmp.Or(v.Label, "omitted") }

// String describes the variant for a report, such as `doc = ""`.
func (v Variant) String() string {
	const maxValue = 40 // bytes
	if v.Omits() {
		return "omitting " + v.Member
	}
	field := v.Member
	if v.entryKey != "" {
		field += fmt.Sprintf("[%q]", v.entryKey)
	}
	return field + " = " + rest.Truncate(string(rest.EncodeJSON(v.Value)), maxValue)
}

// Derive returns the variants of a sample, in a fixed order. If a member occurs several times in updates of one
// kind, only its last occurrence has variants.
func (s *Spec) Derive(sample Sample) []Variant {
	w := &walker{Spec: s, Sample: sample, seen: map[[2]string]bool{}}
	request := s.requestSchema(sample.Operation)
	for _, part := range []string{Body, Query, Header} {
		at := Variant{Place: part, path: []string{part}}
		w.visitChildren(at, s.flatten(request.properties[part].node, part, sample.Request[part]), sample.Request[part])
	}
	return w.variants
}

// walker visits the members of a sample together with their schemas.
type walker struct {
	*Spec
	Sample
	seen     map[[2]string]bool // by Subtype and Place
	variants []Variant
}

func (v Variant) child(step, field, place string) Variant {
	return Variant{Subtype: v.Subtype, Member: strings.Trim(v.Member+"."+field, "."), Place: place, path: append(slices.Clone(v.path), step)}
}

// visitChildren visits the members of an object, or the elements of a list.
func (w *walker) visitChildren(at Variant, of schema, current any) {
	for i, element := range slices.Backward(rest.AsList(current)) {
		child := at.child(strconv.Itoa(i), "", at.Place+"[]")
		w.visit(child, of.keywords["items"], element, false)
	}
	fields := rest.AsObject(current)
	if fields == nil {
		return
	}
	if of.subtype != "" {
		at.Subtype, at.Member = of.subtype, ""
	}
	for _, name := range slices.Sorted(maps.Keys(of.properties)) {
		m := of.properties[name]
		w.visit(at.child(name, name, m.place), m.node, fields[name], !slices.Contains(of.required, any(name)))
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		// Each value of a map can match another alternative.
		if _, isDeclared := of.properties[name]; !isDeclared && rest.AsObject(fields[name]) != nil {
			w.visit(at.child(name, name, at.Place+"[]"), of.keywords["additionalProperties"], fields[name], false)
		}
	}
}

// visit adds the variants of a member and of its parts. The current value is nil if the sample lacks the member.
func (w *walker) visit(at Variant, node, current any, isOptional bool) {
	of := w.flatten(node, at.Place, current)
	if key := [2]string{at.Subtype, at.Place}; !w.seen[key] {
		w.seen[key] = true
		w.vary(at, of, current, isOptional)
	}
	w.visitChildren(at, of, current)
}

func (w *walker) vary(at Variant, of schema, current any, isOptional bool) {
	r := findRule(w.Operation, at.Place)
	if isOptional && current != nil && !r.isRequired(w.Format) {
		w.variants = append(w.variants, at)
	}
	if r.fixed || w.Format < r.requiredFrom || current == nil && (r.notAdded || !isOptional) {
		return
	}
	values := r.only
	if values == nil {
		values = slices.Concat(w.boundaries(of, isOptional), selections(w.flatten(of.keywords["items"], at.Place, nil)), r.more)
	}
	for _, v := range values {
		if !hasLabel(r.invalid, v.label) && !reflect.DeepEqual(v.json, current) {
			changed := at
			changed.Label, changed.Value, changed.Refusable = v.label, v.json, hasLabel(r.mayReject, v.label)
			changed.replaced, changed.links = current, strings.Fields(r.links)
			w.variants = append(w.variants, changed)
		}
	}
	if w.resolve(of.keywords["additionalProperties"])["type"] == "string" {
		for _, e := range entries {
			added := at.child(e.key, "", at.Place)
			added.Label, added.Value, added.entryKey = e.label, e.text, e.key
			w.variants = append(w.variants, added)
		}
	}
}

// Apply changes a request that has the structure of the sample.
func (v Variant) Apply(request map[string]any) {
	v.Relink(request)
	v.applyAt(request, v.path)
}

func (v Variant) applyAt(parent any, path []string) any {
	if len(path) == 0 {
		return rest.DecodeJSON(rest.EncodeJSON(v.Value)) // a copy, because other requests use the value too
	}
	if list, ok := parent.([]any); ok {
		if i, err := strconv.Atoi(path[0]); err == nil && i < len(list) {
			list[i] = v.applyAt(list[i], path[1:])
		}
		return list
	}
	fields := rest.AsObject(parent)
	if fields == nil {
		fields = object{}
	}
	if fields[path[0]] = v.applyAt(fields[path[0]], path[1:]); len(path) == 1 && v.Omits() {
		delete(fields, path[0])
	}
	return fields
}

// Relink changes the other members that refer to the changed value, such as the snapshot ID of a branch. Call it for
// the requests that prepare the sample.
func (v Variant) Relink(request any) {
	for _, element := range rest.AsList(request) {
		v.Relink(element)
	}
	fields := rest.AsObject(request)
	for name, child := range fields {
		if v.replaced != nil && slices.Contains(v.links, name) {
			fields[name] = v.replace(child)
		}
		v.Relink(child)
	}
}

// replace replaces the old value in a member, in the elements of a list or in the keys of a map.
func (v Variant) replace(current any) any {
	switch current := current.(type) {
	case []any:
		for i, element := range current {
			if rest.AsObject(element) == nil {
				current[i] = v.replace(element)
			}
		}
	case object:
		if old := fmt.Sprint(v.replaced); current[old] != nil {
			current[fmt.Sprint(v.Value)] = current[old]
			delete(current, old)
		}
	default:
		if current == v.replaced {
			return v.Value
		}
	}
	return current
}

// Combine groups variants that change different members, so that one request can test a whole group.
func Combine(variants []Variant) (groups [][]Variant) {
	for _, v := range variants {
		i := slices.IndexFunc(groups, func(group []Variant) bool { return !slices.ContainsFunc(group, v.conflicts) })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], v)
	}
	return groups
}

// conflicts reports whether one variant would hide or undo the other. An empty list or map has a group only with its
// like, because it can take away the effect of other members.
func (v Variant) conflicts(other Variant) bool {
	n := min(len(v.path), len(other.path))
	return slices.Equal(v.path[:n], other.path[:n]) || v.isEmpty() != other.isEmpty() || len(v.links) > 0 && slices.Equal(v.links, other.links)
}

func (v Variant) isEmpty() bool { return v.Label == "empty" }

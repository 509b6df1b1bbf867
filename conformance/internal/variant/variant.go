// Package variant derives valid variants of a request from the REST spec: omitting each optional
// field or parameter, and using each enum value and each type's boundary values. New fields and
// values in the spec therefore produce new variants automatically. Start with [Spec.Derive]; the
// table in rules.go holds the restrictions that the specs state only in prose.
//
// Clients differ in what they send, so a server must accept every variant and return each value as
// it was sent. Package catalog sends each variant to a new table or view, and fails it only for
// problems that its own change causes.
package variant

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// The top-level keys of a request. Query and Header map parameter names to values.
const (
	Body   = "body"
	Query  = "query"
	Header = "header"
)

// Spec is an OpenAPI spec. It is safe for concurrent use.
type Spec struct{ document object }

// Load parses a YAML OpenAPI document.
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
	// Request has the keys Body, Query and Header. Its numbers are json.Number values.
	Request map[string]any
}

// Variant is a change to one field or parameter of a sample.
type Variant struct {
	// Subtype is the update action or requirement type that contains the field, if any.
	Subtype string
	// Member is the field's path within its update, its requirement or the body, such as
	// snapshot.summary.
	Member string
	// Place identifies the field in the spec, such as Snapshot.summary or query.pageSize.
	Place string
	// Label names the new value, such as "max". It is empty if the variant omits the field.
	Label string
	// Value is the new value.
	Value any
	// Refusable is true if a server may reject the variant.
	Refusable bool

	path     []string // from the request root to the field; indexes are decimal
	replaced any
	entryKey string   // the key of the map entry that the variant adds, or ""
	links    []string // fields that refer to the same thing
}

// Omits reports whether the variant removes a field.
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

// Derive returns a sample's variants in a deterministic order. If a field occurs more than once in
// updates of the same type, only its last occurrence is varied.
func (s *Spec) Derive(sample Sample) []Variant {
	w := &walker{Spec: s, Sample: sample, seen: map[[2]string]bool{}}
	request := s.requestSchema(sample.Operation)
	for _, part := range []string{Body, Query, Header} {
		at := Variant{Place: part, path: []string{part}}
		w.visitChildren(at, s.flatten(request.properties[part].node, part, sample.Request[part]), sample.Request[part])
	}
	return w.variants
}

// walker traverses a sample together with its schema.
type walker struct {
	*Spec
	Sample
	seen     map[[2]string]bool // by Subtype and Place
	variants []Variant
}

func (v Variant) child(step, field, place string) Variant {
	return Variant{Subtype: v.Subtype, Member: strings.Trim(v.Member+"."+field, "."), Place: place, path: append(slices.Clone(v.path), step)}
}

// visitChildren visits an object's fields or a list's elements.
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
		// Each map value may match a different alternative.
		if _, isDeclared := of.properties[name]; !isDeclared && rest.AsObject(fields[name]) != nil {
			w.visit(at.child(name, name, at.Place+"[]"), of.keywords["additionalProperties"], fields[name], false)
		}
	}
}

// visit adds the variants of a field and its children. current is nil if the sample doesn't have
// the field.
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
		values = slices.Concat(w.boundaries(of, isOptional), selections(w.flatten(of.keywords["items"], at.Place, nil), r.mayReject), r.more)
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

// Apply applies the variant to a request, which must have the same structure as the sample.
func (v Variant) Apply(request map[string]any) {
	v.Relink(request)
	v.applyAt(request, v.path)
}

func (v Variant) applyAt(parent any, path []string) any {
	if len(path) == 0 {
		// Return a copy, since other requests share the value.
		return rest.DecodeJSON(rest.EncodeJSON(v.Value))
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

// Relink updates other fields that refer to the changed value, such as a branch's snapshot ID. Call
// it on the sample's setup requests.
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

// replace substitutes the new value for the old one in a scalar, a list's elements or a map's keys.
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

// Combine groups variants that change different fields, so that one request can test a whole group.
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

// conflicts reports whether one variant would hide or undo the other. Empty values are grouped only
// with each other, because an empty list or map can cancel the effect of other fields.
func (v Variant) conflicts(other Variant) bool {
	n := min(len(v.path), len(other.path))
	return slices.Equal(v.path[:n], other.path[:n]) || v.isEmpty() != other.isEmpty() || len(v.links) > 0 && slices.Equal(v.links, other.links)
}

func (v Variant) isEmpty() bool { return v.Label == "empty" }

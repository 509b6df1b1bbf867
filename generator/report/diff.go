package report

import (
	"cmp"
	"fmt"
	"net/textproto"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/requestdiff"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/plan"
)

// Diff lists the differences between two specs.
type Diff struct {
	Old     Spec         `json:"old"`
	New     Spec         `json:"new"`
	Keys    []KeyChange  `json:"keys"`
	Rules   []RuleChange `json:"rules"`
	Go      []GoChange   `json:"go"` // set only by CompareWithCode
	Changes []Change     `json:"changes"`
	// Sealed lists the operations that only the new spec makes the guard seal; see Operation.Sealed.
	Sealed []string `json:"sealed,omitempty"`
	// Requests lists the changes that make handlers reject a request that they used to accept, or
	// route it to a different function. Each has a Place, an Effect and the affected Operations.
	// Only CompareWithCode sets it.
	Requests []requestdiff.Change `json:"requests,omitzero"`

	oldSpec, newSpec *document.Document // normalized
	expanded         map[string]bool    // the pairs that addMovedChanges has compared
	usages           map[string]*usage  // by place
	source           generator.Source
	newOperations    []plan.Operation

	operations []Change // the added and removed operations, with their routes as Old and New
	newFields  []string // a line for each type that gains fields
}

// Change is a difference between two specs. Old is empty if the value was added, and New if it was
// removed.
type Change struct {
	// Place is a dotted path, such as "operations.loadTable.parameters" or
	// "schemas.Namespace.items.type".
	Place string `json:"place"`
	// Old and New are JSON.
	Old string `json:"old"`
	New string `json:"new"`
	// Breaks lists which of Clients and Servers may fail if the other side uses the other spec.
	Breaks []string `json:"breaks"`
	// Operations lists the operations that use the changed value.
	Operations []string `json:"operations"`
}

// Compare lists the differences between the interfaces that two specs define. It ignores
// descriptions, examples, extensions, the spelling of types, whether a value is inline or a $ref,
// and the order of fields, parameters, variants and values. It also lists schemas whose Go type
// changes to or from raw JSON.
func Compare(old, new *generator.Analysis) Diff {
	d := Diff{
		Old:     Describe(old),
		New:     Describe(new),
		Keys:    compareKeys(old.Plan, new.Plan),
		Rules:   compareRules(old.Plan, new.Plan),
		Changes: []Change{},
		Sealed:  newlySealed(old.Plan, new.Plan),
		source:  new.Source(),

		oldSpec:       normalized(old),
		newSpec:       normalized(new),
		newOperations: new.Plan.Operations,
	}

	oldInterface := operationsAndComponents(d.oldSpec, old.Plan)
	newInterface := operationsAndComponents(d.newSpec, new.Plan)
	d.usages = map[string]*usage{}
	d.addUsages(oldInterface)
	d.addUsages(newInterface)
	d.addSchemeUsages(oldInterface, newInterface)
	d.addChanges("", "", oldInterface, newInterface)
	d.addRawChanges(old, new)
	return d
}

// normalized returns a copy of a spec in which equivalent spellings are the same.
func normalized(a *generator.Analysis) *document.Document {
	spec := a.Read.Clone()
	spec.RemoveProse()
	spec.WalkSchemas(unwrapReference)
	spec.WalkStructure(normalizeKeywords)
	done := map[*document.Node]bool{}
	spec.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		hoistRequired(spec, n, done)
		mapVariants(n)
	})
	return spec
}

// operationsAndComponents returns a tree of a spec's operations, keyed by operationId, and its
// components. Each operation includes the parameters and the security that it inherits.
func operationsAndComponents(spec *document.Document, p *plan.Plan) *document.Node {
	operations := document.NewObject()
	for _, op := range p.Operations {
		item := spec.Root.At("paths", op.Path)
		node := document.NewObject("route", op.Method+" "+op.Path, "idempotent", document.NewBool(op.Idempotent))
		node.Fields = append(node.Fields, item.Get(strings.ToLower(op.Method)).Fields...)
		parameters := document.NewArray()
		isListed := map[string]bool{}
		for _, parameter := range slices.Concat(node.Get("parameters").Elements(), item.Get("parameters").Elements()) {
			if parameter.Has("$ref") && spec.Resolve(parameter).Get("required").True() {
				parameter.Set("required", document.NewBool(true)) // for effectOf
			}
			if key := parameterKey(spec.Resolve(parameter)); !isListed[key] { // the operation's overrides the path's
				isListed[key] = true
				parameters.Items = append(parameters.Items, parameter)
			}
		}
		node.Set("parameters", parameters)
		if security := cmp.Or(node.Get("security"), spec.Root.Get("security")); security != nil {
			node.Set("security", security)
		}
		operations.Fields = append(operations.Fields, document.Field{Name: op.ID, Value: node})
	}
	all := document.NewObject("operations", operations)
	for section, components := range spec.Root.Get("components").Members() {
		all.Set(section, components)
	}
	return all
}

// parameterKey returns the location and name that identify a parameter.
func parameterKey(n *document.Node) string { return n.Get("in").Str() + " " + n.Get("name").Str() }

// unwrapReference replaces an allOf that only wraps a $ref, which OpenAPI 3.0 needs for keywords
// like nullable, with the $ref itself. Components keep their allOf, because there it declares a
// subtype.
func unwrapReference(p document.Pointer, n *document.Node) {
	parts := n.Get("allOf").Elements()
	if len(parts) != 1 || p == document.Pointer("/components/schemas").To(p.Last()) {
		return
	}
	if len(parts[0].Fields) != 1 || !parts[0].Has("$ref") {
		return
	}
	for name := range n.Members() {
		if !slices.Contains(wrapperKeywords, name) && !strings.HasPrefix(name, "x-") {
			return
		}
	}
	n.Delete("allOf")
	n.Set("$ref", parts[0].Get("$ref"))
}

// wrapperKeywords are the keywords allowed on such a wrapper.
var wrapperKeywords = []string{"allOf", "nullable", "deprecated", "default", "readOnly", "writeOnly", "title"}

// normalizeKeywords canonicalizes equivalent keywords so that Compare doesn't report them as
// changes. It removes false booleans, and turns a single-value enum into a const.
func normalizeKeywords(_ document.Pointer, n *document.Node) {
	n.Delete("x-go-name")
	if n.Get("in").Str() == "header" && n.Has("name") { // header names are case-insensitive
		n.Set("name", document.NewString(textproto.CanonicalMIMEHeaderKey(n.Get("name").Str())))
	}
	if n.Get("type").Str() == "http" { // so are authentication schemes
		n.Set("scheme", document.NewString(strings.ToLower(n.Get("scheme").Str())))
	}
	for _, name := range []string{"required", "nullable", "deprecated"} {
		if value := n.Get(name); value != nil && value.Kind == document.Bool && !value.True() {
			n.Delete(name)
		}
	}
	if values := n.Get("enum").Elements(); len(values) == 1 && !n.Has("const") {
		n.Set("const", values[0])
		n.Delete("enum")
	}
}

// mapVariants adds a discriminator's implicit values to its mapping, because a variant loses its
// value when it moves inline.
func mapVariants(n *document.Node) {
	mapping := cmp.Or(n.At("discriminator", "mapping"), document.NewObject())
	for _, variant := range slices.Concat(n.Get("oneOf").Elements(), n.Get("anyOf").Elements()) {
		ref, ok := variant.Ref()
		isMapped := func(f document.Field) bool { return path.Base(f.Value.Str()) == ref.Last() }
		if ok && n.Get("discriminator").Has("propertyName") && !slices.ContainsFunc(mapping.Fields, isMapped) {
			mapping.Set(ref.Last(), variant.Get("$ref"))
			n.Get("discriminator").Set("mapping", mapping)
		}
	}
}

// hoistRequired adds the required properties of a schema's allOf members to its own. It does the
// members first, so that the result doesn't depend on where the spec defines them.
func hoistRequired(spec *document.Document, n *document.Node, done map[*document.Node]bool) {
	if done[n] || !n.Has("allOf") {
		return
	}
	done[n] = true
	required := n.Get("required").Strings()
	for _, base := range n.Get("allOf").Elements() {
		hoistRequired(spec, spec.Resolve(base), done)
		for _, name := range spec.Resolve(base).Get("required").Strings() {
			if !slices.Contains(required, name) {
				required = append(required, name)
			}
		}
	}
	if len(required) > 0 {
		list := document.NewArray()
		for _, name := range required {
			list.Items = append(list.Items, document.NewString(name))
		}
		n.Set("required", list)
	}
}

// addChanges appends the differences between old and new to d.Changes. They are the same field or
// array element in the two specs, or nil where it is absent. place and keyword are as in child.
func (d *Diff) addChanges(place, keyword string, old, new *document.Node) {
	oldText := jsonOf(old)
	newText := jsonOf(new)
	haveSameKind := old != nil && new != nil && old.Kind == new.Kind
	switch {
	case oldText == newText:
	case keyword == "operation security":
		d.addSecurityChange(place, old, new)
	case haveSameKind && old.Kind <= document.Array: // two objects or two arrays
		old, new = spelling.UnifyNull(old, new)
		if !d.addMovedChanges(place, keyword, old, new) {
			d.addChildChanges(place, keyword, constAsEnum(old, new), constAsEnum(new, old))
		}
	default:
		u := d.usageOf(place)
		change := Change{place, oldText, newText, u.affectedSides(effectOf(keyword, old, new)), u.operations}
		d.Changes = append(d.Changes, change)
		if keyword == "operations{}" {
			change.Old = routeOf(old)
			change.New = routeOf(new)
			d.operations = append(d.operations, change)
		}
	}
}

// addChildChanges is addChanges for each field of two objects, or each element of two arrays.
func (d *Diff) addChildChanges(place, keyword string, old, new *document.Node) {
	before := children(place, keyword, old)
	after := children(place, keyword, new)
	if old.Kind == document.Array && (slices.Contains(variantLists, keyword) || keyword == "parameters") {
		d.pairElements(before, after)
	}
	oldValues := valuesByKey(before)
	newValues := valuesByKey(after)
	for _, child := range after {
		d.addChanges(child.place, child.keyword, oldValues[child.key], child.value)
	}
	for _, child := range before {
		if newValues[child.key] == nil {
			d.addChanges(child.place, child.keyword, child.value, nil)
		}
	}
}

// constAsEnum returns n with its const turned into an enum if other has an enum, so that their
// values can be compared.
func constAsEnum(n, other *document.Node) *document.Node {
	if !n.Has("const") || n.Has("enum") || len(other.Get("enum").Elements()) == 0 {
		return n
	}
	values := document.NewArray()
	values.Items = append(values.Items, n.Get("const"))
	n = n.Clone()
	n.Delete("const")
	n.Set("enum", values)
	return n
}

// jsonOf returns the JSON of a node, or "" for nil.
func jsonOf(n *document.Node) string {
	if n == nil {
		return ""
	}
	return string(n.JSON())
}

// routeOf returns an operation's method and path, or "" for nil. Control characters stay escaped.
func routeOf(operation *document.Node) string {
	return strings.Trim(jsonOf(operation.Get("route")), `"`)
}

// child is a field of an object or an element of an array.
type child struct {
	key   string // equal in both specs
	place string // as in Change.Place
	// keyword is the name of the field. It is "properties{}" for a field of the map properties, and
	// "required[]" for an element of the array required.
	keyword string
	value   *document.Node
}

// maps lists the fields whose values are maps with arbitrary keys. "components" stands for each
// section of the components.
var maps = []string{
	"operations", "components", "responses", "headers", "content", "properties", "patternProperties", "mapping", "flows", "scopes",
	"encoding", "$defs", "dependentRequired", "dependentSchemas",
}

// variantLists are the fields whose values are lists of schemas in any order.
var variantLists = []string{"oneOf", "anyOf", "allOf"}

// children returns the fields or elements of n. An element's key depends on its position only if it
// is an object other than a variant or a parameter.
func children(place, keyword string, n *document.Node) []child {
	var list []child
	if keyword == "properties" { // as opposed to a property with that name
		place = strings.TrimSuffix(place, ".properties")
	}
	for name, value := range n.Members() {
		field := name
		if slices.Contains(maps, keyword) {
			field = keyword + "{}"
		} else if place == "" && name != "operations" {
			field = "components"
		} else if keyword == "operations{}" && name == "security" {
			field = "operation security"
		}
		list = append(list, child{name, strings.TrimPrefix(place+"."+name, "."), field, value})
	}
	inline := 0
	isVariant := slices.Contains(variantLists, keyword)
	keyword += "[]"
	for _, item := range n.Elements() {
		switch ref, isRef := item.Ref(); {
		case item.Kind != document.Object:
			list = append(list, child{jsonOf(item), place, keyword, item})
		case isRef && keyword != "prefixItems[]":
			list = append(list, child{ref.Last(), place, keyword, item})
		case item.Has("in"):
			list = append(list, child{parameterKey(item), place + "." + item.Get("name").Str(), keyword, item})
		default:
			key := strconv.Itoa(inline)
			if isVariant {
				key = jsonOf(item)
			}
			list = append(list, child{key, fmt.Sprintf("%s[%d]", place, inline), keyword, item})
			inline++
		}
	}
	return list
}

// valuesByKey returns the value of the first child with each key.
func valuesByKey(list []child) map[string]*document.Node {
	values := make(map[string]*document.Node, len(list))
	for _, c := range slices.Backward(list) {
		values[c.key] = c.value
	}
	return values
}

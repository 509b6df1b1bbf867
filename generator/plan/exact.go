package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/unionvariant"
)

// Overlap describes the union variants that can only be told apart by validating the whole value.
type Overlap struct {
	// Variants lists their indexes in Plan.Unions.
	Variants []int
	// Shape names a shape in Plan.ExactShapes whose AnyOf lists these variants in the same order.
	Shape string
	// Mapping, if not nil, takes precedence over that check. It may be set without Variants.
	Mapping *Mapping
}

// exactBuilder builds Plan.ExactShapes.
type exactBuilder struct {
	shapeBuilder
	roots        []string // the shapes that the generated code names
	hasWriteOnly bool     // anywhere in the spec
	hasReadOnly  bool
}

func (b *shapeBuilder) newExactBuilder() *exactBuilder {
	e := &exactBuilder{shapeBuilder: *b}
	e.flattener = &flattener{doc: b.doc, opts: Options{Validate: true, Optional: b.opts.Optional}, discriminated: b.discriminated}
	e.isExact = true
	e.byName = map[string]Shape{}
	e.names = map[string]string{}
	e.warned = map[document.Pointer]bool{}
	e.warn = func(at document.Pointer, format string, args ...any) {
		if at == schemasPointer { // the other warnings only concern the validate setting
			b.warn(at, format, args...)
		}
	}
	b.doc.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		e.hasWriteOnly = e.hasWriteOnly || n.Get("writeOnly").True()
		e.hasReadOnly = e.hasReadOnly || n.Get("readOnly").True()
	})
	return e
}

// addAnyOf adds a shape that is the union of shapes, and returns its name.
func (e *exactBuilder) addAnyOf(at document.Pointer, shapes []string) string {
	name := "variants of " + cmp.Or(componentName(at), string(at))
	e.byName[name] = Shape{Name: name, AnyOf: shapes}
	return name
}

// overlaps returns the value of Plan.Overlaps.
func (e *exactBuilder) overlaps(unions map[document.Pointer][][]Variant) map[document.Pointer]Overlap {
	overlaps := map[document.Pointer]Overlap{}
	used := e.repaired.doc.UsedComponents(nil)
	for _, at := range slices.Sorted(maps.Keys(unions)) {
		if !used[at.Component()] {
			continue
		}
		var o Overlap
		var shapes []string
		for i, variant := range typedVariants(schemaAt{e.repaired.doc.Lookup(at), at}) {
			others := slices.Concat(slices.Concat(unions[at][:i], unions[at][i+1:])...)
			overlapsOthers := func(v Variant) bool { return slices.ContainsFunc(others, v.overlaps) }
			if !slices.ContainsFunc(unions[at][i], overlapsOthers) {
				continue
			}
			shape := ""
			if original, ok := e.originalVariant(variant); ok {
				shape = e.addShape(e.flatten(original))
			}
			o.Variants = append(o.Variants, i)
			shapes = append(shapes, shape)
		}
		if shapes != nil {
			o.Shape = e.addAnyOf(at, shapes)
			e.roots = append(e.roots, o.Shape)
		}
		o.Mapping = e.mapping(at)
		if o.Shape != "" || o.Mapping != nil {
			overlaps[at] = o
		}
	}
	return overlaps
}

// originalVariant is like originalOf, but prefers a $ref to its target, because it may have sibling
// constraints.
func (e *exactBuilder) originalVariant(at document.Pointer) (document.Pointer, bool) {
	if found := e.originals[e.repaired.doc.Lookup(at).Origin()]; len(found) > 0 {
		return found[0].at, true
	}
	return e.originalOf(at)
}

// overlaps reports whether a value could match both variants.
func (v Variant) overlaps(other Variant) bool {
	return unionvariant.Overlap(unionvariant.Description(v), unionvariant.Description(other))
}

// responseShapes returns the value of Operation.ResponseShapes.
func (e *exactBuilder) responseShapes(responses document.Pointer) map[string]string {
	if !e.hasWriteOnly {
		return nil
	}
	byStatus := map[string]string{}
	roots := len(e.roots)
	for status := range e.doc.Lookup(responses).Members() {
		at, response := e.doc.ResolveAt(responses.To(status))
		var shapes []string
		for mediaType := range response.Get("content").Members() {
			if IsJSON(mediaType) {
				shapes = append(shapes, e.addShape(e.flatten(at.To("content", mediaType, "schema"))))
			}
		}
		name := ""
		if slices.ContainsFunc(e.reachable(shapes...), func(s Shape) bool { return s.WriteOnly != nil }) {
			name = shapes[0]
			if len(shapes) > 1 {
				name = e.addAnyOf(at, shapes)
			}
			e.roots = append(e.roots, name)
		}
		byStatus[strings.ToUpper(status)] = name
	}
	if len(e.roots) == roots {
		return nil
	}
	return byStatus
}

// reachable returns the named shapes and all shapes within them, sorted by name.
func (e *exactBuilder) reachable(names ...string) []Shape {
	found := map[string]Shape{}
	for queue := slices.Clone(names); len(queue) > 0; queue = queue[1:] {
		s, exists := e.byName[queue[0]]
		if _, seen := found[s.Name]; seen || !exists {
			continue
		}
		found[s.Name] = s
		queue = append(queue, slices.Concat([]string{s.Items, s.Values, s.NullOr}, s.AnyOf, s.Tuple, s.Constraints.Shapes())...)
		for _, member := range slices.Concat(s.Members, s.Variants) {
			queue = append(queue, member.Shape)
		}
	}
	return sortShapes(found)
}

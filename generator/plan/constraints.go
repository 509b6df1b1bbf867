package plan

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/wire/pattern"
	"github.com/onceberg/onceberg/runtime/codec/residual"
)

// Constraints holds the checks that need another pass over a value. It mirrors codec.Constraints.
type Constraints struct {
	Names, Others string
	Patterns      [][2]string
	Conditions    []Condition
}

// Condition mirrors codec.Condition.
type Condition struct{ Schema, Problem, Then, Else string }

// Shapes returns the names of the shapes in the constraints, which may be nil. Some may be empty.
func (cs *Constraints) Shapes() (names []string) {
	if cs == nil {
		return nil
	}
	for _, pattern := range cs.Patterns {
		names = append(names, pattern[0], pattern[1])
	}
	for _, c := range cs.Conditions {
		names = append(names, c.Then, c.Else)
	}
	return append(names, cs.Names, cs.Others)
}

// evaluatingKeywords make it depend on the value which properties or elements count as evaluated.
var evaluatingKeywords = []string{"anyOf", "if", "dependentSchemas", "dependencies"}

// constraintKeywords may become constraints.
var constraintKeywords = []string{
	"not", "if", "contains", "propertyNames", "patternProperties", "dependentRequired", "dependentSchemas", "dependencies",
	"unevaluatedProperties", "unevaluatedItems",
}

// mayHaveConstraints reports whether a schema has one of the constraintKeywords, or a pattern or
// oneOf that needs a constraint.
func (f *flattener) mayHaveConstraints(s flatSchema) bool {
	needsConstraint := func(part schemaAt) bool { return !isLinear(part.Get("pattern").Str()) || f.isExclusive(part.Node) }
	return f.opts.Validate && (s.has(constraintKeywords...) || slices.ContainsFunc(s.parts, needsConstraint))
}

// isLinear reports whether package regexp supports a pattern.
func isLinear(source string) bool {
	_, err := regexp.Compile(pattern.ForGo(source))
	return err == nil
}

// constraintsBuilder builds the constraints of one schema.
type constraintsBuilder struct {
	*shapeBuilder
	Constraints
	schema flatSchema
}

// A branch needs a shape for each set of enclosing branches, so their number can double with every
// schema. maxNesting limits those deeper than freeDepth within one schema, each counted once for
// every schema that encloses it.
const maxNesting, freeDepth = 200_000, 3

// nesting counts toward maxNesting for the schema at a pointer.
type nesting struct {
	at           document.Pointer
	depth, count int
}

// constraints returns the constraints of a schema without unions, or nil.
func (b *shapeBuilder) constraints(s flatSchema) *Constraints {
	if !b.mayHaveConstraints(s) {
		return nil
	}
	if s.outer == nil || b.outermost == nil {
		defer func(enclosing *nesting) { b.outermost = enclosing }(b.outermost)
		b.outermost = &nesting{at: cmp.Or(s.at, s.parts[0].at)}
	}
	// Leave out the variants of an either-or, so that they can share their branches.
	outer := s.withOuter()
	outer.parts = slices.DeleteFunc(slices.Clone(outer.parts), func(part schemaAt) bool { return !b.checksValues(part.Node, maxDepth) })
	r := &constraintsBuilder{shapeBuilder: b, schema: s}
	if names := b.child(s, "propertyNames"); s.has("propertyNames") && allows(b.types(names), "string") {
		if name := b.addShape(names); name != "=string" {
			r.Names = name
		}
	}
	for _, part := range s.parts {
		r.addPatterns(part)
		r.addAssertions(part)
		r.addBranches(part, outer)
	}
	r.addUnevaluated()
	if r.Conditions == nil && cmp.Or(r.Shapes()...) == "" {
		return nil
	}
	return &r.Constraints
}

func (r *constraintsBuilder) addPatterns(part schemaAt) {
	for source := range part.Get("patternProperties").Members() {
		at := part.at.To("patternProperties", source)
		names := r.addShape(synthetic(at, nil, "type", "string", "pattern", source))
		if isEnforced := r.byName[names].Limits != nil || r.byName[names].Constraints != nil; isEnforced {
			r.Patterns = append(r.Patterns, [2]string{names, r.addShape(r.flattenUntyped(at))})
		} else { // there is a warning, and no property is known to be undeclared
			r.Patterns = append(r.Patterns, [2]string{})
		}
	}
}

// synthetic returns a schema with the given keywords and values, in place of the node at a pointer.
func synthetic(at document.Pointer, outer *flatSchema, pairs ...any) flatSchema {
	return flatSchema{parts: []schemaAt{{document.NewObject(pairs...), at.To("")}}, outer: outer}
}

// addAssertions adds the keywords that a value either satisfies or violates as a whole.
func (r *constraintsBuilder) addAssertions(part schemaAt) {
	t := r.newTranslator()
	translate := func(at document.Pointer) *document.Node {
		at, n := r.doc.ResolveAt(at) // messages quote the result
		return t.translate(schemaAt{n, at}, literal)
	}
	add := func(keyword string, schema *document.Node, problem string, quoted []byte) {
		r.add(t, schema, part.at.To(keyword), Condition{Problem: fmt.Sprintf("must %s %.200s", problem, quoted)})
	}
	if source := part.Get("pattern").Str(); !isLinear(source) {
		add("pattern", document.NewObject("pattern", source), "match the pattern", []byte(source))
	}
	if part.Has("not") {
		forbidden := t.translate(schemaAt{part.Get("not"), part.at.To("not")}, literal)
		add("not", document.NewObject("not", forbidden), "not match", translate(part.at.To("not")).JSON())
	}
	if part.Has("contains") {
		schema := t.translate(part.only("contains", "minContains"), asElement)
		add("contains", schema, "satisfy", schema.JSON())
	}
	if part.Has("contains") && part.Has("maxContains") { // asElement would count too many elements
		schema := t.translate(part.only("contains", "maxContains"), literal)
		schema.Set("minContains", &document.Node{Kind: document.Number, Text: "0"})
		add("maxContains", schema, "satisfy", schema.JSON())
	}
	if r.isExclusive(part.Node) { // the shape requires one variant, unless its properties are readOnly
		variants := document.NewArray()
		for i := range part.Get("oneOf").Items {
			variants.Items = append(variants.Items, translate(part.at.To("oneOf").Index(i)))
		}
		schema := document.NewObject("if", document.NewObject("anyOf", variants), "then", document.NewObject("oneOf", variants))
		add("oneOf", schema, "match exactly one of", variants.JSON())
	}
}

// addBranches adds the subschemas that apply only to some values.
func (r *constraintsBuilder) addBranches(part schemaAt, outer *flatSchema) {
	shapeAt := func(path ...string) string { return r.addBranch(outer, part.at.To(path...)) }
	if part.Has("if") {
		t := r.newTranslator()
		at := part.at.To("if")
		r.add(t, t.translate(schemaAt{part.Get("if"), at}, literal), at, Condition{Then: shapeAt("then"), Else: shapeAt("else")})
	}
	for _, keyword := range []string{"dependentRequired", "dependentSchemas", "dependencies"} {
		for name, dependency := range part.Get(keyword).Members() {
			var then string
			if at := part.at.To(keyword, name); dependency.Kind == document.Array {
				then = r.addShape(synthetic(at, outer, "required", dependency))
			} else {
				then = shapeAt(keyword, name)
			}
			isPresent := document.NewObject("type", "object", "required", document.NewArray(name))
			r.add(r.newTranslator(), isPresent, part.at.To(keyword), Condition{Then: then})
		}
	}
}

// addBranch adds the shape of a branch and returns its name, or "" if it checks nothing new.
func (r *constraintsBuilder) addBranch(outer *flatSchema, at document.Pointer) string {
	r.outermost.depth++
	defer func() { r.outermost.depth-- }()
	if r.outermost.depth > freeDepth {
		r.outermost.count += len(outer.parts)
	}
	if r.outermost.count > maxNesting || r.tangled != "" {
		r.tangled = cmp.Or(r.tangled, r.outermost.at)
		return ""
	}
	branch := r.flattenWithin(outer, at)
	if r.key(flatSchema{parts: branch.parts, unions: branch.unions}) == "" && !branch.isFalse() {
		return "" // it is missing or empty, or refers to an enclosing schema
	}
	return r.addShape(branch)
}

// addUnevaluated adds the constraints for the properties and elements that no other keyword covers.
// All parts count as one schema, so only the innermost such keyword has an effect.
func (r *constraintsBuilder) addUnevaluated() {
	s := r.schema
	properties, isDynamic := r.innermost("unevaluatedProperties")
	switch {
	case s.has("additionalProperties"):
		if s.has("patternProperties") {
			r.Others = r.addShape(r.child(s, "additionalProperties"))
		}
	case isDynamic:
		r.addOutline(properties, "has a property that is not allowed, or whose value is invalid")
	case properties.Node != nil:
		r.Others = r.addShape(r.flattenUntyped(properties.at))
	}
	if items, _ := r.innermost("unevaluatedItems"); items.Node != nil && !s.has("items") {
		r.addOutline(items, "has an element that is not allowed")
	}
}

// innermost returns a keyword's schema in the last part that has one, unless it allows all values.
// isDynamic is true if that part or a later one has one of the evaluatingKeywords.
func (r *constraintsBuilder) innermost(keyword string) (found schemaAt, isDynamic bool) {
	for _, part := range slices.Backward(r.schema.parts) {
		isDynamic = isDynamic || slices.ContainsFunc(evaluatingKeywords, part.Has)
		if part.Has(keyword) && !r.allowsAll(part.Get(keyword), maxDepth) {
			return schemaAt{part.Get(keyword), part.at.To(keyword)}, isDynamic
		} else if part.Has(keyword) {
			break
		}
	}
	return schemaAt{}, false
}

// addOutline adds a condition that finds what is left for unevaluatedProperties or unevaluatedItems.
func (r *constraintsBuilder) addOutline(unevaluated schemaAt, problem string) {
	t := r.newTranslator()
	declared := document.NewObject()
	for _, name := range r.schema.propertyNames() {
		declared.Set(name, document.NewBool(true))
	}
	members := document.NewArray()
	for _, part := range r.schema.parts {
		own := part.only(append([]string{"then", "else", "patternProperties", "prefixItems", "contains", "minContains"}, evaluatingKeywords...)...)
		members.Items = append(members.Items, t.translate(own, loose))
	}
	schema := document.NewObject("properties", declared, "allOf", members, unevaluated.at.Last(), t.translate(unevaluated, literal))
	r.add(t, schema, unevaluated.at, Condition{Problem: problem})
}

// errorPrefix matches all but the last cause of an error, and its place in the translated schema.
var errorPrefix = regexp.MustCompile(`(?s)^.*(- at '[^']*'|residual): `)

// add adds a condition with a schema that t has translated, or warns at its source if it is invalid.
func (r *constraintsBuilder) add(t *translator, schema *document.Node, source document.Pointer, c Condition) {
	if c == (Condition{}) || r.tangled != "" {
		return
	}
	if r.schema.null && c.Problem != "" {
		schema = orNull(schema)
	}
	if len(t.definitions.Fields) > 0 {
		schema = document.NewObject("allOf", document.NewArray(schema), "$defs", t.definitions)
	}
	c.Schema = string(schema.JSON())
	if err := residual.Verify(c.Schema); err != nil {
		r.warnUnenforced(source, source.Last()+", because of an invalid or unsupported schema: "+errorPrefix.ReplaceAllString(err.Error(), ""))
		return
	}
	r.Conditions = append(r.Conditions, c)
}

// warnAboutValues warns if an object that a function receives as url.Values has constraints, since
// handlers check only its single properties.
func (b *shapeBuilder) warnAboutValues(shape string, s flatSchema) {
	if b.byName[shape].Constraints != nil {
		b.warnUnenforced(s.parts[0].at, "constraints on the whole object, because it is url.Values in Go")
	}
}

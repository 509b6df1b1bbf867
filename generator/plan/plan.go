// Package plan describes the operations of a repaired spec and the shapes of their request bodies.
// The code templates and the report work from the [Plan] that [Build] returns, rather than from the
// spec.
package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/errorlist"
	"github.com/onceberg/onceberg/generator/internal/setting"
)

// Plan describes the operations of a spec.
type Plan struct {
	// Title and Version come from the spec's info object.
	Title, Version string
	// OpenAPI is the version of OpenAPI that the spec uses.
	OpenAPI string
	// KeyHeader is the canonical name of the idempotency key header.
	KeyHeader string
	// IsIceberg is true if the spec is Iceberg's or extends it.
	IsIceberg bool
	// Operations is ordered by path, as in the spec, and then by method, as in document.Methods.
	Operations []Operation
	// Shapes are the shapes of request bodies, sorted by name.
	Shapes []Shape
	// Unions describes the variants of each union without a discriminator, keyed by its pointer in
	// the repaired spec. A variant that is itself a union has several descriptions.
	Unions map[document.Pointer][][]Variant
	// Overlaps holds the unions whose variants can't all be told apart by their entries in Unions.
	Overlaps map[document.Pointer]Overlap
	// Excluded lists, for each variant of a union, the properties of other variants that it
	// forbids. Unions without such properties are omitted.
	Excluded map[document.Pointer][][]Exclusion
	// ReadOnlyUnions names the shapes of the unions that may put a required readOnly property into a
	// response.
	ReadOnlyUnions map[document.Pointer]string `json:"-"`
	// ExactShapes, sorted by name, include all limits regardless of Options.Validate. They describe
	// the variants in Overlaps, ReadOnlyUnions, idempotency keys, numbers in unparsed inputs, and
	// responses with writeOnly properties.
	ExactShapes []Shape
	// Values holds property constants and defaults, keyed by pointer in the repaired spec.
	Values map[document.Pointer]Values
	// Warnings lists the non-fatal problems.
	Warnings []*document.Error
	// MinorWarnings are the entries of Warnings that don't affect the generated handlers and that
	// most projects can ignore.
	MinorWarnings []*document.Error `json:"-"`
}

// Options correct and extend the spec.
type Options struct {
	// Header is the case-insensitive name of the idempotency key header. It defaults to
	// DefaultHeader.
	Header string
	// DeclaresKeys is true if the whole spec, before any operations were removed, declares Header.
	DeclaresKeys bool
	// Also lists operations that accept a key although the spec does not declare it, or has
	// AllMutations. Except lists operations that ignore keys.
	Also, Except []string
	// SecretFields lists additional response properties and headers that must not be stored.
	// StoredFields lists names to store even though they look like secrets.
	SecretFields, StoredFields []string
	// ComparedHeaders adds names to Operation.Selectors, and IgnoredHeaders removes them.
	ComparedHeaders, IgnoredHeaders []string
	// Rules holds the project's rules by operationId. With SkipInvalidRules, rules that don't fit
	// the spec are ignored.
	Rules            map[string]StatedRule
	SkipInvalidRules bool
	// Validate adds constraints such as enum and maximum to the shapes.
	Validate bool
	// Raw lists the schemas that get no shape. Optional lists the properties, as Schema.property,
	// that shapes do not require.
	Raw, Optional []string
	// TableOnly is true if only the operations table is generated, without handlers.
	TableOnly bool
	// Source decides whether warnings and errors name an option by its key or by its flag.
	Source setting.Source
}

// DefaultHeader is the header in Iceberg's spec.
const DefaultHeader = "Idempotency-Key"

// Build returns the plan of a spec. It searches the original spec for secrets, because the
// repairs remove the properties of some schemas. It returns an error if an option names an
// operation or a property that the spec does not have, or if a router cannot match a path.
func Build(original, repaired *document.Document, opts Options) (*Plan, error) {
	b := &builder{
		read:        original,
		locator:     original.Locator(),
		doc:         repaired,
		opts:        opts,
		header:      cmp.Or(opts.Header, DefaultHeader),
		index:       newSecretIndex(original, opts),
		isIceberg:   original.IsIceberg(),
		headerNames: map[string]bool{},
	}
	b.shapes = b.newShapeBuilder()
	b.exact = b.shapes.newExactBuilder()
	p := &Plan{
		Title:     repaired.Root.At("info", "title").Str(),
		Version:   repaired.Root.At("info", "version").Str(),
		OpenAPI:   original.OpenAPIVersion(),
		KeyHeader: canonicalHeader(b.header),
		IsIceberg: b.isIceberg,
	}
	var problems []error
	for path, item := range repaired.PathItems() {
		for _, method := range document.Methods {
			if item.Get(method) == nil {
				continue
			}
			op, err := b.newOperation(path, method, item)
			if err != nil {
				problems = append(problems, err)
				continue
			}
			p.Operations = append(p.Operations, op)
		}
	}
	if len(problems) == 0 { // otherwise the plan lacks operations
		errRules := b.setRules(p) // it indexes the errors' schemas for checkSecretFields
		problems = append(problems, b.checkAlsoAndExcept(p), b.checkSecretFields(), b.checkHeaderOptions(), errRules)
	}
	if err := errorlist.Join(append(problems, document.Join(RouteProblems(repaired)))...); err != nil {
		return nil, err
	}
	b.warnAboutUnadvertisedKeys(p)
	b.setKeyShapes(p)
	b.planRoutes(p)
	setErrorMediaTypes(p)
	p.Warnings = b.warnings
	p.Shapes = sortShapes(b.shapes.byName)
	p.Unions = b.shapes.plainUnions()
	p.Overlaps = b.exact.overlaps(p.Unions)
	p.ReadOnlyUnions = b.exact.readOnlyUnions()
	p.Values = b.shapes.propertyValues()
	p.Excluded = b.shapes.excludedProperties()
	p.ExactShapes = b.exact.reachable(b.exact.roots...)
	if at := cmp.Or(b.shapes.tangled, b.exact.tangled); at != "" {
		return nil, b.locator.Errorf(at, "dependentSchemas, then or else nest in too many combinations (the limit is %d steps); "+
			"nest them less, or list the schema under %s", maxNesting, opts.Source.Where("raw"))
	}
	return p, nil
}

// rulesURL is the section of the manual that explains how to declare a rule.
const rulesURL = "https://github.com/onceberg/onceberg/blob/main/docs/generator/README.md#operation-rules"

// warn adds a warning of the form "problem; fix" about a node of the original spec.
func (b *builder) warn(at document.Pointer, format string, args ...any) {
	b.warnings = append(b.warnings, b.locator.Errorf(at, format, args...))
}

// Find returns the operation with the given operationId.
func (p *Plan) Find(id string) (Operation, bool) {
	i := slices.IndexFunc(p.Operations, func(op Operation) bool { return op.ID == id })
	if i < 0 {
		return Operation{}, false
	}
	return p.Operations[i], true
}

// CountMutationsWithKey returns how many mutations declare the idempotency key in the spec.
func (p *Plan) CountMutationsWithKey() int {
	n := 0
	for _, op := range p.Operations {
		if op.DeclaresKey() {
			n++
		}
	}
	return n
}

// AcceptsKeys reports whether any operation is idempotent.
func (p *Plan) AcceptsKeys() bool {
	return slices.ContainsFunc(p.Operations, func(op Operation) bool { return op.Idempotent })
}

// checkAlsoAndExcept returns an error if Options.Also or Options.Except lists an unknown operation,
// or if Also lists a read or an operation that is in Except too.
func (b *builder) checkAlsoAndExcept(p *Plan) error {
	name := b.opts.Source.Name
	for _, list := range []struct {
		key string
		ids []string
	}{{"also", b.opts.Also}, {"except", b.opts.Except}} {
		for _, id := range list.ids {
			op, ok := p.Find(id)
			switch {
			case list.key == "also" && id == AllMutations:
			case !ok:
				return fmt.Errorf("%s: the spec has no operation %q; %s", name(list.key), id, p.suggestOperation(id))
			case list.key == "also" && !op.Mutates():
				return fmt.Errorf("%s: %s is a %s, and reads ignore idempotency keys", name("also"), id, op.Method)
			case list.key == "also" && slices.Contains(b.opts.Except, id):
				return fmt.Errorf("the operation %s is listed under both %s and %s", id, name("also"), name("except"))
			}
		}
	}
	return nil
}

// suggestOperation returns a hint for a misspelled operationId.
func (p *Plan) suggestOperation(id string) string {
	ids := make([]string, 0, len(p.Operations))
	for _, op := range p.Operations {
		if strings.EqualFold(op.ID, id) {
			return fmt.Sprintf("did you mean %q?", op.ID)
		}
		ids = append(ids, op.ID)
	}
	slices.Sort(ids)
	return "it has " + strings.Join(ids, ", ")
}

// Package repair rewrites a spec in memory so that the generated Go code compiles and loses no
// data.
//
// The Iceberg and Polaris specs use constructs that oapi-codegen either doesn't support or turns
// into lossy code. A repair replaces such a construct with a supported equivalent or, failing that,
// makes the smallest enclosing schema raw JSON. [Run] lists the repairs in order.
package repair

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// Repair describes one change to a spec.
type Repair struct {
	Name    string `json:"name"`    // kind of repair, such as "nullable"
	Pointer string `json:"pointer"` // JSON pointer to the changed value
	Reason  string `json:"reason"`
}

// Options holds the settings that affect the repairs.
type Options struct {
	Raw      []string // component schemas that become raw JSON in Go
	Optional []string // properties, as Schema.property, that become optional
	GoNames  bool     // honor every x-go-name, not just those that resolve a collision
}

// Result describes what [Run] changed and found in a spec.
type Result struct {
	Repairs []Repair
	// Warnings lists Go name collisions and union variants that no discriminator value selects.
	Warnings []document.Warning

	handledGoNames map[document.Origin]bool
}

// HandledGoName reports whether the x-go-name of a property, parameter, enum or operation was
// applied or reported as taken. The value node may come from any copy of the unrepaired spec.
func (r Result) HandledGoName(value *document.Node) bool { return r.handledGoNames[value.Origin()] }

// Run repairs a spec in place and returns the changes. The spec must have passed
// [document.Document.Check]. Run fails only if the options are invalid, such as by naming a
// schema or property that doesn't exist.
func Run(d *document.Document, opts Options) (Result, error) {
	r := &repairer{Document: d, repairs: []Repair{}, useGoNames: opts.GoNames}
	r.handledGoNames = map[document.Origin]bool{}
	r.ignoredMappings = map[document.Origin]string{}
	r.rawScalars = map[*document.Node]bool{}

	original := d.Clone()
	for _, step := range []func(){
		func() { spelling.Simplify(d) },
		r.removeExtensions,
		func() { r.nameOperations(original) },
		r.sortNames,
		r.convertToEnums,
		r.removeRequiredUnions,
		r.removeUnusedKeywords,
		r.addImpliedTypes,
		r.convertNullable,
		r.convertHeaderParameters,
		r.removeDefaultErrors,
		r.matchParameters,
		func() { r.applyOptionalOption(opts.Optional) },
		func() { r.applyRawOption(opts.Raw) },
		r.replaceBaseSchemas,
		r.addDiscriminators,
		r.removeUnsupportedDiscriminators,
		r.mergeAllOf,
		r.markEnums,
		r.keepUntypedAsRaw,
		r.removeDiscriminatorFields,
		func() { r.completeTags(original) },
		r.breakRequiredCycles,
		r.addTextTypes,
		r.applySchemaGoNames,
		r.nameInlineSchemas,
		r.addInitialisms,
		r.renameConflictingSchemas,
		r.nameAllTypes,
		r.completeStructs,
		r.warnAboutConstants,
		r.nameFields,
		r.nameParameters,
		r.warnAboutUnmappedVariants,
	} {
		step()
		if r.err != nil {
			return Result{}, r.err
		}
	}
	return Result{Repairs: r.repairs, Warnings: r.warnings, handledGoNames: r.handledGoNames}, nil
}

// repairer applies the repairs to a spec, and records them.
type repairer struct {
	*document.Document
	repairs  []Repair
	warnings []document.Warning
	err      error // the first error

	useGoNames     bool
	goNames        map[document.Origin]*document.Node // x-go-name of schemas, parameters and enum values
	handledGoNames map[document.Origin]bool           // see Result.HandledGoName
	constants      []collision.Claim

	ignoredMappings map[document.Origin]string // warnings by discriminator, held until pointers are final
	rawScalars      map[*document.Node]bool    // numbers and booleans that fell back to raw JSON
}

// report records a repair. name is the kind of repair, as in Repair.
func (r *repairer) report(name string, p document.Pointer, format string, args ...any) {
	r.repairs = append(r.repairs, Repair{Name: name, Pointer: string(p), Reason: fmt.Sprintf(format, args...)})
}

func (r *repairer) warn(warnings ...document.Warning) { r.warnings = append(r.warnings, warnings...) }

// markHandled records an x-go-name value so that the generator doesn't report it as ignored.
func (r *repairer) markHandled(goName *document.Node) { r.handledGoNames[goName.Origin()] = true }

func (r *repairer) schemas() *document.Node { return r.Root.At("components", "schemas") }

// listSchemas returns a snapshot of the component schemas, so that callers can add more while
// iterating.
func (r *repairer) listSchemas() []document.Field {
	if schemas := r.schemas(); schemas != nil {
		return slices.Clone(schemas.Fields)
	}
	return nil
}

// applyOptionalOption makes required properties, given as Schema.property, optional.
func (r *repairer) applyOptionalOption(properties []string) {
	for _, entry := range properties {
		if r.err = CheckOptional(r.Document, entry); r.err != nil {
			return
		}
		schema, property, _ := strings.Cut(entry, ".")
		for _, required := range listsThatRequire(r.schemas().Get(schema), property) {
			required.Items = slices.DeleteFunc(required.Items, func(item *document.Node) bool { return item.Text == property })
		}
		r.report("optional", document.SchemaPointer(schema).To("required"), "%s is optional, as configured", property)
	}
}

// CheckOptional returns an error unless an entry of Options.Optional names a required property.
func CheckOptional(d *document.Document, entry string) error {
	schema, property, _ := strings.Cut(entry, ".")
	if listsThatRequire(d.Lookup(document.SchemaPointer(schema)), property) == nil {
		return fmt.Errorf("optional: %q is not a required property; write Schema.property, with the schema that requires it", entry)
	}
	return nil
}

// listsThatRequire returns the required keywords that name a property, in a schema and in the inline
// members of its allOf.
func listsThatRequire(schema *document.Node, property string) (lists []*document.Node) {
	if slices.Contains(schema.Get("required").Strings(), property) {
		lists = append(lists, schema.Get("required"))
	}
	for _, member := range schema.Get("allOf").Elements() {
		lists = append(lists, listsThatRequire(member, property)...)
	}
	return lists
}

// uniqueName returns name, appending the lowest free number from 2 up if it is taken.
func uniqueName(name string, isTaken func(string) bool) string {
	unique := name
	for n := 2; isTaken(unique); n++ {
		unique = fmt.Sprint(name, n)
	}
	return unique
}

// moveToComponent replaces an inline schema with a $ref to a new component, which it returns. A
// number is appended to name if it is taken.
func (r *repairer) moveToComponent(schema *document.Node, name string) document.Field {
	if !r.Root.Has("components") {
		r.Root.Set("components", document.NewObject())
	}
	if r.schemas() == nil {
		r.Root.Get("components").Set("schemas", document.NewObject())
	}

	name = uniqueName(name, r.schemas().Has)
	moved := *schema
	r.schemas().Set(name, &moved)
	schema.Fields = document.NewObject("$ref", document.SchemaPointer(name).Ref()).Fields
	return document.Field{Name: name, Value: &moved}
}

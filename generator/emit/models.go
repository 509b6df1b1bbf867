package emit

import (
	"cmp"
	"slices"
	"strings"
	"text/template"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/oapi"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/templates"
)

// renderModels returns the Go source for all schemas, and the operations in plan order.
func renderModels(d *document.Document, p *plan.Plan, opts Options) (code string, operations []operation, err error) {
	d = d.Clone()
	goNames := operationNames(d, p)
	taken := takenNames(d, goNames)
	unions := markUnions(d, p, taken)
	markValues(d, p)
	var keepsAbsent map[string]bool
	if p.IsIceberg || opts.IsIceberg {
		keepsAbsent = icebergTypes(d, p)
	}
	enums := extractEnums(d)
	removeUntypedInputs(d, p)
	addStandInBodies(d, p)
	addDeprecationReasons(d, deprecationMark)
	typedErrors := map[string][]plan.ErrorResponse{}
	for _, op := range p.Operations {
		typedErrors[op.ID] = op.ErrorResponses
	}
	spec, err := convert(d, p.KeyHeader, typedErrors)
	if err != nil {
		return "", nil, err
	}
	comments := modelComments{summarized: opts.Summarized}
	if !opts.Summarized {
		comments.places = findPlaces(cmp.Or(opts.Original, d), d, spec)
	}
	index := map[string]int{}
	for i, op := range p.Operations {
		index[oapi.TypeName(op.ID)] = i
	}
	operations = make([]operation, len(p.Operations))
	helpers := template.FuncMap{
		"union": unions.describe, "getters": fieldGetters, "typeComment": comments.ofType,
		"declaration": func(t codegen.TypeDefinition) string { return declaration(t, keepsAbsent[t.TypeName]) },
		"constants":   func(typeName string) []constant { return enums[typeName] },
	}
	code, err = oapi.Generate(spec, helpers, codegenConfiguration(), func(op codegen.OperationDefinition) {
		i := index[op.OperationId]
		op.OperationId = goNames[i]
		// if names collide, the first parameter keeps its name
		for _, list := range [][]codegen.ParameterDefinition{op.QueryParams, op.HeaderParams, op.CookieParams} {
			slices.SortFunc(list, func(a, b codegen.ParameterDefinition) int { return strings.Compare(a.ParamName, b.ParamName) })
		}
		defaultResponse := d.Root.At("paths", op.Path, strings.ToLower(op.Method), "responses", "default")
		operations[i] = newOperation(p.Operations[i], op, defaultResponse.IsErrorResponse())
		operations[i].Successes = successesOf(d, p.Operations[i], op)
		operations[i].ErrorFuncs = errorFuncs(op, typedErrors[p.Operations[i].ID], taken)
	})
	if err != nil {
		return "", nil, err
	}
	code, err = comments.rewrite(code)
	return code, operations, err
}

// operationNames returns the Go names of the operations, in plan order.
func operationNames(d *document.Document, p *plan.Plan) []string {
	byID := collision.OperationNames(d)
	names := make([]string, len(p.Operations))
	for i, op := range p.Operations {
		names[i] = byID[op.ID]
	}
	return names
}

// takenNames returns the Go names of component schemas, their constants, and operations.
func takenNames(d *document.Document, operations []string) map[string]bool {
	taken := map[string]bool{}
	for name, schema := range d.Root.At("components", "schemas").Members() {
		taken[oapi.TypeName(name)] = true
		taken[schema.Get("x-go-name").Str()] = true
		for constant := range schema.Get(extension.Constants).Members() {
			taken[constant] = true
		}
	}
	for _, name := range operations {
		taken["Operation"+name] = true
	}
	return taken
}

// codegenConfiguration configures oapi-codegen to use Go types that can represent every valid
// value. For example, dates and UUIDs are strings, because richer types would reject some valid
// values and reformat others.
func codegenConfiguration() codegen.Configuration {
	text := codegen.SimpleTypeSpec{Type: "string"}
	formats := map[string]codegen.SimpleTypeSpec{}
	for format := range codegen.DefaultTypeMapping.String.Formats {
		formats[format] = text
	}
	number := codegen.SimpleTypeSpec{Type: "float64"}
	return codegen.Configuration{
		PackageName: "models",
		Generate:    codegen.GenerateOptions{Models: true},
		// Always prefix constants with their type, so that adding an enum to the spec doesn't
		// rename existing ones.
		Compatibility: codegen.CompatibilityOptions{AlwaysPrefixEnumValues: true},
		OutputOptions: codegen.OutputOptions{
			SkipFmt:          true, // buildFile formats the code
			SkipEnumValidate: true,
			NullableType:     true,
			UserTemplates:    templates.Overrides(),
			TypeMapping: &codegen.TypeMapping{
				Integer: codegen.FormatMapping{Default: codegen.SimpleTypeSpec{Type: "int64"}},
				Number:  codegen.FormatMapping{Default: number, Formats: map[string]codegen.SimpleTypeSpec{"float": number}},
				String:  codegen.FormatMapping{Default: text, Formats: formats},
			},
		},
	}
}

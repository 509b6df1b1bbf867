package emit

import (
	"strings"
	"text/template"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/oapi"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/templates"
)

// renderModels returns the code of the Go types of all schemas, and the operations in the order of the plan.
func renderModels(d *document.Document, p *plan.Plan) (code string, operations []operation, err error) {
	d = d.Clone()
	unions := markUnions(d, p)
	removeUntypedInputs(d, p)
	spec, err := ConvertForCodegen(d, p.KeyHeader)
	if err != nil {
		return "", nil, err
	}
	index := map[string]int{}
	for i, op := range p.Operations {
		index[oapi.TypeName(op.ID)] = i
	}
	operations = make([]operation, len(p.Operations))
	helpers := template.FuncMap{"entryType": additionalPropertiesType, "variant": unions.describe, "visitor": unions.visitorNames}
	code, err = oapi.Generate(spec, helpers, codegenConfiguration(), func(op codegen.OperationDefinition) {
		i := index[op.OperationId]
		defaultResponse := d.Root.At("paths", op.Path, strings.ToLower(op.Method), "responses", "default")
		operations[i] = newOperation(p.Operations[i], op, defaultResponse.IsErrorResponse())
	})
	return code, operations, err
}

// codegenConfiguration returns the configuration of oapi-codegen. It chooses Go types that can represent every
// value of a schema. For example, dates and UUIDs are strings, because other types would refuse some valid
// values and change the spelling of others.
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
		// A constant has its type's name as prefix, so that it keeps its name when
		// the spec gets a new enumeration.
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

// additionalPropertiesType returns the Go type of an object's additional properties, as
// oapi-codegen declares it in the struct.
func additionalPropertiesType(s codegen.Schema) string {
	_, rest, _ := strings.Cut(s.GoType, "AdditionalProperties map[string]")
	declared, _, _ := strings.Cut(rest, " `json:\"-\"`")
	return declared
}

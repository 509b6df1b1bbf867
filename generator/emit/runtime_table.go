package emit

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

// RuntimeTableFile is the name of the file that RenderRuntimeTable returns.
const RuntimeTableFile = "iceberg_operations.gen.go"

// RenderRuntimeTable returns the file in package runtime that holds the table behind
// runtime.IcebergOperations.
func RenderRuntimeTable(p *plan.Plan) (File, error) {
	data := templateData{Plan: p, Options: Options{Package: "runtime"}}
	for _, op := range p.Operations {
		if op.KeyShape != "" || len(op.ResponseShapes) > 0 {
			return File{}, fmt.Errorf("%s: %s has constraints on its key or writeOnly properties, which package runtime cannot check",
				RuntimeTableFile, op.ID)
		}
		data.Operations = append(data.Operations, operation{Operation: op})
	}
	body, err := executeTemplate("runtime_table.tmpl", data)
	if err != nil {
		return File{}, fmt.Errorf("rendering %s: %w", RuntimeTableFile, err)
	}
	// The operation template is written for generated packages, so remove its qualifiers.
	body = strings.NewReplacer(
		"&runtime.Operation{", "{",
		"&runtime.", "&",
		"[]runtime.", "[]",
		": KeyHeader", ": "+strconv.Quote(p.KeyHeader),
	).Replace(body)
	text, err := buildFile(RuntimeTableFile, body, data)
	return File{Name: RuntimeTableFile, Text: text}, err
}

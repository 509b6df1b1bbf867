package emit

import (
	"fmt"

	"github.com/onceberg/onceberg/generator/plan"
)

// renderTable returns only the table of operations, for a server whose handlers and models come from elsewhere.
func renderTable(p *plan.Plan, opts Options) ([]File, error) {
	data := templateData{Plan: p, Options: opts}
	for i, name := range operationNames(p, opts.Idiomatic) {
		data.Operations = append(data.Operations, operation{Operation: p.Operations[i], GoName: name})
	}
	body, err := executeTemplate("table.tmpl", data)
	if err != nil {
		return nil, fmt.Errorf("rendering operations.gen.go: %w", err)
	}
	return buildFiles(map[string]string{"operations.gen.go": body}, data)
}

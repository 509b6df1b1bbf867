package emit

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/setting"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/templates"
)

// Options holds the settings that affect the generated code.
type Options struct {
	// Package is the name of the generated package.
	Package string
	// RuntimeImport is the import path of onceberg's runtime.
	RuntimeImport string
	// Router is echo, echo5 or http, or none to generate only the operations table.
	Router string
	// IsIceberg enables Iceberg's name checks even if Plan.IsIceberg is false, which happens when
	// the operations that identify the spec were removed before planning.
	IsIceberg bool
	// Summarized is true if the spec's own descriptions were removed. Any that took their place
	// complete a sentence that starts with the Go name, and the other types get no comment.
	Summarized bool
	// Original is the spec before its repairs, so that comments can use its schema names. It may be
	// nil.
	Original *document.Document
}

// File is a generated file.
type File struct {
	Name string // without a directory
	Text []byte
}

// Render returns the generated files, sorted by name. It does not change the document.
// It is safe for concurrent use.
func Render(d *document.Document, p *plan.Plan, opts Options) ([]File, error) {
	if opts.Router == setting.RouterNone {
		return renderTable(d, p, opts)
	}
	models, operations, err := renderModels(d, p, opts)
	if err != nil {
		return nil, err
	}
	setInvalidReads(d, p, operations)
	for i := range operations {
		operations[i].inIcebergSpec = p.IsIceberg || opts.IsIceberg
	}
	data := templateData{Plan: p, Operations: operations, Options: opts}
	// The models must be in the first file that declares types, or the Go 1.26 compiler panics on
	// some recursive schemas.
	texts := map[string]string{}
	for _, name := range []string{"server", "handlers", "operations", "shapes"} {
		if texts[name+".gen.go"], err = executeTemplate(name+".tmpl", data); err != nil {
			return nil, fmt.Errorf("rendering %s.gen.go: %w", name, err)
		}
	}
	var api strings.Builder
	api.WriteString(texts["server.gen.go"])
	// API doesn't mention error types, or the results of a function that returns any.
	for _, op := range operations {
		api.WriteString("\nvar _ func(" + strings.Join(slices.Concat(op.Results, op.Errors), ", ") + ")")
	}
	if texts["models.gen.go"], err = removeUnusedTypes(models, api.String()); err != nil {
		return nil, err
	}
	return buildFiles(texts, data)
}

// templateData is the input of the templates.
type templateData struct {
	Plan       *plan.Plan
	Operations []operation
	Options    Options
}

func executeTemplate(name string, data templateData) (string, error) {
	source := templates.Text(name) + templates.Text("getters.tmpl") + templates.Text("operation.tmpl")
	t, err := template.New(name).Funcs(functions).Parse(source)
	if err != nil {
		return "", err
	}
	var text bytes.Buffer
	err = t.Execute(&text, data)
	return text.String(), err
}

var functions = template.FuncMap{
	"quote":     strconv.Quote,
	"types":     typesExpression,
	"strings":   func(list []string) string { return fmt.Sprintf("%#v", list) },
	"list":      quoteList,
	"backquote": func(text string) string { return fmt.Sprintf("%#q", text) },
}

// typesExpression returns the Go expression for a set of JSON types.
func typesExpression(types []string) string {
	names := make([]string, len(types))
	for i, name := range types {
		names[i] = "codec.JSON" + capitalize(name)
	}
	return strings.Join(names, " | ")
}

func capitalize(word string) string { return strings.ToUpper(word[:1]) + word[1:] }

// quoteList returns texts as comma-separated Go string literals.
func quoteList(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = strconv.Quote(text)
	}
	return strings.Join(quoted, ", ")
}

package stubs

import (
	"embed"
	"fmt"
	"go/format"
	"strings"
	"text/template"

	"github.com/onceberg/onceberg/generator/emit"
)

//go:embed templates/*.tmpl
var templateFiles embed.FS

var templates = template.Must(template.ParseFS(templateFiles, "templates/*.tmpl"))

// templateData is the input of every template.
type templateData struct {
	Server *serverType
	// Adapter is the runtime's package for Echo, or "" for net/http.
	Adapter string
	// IsIceberg is true if the spec is Iceberg's or extends it.
	IsIceberg bool
	// Methods are the entries of the API method.
	Methods []method
	// Stub is the method that method.go.tmpl declares.
	Stub method
	// Config is the operation that advertises endpoints, if there is one.
	Config *operation
	// CanTestConfig is true if a request without parameters is valid for Config.
	CanTestConfig bool
	HasKeys       bool
	// HasUnreachablePaths is true if a path contains a query or a fragment.
	HasUnreachablePaths bool

	names scope
}

// Declare claims a package-level name for a template.
func (d templateData) Declare(candidates ...string) string { return d.names.claim(candidates...) }

func (c *Change) newTemplateData() templateData {
	data := templateData{
		Server:  c.server,
		Adapter: map[string]string{"echo": "echov4", "echo5": "echov5"}[c.api.config.Router],
		names:   c.target.names,
	}
	for _, op := range c.api.operations {
		data.IsIceberg = data.IsIceberg || op.Guidance != nil
		data.HasKeys = data.HasKeys || op.Idempotent
		data.HasUnreachablePaths = data.HasUnreachablePaths || strings.ContainsAny(op.Path, "?#")
		if op.HasBuiltIn {
			data.Config = &op
			data.CanTestConfig = !c.api.needsInput(op)
		}
	}
	for _, m := range c.methods {
		if m.Name != "" {
			data.Methods = append(data.Methods, m)
		}
	}
	return data
}

func (c *Change) renderFiles() error {
	data := c.newTemplateData()
	fileNames := c.target.fileNames
	if c.server.isFirstRun() {
		stem := "server"
		if fileNames["server.go"] || fileNames["server_test.go"] {
			stem = "server_api"
		}
		for _, suffix := range []string{".go", "_test.go"} {
			if err := c.render(fileNames.claimFile(stem, suffix), "server"+suffix+".tmpl", data); err != nil {
				return err
			}
		}
	}
	for _, m := range c.methods {
		if m.existsAt != "" {
			continue
		}
		data.Stub = m
		if err := c.render(fileNames.claimFile(fileStem(m.Field), ".go"), "method.go.tmpl", data); err != nil {
			return err
		}
	}
	return nil
}

// render adds a file to the change. A template holds only the declarations.
func (c *Change) render(name, templateName string, data templateData) error {
	var declarations strings.Builder
	if err := templates.ExecuteTemplate(&declarations, templateName, data); err != nil {
		return fmt.Errorf("render %s: %w", name, err)
	}
	code, err := c.target.addImports(declarations.String())
	if err != nil {
		return fmt.Errorf("add imports to %s: %w", name, err)
	}

	header := c.server.buildLine + "\n\n"
	if c.target.isNew && len(c.files) == 0 {
		header += fmt.Sprintf("// Package %s implements the API that package %s defines.\n", c.target.name, c.api.config.Package)
	}
	text, err := format.Source(fmt.Appendf(nil, "%spackage %s\n\n%s", header, c.target.name, code))
	if err != nil {
		return fmt.Errorf("format %s: %w", name, err)
	}
	c.files = append(c.files, emit.File{Name: name, Text: text})
	return nil
}

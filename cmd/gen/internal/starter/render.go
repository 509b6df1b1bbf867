package starter

import (
	"bytes"
	"embed"
	"fmt"
	"go/format"
	"path"
	"strconv"
	"strings"
	"text/template"

	"github.com/onceberg/onceberg/examples"
	"github.com/onceberg/onceberg/generator"
)

//go:embed templates
var templateFiles embed.FS

var templates = template.Must(template.ParseFS(templateFiles, "templates/*"))

// values holds what differs between a new server and examples/catalog.
type values struct {
	GeneratedPath string // import path of the generated package
	Package       string // name of the generated package
	Router        string
	Spec          string // relative to the project's directory
	Summaries     string // empty if the spec has descriptions
}

// CatalogImport returns the line that imports the generated package under the name catalog.
func (v values) CatalogImport() string {
	if v.Package == "catalog" && path.Base(v.GeneratedPath) == "catalog" {
		return strconv.Quote(v.GeneratedPath)
	}
	return "catalog " + strconv.Quote(v.GeneratedPath)
}

func render(name string, data any) ([]byte, error) {
	var text bytes.Buffer
	err := templates.ExecuteTemplate(&text, name+".tmpl", data)
	return text.Bytes(), err
}

// serverFiles returns the starter server's files by name, excluding the configuration.
func serverFiles(v values) (map[string][]byte, error) {
	entries, err := examples.Catalog.ReadDir("catalog")
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, entry := range entries {
		if files[entry.Name()], err = serverFile(entry.Name(), v); err != nil {
			return nil, fmt.Errorf("%s: %w", entry.Name(), err)
		}
	}
	delete(files, generator.ConfigFile)
	return files, nil
}

// serverFile returns a file from examples/catalog, with its imports adapted to the new server.
func serverFile(name string, v values) ([]byte, error) {
	if name == "router.go" && v.Router == "http" {
		return render("router_http.go", v)
	}
	text, err := examples.Catalog.ReadFile("catalog/" + name)
	if err != nil || path.Ext(name) != ".go" {
		return text, err
	}
	source := strings.Replace(string(text), strconv.Quote(onceberg+"/examples/internal/catalog"), v.CatalogImport(), 1)
	if v.Router == "echo5" {
		source = strings.Replace(source, `"github.com/labstack/echo/v4"`, `"github.com/labstack/echo/v5"`, 1)
	}
	return format.Source([]byte(source))
}

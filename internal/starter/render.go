package starter

import (
	"bytes"
	"embed"
	"fmt"
	"go/format"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"text/template"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/examples"
	"github.com/onceberg/onceberg/generator"
)

//go:embed templates
var templateFiles embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{"yaml": toYAML}).ParseFS(templateFiles, "templates/*"))

// values are the variable parts of the templates.
type values struct {
	ImportPath    string // of the project's folder
	GeneratedPath string // import path of the generated package
	Package       string // name of the generated package
	Router        string
	Spec          string // relative to the project's folder
	Summaries     string // empty if the spec has descriptions
}

// Echo returns the major version of Echo, such as v4. It is empty for net/http.
func (v values) Echo() string { return map[string]string{"echo": "v4", "echo5": "v5"}[v.Router] }

// CatalogImport returns the line that imports the generated package under the name catalog.
func (v values) CatalogImport() string {
	if v.Package == "catalog" && path.Base(v.GeneratedPath) == "catalog" {
		return strconv.Quote(v.GeneratedPath)
	}
	return "catalog " + strconv.Quote(v.GeneratedPath)
}

func toYAML(text string) (string, error) {
	scalar, err := yaml.Marshal(text)
	return strings.TrimSuffix(string(scalar), "\n"), err
}

// render returns the content of a file that has a template.
func render(name string, v values) ([]byte, error) {
	var text bytes.Buffer
	if err := templates.ExecuteTemplate(&text, name+".tmpl", v); err != nil || path.Ext(name) != ".go" {
		return text.Bytes(), err
	}
	source, err := format.Source(text.Bytes())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return source, nil
}

// serverFiles returns the files of a new server by their relative paths, without the configuration.
// A file without variable parts has no template, and is a copy of the file in examples/catalog.
func serverFiles(v values) (map[string][]byte, error) {
	files := map[string][]byte{}
	err := fs.WalkDir(examples.Catalog, "catalog", func(file string, entry fs.DirEntry, err error) error {
		switch name := strings.TrimPrefix(file, "catalog/"); {
		case err != nil || entry.IsDir() || name == generator.ConfigFile:
		case templates.Lookup(name+".tmpl") != nil:
			files[name], err = render(name, v)
		default:
			files[name], err = examples.Catalog.ReadFile(file)
		}
		return err
	})
	return files, err
}

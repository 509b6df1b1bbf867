package emit

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/godoc"
)

// possibleImports maps the package names that generated code may use to their import paths.
func possibleImports(opts Options) map[string]string {
	paths := map[string]string{
		"context": "context", "json": "encoding/json", "errors": "errors", "http": "net/http", "url": "net/url", "strings": "strings",
		"cmp":       "cmp",
		"nullable":  "github.com/oapi-codegen/nullable",
		"runtime":   opts.RuntimeImport,
		"codec":     opts.RuntimeImport + "/codec",
		"residual":  opts.RuntimeImport + "/codec/residual",
		"jsoncodec": opts.RuntimeImport + "/jsoncodec",
	}
	switch opts.Router {
	case "echo":
		paths["echo"] = "github.com/labstack/echo/v4"
		paths["adapter"] = opts.RuntimeImport + "/echov4"
	case "echo5":
		paths["echo"] = "github.com/labstack/echo/v5"
		paths["adapter"] = opts.RuntimeImport + "/echov5"
	}
	return paths
}

// buildFiles returns a Go file for each entry of bodies, which is keyed by file name.
func buildFiles(bodies map[string]string, data templateData) ([]File, error) {
	var files []File
	for _, name := range slices.Sorted(maps.Keys(bodies)) {
		text, err := buildFile(name, bodies[name], data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		files = append(files, File{Name: name, Text: text})
	}
	return files, nil
}

// buildFile prepends the header, package clause and imports to body, formats the result and wraps
// its comments.
func buildFile(name, body string, data templateData) ([]byte, error) {
	used, err := usedImports(name, body, possibleImports(data.Options))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s from %s. DO NOT EDIT.\n\n", generatedHeader,
		strings.Join(strings.Fields(data.Plan.Title+" "+data.Plan.Version), " "))
	fmt.Fprintf(&out, "package %s\n\n", data.Options.Package)
	writeImports(&out, used)
	out.WriteString(body)
	text, err := format.Source(out.Bytes())
	if err != nil {
		return nil, fmt.Errorf("the generated code is not valid Go: %w", err)
	}
	// Tools only recognize the header on a single line.
	firstLine, rest, _ := strings.Cut(string(text), "\n")
	return []byte(firstLine + "\n" + godoc.Wrap(rest)), nil
}

// usedImports returns the entries of candidates, a map from package name to import path, that body
// refers to.
func usedImports(name, body string, candidates map[string]string) (map[string]string, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), name, "package p\n"+body, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("the generated code is not valid Go: %w", err)
	}
	used := map[string]string{}
	ast.Inspect(parsed, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := selector.X.(*ast.Ident); ok && candidates[x.Name] != "" {
				used[x.Name] = candidates[x.Name]
			}
		}
		return true
	})
	return used, nil
}

// writeImports writes the import declaration, with the standard library first.
func writeImports(out *bytes.Buffer, used map[string]string) {
	standard := map[string]string{}
	others := map[string]string{}
	for name, importPath := range used {
		if first, _, _ := strings.Cut(importPath, "/"); strings.Contains(first, ".") {
			others[importPath] = name
		} else {
			standard[importPath] = name
		}
	}
	if len(used) == 0 {
		return
	}
	out.WriteString("import (\n")
	for _, group := range []map[string]string{standard, others} {
		for _, importPath := range slices.Sorted(maps.Keys(group)) {
			if name := group[importPath]; path.Base(importPath) != name {
				out.WriteString(name + " ")
			}
			out.WriteString(strconv.Quote(importPath) + "\n")
		}
		out.WriteString("\n")
	}
	out.WriteString(")\n\n")
}

package stubs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// generatedQualifier stands for the generated package in the templates.
const generatedQualifier = "generated"

// packages returns the import path for each qualifier that the templates or a result type may use.
func (api *generatedAPI) packages() map[string]string {
	runtime := api.config.Runtime
	paths := maps.Clone(api.imports)
	for _, importPath := range []string{
		"context", "encoding/json", "io", "log/slog", "net/http", "net/http/httptest", "net/url", "os",
		"regexp", "slices", "strings", "testing",
		"github.com/google/uuid", runtime + "/echov4", runtime + "/echov5", path.Dir(runtime) + "/store/memory",
	} {
		paths[path.Base(importPath)] = importPath
	}
	paths[generatedQualifier] = api.importPath
	paths["runtime"] = runtime
	paths["echo"] = "github.com/labstack/echo/v4"
	if api.config.Router == "echo5" {
		paths["echo"] = "github.com/labstack/echo/v5"
	}
	return paths
}

// addImports prepends an import declaration to rendered code. It renames any import that would
// collide with a declaration of the package, an identifier in the code, or another import.
func (p *targetPackage) addImports(code string) (string, error) {
	const clause = "package p\n"
	code = clause + code
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", code, parseMode)
	if err != nil {
		return "", err
	}
	paths := p.api.packages()
	uses, taken := findQualifiers(file, paths)
	maps.Copy(taken, p.names)

	names := map[string]string{}
	for _, use := range uses {
		if use.Name != generatedQualifier && names[use.Name] == "" {
			names[use.Name] = taken.claim(use.Name, use.Name+"pkg")
		}
	}
	// The generated package comes last, so that well-known packages keep their names.
	if p.api.importPath != "" {
		names[generatedQualifier] = taken.claim(p.api.config.Package, p.api.config.Package+"api")
	}

	for _, use := range slices.Backward(uses) {
		start := fset.Position(use.Pos()).Offset
		qualifier := names[use.Name]
		if qualifier != "" {
			qualifier += "."
		}
		code = code[:start] + qualifier + code[start+len(use.Name+"."):]
	}
	return p.importDeclaration(names, paths) + strings.TrimPrefix(code, clause), nil
}

// findQualifiers returns a file's references to packages in source order, and the names of its
// other unqualified identifiers.
func findQualifiers(file *ast.File, paths map[string]string) (uses []*ast.Ident, others scope) {
	others = scope{"init": true}
	ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
		ident, ok := n.(*ast.Ident)
		if !ok || ident == file.Name {
			return true
		}
		_, isPackage := paths[ident.Name]
		selector, isInSelector := stack[len(stack)-1].(*ast.SelectorExpr)
		switch {
		case !isInSelector:
			others[ident.Name] = true
		case isPackage && selector.X == ident:
			uses = append(uses, ident)
		}
		return true
	})
	return uses, others
}

// importDeclaration groups the standard library, other modules and the generated package. gofmt
// sorts each group later.
func (p *targetPackage) importDeclaration(names, paths map[string]string) string {
	var standard, external, local string
	for qualifier, name := range names {
		importPath := paths[qualifier]
		needsName := name != qualifier
		if qualifier == generatedQualifier {
			needsName = name != p.api.config.Package || name != path.Base(importPath)
		}
		line := strconv.Quote(importPath) + "\n"
		if needsName {
			line = name + " " + line
		}

		switch {
		case qualifier == generatedQualifier:
			local += line
		case strings.Contains(importPath, "."):
			external += line
		default:
			standard += line
		}
	}
	return "import (\n" + strings.TrimSpace(standard+"\n"+external+"\n"+local) + "\n)\n\n"
}

func importedPath(spec *ast.ImportSpec) string {
	importPath, _ := strconv.Unquote(spec.Path.Value) // the parser checked it
	return importPath
}

// importName returns the explicit name of an import, or else the package's own name.
func importName(spec *ast.ImportSpec, own string) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return own
}

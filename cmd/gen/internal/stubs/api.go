package stubs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/plan"
)

// generatedAPI describes the generated package. Signatures and comments come from its API struct,
// so a stub always matches its field.
type generatedAPI struct {
	config     generator.Config
	importPath string // empty if the stubs go into the generated package itself
	operations []operation
	imports    map[string]string   // paths by package name
	types      map[string]ast.Expr // definitions by type name
}

// operation is a field of the generated API struct.
type operation struct {
	plan.Operation
	Field string
	// Doc holds the lines of the field's comment, except for the route.
	Doc []string
	// Result is the qualified type of the response body, or "" if there is none.
	Result string
	// HasBuiltIn is true if the generated code serves the operation even without a function.
	HasBuiltIn bool
	// IsLoad is true if the guard calls this operation as the load in a keyed operation's rule.
	IsLoad bool
	// Guidance is nil unless the spec is Iceberg's or extends it.
	Guidance *guidance
}

func parseAPI(config generator.Config, p *plan.Plan, files []emit.File) (*generatedAPI, error) {
	api := &generatedAPI{config: config, imports: map[string]string{}, types: map[string]ast.Expr{}}
	sources := map[string]string{}
	for _, f := range files {
		sources[f.Name] = string(f.Text)
	}
	fset := token.NewFileSet()
	for _, name := range []string{"server.gen.go", "models.gen.go"} {
		file, err := parser.ParseFile(fset, name, sources[name], parseMode)
		if err != nil {
			return nil, err
		}
		api.addFile(file)
	}

	// API has one field per operation, in the order of the plan.
	for i, field := range api.fieldsOf(ast.NewIdent("API")) {
		op := operation{Operation: p.Operations[i], Field: field.Names[0].Name}
		op.IsLoad = isLoad(p, op.Operation)
		lines := strings.Split(strings.TrimSpace(field.Doc.Text()), "\n")
		op.Doc = slices.DeleteFunc(lines, func(line string) bool { return line == op.Method+" "+op.Path })

		var result ast.Expr
		if results := field.Type.(*ast.FuncType).Results.List; len(results) > 1 {
			result = results[0].Type
			op.Result = qualify(fset, sources["server.gen.go"], result)
			hasDefaults := strings.Contains(sources["operations.gen.go"], "WithConfigDefaults(api."+op.Field+",")
			op.HasBuiltIn = hasDefaults && api.isCatalogConfig(result)
		}
		if p.IsIceberg {
			op.Guidance = api.newGuidance(op.ID, result)
		}
		api.operations = append(api.operations, op)
	}
	return api, nil
}

func (api *generatedAPI) addFile(file *ast.File) {
	for _, spec := range file.Imports {
		api.imports[importName(spec, path.Base(importedPath(spec)))] = importedPath(spec)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok {
			api.types[spec.Name.Name] = spec.Type
		}
		_, isFunc := n.(*ast.FuncDecl)
		return !isFunc
	})
}

// fieldsOf returns the fields of a struct type, following pointers and type names.
func (api *generatedAPI) fieldsOf(t ast.Expr) []*ast.Field {
	switch t := t.(type) {
	case *ast.StarExpr:
		return api.fieldsOf(t.X)
	case *ast.Ident:
		return api.fieldsOf(api.types[t.Name])
	case *ast.StructType:
		return t.Fields.List
	}
	return nil
}

// isCatalogConfig reports whether a type has the optional fields that codec.WithConfigDefaults
// needs. Older Iceberg specs lack them, as do unrelated operations that are named getConfig.
func (api *generatedAPI) isCatalogConfig(t ast.Expr) bool {
	has := func(property string) bool {
		return slices.ContainsFunc(api.fieldsOf(t), func(field *ast.Field) bool {
			return isOptional(field) && strings.Contains(tagOf(field), `json:"`+property+",")
		})
	}
	return has("endpoints") && has("idempotency-key-lifetime")
}

// needsInput reports whether an operation may reject a request without parameters or a body.
func (api *generatedAPI) needsInput(op operation) bool {
	fields := api.fieldsOf(ast.NewIdent(op.Field + "Input"))
	return slices.ContainsFunc(fields, func(field *ast.Field) bool { return !isOptional(field) })
}

func isOptional(field *ast.Field) bool {
	_, isPointer := field.Type.(*ast.StarExpr)
	return isPointer || strings.Contains(tagOf(field), ",omitzero")
}

func tagOf(field *ast.Field) string {
	if field.Tag == nil {
		return ""
	}
	return field.Tag.Value
}

func isLoad(p *plan.Plan, op plan.Operation) bool {
	return op.Method == http.MethodGet && slices.ContainsFunc(p.Operations, func(other plan.Operation) bool {
		return other.Idempotent && other.Rule.Load == op.Path
	})
}

// qualify returns the source of a type with generatedQualifier before each generated name.
func qualify(fset *token.FileSet, source string, t ast.Expr) string {
	var out strings.Builder
	offset := fset.File(t.Pos()).Offset
	copied := offset(t.Pos())

	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr: // an imported type
			return false
		case *ast.Field: // its name is not a type
			ast.Inspect(n.Type, visit)
			return false
		case *ast.Ident:
			if types.Universe.Lookup(n.Name) == nil {
				out.WriteString(source[copied:offset(n.Pos())] + generatedQualifier + ".")
				copied = offset(n.Pos())
			}
		}
		return true
	}
	ast.Inspect(t, visit)
	return out.String() + source[copied:offset(t.End())]
}

package emit

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

// removeUnusedTypes returns the source models without the types that are unreachable from the
// source api. Reachable types keep their methods and constants.
func removeUnusedTypes(models, api string) (string, error) {
	user, err := parser.ParseFile(token.NewFileSet(), "api", "package api\n"+api, parser.SkipObjectResolution)
	if err != nil {
		return "", fmt.Errorf("the generated code is not valid Go: %w", err)
	}
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, "models", models, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return "", fmt.Errorf("the generated code is not valid Go: %w", err)
	}
	used := usedNames(user, parsed.Decls)
	var out strings.Builder
	for _, decl := range parsed.Decls {
		if used[declaredType(decl)] {
			start := files.Position(startWithComment(decl)).Offset
			end := files.Position(decl.End()).Offset
			out.WriteString(models[start:end] + "\n\n")
		}
	}
	return out.String(), nil
}

// usedNames returns the names that user refers to, directly or through declarations.
func usedNames(user ast.Node, declarations []ast.Decl) map[string]bool {
	byType := map[string][]ast.Node{}
	for _, decl := range declarations {
		name := declaredType(decl)
		byType[name] = append(byType[name], decl)
	}
	used := map[string]bool{}
	queue := []ast.Node{user}
	for i := 0; i < len(queue); i++ {
		visitReferences(queue[i], func(name string) {
			if !used[name] {
				used[name] = true
				queue = append(queue, byType[name]...)
			}
		})
	}
	return used
}

// declaredType returns the name of the type that decl declares or, for a method or constant,
// belongs to.
func declaredType(decl ast.Decl) string {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		return receiverType(decl)
	case *ast.GenDecl:
		switch spec := decl.Specs[0].(type) {
		case *ast.TypeSpec:
			return spec.Name.Name
		case *ast.ValueSpec:
			if t, ok := spec.Type.(*ast.Ident); ok {
				return t.Name
			}
		}
	}
	return ""
}

// visitReferences calls visit for each identifier in n, except field names.
func visitReferences(n ast.Node, visit func(name string)) {
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			visitReferences(n.Type, visit)
			return false
		case *ast.SelectorExpr:
			visitReferences(n.X, visit)
			return false
		case *ast.Ident:
			visit(n.Name)
		}
		return true
	})
}

// startWithComment returns where a declaration starts, including its doc comment.
func startWithComment(decl ast.Decl) token.Pos {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Doc != nil {
			return decl.Doc.Pos()
		}
	case *ast.GenDecl:
		if decl.Doc != nil {
			return decl.Doc.Pos()
		}
	}
	return decl.Pos()
}

func receiverType(f *ast.FuncDecl) string {
	t := f.Recv.List[0].Type
	if star, ok := t.(*ast.StarExpr); ok {
		t = star.X
	}
	name, _ := t.(*ast.Ident)
	return name.Name
}

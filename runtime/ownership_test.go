package runtime_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"testing"
)

// ownedTypes are the types with the state of a request. Only their own methods may change their fields.
var ownedTypes = []string{
	"exchange", "keyedRequest", "callerIdentity", "screening", "readHistory", "postponement", "progress", "judgement", "lastEvent",
	"attempt", "requestState", "handover", "outerWriter", "responseWriter",
}

func TestOnlyOwnMethodsChangeTheStateOfARequest(t *testing.T) {
	t.Parallel()
	set, files := parseSources(t, "*.go")
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	checker := types.Config{Importer: noImports{}, Error: func(error) {}}
	pkg, _ := checker.Check("runtime", set, files, info) // it reports each name of another package

	owners := map[types.Object]string{}
	for _, name := range ownedTypes {
		for field := range pkg.Scope().Lookup(name).Type().Underlying().(*types.Struct).Fields() {
			owners[field] = name
		}
	}

	isChanged := map[string]bool{}
	for _, file := range files {
		for _, declaration := range file.Decls {
			for _, target := range assignedIn(declaration) {
				field := changedField(info, target)
				owner := owners[field]
				isChanged[owner] = true
				place := set.Position(target.Pos())
				isAllowed := owner == "" || owner == receiverOf(declaration)
				if owner == "exchange" { // it has methods in many files
					isAllowed = place.Filename == "exchange.go"
				}
				if !isAllowed {
					t.Errorf("%s changes %s.%s; call a method of that type instead", place, owner, field.Name())
				}
			}
		}
	}
	for _, name := range ownedTypes {
		if !isChanged[name] {
			t.Errorf("the test finds no change of %s", name)
		}
	}
}

func assignedIn(declaration ast.Decl) (targets []ast.Expr) {
	for node := range ast.Preorder(declaration) {
		switch statement := node.(type) {
		case *ast.AssignStmt:
			if statement.Tok != token.DEFINE {
				targets = append(targets, statement.Lhs...)
			}
		case *ast.IncDecStmt:
			targets = append(targets, statement.X)
		}
	}
	return targets
}

// changedField returns the last field in a target that this package declares, such as claim in k.claim.Token. It may be nil.
func changedField(info *types.Info, target ast.Expr) types.Object {
	selector, ok := target.(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	if field := info.Uses[selector.Sel]; field != nil {
		return field
	}
	return changedField(info, selector.X)
}

// receiverOf returns the name of a method's type if the receiver is a pointer, and otherwise an empty string.
func receiverOf(declaration ast.Decl) string {
	function, ok := declaration.(*ast.FuncDecl)
	if !ok || function.Recv == nil {
		return ""
	}
	if pointer, ok := function.Recv.List[0].Type.(*ast.StarExpr); ok {
		return types.ExprString(pointer.X)
	}
	return ""
}

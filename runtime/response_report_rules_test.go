package runtime_test

import (
	"go/ast"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// isSilentRule reports whether a syntax node in package verdict names a rule that is never logged.
// Such a rule only runs the handler, or sends the handler's response or a replay.
func isSilentRule(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.CallExpr:
		return types.ExprString(node.Fun) == "f.replay"
	case *ast.CompositeLit:
		return slices.ContainsFunc(node.Elts, func(element ast.Expr) bool {
			field, ok := element.(*ast.KeyValueExpr)
			return ok && slices.Contains([]string{"Keep", "KeepUnknown", "Run", "RunAsFirst"}, types.ExprString(field.Value))
		})
	}
	return false
}

// loggedRules returns every rule name that can appear in the log: the name-like strings in package
// verdict, except silent rules, and the first arguments to functions in package runtime that have a
// "reason" parameter.
func loggedRules(t *testing.T) map[string]bool {
	names, isName := map[string]bool{}, regexp.MustCompile(`^"[a-z]+(-[a-z]+)*"$`).MatchString
	add := func(node ast.Node) bool {
		if text, ok := node.(*ast.BasicLit); ok && isName(text.Value) {
			names[strings.Trim(text.Value, `"`)] = true
		}
		_, isImport := node.(*ast.ImportSpec)
		return !isImport && !isSilentRule(node)
	}
	_, files := parseSources(t, "internal/verdict/*.go")
	for _, file := range files {
		ast.Inspect(file, add)
	}

	_, files = parseSources(t, "*.go")
	takesRule := map[string]bool{}
	var calls []*ast.CallExpr
	for _, file := range files {
		for node := range ast.Preorder(file) {
			if f, ok := node.(*ast.FuncDecl); ok && f.Type.Params.NumFields() > 0 && len(f.Type.Params.List[0].Names) > 0 {
				takesRule[f.Name.Name] = takesRule[f.Name.Name] || f.Type.Params.List[0].Names[0].Name == "reason"
			} else if call, ok := node.(*ast.CallExpr); ok && len(call.Args) > 0 {
				calls = append(calls, call)
			}
		}
	}
	for _, call := range calls {
		function := call.Fun
		if method, ok := function.(*ast.SelectorExpr); ok {
			function = method.Sel
		}
		if name, ok := function.(*ast.Ident); ok && takesRule[name.Name] {
			add(call.Args[0])
		}
	}
	return names
}

func TestEachLoggedRuleHasNextStep(t *testing.T) {
	t.Parallel()
	const path = "docs/troubleshooting.md"
	page, err := os.ReadFile("../" + path)
	if err != nil {
		t.Fatal(err)
	}
	table := manual.Section(t, string(page), "What to do for each rule")
	documented := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| .* \\| (`.*`) \\|$").FindAllStringSubmatch(table, -1) {
		for name := range strings.SplitSeq(row[1], ", ") {
			documented[strings.Trim(name, "`")] = true
		}
	}
	names := loggedRules(t)
	if len(names) == 0 {
		t.Fatal("found no rules in the source, want at least one")
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if !documented[name] {
			t.Errorf("%s has no next step for the rule %s", path, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(documented)) {
		if !names[name] {
			t.Errorf("%s documents rule %s, which the guard never logs", path, name)
		}
	}
}

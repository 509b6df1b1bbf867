package runtime_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// parseSources parses the non-test files that match patterns.
func parseSources(t *testing.T, patterns ...string) (*token.FileSet, []*ast.File) {
	t.Helper()
	var names []string
	for _, pattern := range patterns {
		matches, err := filepath.Glob(pattern)
		if err != nil || len(matches) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		names = append(names, matches...)
	}
	set := token.NewFileSet()
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return set, files
}

func importsOf(file *ast.File) (paths []string) {
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		paths = append(paths, strings.TrimPrefix(path, "github.com/onceberg/onceberg/"))
	}
	return paths
}

// An operation's ID or an engine's name in a string would bring knowledge of Iceberg past the boundaries of the packages.
func TestNoHardcodedOperationsOrEngines(t *testing.T) {
	t.Parallel()
	names := []string{"User-Agent", "X-Client-Version"}
	for _, op := range runtime.IcebergOperations() {
		if op.Idempotent {
			names = append(names, op.ID)
		}
	}
	set, files := parseSources(t, "*.go", "internal/*/*.go")
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			var text string
			switch node := node.(type) {
			case *ast.BasicLit:
				text, _ = strconv.Unquote(node.Value)
			case *ast.SelectorExpr:
				text = strings.Replace(node.Sel.Name, "UserAgent", "User-Agent", 1)
			}
			if slices.Contains(names, text) && set.Position(node.Pos()).Filename != "iceberg_operations.gen.go" {
				t.Errorf("%s names %s; use a Rule or an Engine of package iceberg", set.Position(node.Pos()), text)
			}
			return true
		})
	}
}

func TestVerdictPackageDoesNoIO(t *testing.T) {
	t.Parallel()
	set, files := parseSources(t, "internal/verdict/*.go")
	for _, file := range files {
		for _, path := range importsOf(file) {
			if path != "fmt" && path != "net/http" { // for the statuses and their texts
				t.Errorf("%s imports %s, want only fmt and net/http", set.File(file.Pos()).Name(), path)
			}
		}
	}
}

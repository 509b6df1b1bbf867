package runtime_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// icebergFiles are the only files of package runtime that may know Iceberg's operations and engines. A new
// file belongs to the protocol unless it is added here.
var icebergFiles = []string{
	"recovery_rule.go", "recovery_partial.go", "recovery_base.go", "recovery_opaque.go", "recovery_read.go", "recovery_send.go", "recovery_separator.go", "recovery_rights.go",
	"recovery_commit.go", "recovery_identity.go", "recovery_loss.go", "recovery_replay.go", "recovery_secrets.go", "recovery_undeclared.go",
	"iceberg_operations.go", "iceberg_operations.gen.go", "served_operations.go", "levels.go",
	"outer_layer.go", "outer_writer.go", "refused_commit.go",
}

// gates lists the names of icebergFiles that other files may use, with these files. Apart from newRecovery,
// they only route a request to its operation, or name an error.
var gates = map[string][]string{
	"newRecovery":       {"exchange.go"},
	"warnOfSeparator":   {"guard.go"},
	"expectedErrorType": {"error.go"},

	"endpoint":    {"guard.go", "middleware.go", "middleware_routes.go", "protect.go", "request.go", "request_state.go"},
	"newEndpoint": {"guard.go", "middleware_routes.go"},
	"route":       {"protect.go"},
	"hasRule":     {"exchange.go"},
	"escapedPath": {"guard.go", "ignored_keys.go", "middleware.go", "protect.go"},

	"icebergTable":        {"protect.go"},
	"serveOuterLayer":     {"protect.go"},
	"correctRefusal":      {"screening_body.go"},
	"lacksFunction":       {"protect.go"},
	"hasInner":            {"middleware.go", "protect.go"},
	"newServedOperations": {"guard.go"},
	"servedOperations":    {"guard.go"},
	"add":                 {"guard.go", "middleware.go"},
	"list":                {"protect.go"},
	"routes":              {"ignored_keys.go"},
	"prefer":              {"middleware.go"},
	"isSameOperation":     {"middleware.go"},
	"containsOperation":   {"config.go", "operation_check.go"},
}

// parseSources parses the files that match a pattern, without the tests.
func parseSources(t *testing.T, pattern string) (*token.FileSet, []*ast.File) {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	set := token.NewFileSet()
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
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

func TestProtocolImportsNoIceberg(t *testing.T) {
	t.Parallel()
	set, files := parseSources(t, "*.go")
	missing := slices.Clone(icebergFiles)
	for _, file := range files {
		name := set.File(file.Pos()).Name()
		missing = slices.DeleteFunc(missing, func(listed string) bool { return listed == name })
		for _, path := range importsOf(file) {
			if slices.Contains([]string{"internal/iceberg", "commitcheck", "metadata"}, path) && !slices.Contains(icebergFiles, name) {
				t.Errorf("%s imports %s; add a method to the interface recovery instead", name, path)
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("icebergFiles lists files that do not exist: %v", missing)
	}
}

// noImports lets the type checker skip other packages, which would take seconds. It still resolves the
// names that the package itself declares.
type noImports struct{}

func (noImports) Import(string) (*types.Package, error) { return nil, errors.ErrUnsupported }

func TestProtocolReachesIcebergOnlyThroughRecovery(t *testing.T) {
	t.Parallel()
	set, files := parseSources(t, "*.go")
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	checker := types.Config{Importer: noImports{}, Error: func(error) {}}
	_, _ = checker.Check("runtime", set, files, info) // it reports each name of another package

	isUsed := map[string]bool{}
	for use, object := range info.Uses {
		user := set.Position(use.Pos())
		isRule := slices.Contains(icebergFiles, set.Position(object.Pos()).Filename) && object.Name() != "op" // the field of endpoint
		if !isRule || slices.Contains(icebergFiles, user.Filename) {
			continue
		}
		isUsed[object.Name()+" in "+user.Filename] = true
		if !slices.Contains(gates[object.Name()], user.Filename) {
			t.Errorf("%s uses %s of %s; add a method to the interface recovery instead", user, object.Name(), set.Position(object.Pos()).Filename)
		}
	}
	for name, users := range gates {
		for _, user := range users {
			if !isUsed[name+" in "+user] {
				t.Errorf("gates allows %s in %s, which does not use it", name, user)
			}
		}
	}
}

// An operation's ID or an engine's name in a string would avoid the imports that the other tests check.
func TestOnlyTheTableNamesOperationsAndEngines(t *testing.T) {
	t.Parallel()
	names := []string{"User-Agent", "X-Client-Version"}
	for _, op := range runtime.IcebergOperations() {
		if op.Idempotent {
			names = append(names, op.ID)
		}
	}
	set, files := parseSources(t, "*.go")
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

func TestDecisionsHaveNoInputOrOutput(t *testing.T) {
	t.Parallel()
	set, files := parseSources(t, "internal/verdict/*.go")
	for _, file := range files {
		for _, path := range importsOf(file) {
			if path != "fmt" && path != "net/http" { // for the statuses and their texts
				t.Errorf("%s imports %s", set.File(file.Pos()).Name(), path)
			}
		}
	}
}

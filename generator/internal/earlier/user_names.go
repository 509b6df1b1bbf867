package earlier

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/header"
)

// TeamNames holds the names that the application's own files declare in the generated package.
// Users may have declared a name that release 0.7 dropped, and declaring it again would not
// compile. The zero value is empty.
type TeamNames struct {
	names   map[string]bool
	methods map[string][]string // receiver types by method name, as written
	aliases map[string]string   // targets by alias name
}

// ReadTeamNames reads a package's handwritten files, including tests. It ignores build constraints,
// so that the generated code is the same on every platform. dir need not exist.
func ReadTeamNames(dir, packageName string) (TeamNames, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return TeamNames{}, fmt.Errorf("output directory: %w", err)
	}
	user := TeamNames{names: map[string]bool{}, methods: map[string][]string{}, aliases: map[string]string{}}
	for _, entry := range entries {
		if !isGoFile(entry) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return TeamNames{}, fmt.Errorf("output directory: %w", err)
		}
		if header.IsGenerated(text) {
			continue
		}
		// A half-edited file must not stop the generator. On error, the parser still returns what
		// it could parse.
		file, _ := parser.ParseFile(token.NewFileSet(), entry.Name(), text, parser.SkipObjectResolution)
		if file.Name.Name == packageName {
			user.addFile(file)
		}
	}
	return user, nil
}

// isGoFile reports whether the go command would consider entry a source file.
func isGoFile(entry fs.DirEntry) bool {
	name := entry.Name()
	isHidden := strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
	return strings.HasSuffix(name, ".go") && !isHidden && !entry.IsDir()
}

// addFile adds the top-level declarations of a file.
func (t TeamNames) addFile(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			if n.Name != nil {
				t.names[n.Name.Name] = true
			}
		case *ast.TypeSpec:
			t.names[n.Name.Name] = true
			if n.Assign.IsValid() {
				t.aliases[n.Name.Name] = baseName(n.Type)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				t.names[name.Name] = true
			}
		case *ast.FuncDecl:
			if n.Recv.NumFields() == 0 {
				t.names[n.Name.Name] = true
			} else {
				t.methods[n.Name.Name] = append(t.methods[n.Name.Name], baseName(n.Recv.List[0].Type))
			}
		default:
			return true
		}
		return false
	})
}

// baseName returns the name of t without any pointer or parentheses, or "".
func baseName(t ast.Expr) string { return nameOf(ast.Unparen(valueType(ast.Unparen(t)))) }

// hasMethod reports whether the application declares a method on a generated type, directly or
// through an alias.
func (t TeamNames) hasMethod(generated *declarations, typeName, method string) bool {
	for _, receiver := range t.methods[method] {
		for range len(t.aliases) { // more steps would mean a cycle
			if target, isAlias := t.aliases[receiver]; isAlias {
				receiver = target
			}
		}
		if resolved, _ := generated.resolve(ast.NewIdent(receiver)); resolved == typeName {
			return true
		}
	}
	return false
}

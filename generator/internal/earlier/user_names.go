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

// TeamNames has the names that the application's own files declare in the generated package. The user may have added a name that
// release 0.7 lacked, and a second declaration would not compile. The zero value has no names.
type TeamNames struct {
	names   map[string]bool
	methods map[string][]string // the receivers of each method, as the files spell them
	aliases map[string]string   // the target of each alias of a type
}

// ReadTeamNames reads the files of a package that onceberg has not generated, including its tests. It ignores build
// constraints, so that each system generates the same code. The folder need not exist.
func ReadTeamNames(dir, packageName string) (TeamNames, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return TeamNames{}, fmt.Errorf("output folder: %w", err)
	}
	user := TeamNames{names: map[string]bool{}, methods: map[string][]string{}, aliases: map[string]string{}}
	for _, entry := range entries {
		if !isGoFile(entry) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return TeamNames{}, fmt.Errorf("output folder: %w", err)
		}
		if header.IsGenerated(text) {
			continue
		}
		// A file that is being edited must not stop the generator. After an error, the parser returns the valid parts.
		file, _ := parser.ParseFile(token.NewFileSet(), entry.Name(), text, parser.SkipObjectResolution)
		if file.Name.Name == packageName {
			user.addFile(file)
		}
	}
	return user, nil
}

// isGoFile reports whether the go command reads a file.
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

// baseName returns the name of a type without a pointer or parentheses around it, or "".
func baseName(t ast.Expr) string { return nameOf(ast.Unparen(valueType(ast.Unparen(t)))) }

// hasMethod reports whether the application declares a method of a generated type. The receiver may be an alias of that type.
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

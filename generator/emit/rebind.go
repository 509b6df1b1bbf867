package emit

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/errorlist"
)

// meaning is the part of the spec that a Go name stands for.
type meaning struct {
	owner string // the struct of a field
	label string // such as: the property "due_at"
}

// meanings describes the names of a generated package.
type meanings struct {
	byName map[string]meaning
	// operationIDs holds the operationId for each field of API.
	operationIDs map[string]string
	keyHeader    string // quoted
	acceptsKeys  bool
}

// CheckRebinding returns an error if replacing the generated files in dir would move a Go name to
// another property, parameter, value or operation, because the application would still compile but
// use the wrong one. A name may follow a plain respelling in the spec. If keepsHeader is
// true, the key's header must stay the same too.
func CheckRebinding(dir string, files []File, keepsHeader bool) error {
	before := meanings{byName: map[string]meaning{}, operationIDs: map[string]string{}}
	after := meanings{byName: map[string]meaning{}, operationIDs: map[string]string{}}
	for _, f := range files {
		if text, err := os.ReadFile(filepath.Join(dir, f.Name)); err == nil && isGenerated(text) && string(text) != string(f.Text) {
			before.addFile(text)
			after.addFile(f.Text)
		}
	}
	if before.acceptsKeys && before.keyHeader != after.keyHeader && keepsHeader {
		return fmt.Errorf("header: the key's header would change from %s to the spec's %s, so a retry from a client that sends the old one "+
			"would run again; choose one with this setting", before.keyHeader, after.keyHeader)
	}

	inBefore, inAfter := before.all(), after.all()
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(before.byName)) {
		old := before.byName[name]
		now, exists := after.byName[name]
		isSameOperation := before.operationIDs[name] != "" && before.operationIDs[name] == after.operationIDs[name]
		if exists && now != old && (inAfter[old] || inBefore[now]) && !isSameOperation {
			problems = append(problems, fmt.Errorf("%s stands for %s, but would now stand for %s", name, old.label, now.label))
		}
	}
	if problems == nil {
		return nil
	}
	return fmt.Errorf("%w\nYour code would still compile, but use the wrong one. Keep the names with x-go-name, which may need go-names "+
		"or x-onceberg-go-names (see %s), or update your code, delete %s and generate again",
		errorlist.Join(problems...), goNamesURL, filepath.Join(dir, "*.gen.go"))
}

const goNamesURL = "https://github.com/onceberg/onceberg/blob/main/docs/generator/specs.md#go-names"

func (m *meanings) all() map[meaning]bool {
	all := map[meaning]bool{}
	for _, meaning := range m.byName {
		all[meaning] = true
	}
	return all
}

// addFile adds the names in a generated file. It reads what it can of a damaged one, such as after
// a merge conflict.
func (m *meanings) addFile(text []byte) {
	file, _ := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			if structType, ok := node.Type.(*ast.StructType); ok {
				m.addFields(node.Name.Name, structType)
			}
		case *ast.ValueSpec:
			if len(node.Names) == 1 && len(node.Values) == 1 {
				m.addValue(node.Names[0].Name, node.Type, node.Values[0])
			}
		case *ast.File, *ast.GenDecl:
			return true
		}
		return false
	})
}

func (m *meanings) addFields(owner string, structType *ast.StructType) {
	for _, field := range structType.Fields.List {
		if field.Tag == nil || len(field.Names) != 1 {
			continue
		}
		tag, _ := strconv.Unquote(field.Tag.Value)
		for _, key := range []string{"json", "path", "query", "header", "cookie"} {
			name, _, _ := strings.Cut(reflect.StructTag(tag).Get(key), ",")
			label := fmt.Sprintf("the %s parameter %q", key, name)
			if key == "json" {
				label = fmt.Sprintf("the property %q", name)
			}
			if name != "" && name != "-" {
				m.byName[owner+"."+field.Names[0].Name] = meaning{owner, label}
			}
		}
	}
}

// addValue adds an enum's constant, KeyHeader, or an operation's variable.
func (m *meanings) addValue(name string, goType, value ast.Expr) {
	if goType != nil {
		m.byName[name] = meaning{label: fmt.Sprintf("the value %s of %s", types.ExprString(value), types.ExprString(goType))}
		return
	}
	if name == "KeyHeader" {
		m.keyHeader = types.ExprString(value)
	}
	goName, isOperation := strings.CutPrefix(name, "Operation")
	if !isOperation {
		return
	}
	fields := map[string]string{}
	for node := range ast.Preorder(value) {
		if field, ok := node.(*ast.KeyValueExpr); ok && fields[types.ExprString(field.Key)] == "" {
			fields[types.ExprString(field.Key)] = strings.Trim(types.ExprString(field.Value), `"`)
		}
	}
	if fields["Path"] == "" { // the list of operations
		return
	}
	m.byName["API."+goName] = meaning{label: fields["Method"] + " " + fields["Path"]}
	m.operationIDs["API."+goName] = fields["ID"]
	m.acceptsKeys = m.acceptsKeys || fields["Idempotent"] == "true"
}

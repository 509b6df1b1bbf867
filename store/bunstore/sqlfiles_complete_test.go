package bunstore_test

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store/bunstore"
)

var (
	// The package writes keywords in upper case, and its messages start in lower case.
	startsLikeSQL = regexp.MustCompile(`^[\s(]*[A-Z]{2,}\b`)
	sqlBlank      = regexp.MustCompile(`\?\w+|%(\[\d\])?[sd]`)
	sqlComment    = regexp.MustCompile(`(?m)^(--|/\*).*`)
)

// A statement that the script does not reach would be missing from the files. So this test looks for all SQL of the source.
func TestSQLFilesAreComplete(t *testing.T) {
	t.Parallel()
	var files string
	var used []string
	for _, v := range sqlVariants {
		files += withoutSpace(sqlComment.ReplaceAllString(v.read(t), ""))
		// TestSQLFiles checks these statements. They include all that only MySQL gets, so this test also runs with -short.
		used = slices.AppendSeq(used, maps.Values(bunstore.DialectStatements(v.database.name)))
		if v.database.name != "mysql" && !v.usesPgx {
			_, texts := v.record(t)
			used = append(used, texts...)
		}
	}

	for position, text := range constantSQL(t) {
		var isShown bool
		if strings.Contains(text, "?table") {
			isShown = slices.ContainsFunc(used, func(statement string) bool { return strings.Contains(statement, text) })
		} else {
			isShown = sqlPattern(text).MatchString(files)
		}
		if !isShown {
			t.Errorf("%s: this SQL is not in any golden file; make sqlfiles_script_test.go send it, then run: %s\n%s",
				position, updateCommand, text)
		}
	}
}

// sqlPattern returns a pattern for text without whitespace, in which placeholders and arguments are
// wildcards.
func sqlPattern(text string) *regexp.Regexp {
	pieces := sqlBlank.Split(text, -1)
	for i, piece := range pieces {
		pieces[i] = regexp.QuoteMeta(withoutSpace(piece))
	}
	return regexp.MustCompile(strings.Join(pieces, "[^;]*"))
}

// constantSQL returns every constant expression in the package that starts like SQL, stripped of
// comments and layout.
func constantSQL(t *testing.T) map[token.Position]string {
	names, _ := filepath.Glob("*.go")
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	// The constants need no imports, which would be slow to load. So the errors about them do not matter.
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	config := types.Config{Error: func(error) {}}
	config.Check("bunstore", positions, files, info)

	found := map[token.Position]string{}
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			if binary, ok := node.(*ast.BinaryExpr); ok && (binary.Op == token.EQL || binary.Op == token.NEQ) {
				if _, isLiteral := binary.Y.(*ast.BasicLit); isLiteral {
					delete(info.Types, binary.Y) // It is a result, such as "NONE", and no statement.
				}
			}
			expression, _ := node.(ast.Expr)
			value := info.Types[expression].Value
			if value == nil || value.Kind() != constant.String {
				return true
			}
			if text := bunstore.Compact(constant.StringVal(value)); startsLikeSQL.MatchString(text) || strings.Contains(text, "?table") {
				found[positions.Position(node.Pos())] = text
			}
			return false
		})
	}
	if len(found) == 0 {
		t.Fatal("found no SQL in the source")
	}
	return found
}

package generator

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/oapi"
)

// checkTypes returns an error if the generated types would not compile, for example because two
// list types contain each other.
func checkTypes(files []emit.File) error {
	positions := token.NewFileSet()
	var parsed []*ast.File
	for _, file := range files {
		f, err := parser.ParseFile(positions, file.Name, file.Text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		// Drop the variables, whose values have imported types.
		f.Decls = slices.DeleteFunc(f.Decls, func(decl ast.Decl) bool {
			variables, ok := decl.(*ast.GenDecl)
			return ok && variables.Tok == token.VAR
		})
		parsed = append(parsed, f)
	}
	if cycle := findAliasCycle(parsed); cycle != nil {
		return cycle
	}
	var first *types.Error
	checker := types.Config{
		IgnoreFuncBodies: true,
		Importer:         newNullableImporter(), // go/types accepts any name from a failed import
		Error: func(err error) {
			if e, ok := errors.AsType[types.Error](err); ok && first == nil && !strings.HasPrefix(e.Msg, "could not import") {
				first = &e
			}
		},
	}
	if err := runChecker(&checker, positions, parsed); err != nil {
		return err
	}
	if first == nil {
		return nil
	}
	problem, _, _ := strings.Cut(first.Msg, "\n")
	return &typeError{typeAt(parsed, first.Pos), problem}
}

// runChecker type-checks files, reporting ordinary errors to config.Error. It returns an error only
// if go/types panics for a reason that findAliasCycle doesn't know.
func runChecker(config *types.Config, positions *token.FileSet, files []*ast.File) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("type-check the generated code: %v", cause)
		}
	}()
	_, _ = config.Check("generated", positions, files, nil)
	return nil
}

// typeError is an error in the declaration of a generated type.
type typeError struct{ goName, problem string }

func (e *typeError) Error() string { return "the generated code would not compile: " + e.problem }

// These match the oapi-codegen errors that name a type or schema.
var (
	duplicateType = regexp.MustCompile(`duplicate typename '(\w+)'`)
	failedSchema  = regexp.MustCompile(`error converting Schema (.+?) to Go type: (.*)`)
)

// locateError traces an error from package emit or checkTypes back to the component schema that
// caused it. at is empty if there is no such schema.
func locateError(d *document.Document, err error) (at document.Pointer, reason string) {
	if e, ok := errors.AsType[*typeError](err); ok {
		return schemaOf(d, e.goName), "its Go type would not compile: " + e.problem
	}
	if e, ok := errors.AsType[*aliasCycleError](err); ok {
		return schemaOf(d, e.fallback), "its Go type would not compile: " + e.Error()
	}
	if match := duplicateType.FindStringSubmatch(err.Error()); match != nil {
		return schemaOf(d, match[1]), "two Go types would have the name " + match[1]
	}
	if match := failedSchema.FindStringSubmatch(err.Error()); match != nil {
		return schemaOf(d, oapi.TypeName(match[1])), "oapi-codegen cannot convert it: " + match[2]
	}
	return "", ""
}

// nullableImporter provides only package nullable to the type checker, which needs to know that
// nullable.Nullable is a map and that a type may therefore contain itself through one.
type nullableImporter struct{ nullable *types.Package }

func newNullableImporter() nullableImporter {
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, "nullable.go", "package nullable; type Nullable[T any] map[bool]T", 0)
	if err != nil {
		panic(err)
	}
	checker := types.Config{}
	nullable, err := checker.Check("nullable", files, []*ast.File{f}, nil)
	if err != nil {
		panic(err)
	}
	return nullableImporter{nullable}
}

func (i nullableImporter) Import(path string) (*types.Package, error) {
	if path == "github.com/oapi-codegen/nullable" {
		return i.nullable, nil
	}
	return nil, errors.New("not imported")
}

// typeAt returns the name of the type whose declaration, method or constant contains pos, or "".
func typeAt(files []*ast.File, pos token.Pos) string {
	containsPos := func(n ast.Node) bool { return n.Pos() <= pos && pos <= n.End() }
	declared := ""
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && containsPos(spec) {
				declared = spec.Name.Name
			}
			if method, ok := n.(*ast.FuncDecl); ok && method.Recv != nil && containsPos(method) {
				declared = strings.TrimPrefix(types.ExprString(method.Recv.List[0].Type), "*")
			}
			if constant, ok := n.(*ast.ValueSpec); ok && constant.Type != nil && containsPos(constant) {
				declared = types.ExprString(constant.Type)
			}
			return true
		})
	}
	return declared
}

// schemaOf returns the component schema that a Go type was generated from, or "". It ignores
// schemas that are already raw JSON.
func schemaOf(d *document.Document, goType string) document.Pointer {
	var longest string
	var p document.Pointer
	for name, schema := range d.Root.At("components", "schemas").Members() {
		if goName := oapi.TypeName(name); strings.HasPrefix(goType, goName) && len(goName) > len(longest) && !schema.IsRawJSON() {
			longest = goName
			p = document.SchemaPointer(name)
		}
	}
	return p
}

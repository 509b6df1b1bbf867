// Package earlier preserves the Go names that release 0.6 generated, as deprecated aliases.
//
// That release copied the target of a $ref for some constructs, such as an allOf with a
// description. Every type, constant and variant in the copy got its own name, which could depend on
// all the other names in the spec. Rather than derive those names, [Aliases] reads them from code
// generated for the unsimplified spec, and matches each with the type in the same position in the
// current code.
package earlier

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/godoc"
)

// Aliases returns formatted Go source with a deprecated declaration for each name that exists only
// in oldFiles, except those that the application declares itself. Both packages must type-check.
func Aliases(oldFiles, newFiles [][]byte, user TeamNames) (string, error) {
	old, err := readDeclarations(oldFiles)
	if err != nil {
		return "", err
	}
	new, err := readDeclarations(newFiles)
	if err != nil {
		return "", err
	}
	m := &matcher{old: old, new: new, user: user, matched: map[[2]ast.Expr]bool{}, aliases: map[string]string{}}

	// Start from the operations, whose types are certain to correspond. Types that merely share a
	// name might not.
	m.match(old.types["API"].Name, new.types["API"].Name)
	for _, name := range slices.Sorted(maps.Keys(old.bodies)) {
		m.match(old.bodies[name], new.bodies[name])
	}
	for _, name := range slices.Sorted(maps.Keys(old.types)) {
		if new.types[name] != nil {
			m.match(old.types[name].Name, new.types[name].Name)
		}
	}

	if len(m.aliases) == 0 {
		return "", nil
	}
	var code strings.Builder
	code.WriteString(heading)
	for _, name := range slices.Sorted(maps.Keys(m.aliases)) {
		code.WriteString(m.aliases[name])
	}
	return godoc.Wrap(code.String()), nil
}

// matcher walks the types of two packages in parallel.
type matcher struct {
	old, new *declarations
	user     TeamNames
	matched  map[[2]ast.Expr]bool // stops the walk in recursive types
	aliases  map[string]string    // declarations by legacy name
}

// match declares the aliases for two corresponding types and the types they contain. new may be
// nil.
func (m *matcher) match(old, new ast.Expr) {
	old = valueType(old)
	new = valueType(new)
	if new == nil || m.matched[[2]ast.Expr{old, new}] {
		return
	}
	m.matched[[2]ast.Expr{old, new}] = true

	oldName, oldType := m.old.resolve(old)
	newName, newType := m.new.resolve(new)
	if isRawJSON(newType) && !isRawJSON(oldType) {
		return
	}
	oldVariants := m.old.variants(oldName)
	if len(oldVariants) > 0 && len(m.new.variants(newName)) == 0 {
		// The union has become its only variant, or an enum of all variants' values. That type
		// lacks the union's methods, so only the variants can be aliased to it.
		for _, variant := range oldVariants {
			m.match(resultType(variant), new)
		}
		return
	}

	if m.old.types[nameOf(old)] != nil && nameOf(new) != "" {
		m.declare("type", nameOf(old), nameOf(new))
	}
	m.matchConstants(oldName, newName)
	m.matchUnions(oldName, newName)
	m.matchParts(oldType, newType)
}

// matchParts matches the fields, elements, parameters and results of two types.
func (m *matcher) matchParts(old, new ast.Expr) {
	switch old := old.(type) {
	case *ast.StructType:
		for _, field := range old.Fields.List {
			m.match(field.Type, fieldType(new, field.Names[0].Name))
		}
	case *ast.ArrayType:
		if new, ok := new.(*ast.ArrayType); ok {
			m.match(old.Elt, new.Elt)
		}
	case *ast.MapType:
		if new, ok := new.(*ast.MapType); ok {
			m.match(old.Value, new.Value)
		}
	case *ast.FuncType:
		if new, ok := new.(*ast.FuncType); ok {
			m.matchLists(old.Params, new.Params)
			m.matchLists(old.Results, new.Results)
		}
	}
}

func (m *matcher) matchLists(old, new *ast.FieldList) {
	if old == nil || new == nil || len(old.List) != len(new.List) {
		return
	}
	for i, field := range old.List {
		m.match(field.Type, new.List[i].Type)
	}
}

// matchConstants matches the constants of two enums by their values.
func (m *matcher) matchConstants(oldType, newType string) {
	for _, old := range m.old.constants[oldType] {
		for _, new := range m.new.constants[newType] {
			if old.literal == new.literal {
				m.declare("const", old.name, new.name)
			}
		}
	}
}

// matchUnions matches the variants of two unions by their order, and then their visitors.
func (m *matcher) matchUnions(oldType, newType string) {
	oldVariants := m.old.variants(oldType)
	newVariants := m.new.variants(newType)
	if len(oldVariants) == 0 || len(oldVariants) != len(newVariants) {
		return
	}
	for i, old := range oldVariants {
		m.match(resultType(old), resultType(newVariants[i]))
		m.declareVariant(newType, old, newVariants[i])
	}

	for _, old := range m.old.methods[oldType] {
		new := m.new.method(newType, old.Name.Name)
		if new == nil || !strings.HasPrefix(old.Name.Name, "Visit") {
			continue
		}
		oldVisitor := old.Type.Params.List[0].Type
		newVisitor := new.Type.Params.List[0].Type
		m.match(oldVisitor, newVisitor)
		m.match(m.old.funcs[nameOf(oldVisitor)], m.new.funcs[nameOf(newVisitor)])
	}
}

// declare adds a type or constant alias, unless its name is taken.
func (m *matcher) declare(keyword, name, target string) {
	isTaken := m.new.names[name] || m.user.names[name]
	if !isTaken && m.aliases[name] == "" {
		m.aliases[name] = AliasDeclaration(keyword, name, target)
	}
}

// declareVariant adds AsX and FromX methods under a variant's legacy name. old and new are the
// variant's AsX methods.
func (m *matcher) declareVariant(union string, old, new *ast.FuncDecl) {
	oldName := strings.TrimPrefix(old.Name.Name, "As")
	newName := strings.TrimPrefix(new.Name.Name, "As")
	variant := types.ExprString(resultType(new))
	m.declareMethod(union, "As"+oldName, "As"+newName,
		fmt.Sprintf("func (t %s) As%s() (%s, error) {\n\treturn t.As%s()\n}\n", union, oldName, variant, newName))
	m.declareMethod(union, "From"+oldName, "From"+newName,
		fmt.Sprintf("func (t *%s) From%s(value %s) error {\n\treturn t.From%s(value)\n}\n", union, oldName, variant, newName))
}

// declareMethod adds a method, unless its name is taken.
func (m *matcher) declareMethod(receiver, name, target, code string) {
	isGenerated := m.new.method(receiver, name) != nil || fieldType(m.new.types[receiver].Type, name) != nil
	isTaken := isGenerated || m.user.hasMethod(m.new, receiver, name)
	key := receiver + "." + name
	if !isTaken && m.aliases[key] == "" {
		m.aliases[key] = aliasComment(name, receiver+"."+target) + code
	}
}

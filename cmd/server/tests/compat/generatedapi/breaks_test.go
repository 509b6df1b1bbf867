//go:build compat

package generatedapi

import (
	"fmt"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/exp/apidiff"
)

// findBreaks returns a line for each change after which a program for the old package may stop working. It adds
// variables to both packages.
func findBreaks(old, new *types.Package) []string {
	breaks := findFirstUnexportedFields(old, new)
	declareTypeArguments(old)
	declareTypeArguments(new)
	for _, change := range apidiff.Changes(old, new).Changes {
		if !change.Compatible {
			breaks = append(breaks, change.Message)
		}
	}
	slices.Sort(breaks)
	return breaks
}

// findFirstUnexportedFields returns a line for each struct that had only exported fields, and now has another one.
// apidiff accepts that change, but cmp.Diff panics for such a struct.
func findFirstUnexportedFields(old, new *types.Package) (breaks []string) {
	for _, name := range old.Scope().Names() {
		before := exportedStruct(old, name)
		after := exportedStruct(new, name)
		if before == nil || after == nil || unexportedField(before) != "" {
			continue
		}
		if field := unexportedField(after); field != "" {
			breaks = append(breaks, fmt.Sprintf("%s.%s: new unexported field in a struct that had none", name, field))
		}
	}
	return breaks
}

// exportedStruct returns the struct that a package exports under a name, or nil.
func exportedStruct(pkg *types.Package, name string) *types.Struct {
	typeName, ok := pkg.Scope().Lookup(name).(*types.TypeName)
	if !ok || !typeName.Exported() {
		return nil
	}
	structure, _ := typeName.Type().Underlying().(*types.Struct)
	return structure
}

// unexportedField returns the name of the first unexported field, or "".
func unexportedField(structure *types.Struct) string {
	for field := range structure.Fields() {
		if !field.Exported() {
			return field.Name()
		}
	}
	return ""
}

// declareTypeArguments adds a variable to a package for each type argument in its API. apidiff compares an imported type
// only by its name, so it would accept nullable.Nullable[int] in place of nullable.Nullable[string]. It does compare the variables.
func declareTypeArguments(pkg *types.Package) {
	for _, name := range pkg.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		object := pkg.Scope().Lookup(name)
		declareArgumentsIn(pkg, name, object.Type())

		named, isNamed := types.Unalias(object.Type()).(*types.Named)
		_, isType := object.(*types.TypeName)
		if !isType || !isNamed || named.Obj().Pkg() != pkg {
			continue
		}
		declareArgumentsIn(pkg, name, named.Underlying())
		for method := range named.Methods() {
			declareArgumentsOfMember(pkg, name, method)
		}
	}
}

// declareArgumentsIn declares the type arguments in a type. The names of the variables begin with place.
func declareArgumentsIn(pkg *types.Package, place string, t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for i := range t.TypeArgs().Len() {
			name := fmt.Sprintf("%s (type argument %d)", place, i+1)
			pkg.Scope().Insert(types.NewVar(token.NoPos, pkg, name, t.TypeArgs().At(i)))
			declareArgumentsIn(pkg, name, t.TypeArgs().At(i))
		}
	case interface{ Elem() types.Type }: // a pointer, a slice or a map
		declareArgumentsIn(pkg, place, t.Elem())
	case *types.Struct:
		for field := range t.Fields() {
			declareArgumentsOfMember(pkg, place, field)
		}
	case *types.Interface:
		for method := range t.Methods() {
			declareArgumentsOfMember(pkg, place, method)
		}
	case *types.Signature:
		for i := range t.Params().Len() {
			declareArgumentsIn(pkg, fmt.Sprintf("%s, parameter %d", place, i+1), t.Params().At(i).Type())
		}
		for i := range t.Results().Len() {
			declareArgumentsIn(pkg, fmt.Sprintf("%s, result %d", place, i+1), t.Results().At(i).Type())
		}
	}
}

// declareArgumentsOfMember declares the type arguments in a field or a method, if it is exported.
func declareArgumentsOfMember(pkg *types.Package, owner string, member types.Object) {
	if member.Exported() {
		declareArgumentsIn(pkg, owner+"."+member.Name(), member.Type())
	}
}

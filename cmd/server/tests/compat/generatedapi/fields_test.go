//go:build compat

package generatedapi

import (
	"fmt"
	"go/types"
	"reflect"
)

// structVersions pairs the old and new versions of an exported struct.
type structVersions struct {
	name     string
	old, new *types.Struct
}

// commonStructs returns the structs that both packages export under the same name.
func commonStructs(old, new *types.Package) (structs []structVersions) {
	for _, name := range old.Scope().Names() {
		s := structVersions{name, exportedStruct(old, name), exportedStruct(new, name)}
		if s.old != nil && s.new != nil {
			structs = append(structs, s)
		}
	}
	return structs
}

// exportedStruct returns the struct that a package exports under a name, or nil.
func exportedStruct(pkg *types.Package, name string) *types.Struct {
	t := exportedType(pkg, name)
	if t == nil {
		return nil
	}
	structure, _ := t.Underlying().(*types.Struct)
	return structure
}

// findChangedJSONTags reports fields whose json tag changed, which matters because users encode
// these structs. apidiff compares tags only in anonymous structs.
func findChangedJSONTags(old, new *types.Package) (breaks []string) {
	for _, s := range commonStructs(old, new) {
		newTags := jsonTags(s.new)
		for field, before := range jsonTags(s.old) {
			if after, exists := newTags[field]; exists && after != before {
				breaks = append(breaks, fmt.Sprintf("%s.%s: json tag changed from %q to %q", s.name, field, before, after))
			}
		}
	}
	return breaks
}

// jsonTags returns the json tag of each exported field, or "" for a field without one.
func jsonTags(structure *types.Struct) map[string]string {
	tags := map[string]string{}
	for i := range structure.NumFields() {
		if field := structure.Field(i); field.Exported() {
			tags[field.Name()] = reflect.StructTag(structure.Tag(i)).Get("json")
		}
	}
	return tags
}

// findFirstUnexportedFields reports structs that gained their first unexported field. apidiff
// accepts that, but it makes cmp.Diff panic.
func findFirstUnexportedFields(old, new *types.Package) (breaks []string) {
	for _, s := range commonStructs(old, new) {
		if field := unexportedField(s.new); field != "" && unexportedField(s.old) == "" {
			breaks = append(breaks, fmt.Sprintf("%s.%s: new unexported field in a struct that had none", s.name, field))
		}
	}
	return breaks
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

// findFirstOpaqueFields reports exported fields of an opaque type in structs that weren't opaque
// before.
func findFirstOpaqueFields(old, new *types.Package) (breaks []string) {
	for _, s := range commonStructs(old, new) {
		if isOpaque(s.old, map[types.Type]bool{}) {
			continue
		}
		for field := range s.new.Fields() {
			if field.Exported() && isOpaque(field.Type(), map[types.Type]bool{}) {
				breaks = append(breaks, fmt.Sprintf("%s.%s: its type has unexported fields, so cmp.Diff now panics", s.name, field.Name()))
			}
		}
	}
	return breaks
}

// isOpaque reports whether cmp.Diff could reach an unexported field in a value of type t, which
// makes it panic. visited guards against recursive types.
func isOpaque(t types.Type, visited map[types.Type]bool) bool {
	if visited[t] || hasEqualMethod(t) {
		return false
	}
	visited[t] = true
	switch t := t.Underlying().(type) {
	case *types.Chan: // cmp.Diff compares channels with ==
	case interface{ Elem() types.Type }: // a pointer, a slice, an array or a map
		return isOpaque(t.Elem(), visited)
	case *types.Struct:
		for field := range t.Fields() {
			if !field.Exported() || isOpaque(field.Type(), visited) {
				return true
			}
		}
	}
	return false
}

// hasEqualMethod reports whether t has an Equal method that cmp.Diff calls instead of comparing
// fields.
func hasEqualMethod(t types.Type) bool {
	method := types.NewMethodSet(t).Lookup(nil, "Equal")
	if method == nil {
		return false
	}
	signature := method.Type().(*types.Signature)
	if signature.Params().Len() != 1 || signature.Results().Len() != 1 {
		return false
	}
	returnsBool := types.Identical(signature.Results().At(0).Type(), types.Typ[types.Bool])
	return returnsBool && types.AssignableTo(t, signature.Params().At(0).Type())
}

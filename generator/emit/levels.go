package emit

import (
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// levelsMethod is a method of an input struct that splits a namespace into its levels.
type levelsMethod struct {
	Name, Field string
	IsOptional  bool
}

// DeclaresIceberg reports whether the handler must tell the runtime that the operation belongs to
// Iceberg's spec, because its path doesn't show it.
func (o operation) DeclaresIceberg() bool { return o.inIcebergSpec && !iceberg.HasPrefix(o.Path) }

// Levels returns a method for each parameter that holds an Iceberg namespace.
func (o operation) Levels() (methods []levelsMethod) {
	contract, _ := iceberg.ContractOf(o.Method, o.Path)
	for _, f := range o.Input {
		isNamespace := f.Tag == `path:"namespace"` && f.Type == "string" && iceberg.HasNamespace(o.Path)
		isParent := f.Tag == `query:"parent"` && f.Type == "*string" && contract.HasParent
		if !isNamespace && !isParent {
			continue
		}

		name := f.Name + "Levels"
		if !o.hasField(name) {
			methods = append(methods, levelsMethod{name, f.Name, isParent})
		}
	}
	return methods
}

// SplitterField returns the name of the input's codec.Levels field, avoiding any name that a
// parameter uses. The field is exported because cmp.Diff panics on unexported fields.
func (o operation) SplitterField() string {
	name := "Splitter"
	for o.hasField(name) {
		name = "Level" + name
	}
	return name
}

func (o operation) hasField(name string) bool {
	return slices.ContainsFunc(o.Input, func(f field) bool { return f.Name == name })
}

// HasLevels reports whether any operation has a namespace.
func (d templateData) HasLevels() bool {
	return slices.ContainsFunc(d.Operations, func(o operation) bool { return o.Levels() != nil })
}

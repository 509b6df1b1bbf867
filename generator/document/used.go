package document

import (
	"slices"

	"github.com/onceberg/onceberg/generator/internal/extension"
)

// unusedFields lists, by object type, the fields that no code is generated from.
var unusedFields = map[string][]string{
	"spec":       {"jsonSchemaDialect", "servers", "security", "tags", "webhooks"},
	"info":       {"license"},
	"path item":  {"servers"},
	"operation":  {"tags", "callbacks", "security", "servers"},
	"response":   {"links"},
	"components": {"links", "callbacks", "pathItems", "securitySchemes"},
	// Load copies the definitions that are referenced.
	"schema": {"$defs", "definitions", "default", "xml"},
}

// UnusedField returns the pointer to the field that contains p if no code is generated from that
// field, as with webhooks and servers. Otherwise it returns "".
func (p Pointer) UnusedField() Pointer {
	valueType := "spec"
	field := Pointer("")
	for _, token := range p.Tokens() {
		field = field.To(token)
		if slices.Contains(unusedFields[valueType], token) {
			return field
		}
		valueType = childType(valueType, token)
	}
	return ""
}

// RemoveUnusedFields removes the fields that no code is generated from. Outside schemas, it also
// removes examples and unknown fields.
func (d *Document) RemoveUnusedFields() {
	walkObjects("spec", "", d.Root, func(object string, _ Pointer, n *Node) {
		n.Delete(unusedFields[object]...)
		if object == "schema" {
			return
		}
		n.deleteFields(func(f Field) bool {
			appearsInCode := f.Name == "description" || f.Name == "summary" || affectsGoNames(f.Name)
			return fieldType(object, f.Name) == "" && !appearsInCode
		})
	})
}

func affectsGoNames(field string) bool { return field == "x-go-name" || field == extension.MoreGoNames }

// UsedComponents returns the components that are reachable from the paths. If skip is not nil,
// references in the objects for which it returns true are ignored.
func (d *Document) UsedComponents(skip func(Pointer) bool) map[Pointer]bool {
	used := map[Pointer]bool{}
	queue := []Pointer{"/paths"}
	add := func(from, to Pointer) {
		isNewComponent := !used[to] && to != "" && to == to.Component()
		if !isNewComponent || from.UnusedField() != "" {
			return
		}
		if skip != nil && skip(from) {
			return
		}
		used[to] = true
		queue = append(queue, to)
	}

	for i := 0; i < len(queue); i++ {
		start := d.Lookup(queue[i])
		if start == nil {
			continue
		}
		walkObjects(typeAt(queue[i]), queue[i], start, func(_ string, p Pointer, n *Node) {
			if target, ok := n.Ref(); ok {
				add(p, target)
			}
			for _, target := range n.At("discriminator", "mapping").Members() {
				add(p, SchemaPointer(SchemaName(target.Str())))
			}
		})
	}
	return used
}

// RemoveUnusedComponents removes the components that are unreachable from the paths. It keeps
// security schemes, which are used without a $ref.
func (d *Document) RemoveUnusedComponents() {
	used := d.UsedComponents(nil)
	for name, section := range d.Root.Get("components").Members() {
		section.deleteFields(func(f Field) bool {
			return name != "securitySchemes" && !used[Pointer("/components").To(name, f.Name)]
		})
	}
}

// Remove removes the field at a pointer.
func (d *Document) Remove(p Pointer) {
	if tokens := p.Tokens(); len(tokens) > 0 {
		d.Lookup(Pointer("").To(tokens[:len(tokens)-1]...)).Delete(p.Last())
	}
}

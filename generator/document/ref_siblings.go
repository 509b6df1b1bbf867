package document

import "slices"

// This file handles the fields beside a $ref. OpenAPI ignores most of them, but the update of an overlay must take effect.

// isUpdate reports whether an overlay has written a field that is no $ref.
func (f Field) isUpdate() bool {
	if f.Name == "$ref" {
		return false
	}
	return f.Value.overlay != "" || f.Value.isCopy
}

// takeUpdate removes the fields that an overlay has written, and returns them as an object.
func (n *Node) takeUpdate() *Node {
	update := &Node{Kind: Object, Fields: slices.DeleteFunc(slices.Clone(n.Fields), func(f Field) bool { return !f.isUpdate() })}
	n.Fields = slices.DeleteFunc(n.Fields, Field.isUpdate)
	return update
}

// markAsCopy makes a node and all nodes in it count as updates.
func (n *Node) markAsCopy() {
	n.isCopy = true
	for _, value := range n.Members() {
		value.markAsCopy()
	}
}

// hasEffectiveUpdate reports whether an overlay has written a field of an object that the generator reads.
func hasEffectiveUpdate(object string, n *Node) bool {
	return slices.ContainsFunc(n.Fields, func(f Field) bool {
		if !f.isUpdate() {
			return false
		}
		namesParameter := object == "parameter" && f.Name == "x-go-name"
		return namesParameter || definesInterface(object, f.Name)
	})
}

// definesInterface reports whether OpenAPI defines a field of an object, and the field is more than text for people.
func definesInterface(object, field string) bool {
	return fieldType(object, field) != "" && !isProse(field)
}

// hidesUpdate reports whether a node has a $ref that would make the update of an overlay ineffective. A schema combines both.
// Other updates leave the $ref in place, because the names of Go types come from it.
func hidesUpdate(object string, n *Node) bool {
	return object != "schema" && hasRef(n) && hasEffectiveUpdate(object, n)
}

// findIgnoredFields returns a warning for each field that the spec itself has beside a $ref, and that has no effect there.
func (d *Document) findIgnoredFields() (warnings []*Error) {
	locator := d.Locator()
	walkObjects("spec", "", d.Root, func(object string, p Pointer, n *Node) {
		if object == "schema" || !hasRef(n) { // a schema combines its $ref with its other fields
			return
		}
		for name := range n.Members() {
			if name != "$ref" && definesInterface(object, name) {
				const format = "%s is ignored, because it stands beside a $ref; move it into the %s that the $ref names"
				warnings = append(warnings, locator.Errorf(p.To(name), format, name, object))
			}
		}
	})
	return warnings
}

package document

import "slices"

// This file handles the siblings of a $ref. OpenAPI ignores most of them, but those written by an
// overlay must take effect.

// isUpdate reports whether f was written by an overlay and is not a $ref.
func (f Field) isUpdate() bool {
	if f.Name == "$ref" {
		return false
	}
	return f.Value.overlay != "" || f.Value.isCopy
}

// takeUpdate removes the fields that overlays wrote and returns them as an object.
func (n *Node) takeUpdate() *Node {
	update := &Node{Kind: Object, Fields: slices.DeleteFunc(slices.Clone(n.Fields), func(f Field) bool { return !f.isUpdate() })}
	n.Fields = slices.DeleteFunc(n.Fields, Field.isUpdate)
	return update
}

// markAsCopy marks n and its nested fields as overlay updates.
func (n *Node) markAsCopy() {
	n.isCopy = true
	for _, value := range n.Members() {
		value.markAsCopy()
	}
}

// hasEffectiveUpdate reports whether an overlay wrote a field of n that the generator reads.
func hasEffectiveUpdate(object string, n *Node) bool {
	return slices.ContainsFunc(n.Fields, func(f Field) bool {
		if !f.isUpdate() {
			return false
		}
		namesParameter := object == "parameter" && f.Name == "x-go-name"
		return namesParameter || definesInterface(object, f.Name)
	})
}

// definesInterface reports whether field is defined by OpenAPI and is not just documentation.
func definesInterface(object, field string) bool {
	return fieldType(object, field) != "" && !isProse(field)
}

// hidesUpdate reports whether n's $ref would mask an overlay's update, so that it must be inlined.
// Schemas are exempt because they combine a $ref with its siblings. Updates that have no effect
// leave the $ref in place, because Go type names are derived from it.
func hidesUpdate(object string, n *Node) bool {
	return object != "schema" && hasRef(n) && hasEffectiveUpdate(object, n)
}

// findIgnoredFields returns a warning for each $ref sibling in the spec itself that has no effect.
func (d *Document) findIgnoredFields() (warnings []*Error) {
	locator := d.Locator()
	walkObjects("spec", "", d.Root, func(object string, p Pointer, n *Node) {
		if object == "schema" || !hasRef(n) { // schemas combine a $ref with its siblings
			return
		}
		for name := range n.Members() {
			if name != "$ref" && definesInterface(object, name) {
				const format = "%s is ignored because it is next to a $ref; move it into the referenced %s"
				warnings = append(warnings, locator.Errorf(p.To(name), format, name, object))
			}
		}
	})
	return warnings
}

package document

import "slices"

// This file handles the fields beside a $ref. OpenAPI ignores most of them, but the update of an overlay must take effect.

// isUpdate reports whether an overlay has written a field that is no $ref.
func (f Field) isUpdate() bool { return f.Name != "$ref" && (f.Value.overlay != "" || f.Value.isCopy) }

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

// hidesUpdate reports whether a node has a $ref that would make the update of an overlay ineffective. A schema combines both.
func hidesUpdate(object string, n *Node) bool {
	return object != "schema" && hasRef(n) && slices.ContainsFunc(n.Fields, func(f Field) bool { return f.isUpdate() && !isProse(f.Name) })
}

// inlinePathItems replaces the $ref of each selected path item by its target.
func (d *Document) inlinePathItems(isSelected func(item *Node) bool) {
	var b *bundler
	for _, item := range d.PathItems() {
		if !hasRef(item) || !isSelected(item) {
			continue
		}
		if b == nil { // it copies the spec
			b = newBundler(d)
		}
		b.inline(item)
	}
}

// findIgnoredFields returns a warning for each field that the spec itself has beside a $ref, and that has no effect there.
func (d *Document) findIgnoredFields() (warnings []*Error) {
	walkObjects("spec", "", d.Root, func(object string, p Pointer, n *Node) {
		for name := range n.Members() {
			if object != "schema" && hasRef(n) && name != "$ref" && !isProse(name) && fieldType(object, name) != "" {
				warnings = append(warnings, d.Errorf(p.To(name), "%s is ignored, because it stands beside a $ref; move it into the %s that the $ref names", name, object))
			}
		}
	})
	return warnings
}

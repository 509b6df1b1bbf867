package repair

import (
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/origin"
	"github.com/onceberg/onceberg/generator/oapi"
)

// recordCopies records every allOf with several members. Release 0.6 gave each its own Go type,
// even if it only added a description to a $ref.
func (r *repairer) recordCopies() {
	r.copies = map[origin.Position]bool{}
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		if len(n.Get("allOf").Elements()) > 1 {
			r.copies[origin.Of(n)] = true
		}
	})
}

// nameCopy preserves the name of a recorded allOf as an alias, if the allOf now shares the Go type
// of its $ref.
func (t *componentNamer) nameCopy(n *document.Node, name string) {
	if !t.copies[origin.Of(n)] || !isWrappedRef(n) {
		return
	}
	ref, _ := unwrap(n)
	if needsName(t.Resolve(ref)) {
		n.Set(extension.Alias, document.NewString(t.claim(oapi.TypeName(name), "Inline")))
	}
}

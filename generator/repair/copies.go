package repair

import (
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/origin"
	"github.com/onceberg/onceberg/generator/oapi"
)

// recordCopies records each allOf with several members. In release 0.6 it had a Go type of its own, even if it only
// described a $ref.
func (r *repairer) recordCopies() {
	r.copies = map[origin.Position]bool{}
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		if len(n.Get("allOf").Elements()) > 1 {
			r.copies[origin.Of(n)] = true
		}
	})
}

// nameCopy keeps the name of a recorded allOf as an alias, if that allOf now has the Go type of its $ref.
func (t *componentNamer) nameCopy(n *document.Node, name string) {
	if !t.copies[origin.Of(n)] || !isWrappedRef(n) {
		return
	}
	ref, _ := unwrap(n)
	if needsName(t.Resolve(ref)) {
		n.Set(extension.Alias, document.NewString(t.claim(oapi.TypeName(name), "Inline")))
	}
}

package emit

import (
	"cmp"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/oapi"
)

// markUint8Lists maps arrays of uint8 to codec.Uint8List, because a []uint8 is a []byte and would
// be encoded as base64 or raw bytes. Parameters are never encoded, so they keep the plain slice.
func markUint8Lists(d *document.Document) {
	d.WalkSchemas(func(at document.Pointer, n *document.Node) {
		if n.Has("x-go-type") || spelling.IsInTextParameter(at) {
			return
		}
		if element := uint8Type(d, n.Get("items")); element != "" {
			n.Set("x-go-type", document.NewString("codec.Uint8List["+element+"]"))
		}
	})
}

// uint8Type returns a repaired schema's Go type if its underlying type is uint8, and "" otherwise.
func uint8Type(d *document.Document, n *document.Node) string {
	if ref, ok := n.Ref(); ok {
		if uint8Type(d, d.Resolve(n)) == "" {
			return ""
		}
		return cmp.Or(d.Lookup(ref).Get("x-go-name").Str(), oapi.TypeName(ref.Last()))
	}
	if members := n.Get("allOf").Elements(); len(members) == 1 {
		return uint8Type(d, members[0])
	}
	if n.Get("format").Str() == "uint8" && slices.Equal(n.Get("type").Strings(), []string{"integer"}) {
		return "uint8"
	}
	return ""
}

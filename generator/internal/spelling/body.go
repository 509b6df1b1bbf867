package spelling

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
)

// isRequestBody reports whether p points to an operation's request body or to a shared one.
func isRequestBody(p document.Pointer) bool {
	tokens := p.Tokens()
	isInline := len(tokens) == 4 && tokens[0] == "paths" && tokens[3] == "requestBody"
	isComponent := len(tokens) == 3 && tokens[1] == "requestBodies"
	return isInline || isComponent
}

// simplifyBody normalizes the content of a request body. oapi-codegen recognizes forms only by their
// exact media type, while handlers ignore its letter case and parameters.
func simplifyBody(d *document.Document, content *document.Node) {
	if content == nil {
		return
	}
	for _, declared := range slices.Clone(content.Fields) {
		base := media.Base(declared.Name)
		isString, isBinary := describeString(d, declared.Value.Get("schema"), map[*document.Node]bool{})
		// A form with no fields to decode, or in a charset that handlers don't read, stays bytes.
		hasFields := declared.Value.Has("schema") && !isString && !isBinary
		isRespelledForm := base == media.Form && declared.Name != base && hasFields && media.HasKnownCharset(declared.Name)
		isRespelledMultipart := base == media.Multipart && !strings.Contains(declared.Name, "multipart/")
		switch {
		case media.IsJSON(base) && isString && isBinary: // how Huma declares a raw body
			declared.Value.Set("schema", document.NewObject())
		case !isRespelledForm && !isRespelledMultipart:
		case content.Has(base):
			content.Delete(declared.Name)
		default:
			content.Rename(declared.Name, base)
		}
	}
}

// describeString reports whether a schema allows only strings and null, and whether it has the
// format binary, by itself or through the schemas that it includes.
func describeString(d *document.Document, n *document.Node, seen map[*document.Node]bool) (isString, isBinary bool) {
	if n == nil || seen[n] {
		return false, false
	}
	seen[n] = true
	isString = slices.Equal(typesWithoutNull(n), []string{"string"})
	isBinary = n.Get("format").Str() == "binary"
	_, only := soleSubschema(n)
	parts := append(slices.Clone(n.Get("allOf").Elements()), only)
	if ref, ok := n.Ref(); ok {
		parts = append(parts, d.Lookup(ref))
	}
	for _, part := range parts {
		partIsString, partIsBinary := describeString(d, part, seen)
		isString, isBinary = isString || partIsString, isBinary || partIsBinary
	}
	return isString, isBinary
}

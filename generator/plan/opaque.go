package plan

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
)

// opaqueRanges returns the media ranges of a request body whose schema is a file or is missing.
// Specs use */* both for files and for JSON objects, and the function receives bytes either way, so
// the runtime can't tell the two apart.
func (b *builder) opaqueRanges(operationAt document.Pointer) []string {
	at, body := b.read.ResolveAt(operationAt.To("requestBody"))
	var ranges []string
	for mediaType, content := range body.Get("content").Members() {
		// It shares a field with the ranges, which may match first.
		if media.IsUnofficialJSON(mediaType) {
			return nil
		}
		if !strings.HasSuffix(media.Base(mediaType), "/*") {
			continue
		}
		if !content.Has("schema") || b.shapes.isFile(at.To("content", mediaType, "schema")) {
			ranges = append(ranges, mediaType)
		}
	}
	slices.Sort(ranges)
	return ranges
}

// isFile reports whether a schema is a string, or has no type but the format binary.
func (f *flattener) isFile(at document.Pointer) bool {
	schema := f.flatten(at)
	types := f.types(schema)
	if len(types) == 0 {
		return slices.ContainsFunc(schema.parts, isBinary)
	}
	return !slices.ContainsFunc(types, func(name string) bool { return name != "string" && name != "null" })
}

func isBinary(s schemaAt) bool { return s.Get("format").Str() == "binary" }

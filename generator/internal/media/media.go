// Package media classifies the media types of request bodies.
package media

import (
	"slices"
	"strings"
)

// JSON is the standard JSON media type.
const JSON = "application/json"

// Base returns a media type in lower case and without its parameters.
func Base(mediaType string) string { return strings.TrimSpace(UntrimmedBase(mediaType)) }

// UntrimmedBase is like [Base], but keeps any whitespace around the type.
func UntrimmedBase(mediaType string) string {
	base, _, _ := strings.Cut(strings.ToLower(mediaType), ";")
	return base
}

// IsUnofficialJSON reports whether mediaType is a legacy name for JSON. The input field for such a
// body holds raw bytes.
func IsUnofficialJSON(mediaType string) bool {
	return slices.Contains([]string{"text/json", "text/x-json", "application/x-json"}, Base(mediaType))
}

// IsPlainJSON reports whether mediaType means just JSON, as opposed to a type with additional
// semantics, such as application/merge-patch+json.
func IsPlainJSON(mediaType string) bool {
	return Base(mediaType) == JSON || Base(mediaType) == "application/*+json" || IsUnofficialJSON(mediaType)
}

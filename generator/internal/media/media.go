// Package media classifies the media types of request bodies.
package media

import (
	"slices"
	"strings"
)

// JSON is the usual media type of JSON.
const JSON = "application/json"

// Base returns a media type in lower case and without its parameters.
func Base(mediaType string) string { return strings.TrimSpace(UntrimmedBase(mediaType)) }

// UntrimmedBase is like [Base], but keeps any whitespace around the type.
func UntrimmedBase(mediaType string) string {
	base, _, _ := strings.Cut(strings.ToLower(mediaType), ";")
	return base
}

// IsUnofficialJSON reports whether a media type is an older name for JSON. The field for such a body has bytes.
func IsUnofficialJSON(mediaType string) bool {
	return slices.Contains([]string{"text/json", "text/x-json", "application/x-json"}, Base(mediaType))
}

// IsPlainJSON reports whether a media type says no more than that the body is JSON. In contrast, a type such as
// application/merge-patch+json gives the body another meaning.
func IsPlainJSON(mediaType string) bool {
	return Base(mediaType) == JSON || Base(mediaType) == "application/*+json" || IsUnofficialJSON(mediaType)
}

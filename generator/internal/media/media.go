// Package media classifies the media types of request bodies.
package media

import (
	"mime"
	"slices"
	"strings"
)

// The standard media types of JSON and of forms.
const (
	JSON      = "application/json"
	Form      = "application/x-www-form-urlencoded"
	Multipart = "multipart/form-data"
)

// Base returns a media type in lower case and without its parameters.
func Base(mediaType string) string {
	base, _, _ := strings.Cut(strings.ToLower(mediaType), ";")
	return strings.TrimSpace(base)
}

// IsJSON reports whether a media type is JSON, with or without parameters.
func IsJSON(mediaType string) bool {
	return Base(mediaType) == JSON || strings.HasSuffix(Base(mediaType), "+json")
}

// HasKnownCharset reports whether a media type has no charset, or one in which handlers read forms.
func HasKnownCharset(mediaType string) bool {
	_, parameters, _ := mime.ParseMediaType(mediaType)
	known := []string{"", "utf-8", "utf8", "us-ascii", "iso-8859-1", "latin1", "windows-1252"}
	return slices.Contains(known, strings.ToLower(parameters["charset"]))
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

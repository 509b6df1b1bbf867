package binding

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/store"
)

// HasSamePath reports whether a binding matches a request's operation and path. The hash doesn't
// cover the base path, which may select a different catalog.
func HasSamePath(stored store.Binding, r *http.Request, operationID string) bool {
	text, _, hasVersion := strings.Cut(stored.Operation, versionPrefix)
	if text == "" { // the store doesn't keep this field
		return true
	}
	if version, _ := versionOf(stored); isConcealed(version) { // the hash covers the whole path
		return HasSameOperation(stored, operationID)
	}
	path := r.URL.EscapedPath()
	if hasVersion {
		path = FullPath(r)
	}
	storedPath, sameOperation := strings.CutPrefix(text, operationID+" ")
	return sameOperation && normalizePath(storedPath) == normalizePath(path)
}

// HasSameOperation reports whether a binding matches an operation, or doesn't name one.
func HasSameOperation(stored store.Binding, operationID string) bool {
	return stored.Operation == "" || strings.HasPrefix(stored.Operation, operationID+" ")
}

// FullPath returns a request's path, including any base path removed by http.StripPrefix. It is
// escaped to ASCII, which every database accepts.
func FullPath(r *http.Request) string {
	path := r.URL.EscapedPath()
	if sent, _, _ := strings.Cut(r.RequestURI, "?"); sent == path {
		return path
	}
	if sent, err := url.ParseRequestURI(r.RequestURI); err == nil && strings.HasSuffix(sent.Path, r.URL.Path) {
		return sent.EscapedPath()
	}
	return path
}

// normalizePath maps all encodings of a path to the same string.
func normalizePath(path string) string {
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	return strings.ReplaceAll(path, "+", " ")
}

package binding

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/store"
)

// HasSamePath reports whether a binding has the operation and the path of a request. The hash does
// not contain the base path, which may select another catalog.
func HasSamePath(stored store.Binding, r *http.Request, operationID string) bool {
	text, _, hasVersion := strings.Cut(stored.Operation, versionPrefix)
	if text == "" { // the store does not keep the text
		return true
	}
	path := r.URL.EscapedPath()
	if hasVersion {
		path = FullPath(r)
	}
	storedPath, sameOperation := strings.CutPrefix(text, operationID+" ")
	return sameOperation && normalizePath(storedPath) == normalizePath(path)
}

// FullPath returns the path of a request, with a base path that http.StripPrefix has removed. It is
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

// normalizePath returns the same text for all encodings of a path.
func normalizePath(path string) string {
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	return strings.ReplaceAll(path, "+", " ")
}

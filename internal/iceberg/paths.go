package iceberg

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Identifier is the name of a table or view.
type Identifier struct {
	Namespace []string
	Name      string
}

// escape encodes both space and plus, because some servers read "+" as a space and others do not.
func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// PathOf returns the escaped path that loads a table or view, after the prefix.
func (r Rule) PathOf(id Identifier, separator Separator) string {
	return Fill(r.Read, []string{separator.join(id.Namespace), escape(id.Name)})
}

// ObjectPaths returns the escaped paths that load the object of a request before and after the request.
// They differ only for a rename. The object of a transaction is its first table. Both paths are empty if
// the request names no object.
//
// segments are the escaped segments of the request's path. Like the results, they start after the prefix.
// body returns the body of the request, and is called only if the name is there.
func (r Rule) ObjectPaths(segments []string, body func() []byte, separator Separator) (before, after string) {
	switch r.Name {
	case InPath:
		after = firstSegments(segments, strings.Count(r.Read, "/"))
	case InBody:
		after = r.childPath(segments, decode[Identifier](body()), separator)
	case InSourceAndDestination:
		rename := decode[struct{ Source, Destination Identifier }](body())
		return r.PathOf(rename.Source, separator), r.PathOf(rename.Destination, separator)
	case InChanges:
		if changes := decode[transaction](body()).Changes; len(changes) > 0 {
			after = r.PathOf(changes[0].Identifier, separator)
		}
	}
	return after, after
}

// HasNamespaceInBody reports whether the path of the object needs a Separator, because the body has the levels of its namespace.
func (r Rule) HasNamespaceInBody() bool {
	if r.Name == InBody {
		return r.Kind == Namespace
	}
	return r.Name == InSourceAndDestination || r.Name == InChanges
}

type transaction struct {
	Changes []struct{ Identifier Identifier } `json:"table-changes"`
}

// childPath returns the path of an object that a request adds below the parent in its path.
func (r Rule) childPath(segments []string, child Identifier, separator Separator) string {
	name, hasName := escape(child.Name), child.Name != ""
	if r.Kind == Namespace {
		name, hasName = separator.join(child.Namespace), len(child.Namespace) > 0
	}
	// The template of the load has the segments of the parent, then the collection, and then the name.
	template := strings.Split(r.Read, "/")[1:]
	parent := len(template) - 2
	if !hasName || parent < 0 {
		return ""
	}
	return firstSegments(segments, parent) + "/" + template[parent] + "/" + name
}

// firstSegments returns the path that consists of at most n segments.
func firstSegments(segments []string, n int) string {
	if n = min(n, len(segments)); n == 0 {
		return ""
	}
	return "/" + strings.Join(segments[:n], "/")
}

// decode returns the members of a body that fit T. It reports no error, because the catalog refuses an
// invalid body.
func decode[T any](body []byte) (fields T) {
	_ = json.Unmarshal(body, &fields)
	return fields
}

// PathsUp returns a path template and the templates above it, the nearest first. The first step from /tables/{table}:undrop
// leads to /tables/{table}. A GET operation with such a path shows whether a caller still has its rights.
func PathsUp(template string) (templates []string) {
	for strings.HasPrefix(template, "/") {
		templates = append(templates, template)
		last := strings.LastIndexByte(template, '/')
		if i := strings.LastIndex(template, "}:"); i > last {
			last = i + 1
		}
		template = template[:last]
	}
	return templates
}

// ObjectsUp is PathsUp for an API that is no catalog. It leaves out lists, because many APIs let a client add an object, but
// not list all. After a DELETE it leaves out the deleted object, whose read says nothing about rights.
func ObjectsUp(method, template string) []string {
	return slices.DeleteFunc(PathsUp(template), func(path string) bool {
		return !strings.HasSuffix(path, "}") || method == http.MethodDelete && path == template
	})
}

// Fill returns a path template with escaped values in place of its first parameters.
func Fill(template string, values []string) string {
	return parameter.ReplaceAllStringFunc(template, func(string) (value string) {
		if len(values) > 0 {
			value, values = values[0], values[1:]
		}
		return value
	})
}

// EscapedPath returns the encoded path of a request. In the result, "+" means a space and "%2B" a
// plus. Iceberg's Java client sends paths in this form. In the paths
// of other clients, "+" means a plus, so EscapedPath replaces it with "%2B".
func EscapedPath(r *http.Request) string {
	path := r.URL.RawPath // as sent, even if net/url considers it invalid
	if path == "" {
		path = r.URL.EscapedPath()
	}
	if strings.Contains(path, "+") && !EngineOf(r.Header).EncodesSpaceAsPlus() {
		path = strings.ReplaceAll(path, "+", "%2B")
	}
	return path
}

package runtime

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// This file finds the table, view or namespace that an Iceberg request or response is about.

// splitPath splits the escaped path of a request after its prefix.
func (e endpoint) splitPath(u *url.URL) (base string, segments []string, ok bool) {
	template, escaped := strings.Split(e.suffix, "/")[1:], cmp.Or(u.RawPath, u.EscapedPath())
	for _, variant := range []string{escaped, path.Clean("/" + escaped), slashDecoder.Replace(escaped)} {
		segments = strings.Split(variant, "/")
		if _, ok := matchEnd(template, segments); ok {
			start := len(segments) - len(template)
			return strings.Join(segments[:start], "/"), segments[start:], true
		}
	}
	return "", nil, false
}

type identifier struct {
	Namespace []string
	Name      string
}

// escapeName encodes both space and plus, because servers disagree about "+".
func escapeName(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

func namespacePath(levels []string) string {
	return namespacesPath + "/" + escapeName(strings.Join(levels, "\x1f"))
}

// path returns the path of a table or view. collection is "tables" or "views".
func (id identifier) path(collection string) string {
	return namespacePath(id.Namespace) + "/" + collection + "/" + escapeName(id.Name)
}

// requestOutline has the members of Iceberg's request bodies that the guard reads, except for commits.
type requestOutline struct {
	identifier
	Source, Destination identifier
	IsStaged            bool                              `json:"stage-create"`
	Changes             []struct{ Identifier identifier } `json:"table-changes"`
	Updates             map[string]string
	Removals            []string
}

func (x *exchange) outline() (request requestOutline) {
	_ = json.Unmarshal(x.decodedBody(), &request) // the handler refuses an invalid body
	return request
}

// objectPaths returns the path of the request's object before and after the request. The paths differ
// for a rename. For a transaction, the object is its first table. They are empty if there is no object.
func (x *exchange) objectPaths() (before, after string) {
	id := x.state.iceberg
	if x.state.entry == nil || id == "" {
		return "", ""
	}
	_, segments, ok := x.state.splitPath(x.state.entry.Request.URL)
	if !ok {
		return "", ""
	}
	start := func(n int) string { return "/" + strings.Join(segments[:n], "/") }
	collection := "tables"
	if strings.HasSuffix(string(id), "View") {
		collection = "views"
	}
	switch id {
	case "renameTable", "renameView":
		request := x.outline()
		return request.Source.path(collection), request.Destination.path(collection)
	case "createNamespace":
		if levels := x.outline().Namespace; len(levels) > 0 {
			after = namespacePath(levels)
		}
	case "dropNamespace", "updateProperties":
		after = start(2)
	case "createTable", "registerTable", "createView", "registerView":
		if name := x.outline().Name; name != "" {
			after = start(2) + "/" + collection + "/" + escapeName(name)
		}
	case "commitTransaction":
		if changes := x.outline().Changes; len(changes) > 0 {
			after = changes[0].Identifier.path(collection)
		}
	default:
		after = start(4)
	}
	return after, after
}

// jsonObject has the text of each member of a JSON object. It shares the memory of the object's text.
type jsonObject map[string][]byte

// splitObject returns nil if text is not a JSON object.
func splitObject(text []byte) jsonObject {
	r, object := jsonread.New(text), jsonObject{}
	if r.Peek() != '{' {
		return nil
	}
	for more := r.Open('}'); more; more = r.More('}') {
		name := string(r.Name())
		object[name] = r.Value()
	}
	if !r.Done() {
		return nil
	}
	return object
}

func (o jsonObject) text() []byte {
	text := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(o)) {
		if i > 0 {
			text = append(text, ',')
		}
		quoted, _ := json.Marshal(name) // cannot fail on a string
		text = append(append(append(text, quoted...), ':'), o[name]...)
	}
	return append(text, '}')
}

// uuid returns the UUID of the table or view in a response, in lower case, or an empty string.
func (o jsonObject) uuid() string {
	for _, name := range []string{"table-uuid", "view-uuid"} {
		if r := jsonread.New(o["metadata"]); r.Peek() == '{' && r.Find(name) && r.Peek() == '"' {
			return strings.ToLower(string(r.Text()))
		}
	}
	return ""
}

// isCommitted reports whether a response has a table or view with a metadata file. A staged table has no file.
func (o jsonObject) isCommitted() bool {
	return o["metadata"] != nil && !isOneOf(string(o["metadata-location"]), "", "null", `""`)
}

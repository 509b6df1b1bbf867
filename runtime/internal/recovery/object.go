package recovery

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// This file finds the object of a request, and reads the response to its load.

// objectPaths returns the path of the request's object before and after the request. Both are empty if
// there is no object, or if the guard sends no subrequests.
func (r *Recovery) objectPaths() (before, after string) {
	if r.Position.Entry == nil {
		return "", ""
	}
	return r.objectPathsAt(r.Position.Entry.Request)
}

// objectPathsAt is like objectPaths, for the request as a layer of the server has received it.
func (r *Recovery) objectPathsAt(received *http.Request) (before, after string) {
	_, segments, ok := pathmatch.SplitBefore(r.Operation.Iceberg.Path, received.URL)
	if !ok {
		return "", ""
	}
	return r.Rule.ObjectPaths(segments, r.decodedBody, iceberg.DefaultSeparator)
}

// decodedBody returns the request body without its content codings.
func (r *Recovery) decodedBody() []byte {
	body, _ := httpmsg.Decode(r.HTTP.Header, nil, r.Body, r.MaxBody)
	return body
}

// loadedSuccess returns the response to the request with a table or view that a subrequest has returned.
func (r *Recovery) loadedSuccess(loaded httpmsg.Object) *Success {
	response := httpmsg.Object{}
	r.copyLoadedFields(response, loaded)
	return &Success{http.StatusOK, response}
}

// loadedFields are the members of a response that loadTable and loadView return too.
var loadedFields = []string{"metadata", "metadata-location", "config", "storage-credentials", "remote-signing-config", "read-restrictions"}

// copyLoadedFields replaces the members of a response by those of a loaded table or view.
func (r *Recovery) copyLoadedFields(response, loaded httpmsg.Object) {
	for name, text := range loaded {
		if r.Rule.ReturnsMember(name) || r.declaresSecretIn(name) {
			response[name] = text
		}
	}
}

// uuidOf returns the UUID of the object in a response, in lower case, or an empty string.
func (r *Recovery) uuidOf(response httpmsg.Object) string {
	names := []string{"table-uuid", "view-uuid"}
	if r.Rule.Kind == iceberg.Other { // its metadata may also have the UUID of a table that it belongs to
		names = []string{r.Rule.UUID}
	}
	for _, name := range names {
		m := jsonread.New(response["metadata"])
		hasField := name != "" && m.Peek() == '{' && m.Find(name)
		if hasField && m.Peek() == '"' {
			return strings.ToLower(string(m.Text()))
		}
	}
	return ""
}

// isCommitted reports whether a response has a table or view with a metadata file. A staged table has no file.
func isCommitted(o httpmsg.Object) bool {
	return o["metadata"] != nil && !slices.Contains([]string{"", "null", `""`}, string(o["metadata-location"]))
}

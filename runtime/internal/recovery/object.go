package recovery

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// This file locates a request's object and interprets the response from loading it.

// objectPaths returns the path of the request's object before and after the request. Both are empty
// if there is no object or the guard sends no subrequests.
func (r *Recovery) objectPaths() (before, after string) {
	if r.Position.Entry == nil {
		return "", ""
	}
	return r.objectPathsAt(r.Position.Entry.Request)
}

// objectPathsAt is like objectPaths, but uses the request as a given layer received it.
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

// loadedSuccess builds the request's success response from a loaded table or view.
func (r *Recovery) loadedSuccess(loaded httpmsg.Object) *Success {
	response := httpmsg.Object{}
	r.copyLoadedFields(response, loaded)
	return &Success{http.StatusOK, response}
}

const restrictionsField = "read-restrictions"

var (
	// callerFields are the fields of a load that depend on who is asking.
	callerFields = []string{restrictionsField, "labels"}
	// loadedFields are the response fields that loadTable and loadView also return.
	loadedFields = append([]string{"metadata", "metadata-location", "config", "storage-credentials", "remote-signing-config"}, callerFields...)
)

// returnedCallerFields returns the callerFields that the operation's response may have. Some
// servers send them after a commit too, although the spec doesn't.
func (r *Recovery) returnedCallerFields() []string {
	if r.Rule.Effect == iceberg.Commit && r.Rule.ReturnsObject() {
		return callerFields
	}
	return slices.DeleteFunc(slices.Clone(callerFields), func(name string) bool { return !r.Rule.ReturnsMember(name) })
}

// copyLoadedFields overwrites the fields of response with those of a loaded table or view.
func (r *Recovery) copyLoadedFields(response, loaded httpmsg.Object) {
	personal := r.returnedCallerFields()
	for _, name := range personal {
		delete(response, name) // the load omits those that don't apply to its caller
	}
	for name, text := range loaded {
		if r.Rule.ReturnsMember(name) || r.declaresSecretIn(name) || slices.Contains(personal, name) {
			response[name] = text
		}
	}
}

// uuidOf returns the lowercase UUID of the object in response, or "".
func (r *Recovery) uuidOf(response httpmsg.Object) string {
	names := []string{"table-uuid", "view-uuid"}
	if r.Rule.Kind == iceberg.Other { // its metadata may also contain a parent table's UUID
		names = []string{r.Rule.UUID}
	}
	for _, name := range names {
		m := jsonread.NewLenient(response["metadata"])
		hasField := name != "" && m.Peek() == '{' && m.Find(name)
		if hasField && m.Peek() == '"' {
			return strings.ToLower(string(m.Text()))
		}
	}
	return ""
}

// isCommitted reports whether a response contains a table or view with a metadata file. A staged
// table has none.
func isCommitted(o httpmsg.Object) bool {
	return o["metadata"] != nil && !slices.Contains([]string{"", "null", `""`}, string(o["metadata-location"]))
}

package runtime

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// newRecovery returns the recovery for the operation of a request.
func newRecovery(x *exchange) recovery {
	if !x.state.hasRule() {
		return opaqueRecovery{reader{x}}
	}
	r := &ruleRecovery{reader: reader{x}, rule: &x.state.standard.Rule}
	if r.rule.IsPartial() {
		return partialRecovery{r}
	}
	return r
}

// ruleRecovery is the recovery of an operation with an iceberg.Rule. It reads the object of the request to
// find out what an attempt has done, and whether a caller may see a replay. Its methods are in these files:
//
//	recovery_commit.go   the true outcome of a commit
//	recovery_loss.go     the outcome of a failed or lost attempt in two-phase mode
//	recovery_replay.go   the right to a replay
//	recovery_secrets.go  the parts of a response that are not stored, and their return in a replay
type ruleRecovery struct {
	reader
	rule     *iceberg.Rule
	before   subrequest.Response // the object before this attempt; see collectEvidence
	conflict commitState         // see confirmConflict
}

func (r *ruleRecovery) traits() traits {
	t := r.engineTraits()
	t.acceptsAnyUUID = r.rule.Effect == iceberg.Plan // DuckDB plans with version 4
	t.hasPlainSuccess = true
	t.needsRequestBody = r.r.Method == http.MethodPost && r.rule.Effect != iceberg.Drop
	t.isCheckedCommit = r.isCheckedCommit()
	t.needsBody = r.rule.ReturnsObject()
	t.isCorrectedWithoutKey = r.isCheckedCommit()
	return t
}

func (r *ruleRecovery) recheck() subrequest.Response {
	point := r.state.position.Entry
	if point == nil { // the hooks of Config replace all other reads
		point = entry.PointAt(r.r)
	}
	_, path := r.objectPathsAt(point.Request)
	return r.subrequests().Recheck(point, path)
}

// objectPaths returns the path of the request's object before and after the request. Both are empty if
// there is no object, or if the guard sends no reads.
func (r *ruleRecovery) objectPaths() (before, after string) {
	if r.state.position.Entry == nil {
		return "", ""
	}
	return r.objectPathsAt(r.state.position.Entry.Request)
}

// objectPathsAt is like objectPaths, for the request as a layer of the server has received it.
func (r *ruleRecovery) objectPathsAt(received *http.Request) (before, after string) {
	_, segments, ok := pathmatch.SplitBefore(r.state.standard.Path, received.URL)
	if !ok {
		return "", ""
	}
	return r.rule.ObjectPaths(segments, r.decodedBody, iceberg.DefaultSeparator)
}

// decodedBody returns the request body without its content codings.
func (r *ruleRecovery) decodedBody() []byte {
	body, _ := httpmsg.Decode(r.r.Header, nil, r.state.body, r.state.maxBody)
	return body
}

func (r *ruleRecovery) isHarmless() bool { return r.rule.IsHarmless(r.decodedBody) }

// newSuccess returns a response that the guard has built. body may be nil.
func (r *ruleRecovery) newSuccess(status int, body httpmsg.Object) *attempt {
	a := &attempt{status: status, succeeded: true, header: r.w.Header().Clone()}
	if body != nil {
		a.header.Set("Content-Type", "application/json")
		a.body.Write(body.Text())
	}
	return a
}

// loadedSuccess returns the response to the request with a table or view that a read has returned.
func (r *ruleRecovery) loadedSuccess(loaded httpmsg.Object) *attempt {
	response := httpmsg.Object{}
	r.copyLoadedMembers(response, loaded)
	return r.newSuccess(http.StatusOK, response)
}

// loadedMembers are the members of a response that loadTable and loadView return too.
var loadedMembers = []string{"metadata", "metadata-location", "config", "storage-credentials", "remote-signing-config", "read-restrictions"}

// copyLoadedMembers replaces the members of a response by those of a loaded table or view.
func (r *ruleRecovery) copyLoadedMembers(response, loaded httpmsg.Object) {
	for name, text := range loaded {
		if r.rule.ReturnsMember(name) || r.declaresSecretIn(name) {
			response[name] = text
		}
	}
}

// uuidOf returns the UUID of the object in a response, in lower case, or an empty string.
func (r *ruleRecovery) uuidOf(response httpmsg.Object) string {
	names := []string{"table-uuid", "view-uuid"}
	if r.rule.Kind == iceberg.Other { // its metadata may also have the UUID of a table that it belongs to
		names = []string{r.rule.UUID}
	}
	for _, name := range names {
		m := jsonread.New(response["metadata"])
		hasMember := name != "" && m.Peek() == '{' && m.Find(name)
		if hasMember && m.Peek() == '"' {
			return strings.ToLower(string(m.Text()))
		}
	}
	return ""
}

// isCommitted reports whether a response has a table or view with a metadata file. A staged table has no file.
func isCommitted(o httpmsg.Object) bool {
	return o["metadata"] != nil && !isOneOf(string(o["metadata-location"]), "", "null", `""`)
}

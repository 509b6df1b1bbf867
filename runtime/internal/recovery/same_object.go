package recovery

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file finds out whether a name still belongs to the same object, if no subrequest has returned that object
// before the first attempt. The subrequest before a drop can fail or lag, and a commit has no such subrequest. The first later
// subrequest then takes its place, provided that its object is older than the attempt.

// These values stand in preImage in place of a digest. Earlier releases take them for the digests of another object.
const (
	// unreadableFile means that no subrequest has loaded the object so far.
	unreadableFile = "unreadable"
	// goneObject means that the name was free after the attempt, or belonged to a new object.
	goneObject = "gone"
)

// shortOutage is how long subrequests must fail before their object counts as damaged. It is well below the five
// seconds in which Java uses up its retries after 503.
const shortOutage = 2 * time.Second

// isDrop reports whether the request drops a namespace, a table or a view. Clients repeat these without a key too.
func (r *Recovery) isDrop() bool {
	isDelete := r.Rule.Effect == iceberg.Drop && r.HTTP.Method == http.MethodDelete
	return isDelete && slices.Contains([]iceberg.Kind{iceberg.Namespace, iceberg.Table, iceberg.View}, r.Rule.Kind)
}

// failsToLoad reports whether the server could not load an object. A 429 or a timeout says nothing about the object.
func failsToLoad(found subrequest.Response) bool {
	return found.Result == verdict.ReadFailed && found.Status != http.StatusTooManyRequests && !found.HasTimedOut
}

// isVersionBefore reports whether a table was last changed before a time in Unix milliseconds. If the subrequest
// before the attempt has shown another version of this table, then that subrequest has lagged.
func isVersionBefore(table subrequest.Response, start int64) bool {
	updated, err := strconv.ParseInt(string(httpmsg.SplitObject(table.Object["metadata"])["last-updated-ms"]), 10, 64)
	return err == nil && updated < start
}

// inspectUnseenDrop is inspectObject for a drop whose object no subrequest has returned so far.
func (r *Recovery) inspectUnseenDrop(h *History, first preImage) (found Finding) {
	path, _ := r.objectPaths()
	sentAt := r.Settings.Now() // the duration of a slow subrequest must not count as a part of the outage
	now := r.Subrequests.GetPatiently(path)
	found.Read = now.Result
	start := time.UnixMilli(first.start)
	// A namespace has no age, but a catalog drops only an empty namespace.
	isOld := r.Rule.Kind == iceberg.Namespace || iceberg.ExistedBefore(now.Object["metadata"], start)
	fingerprint := r.fingerprint(h, now)
	hasVanished := now.Result == verdict.ReadMissing && first.file == unreadableFile

	switch {
	case fingerprint != "" && isOld:
		found.Trace = verdict.Unchanged
		if isCommitted(now.Object) {
			found.Trace = verdict.SameFile
		}
		replacePreImage(h, preImage{first.start, fingerprint, fileDigest(h, now)})
	case fingerprint != "", hasVanished:
		replacePreImage(h, preImage{start: first.start, before: goneObject})
	case failsToLoad(now) && first.file == unreadableFile && sentAt.Sub(start) >= shortOutage:
		found.Trace = verdict.NeverLoads
	}
	return found
}

// unboundChanges returns the changes of a commit that a new table of the same name would accept too. It
// leaves out those without a snapshot if another table of the transaction can show the commit. request may be nil.
func unboundChanges(request *commitcheck.Request) (unbound []commitcheck.Change) {
	if request == nil {
		return nil
	}
	isRecognizable := request.IsRecognizable()
	for _, change := range request.Changes {
		if change.Commit.FitsAnyTable() && change.Commit.IsRecognizable() == isRecognizable {
			unbound = append(unbound, change)
		}
	}
	return unbound
}

// rememberTables keeps the UUIDs of the tables that a failed commit does not identify itself. A retry must not
// supply them, because any table may have got the name in the meantime.
func (r *Recovery) rememberTables(h *History, request *commitcheck.Request) {
	first := preImageOf(h)
	if first.start == 0 || h.WasLost || len(unboundChanges(request)) == 0 {
		return
	}
	dated := *request
	dated.Start = time.UnixMilli(first.start) // otherwise a commit without a snapshot loads no table
	first.before = r.unboundTables(h, r.findCommit(&dated))
	replacePreImage(h, first)
}

// hasSameTables reports whether a second run of a commit would reach the same tables as the first.
func (r *Recovery) hasSameTables(h *History, state commitState) bool {
	if len(unboundChanges(state.request)) == 0 {
		return true
	}
	before := preImageOf(h).before
	return before != "" && before == r.unboundTables(h, state)
}

// unboundTables returns a digest of the UUIDs of the tables of unboundChanges. It is empty if one of these
// tables was not loaded, or was created after the start of the first attempt.
func (r *Recovery) unboundTables(h *History, state commitState) string {
	var uuids []string
	for _, change := range unboundChanges(state.request) {
		metadata := state.tables[change.Commit]
		uuid := string(httpmsg.SplitObject(metadata)["table-uuid"])
		if uuid == "" || !iceberg.ExistedBefore(metadata, state.request.Start) {
			return ""
		}
		uuids = append(uuids, strings.ToLower(uuid))
	}
	return h.digest(uuids...)
}

package recovery

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// This file determines whether a name still refers to the same object. Commits have no load before
// the first attempt, so the subrequest right after it stands in, provided that its table is older
// than the attempt.

// isDrop reports whether the request drops a namespace, table or view. Clients retry these even
// without a key.
func (r *Recovery) isDrop() bool {
	isDelete := r.Rule.Effect == iceberg.Drop && r.HTTP.Method == http.MethodDelete
	return isDelete && slices.Contains([]iceberg.Kind{iceberg.Namespace, iceberg.Table, iceberg.View}, r.Rule.Kind)
}

// isVersionBefore reports whether a table was last updated before start, in Unix milliseconds. If
// so, and the load before the attempt returned a different version, that load was stale.
func isVersionBefore(table subrequest.Response, start int64) bool {
	updated, err := strconv.ParseInt(string(httpmsg.SplitObject(table.Object["metadata"])["last-updated-ms"]), 10, 64)
	return err == nil && updated < start
}

// unboundChanges returns the changes in a commit that a new table of the same name would also
// accept. Changes without a snapshot are omitted if another table in the transaction can show the
// commit. request may be nil.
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

// rememberTables saves the UUIDs of the tables that a failed commit doesn't identify itself. A
// retry must not supply them, because the name may refer to a different table by then.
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

// hasSameTables reports whether rerunning a commit would reach the same tables as the first run.
func (r *Recovery) hasSameTables(h *History, state commitState) bool {
	if len(unboundChanges(state.request)) == 0 {
		return true
	}
	before := preImageOf(h).before
	return before != "" && before == r.unboundTables(h, state)
}

// unboundTables returns a digest of the table UUIDs for unboundChanges, or "" if one of those
// tables wasn't loaded or was created after the first attempt started.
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

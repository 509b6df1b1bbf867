package recovery

import (
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// A partial rule describes only an operation's shape, such as dropping a function, or only how to
// load its object; see iceberg.Rule.IsPartial. It must never be less safe than having no rule, even
// if the object has no UUID or the server doesn't implement the load. The restrictions on
// operations without a rule therefore apply unless a subrequest returns the object with its UUID.

// isPreImageUseless reports whether loading the object before the attempt could prove nothing under
// a partial rule. A creation, for example, may leave an existing object unchanged and add its own
// under a different name.
func (r *Recovery) isPreImageUseless() bool {
	lacksUUID := r.Rule.Kind == iceberg.Other && r.Rule.UUID == ""
	return r.Rule.Effect == iceberg.Opaque || r.Rule.Effect == iceberg.Create || lacksUUID
}

func (r *Recovery) checkPartialReplay(h *History, o *store.Outcome) ReplayCheck {
	check := r.checkReplayWithRule(h, o)
	uuid := outcome.NoteOf(o).UUID
	loadsSameData := r.Rule.ReturnsObject() && uuid != "" && uuid == r.uuidOf(check.Subrequest.Object)
	if loadsSameData || !slices.Contains([]verdict.Action{verdict.Replay, verdict.Rebuild, verdict.NotReplayable}, check.Action) {
		return check
	}
	if strict := r.checkReplayWithoutRule(check.Subrequest, h, o); strict.Action != verdict.Replay {
		return strict
	}
	return check
}

// partialFingerprint implements fingerprint for a partial rule. It covers all metadata, because the
// request may change any part of it. It returns "" if equal loads would prove nothing: without a
// UUID the object may be a new one, and without a metadata file a concurrent writer may have undone
// an update.
func (r *Recovery) partialFingerprint(h *History, object httpmsg.Object) string {
	if r.uuidOf(object) == "" {
		return ""
	}
	if r.Rule.Effect == iceberg.Update && !isCommitted(object) {
		return ""
	}
	return h.digest(string(object["metadata-location"]), string(object["metadata"]))
}

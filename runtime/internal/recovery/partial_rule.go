package recovery

import (
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// A partial rule describes only the shape of an operation, such as the drop of a function, or only its load; see
// iceberg.Rule.IsPartial. It must never be less safe than no rule, also if the object has no UUID or the server lacks the load.
// So it keeps the limits of an operation without a rule, unless a subrequest shows the object with its UUID.

// isPreImageUseless reports whether a load before the attempt could prove nothing with a partial rule. A creation may leave an
// existing object unchanged, and add its own object under another name.
func (r *Recovery) isPreImageUseless() bool {
	lacksUUID := r.Rule.Kind == iceberg.Other && r.Rule.UUID == ""
	return r.Rule.Effect == iceberg.Opaque || r.Rule.Effect == iceberg.Create || lacksUUID
}

func (r *Recovery) checkPartialReplay(h *History, o *store.Outcome) ReplayCheck {
	check := r.checkReplayWithRule(h, o)
	if check.Action == verdict.NotReplayable { // without new secrets from the load, the caller gets the same as without a rule
		return r.checkReplayWithoutRule(check.Subrequest, h, o)
	}
	uuid := outcome.NoteOf(o).UUID
	loadsSameData := r.Rule.ReturnsObject() && uuid != "" && uuid == r.uuidOf(check.Subrequest.Object)
	if loadsSameData || !slices.Contains([]verdict.Action{verdict.Replay, verdict.Rebuild}, check.Action) {
		return check
	}
	if strict := r.checkReplayWithoutRule(check.Subrequest, h, o); strict.Action != verdict.Replay {
		return strict
	}
	return check
}

// partialFingerprint is fingerprint for a partial rule. It covers all metadata, because the request may
// change any part of it. It is empty if equal loads would prove nothing: without a UUID the object may be a new one,
// and without a metadata file a rival may have undone an update.
func (r *Recovery) partialFingerprint(h *History, object httpmsg.Object) string {
	if r.uuidOf(object) == "" {
		return ""
	}
	if r.Rule.Effect == iceberg.Update && !isCommitted(object) {
		return ""
	}
	return h.digest(string(object["metadata-location"]), string(object["metadata"]))
}

package runtime

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// partialRecovery is the recovery of an operation whose rule describes only its shape, such as the drop of a
// function, or only its load; see iceberg.Rule.IsPartial. It must never be less safe than opaqueRecovery, also if the object has
// no UUID or the server lacks the load. So it keeps the limits of that recovery, unless a read shows the object with its UUID.
type partialRecovery struct{ *ruleRecovery }

func (p partialRecovery) opaque() opaqueRecovery { return opaqueRecovery{p.reader} }

func (p partialRecovery) traits() traits {
	t := p.opaque().traits()
	t.isCheckedCommit = p.isCheckedCommit()
	t.needsBody = p.rule.ReturnsObject()
	t.hasPlainSuccess = t.needsBody || p.state.op.Status == http.StatusNoContent
	return t
}

// lossFacts never calls a creation safe to repeat. A missing object proves nothing, because a rival may have dropped it.
func (p partialRecovery) lossFacts(k *keyedRequest) verdict.LossFacts { return p.opaque().lossFacts(k) }

// collectEvidence sends no read that could prove nothing. A creation may leave an existing object unchanged, and
// add its own object under another name.
func (p partialRecovery) collectEvidence(k *keyedRequest) string {
	lacksUUID := p.rule.Kind == iceberg.Other && p.rule.UUID == ""
	if isOneOf(p.rule.Effect, iceberg.Opaque, iceberg.Create) || lacksUUID {
		return ""
	}
	return p.ruleRecovery.collectEvidence(k)
}

// findLostAttempt accepts an unchanged object as proof only if reads cannot lag. An old copy of a dropped object would
// let the retry drop a new object of the same name.
func (p partialRecovery) findLostAttempt(ctx context.Context, k *keyedRequest) finding {
	found := p.ruleRecovery.findLostAttempt(ctx, k)
	if !p.g.cfg.ConsistentReads && isOneOf(found.Trace, verdict.Unchanged, verdict.SameFile) {
		found.Trace = verdict.NoProof
	}
	return found
}

func (p partialRecovery) checkReplay(k *keyedRequest, o *store.Outcome) replayCheck {
	check := p.ruleRecovery.checkReplay(k, o)
	if check.Action == verdict.NotReplayable { // without new secrets from the load, the caller gets the same as without a rule
		return p.opaque().checkReplayAfter(check.read, k, o)
	}
	uuid := outcome.NoteOf(o).UUID
	loadsSameData := p.rule.ReturnsObject() && uuid != "" && uuid == p.uuidOf(check.read.Object)
	if loadsSameData || !isOneOf(check.Action, verdict.Replay, verdict.Rebuild) {
		return check
	}
	if strict := p.opaque().checkReplayAfter(check.read, k, o); strict.Action != verdict.Replay {
		return strict
	}
	return check
}

// partialFingerprint is ruleRecovery.fingerprint for a partial rule. It covers all metadata, because the request may
// change any part of it. It is empty if equal loads would prove nothing: without a UUID the object may be a new one,
// and without a metadata file a rival may have undone an update.
func (r *ruleRecovery) partialFingerprint(k *keyedRequest, object httpmsg.Object) string {
	if r.uuidOf(object) == "" {
		return ""
	}
	if r.rule.Effect == iceberg.Update && !isCommitted(object) {
		return ""
	}
	return k.digest(string(object["metadata-location"]), string(object["metadata"]))
}

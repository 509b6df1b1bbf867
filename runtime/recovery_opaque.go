package runtime

import (
	"context"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// opaqueRecovery is the recovery of an operation whose effect the guard does not know. No read can show
// the outcome of such a request. A read can still show the caller's rights; see recovery_rights.go.
type opaqueRecovery struct{ reader }

func (o opaqueRecovery) traits() traits { return o.engineTraits() }

func (opaqueRecovery) isHarmless() bool { return false }

func (opaqueRecovery) recheck() subrequest.Response { return subrequest.Response{} }

func (opaqueRecovery) collectEvidence(*keyedRequest) string { return "" }

func (opaqueRecovery) verify(_ context.Context, _ *keyedRequest, a *attempt) (sent, stored *attempt, isUnobserved bool) {
	return a, a, false
}

func (o opaqueRecovery) findLostAttempt(ctx context.Context, k *keyedRequest) finding {
	found, _ := o.askReconcile(ctx, k, "")
	return found
}

func (o opaqueRecovery) lossFacts(k *keyedRequest) verdict.LossFacts {
	op := o.state.op
	isOtherAPI := op.CheckKey != nil
	acceptsOldKey := o.isEarlierCode() || isOtherAPI
	return verdict.LossFacts{
		ReadOnly:     o.g.cfg.isReadOnly(op),
		HasReconcile: o.isEarlierCode() && o.g.cfg.Reconcile != nil,
		MayBeFirst:   acceptsOldKey && !k.wasLost() && k.keyPredatesGuard(),
		ExpectsRerun: o.isEarlierCode() && !isOtherAPI && !o.state.position.IsProtected,
	}
}

// isEarlierCode reports whether the operation has no Rule at all, as in the code that earlier releases have generated.
// Such code keeps its behaviour: for example, its handlers may rely on a second run.
func (o opaqueRecovery) isEarlierCode() bool { return o.state.op.Rule == nil }

func (opaqueRecovery) correct(a *attempt, _ bool) *attempt { return a }

func (opaqueRecovery) confirmConflict() {}

func (opaqueRecovery) showsSuccess(*attempt) bool { return false }

func (o opaqueRecovery) findSecrets(body []byte, _ *outcome.Note) (secrets []outcome.Secret, omit bool) {
	if o.isEarlierCode() {
		return o.state.responses.Secrets, false
	}
	return o.state.responses.SecretsIn(body), false
}

func (o opaqueRecovery) checkReplay(k *keyedRequest, stored *store.Outcome) replayCheck {
	return o.checkReplayAfter(subrequest.Response{}, k, stored)
}

// checkReplayAfter is checkReplay if the guard has already sent the load of a rule. loaded may be the zero value.
func (o opaqueRecovery) checkReplayAfter(loaded subrequest.Response, k *keyedRequest, stored *store.Outcome) replayCheck {
	var found subrequest.Response
	readsObject := false
	if !o.isAuthorized() {
		found, readsObject = o.readRights(loaded, outcome.HasData(stored))
	}

	facts := o.replayFacts(k, stored, outcome.NoteOf(stored), found)
	facts.IsOpaque = true
	facts.ReadsObject = readsObject
	facts.ListsNamespaces = o.listsNamespaces
	if !o.isEarlierCode() && !o.state.op.needsPrincipal() {
		facts.HandlerMayAuthenticate = len(o.caller.Credentials()) > 0 && !o.subrequests().KnowsPrincipal(found)
	}
	return replayCheck{Verdict: verdict.OnReplay(facts), read: found}
}

package recovery

import (
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// No subrequest can show the outcome of an operation without a rule. One can still show the caller's rights: it
// loads the nearest object up the path of the request, such as loadTable for POST /tables/{table}/rollback.

func (r *Recovery) lossFactsWithoutRule(h *History, isReadOnly bool) verdict.LossFacts {
	acceptsOldKey := r.Operation.IsEarlierCode || r.Operation.IsOtherAPI
	return verdict.LossFacts{
		ReadOnly:     isReadOnly,
		HasReconcile: r.Operation.IsEarlierCode && r.Settings.HasReconcile,
		MayBeFirst:   acceptsOldKey && !h.WasLost && h.PredatesGuard,
		ExpectsRerun: r.Operation.IsEarlierCode && !r.Operation.IsOtherAPI && !r.Position.IsProtected,
	}
}

// checkReplayWithoutRule is CheckReplay without a rule. loaded is the result of a partial rule's load, or the zero value.
func (r *Recovery) checkReplayWithoutRule(loaded subrequest.Response, h *History, stored *store.Outcome) ReplayCheck {
	var found subrequest.Response
	readsObject := false
	if !r.isAuthorized() {
		found, readsObject = r.checkPermission(loaded, outcome.HasData(stored))
	}

	facts := r.replayFacts(h, stored, outcome.NoteOf(stored), found)
	facts.IsOpaque = true
	facts.ReadsObject = readsObject
	facts.ListsNamespaces = r.listsNamespaces
	if !r.Operation.IsEarlierCode && !r.Operation.IsOtherAPI {
		facts.HandlerMayAuthenticate = len(r.Caller.Credentials()) > 0 && !r.Subrequests.KnowsPrincipal(found)
	}
	return ReplayCheck{Verdict: verdict.OnReplay(facts), Subrequest: found}
}

// checkPermission returns the subrequest that shows the caller's rights. loaded is the result of the rule's load, or the zero
// value. If readsObject is false, the server has no such GET or its object is missing, and the result is that of Sender.Probe.
func (r *Recovery) checkPermission(loaded subrequest.Response, hasData bool) (found subrequest.Response, readsObject bool) {
	found = loaded
	if !found.ShowsRights() {
		found = r.Subrequests.GetNearest(hasData)
	}
	if found.ShowsRights() {
		return found, true
	}
	return r.Subrequests.Probe(), false
}

func (r *Recovery) secretsWithoutRule(body []byte) []outcome.Secret {
	if r.Operation.IsEarlierCode {
		return r.Operation.Responses.Secrets
	}
	return r.Operation.Responses.SecretsIn(body)
}

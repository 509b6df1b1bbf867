package runtime

import (
	"cmp"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// This file gathers the facts about the right to a replay. A replay does not reach the handler, which may
// check the rights. So the guard reads the object of the request as the caller.

func (r *ruleRecovery) checkReplay(k *keyedRequest, o *store.Outcome) (check replayCheck) {
	note := outcome.NoteOf(o)
	isIncomplete := r.isRecordIncomplete(o, note)
	_, path := r.objectPaths()
	check.read = r.readForReplay(path, isIncomplete, func(found subrequest.Response) bool { return r.isFirstCaller(k, note, found) })

	facts := r.replayFacts(k, o, note, check.read)
	facts.IsIncomplete = isIncomplete
	facts.IsPlan = r.rule.Effect == iceberg.Plan
	facts.IsStaged = r.rule.IsStaged(r.decodedBody)
	facts.DeletesAfterAnyError = r.rule.Effect == iceberg.Commit && r.engine().DeletesAfterAnyError()
	facts.ReadsObject = path != ""
	if check.read.Result == verdict.ReadFound && r.uuidOf(check.read.Object) == note.UUID {
		facts.IsSameObject = note.UUID != "" || showsProperties(check.read.Object, o)
	}
	facts.ListsNamespaces = r.listsNamespaces
	facts.CanRebuild = func() bool {
		check.success = r.rebuild(o, note, path, check.read)
		return check.success != nil
	}

	check.Verdict = verdict.OnReplay(facts)
	if check.Action == verdict.SucceedWithoutData {
		check.success = r.commitSuccess(r.r.Context(), nil)
	}
	return check
}

// isRecordIncomplete reports whether a stored success lacks its body, or secrets that the client needs.
func (r *ruleRecovery) isRecordIncomplete(o *store.Outcome, note outcome.Note) bool {
	if !httpmsg.IsSuccess(o.Status) || o.Kind == store.KindSummary { // Config.Replay completes a summary
		return false
	}
	return o.Kind == store.KindOmitted || r.needsSecrets(note)
}

// showsProperties reports whether a namespace has the properties in a stored response. Without a UUID, that is the
// only sign that the response shows nothing of another tenant's namespace with the same name.
func showsProperties(namespace httpmsg.Object, o *store.Outcome) bool {
	body, _ := outcome.Body(o)
	return hasPropertiesOf(namespace, httpmsg.SplitObject(body))
}

func hasPropertiesOf(namespace, response httpmsg.Object) bool {
	loaded := propertiesOf(namespace)
	for name, value := range propertiesOf(response) {
		if loaded[name] != value {
			return false
		}
	}
	return true
}

// readForReplay reads the object at path, if the caller's right or an incomplete record needs it.
func (r *ruleRecovery) readForReplay(path string, isIncomplete bool, isFirstCaller func(subrequest.Response) bool) (found subrequest.Response) {
	isAuthorized := r.isAuthorized()
	if isIncomplete {
		found = r.subrequests().GetWithCredentials(cmp.Or(path, iceberg.NamespacesPath))
	} else if !isAuthorized {
		found = r.subrequests().Get(cmp.Or(path, iceberg.NamespacesPath))
	}

	if isAuthorized || found.Result != verdict.ReadFound || !r.mayHaveRightsOutside() {
		return found
	}
	// The first caller has already been sent the stored response, so only newer data needs a further check.
	if !isIncomplete && isFirstCaller(found) {
		return found
	}

	outermost := entry.PointAt(r.entryRequest())
	if entry.HTTPServerOf(r.r) == nil {
		outermost = r.state.position.Entry
	}
	outer := r.subrequests().GetFrom(outermost, path)
	// The retry may have used up the caller's quota. These middlewares have just allowed the creation to its first caller.
	isThrottled := outer.IsStopped && outer.Status == http.StatusTooManyRequests
	if isThrottled && isFirstCaller(found) {
		return found
	}
	isForbidden := outer.Result == verdict.ReadDenied && outer.Status == http.StatusForbidden
	if isForbidden || outer.LeavesRightUnknown() {
		return outer
	}
	return found
}

// mayHaveRightsOutside reports whether a middleware that the read has skipped may allow this creation, but
// forbid the read of its object. The replay would have new storage credentials.
func (r *ruleRecovery) mayHaveRightsOutside() bool {
	if !r.rule.ReturnsObject() || r.state.op.StateUnknown { // it is no creation
		return false
	}

	p := r.state.position
	hasEnteredAtRouter := p.Entry != nil && p.Entry.Server != nil && entry.HTTPServerOf(r.r) != nil
	hasSkipped := p.Inner != nil || hasEnteredAtRouter
	return hasSkipped && len(r.caller.Credentials()) > 0
}

// isAuthorized reports whether Config.Authorize replaces the read before a replay.
func (r reader) isAuthorized() bool {
	if r.g.cfg.Authorize == nil {
		return false
	}
	return Principal(r.r.Context()) != "" || !r.state.position.CanSend
}

func (r reader) listsNamespaces() bool { return r.subrequests().Probe().Result == verdict.ReadFound }

// replayFacts returns the facts that do not depend on the rule of the operation. found is the caller's read.
func (r reader) replayFacts(k *keyedRequest, o *store.Outcome, note outcome.Note, found subrequest.Response) verdict.ReplayFacts {
	// A caller may have the right to an unknown operation without the right to the read. It would take a 403 or a 404 for a failure.
	isHidden := found.Status == http.StatusNotFound && found.Result == verdict.ReadDenied
	lacksRightToRead := found.Status == http.StatusForbidden || isHidden
	mayHaveRight := !r.state.standard.IsKnown() && lacksRightToRead
	facts := verdict.ReplayFacts{
		Status:            o.Status,
		HasData:           outcome.HasData(o),
		IsOmitted:         o.Kind == store.KindOmitted,
		HadSecrets:        note.HadSecrets,
		MisreadsRefusal:   r.state.op.StateUnknown || mayHaveRight,
		IsDelete:          r.r.Method == http.MethodDelete,
		IsAuthorized:      r.isAuthorized(),
		Caller:            r.callerOf(k, note, found),
		LacksRequiredAuth: r.caller.LacksRequiredAuth() && !note.WasAnonymous,
		Read:              found.Result,
		ReadStatus:        found.Status,
	}
	// A response without data needs no right to its object, but the server must still accept the caller.
	if found.IsInconclusive {
		facts.IsInconclusive = facts.HasData || r.subrequests().MayBeRefused(found)
	}
	if found.IsInconclusive && found.RefusesCaller() && r.subrequests().MayBeRefused(found) { // such as a redirect to a login
		facts.IsInconclusive = false
		facts.Read = verdict.ReadDenied
		facts.ReadStatus = http.StatusUnauthorized
	}
	return facts
}

// callerOf compares the sender of a retry with that of the first attempt.
func (r reader) callerOf(k *keyedRequest, note outcome.Note, found subrequest.Response) verdict.Caller {
	switch {
	case found.IsUnverified: // the same token without its proof would look like the first caller
		return verdict.OtherCredentials
	case r.isFirstCaller(k, note, found):
		return verdict.FirstCaller
	case note.Principal != "" && found.Principal != "":
		return verdict.OtherPrincipal
	case len(r.caller.Credentials()) == 0, r.caller.LacksRequiredAuth():
		return verdict.NoCredentials
	}
	return verdict.OtherCredentials
}

// isFirstCaller reports whether the retry has the principal or the credentials of the first attempt.
func (r reader) isFirstCaller(k *keyedRequest, note outcome.Note, found subrequest.Response) bool {
	name := cmp.Or(found.Principal, Principal(r.r.Context()))
	hasOnlyCredentials := name == "" && note.Credentials != ""
	if note.Principal != "" && !hasOnlyCredentials {
		return note.Principal == k.digest(name)
	}
	if note.Credentials == "" { // also if an earlier release has written the record
		return Principal(r.r.Context()) != "" || !r.subrequests().MayBeRefused(found)
	}
	return note.Credentials == k.digest(r.caller.Credentials()...)
}

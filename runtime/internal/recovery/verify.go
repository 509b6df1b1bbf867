package recovery

import (
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file checks a two-phase attempt as soon as it ends, because other requests may hide its
// change before the retry arrives.

// slowAttempt is how long an attempt can run before other requests may have undone its change.
const slowAttempt = 5 * time.Second

// Verify checks an attempt that didn't report success. isKeyFresh is true if the record of any
// earlier attempt would still exist.
//
// If isCommit is true, the decision is left to CheckCommit. Call VerifyCreation after that, unless
// the client gets a success.
func (r *Recovery) Verify(h *History, a Attempt, isKeyFresh bool) (_ Decision, isCommit bool) {
	if a.IsRefusalOfCaller && isKeyFresh { // the handler didn't run
		return keep, false
	}
	if r.Rule == nil || !r.Position.CanSend || r.IsHarmless() {
		return keep, false
	}

	request := r.parseCommit()
	isUnknown := a.IsSilent || a.MayBeApplied
	if request != nil && isUnknown {
		r.rememberTables(h, request)
	}
	if request == nil || !request.IsRecognizable() {
		return r.verifyChange(h, a, verdict.FailureFacts{IsSlow: a.Duration > slowAttempt, IsCommit: request != nil}), false
	}
	r.isCreatingCommit = r.creates(request)
	return keep, true
}

// VerifyCreation completes Verify for a failed commit. A commit normally stays visible in its
// table's history, but a new table could be renamed, so for a commit that creates a table it checks
// right away that the table is missing.
func (r *Recovery) VerifyCreation(h *History, a Attempt) {
	if r.isCreatingCommit {
		h.isUnverified = a.Duration > slowAttempt || r.inspect(h).Read != verdict.ReadMissing
	}
}

// verifyChange implements Verify for a request with no random ID to search for.
func (r *Recovery) verifyChange(h *History, a Attempt, facts verdict.FailureFacts) Decision {
	isRejection := httpmsg.IsClientError(a.Status) && !a.MayBeApplied
	if isRejection || a.IsMarkedNotApplied {
		return keep
	}

	found := r.inspect(h)
	if a.IsSilent && r.isDrop() && preImageOf(h).before == "" {
		found.Evidence = r.inspectUnseenDrop()
	}
	facts.IsSilent = a.Succeeded
	facts.MayStillRun = a.MayStillRun
	facts.SafeToRepeat = r.isSafeToRepeat()
	facts.Evidence = found.Evidence
	facts.IsUncheckedDrop = r.isDrop() && r.Rule.Kind != iceberg.Namespace && found.Read == verdict.ReadFailed

	// This matters after a success too, because it isn't stored unless the change is durable.
	h.isUnverified = facts.LeavesUnverified()
	return Decision{verdict.AfterFailure(facts), found.Success}
}

// inspectUnseenDrop checks the implicit success of a drop whose object wasn't loaded beforehand.
// Any object with that name may be the one that the handler should have dropped.
func (r *Recovery) inspectUnseenDrop() verdict.Evidence {
	path, _ := r.objectPaths()
	found := verdict.Evidence{Read: r.Subrequests.GetPatiently(path).Result}
	if found.Read == verdict.ReadFound {
		found.Trace = verdict.Unchanged
	}
	return found
}

// ShowsSuccess reports whether a subrequest confirms the change that the handler reported in a. h
// is nil without a key, and elapsed is the age of the request.
//
// It needs less proof than inspect, because the handler is known to have made its change. The only
// question is whether that change was just rolled back.
func (r *Recovery) ShowsSuccess(h *History, a Attempt, elapsed time.Duration) bool {
	if r.Rule == nil {
		return false
	}
	if r.IsHarmless() {
		return true
	}
	if request := r.parseCommit(); request != nil {
		request.Start = r.Settings.Now().Add(-elapsed)
		return r.findCommit(request).State == commitcheck.Applied
	}
	if h == nil { // nothing is stored
		return true
	}
	// These changes have no random ID, so a concurrent writer may have made a similar one after a
	// rollback. A finished transaction is usually detectable, though: a subrequest from the inner
	// layer inherits it through the context, and fails.
	path, _ := r.objectPaths()
	if r.Position.IsInnerDirect && r.Subrequests.GetDirectly(path).Result == verdict.ReadFailed {
		return false
	}

	now := r.Subrequests.GetPatiently(path)
	switch {
	case r.Rule.Effect == iceberg.Create || r.creates(nil):
		return r.showsCreation(a, now)
	// A missing object may also have been renamed, so a transaction must have been ruled out.
	case r.Rule.Effect == iceberg.Drop:
		return now.Result == verdict.ReadMissing && r.Position.IsInnerDirect
	default:
		return r.successOfChange(h, preImageOf(h).before, now) != nil
	}
}

// showsCreation reports whether now contains the object that the handler reported creating in a.
func (r *Recovery) showsCreation(a Attempt, now subrequest.Response) bool {
	if now.Result != verdict.ReadFound {
		return false
	}

	body, _ := httpmsg.Decode(a.Header, nil, a.Body, httpmsg.MaxBody)
	created := httpmsg.SplitObject(body)
	isOtherObject := created != nil && r.uuidOf(now.Object) != r.uuidOf(created)
	return !isOtherObject && hasPropertiesOf(now.Object, created)
}

package recovery

import (
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file gathers the facts that verdict.AfterLoss needs for the retry of a lost attempt.

// FindLostAttempt determines whether an earlier attempt with the same key was applied.
func (r *Recovery) FindLostAttempt(h *History) Finding {
	if r.Rule == nil {
		return Finding{}
	}
	found := r.inspect(h)
	// With a partial rule, a stale copy of a dropped object would let the retry drop a new object
	// of the same name.
	mayBeOld := r.Rule.IsPartial() && !r.Settings.ConsistentReads
	looksUnchanged := found.Trace == verdict.Unchanged || found.Trace == verdict.SameFile
	if mayBeOld && looksUnchanged {
		found.Trace = verdict.NoProof
	}
	return found
}

// MayGetResult reports whether the caller may receive the result of the application's Reconcile
// hook, which requires the same permission as a replay.
func (r *Recovery) MayGetResult() (_ verdict.Read, isAllowed bool) {
	var path string
	if r.Rule != nil {
		_, path = r.objectPaths()
	}
	found := r.Subrequests.Get(path)
	if path == "" || r.Rule.IsPartial() {
		found, _ = r.checkPermission(found, true)
	}
	return found.Result, !found.LeavesRightUnknown() && !r.Subrequests.MayBeRefused(found)
}

// Complete adds the facts about the request to a result of Reconcile or MayGetResult. It sends no
// subrequest.
func (r *Recovery) Complete(h *History, found verdict.Evidence) verdict.Evidence {
	if r.Rule == nil {
		return found
	}
	request := r.parseCommit()
	found.Creates = r.creates(request)
	found.Unverified = isLossUnverified(h)
	found.MayBeOtherTable = found.Trace == verdict.NoProof && len(unboundChanges(request)) > 0
	return found
}

// LossFacts returns the facts about a rerun that need no subrequest. isReadOnly is true if the
// application declared the operation read-only.
func (r *Recovery) LossFacts(h *History, isReadOnly bool) verdict.LossFacts {
	// With a partial rule, even a creation is unsafe to repeat. A missing object proves nothing,
	// because a concurrent writer may have dropped it.
	if r.Rule == nil || r.Rule.IsPartial() {
		return r.lossFactsWithoutRule(h, isReadOnly)
	}
	return verdict.LossFacts{SafeToRepeat: r.isSafeToRepeat()}
}

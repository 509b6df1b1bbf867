package verdict

import "net/http"

// An attempt is lost if it ends without a stored outcome, as after a crash, timeout, panic or 5xx.
// In transactional mode a lost attempt is rolled back, and its retry runs like a first request. In
// two-phase mode it may have been applied, and this file handles it in three steps:
//
//	AfterFailure  right after the attempt, unless its node crashed (AfterCommit takes its
//	              place for a commit with files)
//	AfterLoss     when the retry arrives
//	AfterRerun    after the handler has run a second time

// Evidence is what the guard knows about a lost attempt, either from Config.Reconcile or from a
// subrequest that loads the request's object.
type Evidence struct {
	Trace Trace
	// Read is the result of the subrequest: ReadDenied for a 401 or 403, and ReadFailed for a
	// timeout, 429 or 5xx.
	Read Read
	// Unverified is false only if a subrequest right after the attempt proved that it changed
	// nothing. It is true after a crash, after an attempt that took more than 5 seconds, and if
	// that subrequest was inconclusive. An unchanged object then proves nothing, because other
	// clients may have undone the attempt's change.
	Unverified bool
	// Creates is true if the request creates a namespace, table or view and cannot replace one.
	Creates bool
	// MayBeOld is true if nothing shows that the loaded object is newer than the attempt. A lagging
	// replica or cache can return an unchanged object even though the attempt was applied. It is
	// false with Config.ConsistentReads, and for drops, which clients retry even without a key.
	MayBeOld bool
	// Overwrites is true if a rerun would replace or remove what others may have written since, such
	// as properties or a new table of the same name, and the catalog would not reject it.
	Overwrites bool
	// MayBeOtherTable is true for a commit that a new table of the same name would also accept,
	// unless the guard saw the same table both right after the attempt and now.
	MayBeOtherTable bool
	// MayStillApply is true for a commit with a snapshot if its tables would still accept it from a
	// handler that hasn't finished.
	MayStillApply bool
}

// Trace is what the catalog shows of an attempt.
type Trace int

const (
	// NoProof means that the catalog proves neither outcome. This always applies to a creation
	// other than a commit, because someone else may have created the object. It also applies if a
	// drop's object is missing (it may have been renamed), if the object is not Unchanged, and if
	// the subrequest is denied.
	NoProof Trace = iota
	// ResultShown means that Config.Reconcile reports "applied", or that the catalog shows the
	// request's result: a commit is in effect, a renamed object has its new name, or a view,
	// registration or set of properties is in the requested state.
	ResultShown
	// FilesInUse means that a table uses or may use a commit's files although not all of its
	// updates are in effect, for example because it was rolled back or the snapshots that would
	// show it have expired.
	FilesInUse
	// NotInHistory means that the tables' history proves that they never contained the commit.
	NotInHistory
	// RuledOut means that the attempt was not applied and never will be: another snapshot took the
	// commit's sequence number, or Config.Reconcile reports "not applied".
	RuledOut
	// Unchanged means that the object of a drop, rename or similar request is the same as before
	// the attempt. Only the part that the request would destroy is compared. For a table drop or
	// rename that is the UUID, so a concurrent commit doesn't count as a change.
	Unchanged
	// SameFile is like Unchanged for a table or view drop, but the metadata file is also the same
	// as before the attempt. If the earlier subrequest was stale, the object's age decides.
	SameFile
)

// showsNoChange reports whether the attempt had not been applied as of the loaded state.
func (e Evidence) showsNoChange() bool {
	switch e.Trace {
	case NotInHistory, RuledOut, SameFile:
		return true
	case Unchanged:
		return !e.Unverified
	}
	return false
}

// LossFacts describes a retry whose key is still reserved by a lost attempt.
type LossFacts struct {
	Evidence
	// SafeToRepeat is true if a rerun cannot destroy newer work: a creation, a scan plan, or a
	// commit that adds a snapshot or is protected by its requirements. It is false for drops,
	// renames, view replacements, property updates and operations outside the Iceberg spec.
	SafeToRepeat bool
	// RefuseRerun calls Config.RefuseRerun. It is nil if that hook is not set.
	RefuseRerun func() bool

	// The remaining facts apply only to operations outside the Iceberg spec.

	// ReadOnly is true if Config.ReadOnly lists the operation.
	ReadOnly bool
	// MayBeFirst is true if the key has no record but predates a store that loses its records on
	// restart; see Config.Volatile.
	MayBeFirst bool
}

// AfterLoss decides how to handle the retry of a lost attempt. The first matching rule wins.
//
//	Succeed       the normal success of the operation, without a rerun
//	RunAsFirst    the handler runs, and the client gets its response, even a 4xx
//	Run           the handler runs. The client gets its success or 5xx, but usually 500
//	              CommitStateUnknownException instead of a 4xx; see AfterRerun
//	TryLater      503 with Retry-After, without a rerun
//	StateUnknown  500 CommitStateUnknownException, without a rerun
//
//nolint:gocyclo // a flat list of named rules
func AfterLoss(f LossFacts) Verdict {
	// If the read is stale, the attempt may have been applied and a concurrent writer may have
	// stored a newer value since.
	mayOverwriteNewer := f.Overwrites && f.MayBeOld
	switch {
	// The request was applied. A rerun would fail or apply it twice.
	case f.Trace == ResultShown:
		return Verdict{Action: Succeed, Reason: "lost-attempt-applied"}

	// The lost attempt can never take effect, so it can't be the cause of an error in the rerun.
	case f.Trace == RuledOut:
		return Verdict{Action: RunAsFirst, Reason: "lost-attempt-ruled-out"}

	// The commit was not applied. If it was and the read is stale, the catalog rejects the rerun.
	case f.Trace == NotInHistory && !mayOverwriteNewer:
		return Verdict{Action: Run, Reason: "commit-not-in-history"}

	// The object was unchanged right after the attempt and still is, so the attempt failed before
	// making its change.
	case f.Trace == Unchanged && !f.Unverified && !mayOverwriteNewer:
		return Verdict{Action: Run, Reason: "object-unchanged"}

	// This is exactly the table or view that the client wants to drop. Someone may have
	// re-registered its file since, but a client without a key would retry the drop too.
	case f.Trace == SameFile:
		return Verdict{Action: Run, Reason: "same-metadata-file"}

	// A later subrequest may be conclusive, so deciding now could be needlessly unsafe or final.
	case f.Read == ReadFailed:
		return Verdict{
			Action: TryLater, Reason: "catalog-unreadable",
			Message: "An earlier attempt of this request was lost, and the catalog could not be read to check whether it was applied",
		}

	// From here on, the lost attempt may have been applied.

	// The application knows its handlers best, so its hook replaces the remaining rules.
	case f.RefuseRerun != nil && f.RefuseRerun():
		return Verdict{Action: StateUnknown, Reason: "rerun-refused-by-hook", Message: messageNoRerun}
	case f.RefuseRerun != nil:
		return Verdict{Action: Run, Reason: "rerun-allowed-by-hook"}

	// A rerun could add the same rows again or undo a rollback.
	case f.Trace == FilesInUse:
		return Verdict{Action: StateUnknown, Reason: "files-may-be-in-use", Message: messageNoRerun}

	// A rerun could add a dropped table's rows to a new table of the same name.
	case f.MayBeOtherTable:
		return Verdict{Action: StateUnknown, Reason: "table-may-be-replaced", Message: messageNoRerun}

	// The object looks unchanged, but it would in a stale read too.
	case mayOverwriteNewer && f.showsNoChange():
		return Verdict{Action: StateUnknown, Reason: "read-may-lag", Message: messageNoRerun}

	// The attempt may have created an object that was later renamed or dropped, and a rerun would
	// create it again.
	case f.Creates && f.Unverified && f.Read != ReadUnsupported:
		return Verdict{Action: StateUnknown, Reason: "creation-unobserved", Message: messageNoRerun}

	// If the first attempt was applied, the rerun fails or changes nothing.
	case f.SafeToRepeat, f.ReadOnly:
		return Verdict{Action: Run, Reason: "safe-to-repeat"}

	// This may be a first request, which must not fail just because the server restarted.
	case f.MayBeFirst:
		return Verdict{Action: Run, Reason: "may-be-first-request"}
	}

	// A rerun could drop, rename or overwrite newer work, such as a new table of the same name.
	return Verdict{Action: StateUnknown, Reason: "unsafe-to-repeat", Message: messageNoRerun}
}

const messageNoRerun = "An earlier attempt of this request was lost and may have been applied, so the request was not executed again"

// RerunFacts describes an attempt's response when another attempt with the same key may have been
// applied.
type RerunFacts struct {
	// Succeeded is true if the response is a success.
	Succeeded bool
	// Status is the status of the response.
	Status int
	// Evidence describes the other attempt. After a 4xx that would be stored, such as 404 or 409,
	// it comes from a new subrequest. Other responses trigger no subrequest, and Trace is RuledOut
	// if AfterLoss established that, or else NoProof.
	Evidence
}

// AfterRerun decides how to respond after a rerun, whose error may have been caused by the lost
// attempt: a repeated creation, for example, finds that its table exists. The first matching rule
// wins.
//
//	Keep          the handler's response, as for a first request
//	KeepUnknown   the handler's 5xx; the next retry starts at AfterLoss again
//	Succeed       the normal success of the operation
//	TryLater      503 with Retry-After
//	StateUnknown  500 CommitStateUnknownException
func AfterRerun(f RerunFacts) Verdict {
	otherHasNoEffect := f.showsNoChange() && !f.MayBeOld && !f.MayStillApply
	switch {
	// The request is applied, whatever the lost attempt did.
	case f.Succeeded:
		return Verdict{Action: Keep, Reason: "handler-succeeded"}

	// The lost attempt was still running and has since been applied.
	case f.Trace == ResultShown:
		return Verdict{Action: Succeed, Reason: "lost-attempt-applied"}

	// The lost attempt has no effect, so the error is the true outcome.
	case f.Trace == RuledOut:
		return Verdict{Action: Keep, Reason: "lost-attempt-ruled-out"}

	// The lost attempt was not applied and would hit the same conflict. The client needs the 409 to
	// build a new commit. A stale read can't distinguish this from a conflict with the lost attempt
	// itself.
	case f.Status == http.StatusConflict && otherHasNoEffect:
		return Verdict{Action: Keep, Reason: "true-conflict"}

	// A 5xx doesn't claim that the request failed.
	case !is3xx4xxOr501(f.Status):
		return Verdict{Action: KeepUnknown, Reason: "no-refusal"}

	// A client that gives up after a 429 deletes its files. After a 503 it also backs off, but
	// keeps them.
	case f.Status == http.StatusTooManyRequests:
		return Verdict{Action: TryLater, Reason: "throttled-retry", Message: MessageThrottled}
	}

	// The client would conclude that the request failed, but the lost attempt may have applied it.
	return Verdict{
		Action: StateUnknown, Reason: "rerun-refused",
		Message: "An earlier attempt of this request was lost; it is unknown whether it was applied",
	}
}

// FailureFacts describes an attempt that just ended with a 5xx, a timeout or no response. Commits
// that add a snapshot or create a table go through AfterCommit instead.
type FailureFacts struct {
	// IsSilent is true if the handler returned without responding, which the client would see as a
	// success.
	IsSilent bool
	// IsSlow is true if the attempt took more than 5 seconds, long enough for other clients to undo
	// its change.
	IsSlow bool
	// MayStillRun is true if timeout middleware responded and the handler may still be running.
	MayStillRun bool
	// IsCommit is true for a table commit.
	IsCommit bool
	// IsUncheckedDrop is true for a drop whose table or view is unreadable right after the attempt.
	// A namespace has no UUID that would let the retry tell it from a new one.
	IsUncheckedDrop bool
	// SafeToRepeat is as in LossFacts.
	SafeToRepeat bool
	// Evidence comes from a subrequest sent right after the attempt, before other clients can hide
	// its change.
	Evidence
}

// AfterFailure decides how to respond to a failed attempt, and what its retry will find.
//
//	Keep                 the handler's response; after an error, the retry starts at AfterLoss
//	KeepAndStoreSuccess  the handler's error; the retry gets a replay of the normal success
//	Succeed              the normal success of the operation
//	StateUnknown         500 CommitStateUnknownException; the retry starts at AfterLoss
func AfterFailure(f FailureFacts) Verdict {
	isNotCreated := f.SafeToRepeat && f.Read == ReadMissing
	looksUnchanged := f.showsNoChange() || f.Trace == Unchanged || isNotCreated
	isUnconfirmed := looksUnchanged || f.Read == ReadFailed
	switch {
	// The request was applied, and the client needs the body that the handler never wrote.
	case f.Trace == ResultShown && f.IsSilent:
		return Verdict{Action: Succeed, Reason: "silent-attempt-applied"}

	// The request was applied. Other clients may hide its result before the retry arrives.
	case f.Trace == ResultShown:
		return Verdict{Action: KeepAndStoreSuccess, Reason: "failed-attempt-applied"}

	// The client would treat the missing response as a success, which the catalog doesn't confirm.
	case f.IsSilent && isUnconfirmed:
		return Verdict{Action: StateUnknown, Reason: "no-response", Message: MessageNoResponse}
	}

	// The response doesn't claim that the request failed.
	return Verdict{Action: Keep, Reason: "no-refusal"}
}

// LeavesUnverified reports whether the retry of an attempt without a stored outcome must distrust
// an unchanged catalog; see Evidence.Unverified.
func (f FailureFacts) LeavesUnverified() bool {
	switch {
	// A commit stays visible in the table's history, unless it has yet to be applied.
	case f.IsCommit:
		return f.MayStillRun
	// After a creation, the name must still be free. A server without GET routes can't show that,
	// but must still make progress.
	case f.SafeToRepeat:
		nameMayBeTaken := f.Read != ReadMissing && f.Read != ReadUnsupported
		return f.IsSlow || nameMayBeTaken
	// The usual cause is an outage that also stopped the handler. The retry still compares the
	// object.
	case f.IsUncheckedDrop:
		return f.IsSlow || f.MayStillRun
	}
	return f.IsSlow || f.MayStillRun || !f.showsNoChange()
}

package verdict

import "net/http"

// An attempt is lost if it ends without a stored outcome: after a crash, a timeout, a panic or a 5xx. It
// may have been applied. In transactional mode such an attempt is rolled back, and its retry runs like a
// first request. In two-phase mode, this file decides in three steps:
//
//	AfterFailure  right after the attempt, unless its node has crashed; for a commit with files, AfterCommit
//	AfterLoss     when the retry arrives
//	AfterRerun    after the handler has run a second time

// Evidence is the knowledge about a lost attempt. It comes from Config.Reconcile, or else from a subrequest for
// the request's object.
type Evidence struct {
	Trace Trace
	// Read is the result of the subrequest. A 401 or 403 is ReadDenied. A timeout, a 429 or a 5xx is ReadFailed.
	Read Read
	// Unverified is false only if a subrequest right after the attempt has proved that it changed nothing. So it is
	// true after a crash, after an attempt of more than 5 seconds, and if that subrequest has brought no proof.
	// Other clients may have undone the attempt's change since, so an unchanged object is then no proof.
	Unverified bool
	// Creates is true if the request creates a namespace, table or view, and cannot replace an object.
	Creates bool
	// MayBeOld is true if the loaded object does not show that it is newer than the attempt. A replica or a cache that lags
	// shows an unchanged object although the attempt was applied. It is false with Config.ConsistentReads, and
	// for a drop, which clients repeat without a key too.
	MayBeOld bool
	// Overwrites is true if a second run would replace values that others may have written since, such as
	// properties or the version of a view, and the catalog would not refuse it.
	Overwrites bool
	// MayBeOtherTable is true if the request is a commit that a new table of the same name would accept too,
	// and the guard has not seen the same table right after the attempt and now.
	MayBeOtherTable bool
	// MayStillApply is true if the request is a commit with a snapshot, and its tables would still accept
	// it from a handler that has not ended.
	MayStillApply bool
}

// Trace is the sign that an attempt has left in the catalog.
type Trace int

const (
	// NoProof means that the catalog proves neither outcome. That is always so for a creation other than
	// a commit, because somebody else may have created the object. It is also so if the object of a drop is
	// missing, because it may have been renamed, if the object is not Unchanged, and if the subrequest is denied.
	NoProof Trace = iota
	// ResultShown means that the catalog shows the result of the request: a commit is in effect, a renamed
	// object has its new name, or a view, a registration or properties have the requested state. It also
	// means that Config.Reconcile reports "applied".
	ResultShown
	// FilesInUse means that a table uses or may use the files of a commit, although not all of its updates
	// are in effect. For example, the commit was rolled back, or the snapshots that would show it have expired.
	FilesInUse
	// NotInHistory means that the request is a commit, and the history of its tables proves that they have never had it.
	NotInHistory
	// RuledOut means that the attempt was not applied and never will be: another snapshot has taken the
	// sequence number of a commit, or Config.Reconcile reports "not applied".
	RuledOut
	// Unchanged means that the object of a drop, a rename or a similar request is as before the attempt.
	// Only the part that the request would destroy is compared. For the drop or rename of a table, that is its
	// UUID, so a rival's commit to the table does not count as a change. If no subrequest has returned the object of a
	// drop before the attempt, it counts as unchanged unless its metadata shows that it was created since.
	Unchanged
	// SameFile is like Unchanged, for the drop of a table or view. The object also has the
	// same metadata file as before the attempt. If the subrequest before it has failed or lagged, its age decides.
	SameFile
	// NeverLoads means that the object of a drop could not be loaded before the attempt, or at any time since.
	NeverLoads
)

// showsNoChange reports whether the attempt was not applied in the state that the subrequest shows.
func (e Evidence) showsNoChange() bool {
	switch e.Trace {
	case NotInHistory, RuledOut, SameFile:
		return true
	case Unchanged:
		return !e.Unverified
	}
	return false
}

// LossFacts describes a retry whose key has the reservation of a lost attempt.
type LossFacts struct {
	Evidence
	// SafeToRepeat is true if a second run cannot destroy newer work: a creation, a scan plan, or a commit
	// that adds a snapshot or is protected by its requirements. It is false for a drop, a rename, the
	// replacement of a view, a change of properties, and an operation that Iceberg's spec does not have.
	SafeToRepeat bool
	// RefuseRerun calls Config.RefuseRerun. It is nil if the application has not set that hook.
	RefuseRerun func() bool

	// The remaining facts are true only for an operation that Iceberg's spec does not have.

	// ReadOnly is true if Config.ReadOnly has the operation.
	ReadOnly bool
	// HasReconcile is true if the application has set Config.Reconcile.
	HasReconcile bool
	// MayBeFirst is true if the key has no record, but is older than a store that loses its records at a
	// restart; see Config.Volatile.
	MayBeFirst bool
	// ExpectsRerun is true for an application's addition to Iceberg's spec if the guard does not run in Protect, and
	// for code that earlier releases have generated.
	ExpectsRerun bool
}

// AfterLoss decides what happens to the retry of a lost attempt. The first rule that matches wins.
//
//	Succeed       the normal success of the operation, without a second run
//	RunAsFirst    the handler runs, and the client gets its response, also a 4xx
//	Run           the handler runs. The client gets its success or 5xx, but usually 500
//	              CommitStateUnknownException instead of a 4xx; see AfterRerun
//	TryLater      503 with Retry-After, without a second run
//	StateUnknown  500 CommitStateUnknownException, without a second run
//
//nolint:gocyclo // a flat list of named rules
func AfterLoss(f LossFacts) Verdict {
	// If the subrequest lags, the attempt may have been applied, and a rival may have written a newer value since.
	mayOverwriteNewer := f.Overwrites && f.MayBeOld
	switch {
	// The request was applied. A second run would fail, or would apply it twice.
	case f.Trace == ResultShown:
		return Verdict{Action: Succeed, Reason: "lost-attempt-applied"}

	// The lost attempt has no effect, now or later. So it cannot be the cause of an error of the second run.
	case f.Trace == RuledOut:
		return Verdict{Action: RunAsFirst, Reason: "lost-attempt-ruled-out"}

	// The commit was not applied. If the subrequest lags and it was, the catalog refuses the second run.
	case f.Trace == NotInHistory && !mayOverwriteNewer:
		return Verdict{Action: Run, Reason: "commit-not-in-history"}

	// The object was unchanged right after the attempt, and is unchanged now. So the attempt has failed
	// before its change.
	case f.Trace == Unchanged && !f.Unverified && !mayOverwriteNewer:
		return Verdict{Action: Run, Reason: "object-unchanged"}

	// It is exactly the table or view that the client wants to drop. Somebody may have registered its file
	// again since, but a client without a key repeats its drop too.
	case f.Trace == SameFile:
		return Verdict{Action: Run, Reason: "same-metadata-file"}

	// A damaged table never loads, and must still be dropped. A new table of the same name would load.
	case f.Trace == NeverLoads:
		return Verdict{Action: Run, Reason: "object-never-loads"}

	// A later subrequest may bring a proof, so a decision now could be needlessly unsafe or needlessly final.
	case f.Read == ReadFailed:
		return Verdict{
			Action: TryLater, Reason: "catalog-unreadable",
			Message: "An earlier attempt of this request was lost, and the catalog cannot be read",
		}

	// From here on, the lost attempt may have been applied.

	// The application knows its handlers, and its hook replaces all following rules.
	case f.RefuseRerun != nil && f.RefuseRerun():
		return Verdict{Action: StateUnknown, Reason: "rerun-refused-by-hook", Message: messageNoRerun}
	case f.RefuseRerun != nil:
		return Verdict{Action: Run, Reason: "rerun-allowed-by-hook"}

	// A second run could add the same rows again, or could undo a rollback.
	case f.Trace == FilesInUse:
		return Verdict{Action: StateUnknown, Reason: "files-may-be-in-use", Message: messageNoRerun}

	// A second run could add the rows of a dropped table to a new table of the same name.
	case f.MayBeOtherTable:
		return Verdict{Action: StateUnknown, Reason: "table-may-be-replaced", Message: messageNoRerun}

	// The object looks unchanged, but so would it in a subrequest that lags.
	case mayOverwriteNewer && f.showsNoChange():
		return Verdict{Action: StateUnknown, Reason: "read-may-lag", Message: messageNoRerun}

	// The attempt may have created the object, and somebody may have renamed or dropped it since. A second
	// run would then create it again.
	case f.Creates && f.Unverified && f.Read != ReadUnsupported:
		return Verdict{Action: StateUnknown, Reason: "creation-unobserved", Message: messageNoRerun}

	// If the first attempt was applied, the second run fails or changes nothing.
	case f.SafeToRepeat, f.ReadOnly:
		return Verdict{Action: Run, Reason: "safe-to-repeat"}

	// The request may be a first request, which must not fail only because the server has restarted.
	case f.MayBeFirst:
		return Verdict{Action: Run, Reason: "may-be-first-request"}

	// The application's handler is written for a second run, in which it sees runtime.TakenOver.
	case f.HasReconcile, f.ExpectsRerun:
		return Verdict{Action: Run, Reason: "handler-expects-rerun"}
	}

	// A second run could drop, rename or overwrite newer work, such as a new table of the same name.
	return Verdict{Action: StateUnknown, Reason: "unsafe-to-repeat", Message: messageNoRerun}
}

const messageNoRerun = "An earlier attempt of this request was lost and may have been applied; the request is not executed again"

// RerunFacts describes the response of an attempt if another attempt with the same key may have been applied.
type RerunFacts struct {
	// Succeeded is true if the response is a success.
	Succeeded bool
	// Status is the status of the response.
	Status int
	// Evidence is about the other attempt. After a 4xx that would be stored, such as 404 or 409, it comes
	// from a new subrequest. After other responses there is no new subrequest: Trace is RuledOut if AfterLoss has found
	// that, and otherwise NoProof.
	Evidence
}

// AfterRerun decides the response to a second run. The lost attempt may be the cause of its error: a second
// creation finds that its table exists. The first rule that matches wins.
//
//	Keep          the handler's response, as for a first request
//	KeepUnknown   the handler's 5xx; the next retry starts at AfterLoss again
//	Succeed       the normal success of the operation
//	TryLater      503 with Retry-After
//	StateUnknown  500 CommitStateUnknownException
func AfterRerun(f RerunFacts) Verdict {
	otherHasNoEffect := f.showsNoChange() && !f.MayBeOld && !f.MayStillApply
	switch {
	// The request is applied, whatever the lost attempt has done.
	case f.Succeeded:
		return Verdict{Action: Keep, Reason: "handler-succeeded"}

	// The lost attempt was still running, and has been applied in the meantime.
	case f.Trace == ResultShown:
		return Verdict{Action: Succeed, Reason: "lost-attempt-applied"}

	// The lost attempt has no effect, so the error is the true outcome.
	case f.Trace == RuledOut:
		return Verdict{Action: Keep, Reason: "lost-attempt-ruled-out"}

	// The lost attempt was not applied, and would meet the same conflict. The client needs the 409 to make
	// a new commit. A subrequest that lags cannot tell this from a conflict with the lost attempt itself.
	case f.Status == http.StatusConflict && otherHasNoEffect:
		return Verdict{Action: Keep, Reason: "true-conflict"}

	// The response is a 5xx. It does not claim that the request has failed.
	case !is3xx4xxOr501(f.Status):
		return Verdict{Action: KeepUnknown, Reason: "no-refusal"}

	// A client that gives up after a 429 deletes its files. After a 503 it waits too, but keeps them.
	case f.Status == http.StatusTooManyRequests:
		return Verdict{Action: TryLater, Reason: "throttled-retry", Message: MessageThrottled}
	}

	// The client would conclude that the request has failed, although the lost attempt may have applied it.
	return Verdict{
		Action: StateUnknown, Reason: "rerun-refused",
		Message: "An earlier attempt of this request was lost; it is unknown whether it was applied",
	}
}

// FailureFacts describes an attempt that has just ended with a 5xx, with a timeout or without a response.
// For a commit that adds a snapshot or creates a table, AfterCommit decides instead.
type FailureFacts struct {
	// IsSilent is true if the handler has returned without a response, which the client would see as a success.
	IsSilent bool
	// IsSlow is true if the attempt has taken more than 5 seconds, in which others may have undone its change.
	IsSlow bool
	// MayStillRun is true if a timeout middleware has responded, and the handler may continue.
	MayStillRun bool
	// IsCommit is true for a commit to tables.
	IsCommit bool
	// IsUncheckedDrop is true for a drop whose object cannot be read, or was missing before the attempt too.
	IsUncheckedDrop bool
	// SafeToRepeat is as in LossFacts.
	SafeToRepeat bool
	// Evidence comes from a subrequest right after the attempt, before other clients can hide its change.
	Evidence
}

// AfterFailure decides the response to an attempt that has failed, and what its retry finds.
//
//	Keep                 the handler's response; after an error, the retry starts at AfterLoss
//	KeepAndStoreSuccess  the handler's error; the retry gets the normal success as a replay
//	Succeed              the normal success of the operation
//	StateUnknown         500 CommitStateUnknownException; the retry starts at AfterLoss
func AfterFailure(f FailureFacts) Verdict {
	isNotCreated := f.SafeToRepeat && f.Read == ReadMissing
	looksUnchanged := f.showsNoChange() || f.Trace == Unchanged || isNotCreated
	isUnconfirmed := looksUnchanged || f.Read == ReadFailed
	switch {
	// The request was applied, and the client needs the body that the handler has not written.
	case f.Trace == ResultShown && f.IsSilent:
		return Verdict{Action: Succeed, Reason: "silent-attempt-applied"}

	// The request was applied. Other clients may hide its result before the retry arrives.
	case f.Trace == ResultShown:
		return Verdict{Action: KeepAndStoreSuccess, Reason: "failed-attempt-applied"}

	// The client would take the missing response for a success, but the catalog does not confirm it.
	case f.IsSilent && isUnconfirmed:
		return Verdict{Action: StateUnknown, Reason: "no-response", Message: MessageNoResponse}
	}

	// The response does not claim that the request has failed.
	return Verdict{Action: Keep, Reason: "no-refusal"}
}

// LeavesUnverified reports whether the retry of an attempt with the verdict Keep or StateUnknown must
// distrust an unchanged catalog; see Evidence.Unverified.
func (f FailureFacts) LeavesUnverified() bool {
	switch {
	// The history of a table shows a commit later too, unless the commit is yet to be applied.
	case f.IsCommit:
		return f.MayStillRun
	// The name of a creation must be free. A server without GET routes can show nothing, and must still make progress.
	case f.SafeToRepeat:
		nameMayBeTaken := f.Read != ReadMissing && f.Read != ReadUnsupported
		return f.IsSlow || nameMayBeTaken
	// The usual cause is an outage, which has stopped the handler too. The retry still compares the object.
	case f.IsUncheckedDrop:
		return f.IsSlow || f.MayStillRun
	}
	return f.IsSlow || f.MayStillRun || !f.showsNoChange()
}

package verdict

import "net/http"

// CommitFacts describes one run of the handler of a commit to tables: updateTable or commitTransaction.
type CommitFacts struct {
	// Status is the status of the handler's response. It is zero if the handler has returned without a
	// response, which the client would see as an empty 200.
	Status int
	// MarkedNotApplied is true if the handler's error has Error.NotApplied, or the status 501.
	MarkedNotApplied bool
	// HasKey is true if the request has an idempotency key.
	HasKey bool
	// IsFirst is true if the key rules out an earlier attempt that the guard does not know of: the key is so
	// young that the store would still have its record. It is false without a key. The guard may know of an
	// earlier attempt that was lost. In that case, AfterRerun checks the result of AfterCommit again.
	IsFirst bool

	// DeletesAfterAnyError is true for DuckDB 1.4 and 1.5, which keep their files only after a success.
	DeletesAfterAnyError bool
	// DeletesAfterExpiredToken is true for Iceberg's Java client, which deletes its files after a 401.
	DeletesAfterExpiredToken bool

	// Search loads the tables of the commit, and looks for the commit in them.
	Search func() Search
}

// Search is the result of looking for a commit.
type Search struct {
	Presence Presence
	// LogsRuleOut is true if Presence is Hidden, but the metadata logs prove that no table uses the
	// commit's files.
	LogsRuleOut bool
	// Read is the result of the last load of a table.
	Read Read
	// MayHaveExpired is true if that load was refused because the caller's token may have expired during the request.
	MayHaveExpired bool
	// TableByTable is true for a transaction with several tables in two-phase mode. Some catalogs apply
	// such a transaction one table at a time, and can fail in the middle.
	TableByTable bool
	// IsTransaction is true for commitTransaction, whose handler may stop at the first failing change.
	IsTransaction bool

	// OtherMayApply is true if the commit has no key, and this node knows of another run of the same
	// commit that still runs, has succeeded, or has an unknown outcome, such as a 500. A node remembers
	// tens of thousands of commits, until it stops.
	OtherMayApply bool
	// OtherSucceeded is true if such a run has succeeded.
	OtherSucceeded bool
	// FailsRequirement reports whether a table fails a requirement of the commit, in a version that is newer
	// than the one that the client has loaded. If so, the other run cannot apply the commit any more.
	FailsRequirement func() bool
}

// Presence says whether the tables have a commit.
type Presence int

const (
	// Unproven means that the tables neither show the commit nor prove its absence. For example, a table
	// cannot be read, is missing, or has another UUID.
	Unproven Presence = iota
	// Unrecognizable means that the commit adds no snapshot and creates no table, or is invalid. It has
	// no random ID to look for, and no files that a client could delete. No table was loaded.
	Unrecognizable
	// InEffect means that the tables have the commit, and all of its updates are in effect. That is also so
	// if newer snapshots of the branch build on its snapshot.
	InEffect
	// Undone means that the tables have the commit, but not all of its updates are in effect. For example,
	// somebody has rolled the branch back.
	Undone
	// InPart means that only some tables or some snapshots of the commit are there.
	InPart
	// Hidden means that a table does not show the commit, but may use its files. For example, the snapshots
	// that would show the commit have expired.
	Hidden
	// Behind means that a table lacks snapshots that the client had seen before its commit. So the table has come
	// from a replica or a cache that lags, and proves nothing.
	Behind
	// Absent means that the history of the loaded tables lacks the commit. Unless they also fail a requirement,
	// they may be older than the commit.
	Absent
	// Superseded is like Absent, and a table has another snapshot with the commit's sequence number. So the
	// tables can never accept the commit.
	Superseded
)

// AfterCommit decides the response to a commit after its handler has returned. Clients delete the files
// of a commit after a 4xx, so a wrong refusal destroys a table. The first rule that matches wins.
//
//	Keep                the handler's response, unchanged
//	Succeed             200 with the current table, or 204 for a transaction
//	SucceedWithoutData  200 with the body {}, or 204 for a transaction
//	TryLater            503 with Retry-After
//	StateUnknown        500 CommitStateUnknownException
//
//nolint:gocyclo // a flat list of named rules
func AfterCommit(f CommitFacts) Verdict {
	isUnauthenticated := f.Status == http.StatusUnauthorized || f.Status == 419
	switch {
	// The handler knows best that it has applied the commit.
	case is2xx(f.Status):
		return Verdict{Action: Keep, Reason: "handler-succeeded"}

	// DuckDB and PyIceberg need the 401 to renew their token. They then send the commit again, and keep its files.
	case isUnauthenticated && !f.HasKey && !f.DeletesAfterExpiredToken:
		return Verdict{Action: Keep, Reason: "token-renewal"}
	}

	s := f.Search()
	isConflict := f.Status == http.StatusConflict
	// Another run may have applied the commit after the version that the subrequest shows, or may still apply it.
	isOtherRuledOut := s.rulesOutOtherRuns()
	otherMayStillApply := s.OtherMayApply && !isOtherRuledOut
	switch {
	// The commit has no files that a wrong refusal could destroy, and no table can show it.
	case s.Presence == Unrecognizable:
		return Verdict{Action: Keep, Reason: "commit-without-files"}

	// The server has refused this caller. Anybody who can read the table can write a commit that the table seems to have.
	case s.Presence == InEffect && !s.OtherSucceeded && rejectsCaller(f.Status):
		return Verdict{Action: StateUnknown, Reason: "refused-retry", Message: messageMayBeApplied}

	// The commit was applied, by this run or by an earlier one. After an error the client would delete live files.
	case s.Presence == InEffect:
		return Verdict{Action: Succeed, Reason: "commit-in-effect"}

	// This node has seen the commit succeed, and the client would delete live files after any error. The
	// subrequest may lag, or the table's name may belong to another table now, so the response shows no table.
	case f.DeletesAfterAnyError && s.OtherSucceeded && !isOtherRuledOut:
		return Verdict{Action: SucceedWithoutData, Reason: "success-remembered"}

	// The client would take an empty 200 for a success, but the tables do not confirm it.
	case f.Status == 0 && s.Presence != Undone && s.Read != ReadUnsupported:
		return Verdict{Action: StateUnknown, Reason: "no-response", Message: MessageNoResponse}

	// After a 502 this client deletes its files at once. After a 500 it first repeats the commit.
	case f.Status == http.StatusBadGateway && f.DeletesAfterAnyError:
		return Verdict{Action: StateUnknown, Reason: "bad-gateway", Message: "The commit has failed; it is unknown whether it was applied"}

	// The response is a 5xx or an empty 200. It does not claim that the commit has failed.
	case !is3xx4xxOr501(f.Status):
		return Verdict{Action: Keep, Reason: "no-refusal"}

	// From here on, the response is a refusal: the client deletes the commit's files if it gets it.

	// The tables lack the commit, and can never accept it. So the client may delete its files.
	case s.Presence == Superseded:
		return Verdict{Action: Keep, Reason: "commit-superseded"}

	// The tables lack the commit, and no run that has not ended can add it. The 409 alone does not rule
	// out such a run, because the reason for the 409 may be a lock that this other run holds.
	case isConflict && s.Presence == Absent && !otherMayStillApply:
		return Verdict{Action: Keep, Reason: "true-conflict"}

	// A table uses the commit's files, so they must stay. But a success would promise updates that are not in effect.
	case s.Presence == Undone, s.Presence == InPart:
		return Verdict{
			Action: StateUnknown, Reason: "commit-not-in-effect",
			Message: "This commit was applied before, but not all of its updates are in effect",
		}

	// This run may have changed some tables before its conflict, and the subrequests do not rule that out.
	case isConflict && s.TableByTable && s.mayMissCommit():
		return Verdict{
			Action: StateUnknown, Reason: "transaction-unchecked",
			Message: "The transaction is refused, but some of its tables may have been changed",
		}

	// A handler that repeats its own write after a lost response conflicts with itself, and only a subrequest shows
	// that. A 503 would release the key, so the retry would not know that the commit may have been applied.
	case isConflict && f.IsFirst && s.Read == ReadFailed:
		return Verdict{Action: StateUnknown, Reason: "conflict-unchecked", Message: messageUnchecked}

	// The key rules out an unknown earlier attempt, so the refusal needs no other proof. But a
	// restarted proxy repeats a transaction with a new key, and the handler may never have reached
	// the table that hides it.
	case f.IsFirst && !s.OtherMayApply && !(s.IsTransaction && f.mayBeHidden(s)):
		return Verdict{Action: Keep, Reason: "only-attempt"}

	// The request may be the repetition of an applied commit. A later subrequest can tell.
	case s.Read == ReadFailed:
		return Verdict{Action: TryLater, Reason: "table-unreadable", Message: messageUnchecked}

	// The conflict may be with an earlier run on another node, which the loaded table is too old to show.
	case isConflict && s.Presence == Behind:
		return Verdict{Action: TryLater, Reason: "table-behind", Message: messageUnchecked}

	// A client that gives up after a 429 deletes the files. After a 503 it waits too, but keeps them.
	case f.Status == http.StatusTooManyRequests && s.OtherMayApply:
		return Verdict{Action: TryLater, Reason: "throttled-retry", Message: messageUnchecked}

	// Another run may have applied the commit to a table that has a new name now, or may still apply it.
	case s.OtherMayApply:
		return Verdict{Action: StateUnknown, Reason: "other-run-may-apply", Message: messageMayBeApplied}

	// An earlier run may have applied the commit, and newer snapshots may have inherited its files.
	case f.mayBeHidden(s):
		return Verdict{Action: StateUnknown, Reason: "history-expired", Message: messageMayBeApplied}

	// The request may be the repetition of a commit that another node has applied. A subrequest with a new token can tell.
	case s.MayHaveExpired && !rejectsCaller(f.Status):
		return Verdict{Action: TryLater, Reason: "table-unreadable", Message: messageUnchecked}
	}

	// Neither the tables nor this node show an earlier run. Without this rule, a client without keys would
	// never learn that its table is missing or that it lacks a right.
	return Verdict{Action: Keep, Reason: "no-sign-of-commit"}
}

// rulesOutOtherRuns reports whether the tables lack the commit, and cannot accept it from another run either.
func (s Search) rulesOutOtherRuns() bool {
	if s.Presence == Absent && s.OtherMayApply {
		return s.FailsRequirement()
	}
	return s.Presence == Superseded
}

// mayMissCommit reports whether the subrequests could overlook an applied commit.
func (s Search) mayMissCommit() bool {
	if s.Read == ReadFailed || s.Read == ReadDenied {
		return true
	}
	return s.Presence == Hidden || s.Presence == Behind
}

// rejectsCaller reports whether a status refuses the caller, or redirects it to a login.
func rejectsCaller(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, 419, http.StatusFound, http.StatusSeeOther:
		return true
	}
	return false
}

const (
	messageUnchecked    = "The commit is refused, but the table cannot be read to find out whether it was applied before"
	messageMayBeApplied = "The commit is refused, but it may have been applied before"
)

// mayBeHidden reports whether expired snapshots may hide the commit, because neither the handler
// nor the metadata logs have ruled that out.
func (f CommitFacts) mayBeHidden(s Search) bool {
	return s.Presence == Hidden && !f.MarkedNotApplied && !s.LogsRuleOut
}

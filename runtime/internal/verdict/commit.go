package verdict

import "net/http"

// CommitFacts describes one run of an updateTable or commitTransaction handler.
type CommitFacts struct {
	// Status is the handler's response status. It is zero if the handler returned without
	// responding, which the client would see as an empty 200.
	Status int
	// MarkedNotApplied is true if the handler's error sets Error.NotApplied or has status 501.
	MarkedNotApplied bool
	// HasKey is true if the request has an idempotency key.
	HasKey bool
	// IsFirst is true if the key is recent enough that the store would still hold the record of any
	// earlier attempt, which rules out attempts that the guard doesn't know about. It is false
	// without a key. There may still be a known lost attempt, in which case AfterRerun reviews the
	// result of AfterCommit.
	IsFirst bool

	// AcceptsBareSuccess is true for DuckDB, which needs no table in a successful response.
	AcceptsBareSuccess bool
	// DeletesAfterAnyError is true for DuckDB 1.4 and 1.5, which keep their files only after a
	// success.
	DeletesAfterAnyError bool
	// DeletesAfterExpiredToken is true if a 401 may make the client delete files that it would keep
	// after "state unknown".
	DeletesAfterExpiredToken bool

	// Search loads the commit's tables and looks for the commit in them.
	Search func() Search
}

// Search is the result of looking for a commit.
type Search struct {
	Presence Presence
	// LogsRuleOut is true if Presence is Hidden but the metadata logs prove that no table uses the
	// commit's files.
	LogsRuleOut bool
	// Read is the result of the last table load.
	Read Read
	// MayHaveExpired is true if that load was rejected, possibly because the caller's token expired
	// during the request.
	MayHaveExpired bool
	// TableByTable is true for a multi-table transaction in two-phase mode. Some catalogs apply
	// such a transaction one table at a time and can fail partway through.
	TableByTable bool
	// IsTransaction is true for commitTransaction, whose handler may stop at the first failing
	// change.
	IsTransaction bool

	// OtherMayApply is true if the commit has no key and the guard knows of another run of it that
	// is in progress, succeeded, or had an unknown outcome such as a 500.
	OtherMayApply bool
	// OtherSucceeded is true if such a run succeeded.
	OtherSucceeded bool
	// FailsRequirement reports whether a table version newer than the one the client loaded fails
	// one of the commit's requirements. If so, the other run can no longer apply the commit.
	FailsRequirement func() bool
}

// Presence describes whether the tables contain a commit.
type Presence int

const (
	// Unproven means that the tables neither show the commit nor prove its absence, for example
	// because one is unreadable, is missing or has a different UUID.
	Unproven Presence = iota
	// Unrecognizable means that the commit is invalid, or neither adds a snapshot nor creates a
	// table. It has no random ID to search for and no files that a client could delete, so no table
	// was loaded.
	Unrecognizable
	// InEffect means that the tables contain the commit and all of its updates are in effect, even
	// if the branch has newer snapshots on top of it.
	InEffect
	// Undone means that the tables contain the commit but not all of its updates are in effect, for
	// example because the branch was rolled back.
	Undone
	// InPart means that only some of the commit's tables or snapshots show it.
	InPart
	// Hidden means that a table doesn't show the commit but may use its files, for example because
	// the snapshots that would show it have expired.
	Hidden
	// Behind means that a table lacks snapshots that the client saw before committing. It came from
	// a lagging replica or cache and proves nothing.
	Behind
	// Absent means that the commit is not in the history of the loaded tables. They may predate the
	// commit, unless they also fail one of its requirements.
	Absent
	// Superseded is like Absent, but another snapshot has taken the commit's sequence number, so
	// the tables can never accept the commit.
	Superseded
)

// AfterCommit decides how to respond to a commit once its handler has returned. Clients delete a
// commit's files after a 4xx, so wrongly rejecting an applied commit corrupts the table. The first
// matching rule wins.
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
	// A success from the handler is authoritative.
	case is2xx(f.Status):
		return Verdict{Action: Keep, Reason: "handler-succeeded"}

	// DuckDB 1.5 and PyIceberg need the 401 to refresh their token and resend the commit.
	case isUnauthenticated && !f.HasKey && !f.DeletesAfterExpiredToken:
		return Verdict{Action: Keep, Reason: "token-renewal"}
	}

	s := f.Search()
	isConflict := f.Status == http.StatusConflict
	// Another run may have applied the commit after the loaded version, or may yet apply it.
	isOtherRuledOut := s.rulesOutOtherRuns()
	otherMayStillApply := s.OtherMayApply && !isOtherRuledOut
	switch {
	// The commit has no files to lose, and no table can show whether it was applied.
	case s.Presence == Unrecognizable:
		return Verdict{Action: Keep, Reason: "commit-without-files"}

	// The server rejected this caller. Don't return a success, because anyone who can read the
	// table can craft a commit that it appears to contain.
	case s.Presence == InEffect && !s.OtherSucceeded && rejectsCaller(f.Status):
		return Verdict{Action: StateUnknown, Reason: "refused-retry", Message: messageMayBeApplied}

	// This run or an earlier one applied the commit. An error would make the client delete live
	// files.
	case s.Presence == InEffect:
		return Verdict{Action: Succeed, Reason: "commit-in-effect"}

	// A node saw the commit succeed, and an error would be a false failure at best. The response
	// omits the table, because the read may be stale or the name may now belong to a different
	// table.
	case f.AcceptsBareSuccess && s.OtherSucceeded && !isOtherRuledOut:
		return Verdict{Action: SucceedWithoutData, Reason: "success-remembered"}

	// The client would treat an empty 200 as a success, which the tables don't confirm.
	case f.Status == 0 && s.Presence != Undone && s.Read != ReadUnsupported:
		return Verdict{Action: StateUnknown, Reason: "no-response", Message: MessageNoResponse}

	// This client deletes its files immediately after a 502, but retries first after a 500.
	case f.Status == http.StatusBadGateway && f.DeletesAfterAnyError:
		return Verdict{Action: StateUnknown, Reason: "bad-gateway", Message: "The commit ended with an error; it is unknown whether it was applied"}

	// A 5xx or an empty 200 doesn't claim that the commit failed.
	case !is3xx4xxOr501(f.Status):
		return Verdict{Action: Keep, Reason: "no-refusal"}

	// From here on the response is a rejection, which makes the client delete the commit's files.

	// The tables don't contain the commit and can never accept it, so the files are safe to delete.
	case s.Presence == Superseded:
		return Verdict{Action: Keep, Reason: "commit-superseded"}

	// The tables don't contain the commit, and no unfinished run can add it. The 409 alone doesn't
	// rule out such a run, because it may have been caused by a lock that the run holds.
	case isConflict && s.Presence == Absent && !otherMayStillApply:
		return Verdict{Action: Keep, Reason: "true-conflict"}

	// A table uses the commit's files, so they must be kept, but a success would promise updates
	// that are not in effect.
	case s.Presence == Undone, s.Presence == InPart:
		return Verdict{
			Action: StateUnknown, Reason: "commit-not-in-effect",
			Message: "This commit was already applied, but not all of its updates are known to be in effect",
		}

	// This run may have changed some tables before the conflict, and the subrequests don't rule
	// that out.
	case isConflict && s.TableByTable && s.mayMissCommit():
		return Verdict{
			Action: StateUnknown, Reason: "transaction-unchecked",
			Message: "The transaction was rejected, but some of its tables may have been changed",
		}

	// A handler that retries its own write after a lost response conflicts with itself, which only
	// a subrequest can detect. A 503 would release the key, and the retry wouldn't know that the
	// commit may have been applied.
	case isConflict && f.IsFirst && s.Read == ReadFailed:
		return Verdict{Action: StateUnknown, Reason: "conflict-unchecked", Message: messageUnchecked}

	// The key rules out an unknown earlier attempt, so the rejection needs no further proof. The
	// exception is a transaction that may be hidden: a restarted proxy resends it under a new key,
	// and the handler may never have reached the table that hides it.
	case f.IsFirst && !s.OtherMayApply && !(s.IsTransaction && f.mayBeHidden(s)):
		return Verdict{Action: Keep, Reason: "only-attempt"}

	// The request may be a retry of an applied commit. A later subrequest can tell.
	case s.Read == ReadFailed:
		return Verdict{Action: TryLater, Reason: "table-unreadable", Message: messageUnchecked}

	// The conflict may be with an earlier run on another node that the stale table doesn't show.
	case isConflict && s.Presence == Behind:
		return Verdict{Action: TryLater, Reason: "table-behind", Message: messageUnchecked}

	// A client that gives up after a 429 deletes its files. After a 503 it also backs off, but
	// keeps them.
	case f.Status == http.StatusTooManyRequests && s.OtherMayApply:
		return Verdict{Action: TryLater, Reason: "throttled-retry", Message: messageUnchecked}

	// Another run may have applied the commit to a since-renamed table, or may yet apply it.
	case s.OtherMayApply:
		return Verdict{Action: StateUnknown, Reason: "other-run-may-apply", Message: messageMayBeApplied}

	// An earlier run may have applied the commit, and newer snapshots may have inherited its files.
	case f.mayBeHidden(s):
		return Verdict{Action: StateUnknown, Reason: "history-expired", Message: messageMayBeApplied}

	// The request may be a retry of a commit that another node applied. A subrequest with a fresh
	// token can tell.
	case s.MayHaveExpired && !rejectsCaller(f.Status):
		return Verdict{Action: TryLater, Reason: "table-unreadable", Message: messageUnchecked}
	}

	// Neither the tables nor the guard's records show an earlier run. Without this rule, a client that
	// sends no keys would never learn that its table is missing or that it lacks permission.
	return Verdict{Action: Keep, Reason: "no-sign-of-commit"}
}

// rulesOutOtherRuns reports whether the commit is absent from the tables and no other run can apply
// it either.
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

// rejectsCaller reports whether status rejects the caller or redirects it to a login page.
func rejectsCaller(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, 419, http.StatusFound, http.StatusSeeOther:
		return true
	}
	return false
}

const (
	messageUnchecked    = "The commit was rejected, but the table could not be loaded to check whether it was already applied"
	messageMayBeApplied = "The commit was rejected, but it may already have been applied"
)

// mayBeHidden reports whether expired snapshots may hide the commit, because neither the handler
// nor the metadata logs have ruled that out.
func (f CommitFacts) mayBeHidden(s Search) bool {
	return s.Presence == Hidden && !f.MarkedNotApplied && !s.LogsRuleOut
}

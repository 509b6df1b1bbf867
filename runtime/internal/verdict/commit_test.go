package verdict

import (
	"slices"
	"testing"
)

// commitSituation holds the value of every fact, including those that AfterCommit doesn't ask for.
type commitSituation struct {
	CommitFacts
	found            Search
	failsRequirement bool
}

var commitStatuses = slices.Concat([]int{0, 200, 204}, rejections, serverFails)

func anyCommit(c *chooser) (s commitSituation) {
	s.Status = pick(c, commitStatuses...)
	s.MarkedNotApplied = s.Status >= 400 && c.either()
	s.HasKey = c.either()
	s.IsFirst = s.HasKey && c.either()
	s.DeletesAfterAnyError = c.either()
	s.AcceptsBareSuccess = s.DeletesAfterAnyError || c.either()
	s.DeletesAfterExpiredToken = !s.DeletesAfterAnyError && c.either()

	s.found.Presence = pick(c, Unproven, Unrecognizable, InEffect, Undone, InPart, Hidden, Behind, Absent, Superseded)
	switch s.found.Presence {
	case Unrecognizable:
		return s
	case InEffect, Behind, Absent, Superseded: // these need all tables
		s.found.Read = ReadFound
	default:
		s.found.Read = pick(c, allReads...)
		s.found.MayHaveExpired = isOneOf(s.found.Read, ReadDenied, ReadUnsupported) && c.either()
	}
	s.found.TableByTable = c.either()
	s.found.IsTransaction = s.found.TableByTable || c.either()
	s.found.LogsRuleOut = s.found.Presence == Hidden && s.found.IsTransaction && c.either()
	s.found.OtherMayApply = !s.HasKey && c.either()
	s.found.OtherSucceeded = s.found.OtherMayApply && c.either()
	s.failsRequirement = s.found.Presence == Absent && c.either()
	return s
}

// isApplied reports whether a table contains all or part of the commit.
func (s commitSituation) isApplied() bool { return isOneOf(s.found.Presence, InEffect, Undone, InPart) }

// isNeverApplied reports whether the facts prove that no table contains the commit and no run will
// add it.
func (s commitSituation) isNeverApplied() bool {
	switch {
	case s.found.Presence == Superseded:
		return true
	case s.found.Presence == Absent, s.found.LogsRuleOut:
		return !s.found.OtherMayApply || s.failsRequirement
	}
	// Rejecting the only attempt is truthful if the catalog applies requests atomically. However, a
	// handler can conflict with its own change, which a failed subrequest may hide.
	mayHideChange := s.Status == 409 && s.found.Read == ReadFailed
	return s.IsFirst && !s.isApplied() && !s.found.TableByTable && !mayHideChange
}

func TestAfterCommit(t *testing.T) {
	t.Parallel()
	type situation = commitSituation
	decide := func(s situation) Verdict {
		s.found.FailsRequirement = once(t, s.failsRequirement)
		s.Search = once(t, s.found)
		return AfterCommit(s.CommitFacts)
	}
	isRefused := func(s situation, v Verdict) bool { return v.Action == Keep && slices.Contains(rejections, s.Status) }
	needsNewToken := func(s situation) bool { return isOneOf(s.Status, 401, 419) && !s.HasKey && !s.DeletesAfterExpiredToken }
	isUnseenAndDenied := func(s situation) bool { return isOneOf(s.Status, 401, 403, 419) && !s.found.OtherSucceeded }

	checkAll(t, anyCommit, decide, rulesIn(t, "commit.go", "AfterCommit"), []invariant[situation]{
		{
			promise:  "rule 4: a commit that a table has gets no refusal",
			isBroken: func(s situation, v Verdict) bool { return s.isApplied() && isRefused(s, v) },
			exceptions: map[string]func(situation) bool{
				"DuckDB and PyIceberg keep their files after a 401, and need it to renew their token": needsNewToken,
			},
		},
		{
			promise: "rule 4: a commit in effect gets a success, because some clients delete files after any error",
			isBroken: func(s situation, v Verdict) bool {
				return s.found.Presence == InEffect && v.Action != Succeed && !(v.Action == Keep && is2xx(s.Status))
			},
			exceptions: map[string]func(situation) bool{
				"the client sends the commit again with a new token":               needsNewToken,
				"the server refuses a caller whose success the guard has not seen": isUnseenAndDenied,
			},
		},
		{
			promise: "rule 5: a 401 or 403 becomes a success only if the guard has seen the same commit succeed",
			isBroken: func(s situation, v Verdict) bool {
				return isUnseenAndDenied(s) && isOneOf(v.Action, Succeed, SucceedWithoutData)
			},
		},
		{
			promise:  "rule 2: a commit is refused only with proof that it is never applied",
			isBroken: func(s situation, v Verdict) bool { return isRefused(s, v) && !s.isNeverApplied() },
			exceptions: map[string]func(situation) bool{
				"a 401 makes this client renew its token, and not delete files": needsNewToken,
				"a commit without a snapshot has no files, and no ID to look for": func(s situation) bool {
					return s.found.Presence == Unrecognizable
				},
				"without a key, a commit to a missing or forbidden table looks like its repetition after a rename on another node": func(s situation) bool {
					return !s.IsFirst && s.found.Presence == Unproven && s.found.Read != ReadFailed && !s.found.OtherMayApply
				},
				"an earlier run that an old read hides would cause a conflict, and no other refusal": func(s situation) bool {
					return s.found.Presence == Behind && s.Status != 409 && !s.found.OtherMayApply
				},
				"the handler has checked that no expired snapshot hides the commit": func(s situation) bool {
					return s.MarkedNotApplied && s.found.Presence == Hidden && s.found.Read != ReadFailed && !s.found.OtherMayApply
				},
				"catalogs check rights and names before they change any table, so only a conflict can interrupt a transaction": func(s situation) bool {
					return s.IsFirst && !s.isApplied() && s.Status != 409
				},
				"half of a transaction cannot be found if the changed table has a new name, or if the server has no reads": func(s situation) bool {
					return s.IsFirst && s.found.Presence == Unproven && !isOneOf(s.found.Read, ReadFailed, ReadDenied)
				},
			},
		},
		{
			promise: "rule 2: a success needs a proof",
			isBroken: func(s situation, v Verdict) bool {
				isProven := s.found.Presence == InEffect || s.found.OtherSucceeded && !s.isNeverApplied()
				return !isProven && (isOneOf(v.Action, Succeed, SucceedWithoutData) || v.Action == Keep && s.Status == 0)
			},
			exceptions: map[string]func(situation) bool{
				"in net/http a handler without a response means 200, and no read can contradict it": func(s situation) bool {
					return s.Status == 0 && s.found.Read == ReadUnsupported
				},
				"a handler without a response has applied the commit, and a rival has undone it at once": func(s situation) bool {
					return s.Status == 0 && s.found.Presence == Undone
				},
			},
		},
		{
			promise:  "rule 5: a response shows a table only if the caller has loaded it",
			isBroken: func(s situation, v Verdict) bool { return v.Action == Succeed && s.found.Read != ReadFound },
		},
		{
			promise: "a proven conflict stays a 409, so that the client can make a new commit",
			isBroken: func(s situation, v Verdict) bool {
				return s.Status == 409 && isOneOf(s.found.Presence, Absent, Superseded) && s.isNeverApplied() && v.Action != Keep
			},
		},
		{
			promise:  "a client that renews its token learns that the token has expired",
			isBroken: func(s situation, v Verdict) bool { return needsNewToken(s) && v.Action != Keep },
		},
		{
			promise: "a transaction that a conflict may have left half applied has an unknown outcome",
			isBroken: func(s situation, v Verdict) bool {
				isUnchecked := s.found.Read == ReadFailed || s.found.Presence == Hidden
				mayBeHalfApplied := s.Status == 409 && s.found.TableByTable && !s.found.OtherSucceeded
				return isUnchecked && mayBeHalfApplied && v.Action != StateUnknown
			},
		},
		{
			promise: "a transaction that expired snapshots may hide is not rejected, even under a new key",
			isBroken: func(s situation, v Verdict) bool {
				isHidden := s.found.Presence == Hidden && !s.MarkedNotApplied && !s.found.LogsRuleOut
				return s.HasKey && s.found.IsTransaction && isHidden && isRefused(s, v)
			},
		},
		{
			promise: "the guard knows what to do with the action",
			isBroken: func(_ situation, v Verdict) bool {
				return !isOneOf(v.Action, Keep, Succeed, SucceedWithoutData, TryLater, StateUnknown)
			},
		},
	})
}

func TestUncontradictedResponseIsKept(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		facts CommitFacts
		found Search
	}{
		"an empty 200 from a server without loads": {found: Search{Read: ReadUnsupported}},
		"an invalid first attempt while loads fail": {
			facts: CommitFacts{Status: 400, HasKey: true, IsFirst: true},
			found: Search{Read: ReadFailed},
		},
		"a first attempt that conflicts after snapshots expired": {
			facts: CommitFacts{Status: 409, HasKey: true, IsFirst: true},
			found: Search{Presence: Hidden, Read: ReadFound},
		},
		"an invalid first transaction while loads fail": {
			facts: CommitFacts{Status: 400, HasKey: true, IsFirst: true},
			found: Search{Read: ReadFailed, IsTransaction: true},
		},
		"a throttled commit with no other run": {
			facts: CommitFacts{Status: 429},
			found: Search{Presence: Absent, Read: ReadFound},
		},
		"a forbidden commit whose load is rejected too": {
			facts: CommitFacts{Status: 403},
			found: Search{Read: ReadDenied, MayHaveExpired: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.facts.Search = once(t, test.found)
			if got := AfterCommit(test.facts); got.Action != Keep {
				t.Errorf("AfterCommit = %+v, want Keep", got)
			}
		})
	}
}

func TestSuccessfulCommitSkipsSearch(t *testing.T) {
	t.Parallel()
	facts := CommitFacts{Status: 200, Search: func() Search {
		t.Error("Search was called after a success, want no call")
		return Search{}
	}}
	if v := AfterCommit(facts); v.Action != Keep {
		t.Errorf("AfterCommit = %+v, want Keep", v)
	}
}

package recovery

import (
	"bytes"
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file determines the true outcome of a commit whose handler didn't report success. Clients
// delete a commit's files after a 4xx, and DuckDB does so after any error.

// CheckCommit decides whether to override the response of a, which could make the client delete
// live files. The attempt's transaction must have ended. For isFirst, see verdict.CommitFacts.
func (r *Recovery) CheckCommit(a Attempt, isFirst bool) Decision {
	if !isCheckedCommit(r.Rule, r.Position) {
		return keep
	}
	if r.Position.ReliesOnHooks && !a.Succeeded {
		if others, _ := r.otherAttempts(a, false); !others.MayBeApplied {
			return keep // without subrequests, only a known attempt can contradict the handler
		}
	}
	var table httpmsg.Object
	facts := verdict.CommitFacts{
		MarkedNotApplied:         a.IsMarkedNotApplied,
		HasKey:                   r.HasKey,
		IsFirst:                  isFirst,
		AcceptsBareSuccess:       r.engine().AcceptsBareSuccess(),
		DeletesAfterAnyError:     r.engine().DeletesAfterAnyError(),
		DeletesAfterExpiredToken: r.engine().DeletesAfterExpiredToken(),
		Search: func() (found verdict.Search) {
			if a.IsRefusalOfCaller && (isFirst || !r.HasKey) {
				return r.searchForRejectedCaller(a)
			}
			if r.Position.ReliesOnHooks {
				return r.searchAttempts(a)
			}
			found, table = r.searchCommit(a)
			return found
		},
	}
	if !a.IsSilent {
		facts.Status = a.Status
	}
	// A known success is better than a 401, because the client may have no secret for a new token.
	if httpmsg.IsUnauthenticated(a.Status) && facts.AcceptsBareSuccess && !facts.DeletesAfterExpiredToken {
		facts.DeletesAfterExpiredToken = r.HasSucceeded()
	}

	d := Decision{Verdict: verdict.AfterCommit(facts)}
	switch d.Action {
	case verdict.SucceedWithoutData:
		d.Success = r.commitSuccess(nil)
	case verdict.Succeed:
		d.Success = r.commitSuccess(table)
	}
	return d
}

// MustNotRepeatCreation reports whether a keyless commit creates a table, and must not run
// again if it HasSucceeded. No requirement stops a rerun once the table has been renamed, and the two
// tables would share their files. Only a client that needs no table can then get its success.
func (r *Recovery) MustNotRepeatCreation() bool {
	seesRollbacks := r.Position.IsProtected || r.Settings.IsTransactional // or middleware may have undone a success
	isCreation := r.Commit != CommitID{} && bytes.Contains(r.Body, []byte(`"assert-create"`))
	return seesRollbacks && isCreation && r.engine().AcceptsBareSuccess()
}

// IsDataCommit reports whether the request adds a snapshot and creates no table.
func (r *Recovery) IsDataCommit() bool {
	if r.Rule == nil {
		return false
	}
	request := r.parseCommit()
	return request != nil && request.IsRecognizable() && !r.creates(request)
}

// HasSucceeded reports whether any node saw another attempt of a keyless commit succeed.
func (r *Recovery) HasSucceeded() bool {
	others, _, _ := r.Commits.others(r.HTTP.Context(), r.Marks, r.Commit, lookup{isOptional: true})
	return others.Succeeded
}

// ConfirmConflict loads the tables while the request is still open, so that CheckCommit needs no
// subrequest for an ordinary conflict. The load starts at the inner layer and costs the caller no
// quota. Because it may see the request's own uncommitted writes, the result counts only if it
// shows that the tables have moved on without the commit.
func (r *Recovery) ConfirmConflict() {
	if !isCheckedCommit(r.Rule, r.Position) || !r.Position.IsInnerDirect || r.IsTakenOver {
		return
	}
	if request := r.parseCommit(); request != nil && request.IsRecognizable() {
		if state := r.findCommitBy(request, r.Subrequests.GetDirectly); state.failsRequirement() {
			r.conflict = state
		}
	}
}

// searchCommit returns what the catalog and the guard know about the commit, along with the last
// table loaded.
func (r *Recovery) searchCommit(a Attempt) (verdict.Search, httpmsg.Object) {
	request := r.parseCommit()
	if request == nil || !request.IsRecognizable() {
		return verdict.Search{Presence: verdict.Unrecognizable}, nil
	}
	state := r.conflict
	if state.request == nil {
		state = r.findCommit(request)
	}
	others, hasWaited := r.otherAttempts(a, state.isUndecided() && r.engine().AcceptsBareSuccess())
	if hasWaited {
		state = r.findCommit(request)
	}
	presence := state.presence()
	// DuckDB never sends the same snapshot with different updates, so that snapshot is proof enough,
	// even if an update is unknown or was overwritten. Package client has the same rule.
	if r.engine().DeletesAfterAnyError() && state.ReachedMain() {
		presence = verdict.InEffect
	}
	// In format version 1, an expired parent snapshot looks like a lagging read. Lag doesn't matter
	// if the handler has searched the history of the table that it locked.
	handlerSearched := a.IsMarkedNotApplied && a.Logs != nil
	if presence == verdict.Behind && state.KeepFiles && handlerSearched {
		presence = verdict.Hidden
	}
	return verdict.Search{
		Presence:         presence,
		LogsRuleOut:      presence == verdict.Hidden && r.logsRuleOut(a.Logs, state),
		Read:             state.last.Result,
		MayHaveExpired:   r.mayHaveExpired(state.last),
		IsTransaction:    r.Rule.IsTransaction(),
		TableByTable:     len(request.Changes) > 1 && !r.Settings.IsTransactional,
		OtherMayApply:    others.MayBeApplied,
		OtherSucceeded:   others.Succeeded,
		FailsRequirement: state.failsRequirement,
	}, state.last.Object
}

// searchAttempts replaces searchCommit on a server that gets no subrequests. It cannot ask
// Config.Reconcile, which may identify attempts by their keys and would miss a keyless commit.
func (r *Recovery) searchAttempts(a Attempt) verdict.Search {
	request := r.parseCommit()
	if request == nil || !request.IsRecognizable() {
		return verdict.Search{Presence: verdict.Unrecognizable}
	}
	// A conflict is confirmed only when all concurrent attempts have failed too.
	others, _ := r.otherAttempts(a, r.engine().AcceptsBareSuccess() || a.Status == http.StatusConflict)
	return verdict.Search{Read: verdict.ReadUnsupported, OtherMayApply: others.MayBeApplied, OtherSucceeded: others.Succeeded}
}

// otherAttempts returns the history of a keyless commit whose attempt a has ended. If the store is
// down, another node may have applied it. A conflict stands even so, because otherwise no writer
// could rebase during the outage.
func (r *Recovery) otherAttempts(a Attempt, shouldWait bool) (_ CommitHistory, hasWaited bool) {
	isConflict := a.Status == http.StatusConflict
	others, hasWaited, err := r.Commits.others(r.HTTP.Context(), r.Marks, r.Commit, lookup{shouldWait: shouldWait, isOptional: isConflict})
	if err != nil && !isConflict {
		others.MayBeApplied = true
	}
	return others, hasWaited
}

// mayHaveExpired reports whether a subrequest's rejection should be attributed to the caller's
// token expiring during the request. A single-use token looks the same, and its client needs the
// 409 to build a new commit. DuckDB never builds a new commit, so it loses nothing if the guess is
// wrong.
func (r *Recovery) mayHaveExpired(found subrequest.Response) bool {
	isStoppedWithoutResult := found.IsStopped && found.Result == verdict.ReadUnsupported
	isRejected := found.RefusesCaller() || isStoppedWithoutResult
	if !isRejected || identity.IsSigned(r.Subrequests.Entered()) {
		return false
	}
	return r.Subrequests.HasReusableTokens() || r.engine().DeletesAfterAnyError()
}

// commitSuccess returns the response for a commit that was applied. table may be nil.
func (r *Recovery) commitSuccess(table httpmsg.Object) *Success {
	if r.Rule.IsTransaction() {
		return &Success{Status: http.StatusNoContent}
	}
	return r.loadedSuccess(table)
}

// BareSuccess returns the response without a table for a commit that was applied, or nil if the request
// is no commit or its client needs the table.
func (r *Recovery) BareSuccess() *Success {
	if r.Rule == nil || r.Rule.Effect != iceberg.Commit || !r.engine().AcceptsBareSuccess() {
		return nil
	}
	return r.commitSuccess(nil)
}

// parseCommit returns nil if the request is not a table commit or its body is invalid.
func (r *Recovery) parseCommit() *commitcheck.Request {
	if r.Rule.Effect != iceberg.Commit {
		return nil
	}
	parse := commitcheck.ParseUpdateTable
	if r.Rule.IsTransaction() {
		parse = commitcheck.ParseTransaction
	}
	request, _ := parse(r.decodedBody())
	return request
}

var errNotLoaded = errors.New("the table could not be loaded")

// findCommit looks for a commit in its tables. The state is unknown if a table cannot be read.
func (r *Recovery) findCommit(request *commitcheck.Request) commitState {
	return r.findCommitBy(request, r.Subrequests.GetPatiently)
}

func (r *Recovery) findCommitBy(request *commitcheck.Request, get func(path string) subrequest.Response) commitState {
	state := commitState{request: request, tables: map[*commitcheck.Commit][]byte{}}
	state.Finding, _ = request.Find(func(change commitcheck.Change) ([]byte, error) {
		path := r.Rule.PathOf(iceberg.Identifier{Namespace: change.Namespace, Name: change.Name}, iceberg.DefaultSeparator)
		if change.Name == "" {
			_, path = r.objectPaths()
		}

		state.last = get(path)
		switch {
		case state.last.Result == verdict.ReadFailed, state.last.Status == http.StatusUnauthorized:
			return nil, errNotLoaded
		case !isCommitted(state.last.Object): // the transaction's other tables may still be conclusive
			return nil, nil
		}
		state.tables[change.Commit] = state.last.Object["metadata"]
		return state.tables[change.Commit], nil
	})
	return state
}

// commitState is the state of a commit in the server's tables.
type commitState struct {
	commitcheck.Finding
	request *commitcheck.Request
	last    subrequest.Response // the last table load
	tables  map[*commitcheck.Commit][]byte
}

func (s commitState) presence() verdict.Presence {
	switch {
	case s.InEffect:
		return verdict.InEffect
	case s.State == commitcheck.Applied:
		return verdict.Undone
	case s.Partial:
		return verdict.InPart
	case s.Superseded:
		return verdict.Superseded
	case s.KeepFiles && !s.ConfirmsRefusal(commitcheck.Attempts{}):
		return verdict.Hidden
	case s.isBehind():
		return verdict.Behind
	case s.State == commitcheck.NotApplied:
		return verdict.Absent
	}
	return verdict.Unproven
}

// isBehind reports whether the tables lack the commit but are too stale to confirm a conflict.
func (s commitState) isBehind() bool {
	isSameTable := s.State == commitcheck.NotApplied || s.KeepFiles
	return isSameTable && s.last.Result == verdict.ReadFound && !s.ConfirmsRefusal(commitcheck.Attempts{IsConflict: true})
}

// isUndecided reports whether an attempt that is still running could yet apply the commit.
func (s commitState) isUndecided() bool { return !s.InEffect && !s.Superseded && !s.failsRequirement() }

// failsRequirement reports whether the tables have moved on without the commit, so that any attempt
// still running must fail.
func (s commitState) failsRequirement() bool {
	return s.ConfirmsRefusal(commitcheck.Attempts{MayHaveApplied: true})
}

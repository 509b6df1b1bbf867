package runtime

import (
	"context"
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file finds the true outcome of a commit whose handler has not reported a success. Clients
// delete the files of a commit after a 4xx, and DuckDB after any error.

// isCheckedCommit reports whether the request is a commit to tables that the guard may look for with reads.
func (r *ruleRecovery) isCheckedCommit() bool {
	return r.rule.Effect == iceberg.Commit && r.state.position.Entry != nil
}

func (r *ruleRecovery) correct(a *attempt, isFirst bool) *attempt {
	if !r.isCheckedCommit() {
		return a
	}
	var table httpmsg.Object
	facts := verdict.CommitFacts{
		MarkedNotApplied:         a.isMarkedNotApplied(),
		HasKey:                   r.state.key != "",
		IsFirst:                  isFirst,
		DeletesAfterAnyError:     r.engine().DeletesAfterAnyError(),
		DeletesAfterExpiredToken: r.engine().DeletesAfterExpiredToken(),
		Search: func() (found verdict.Search) {
			if a.origin == admission.FromAuthentication && (isFirst || r.state.key == "") {
				return r.searchForRefusedCaller()
			}
			found, table = r.searchCommit()
			return found
		},
	}
	if !a.isSilent {
		facts.Status = a.status
	}

	switch v := verdict.AfterCommit(facts); v.Action {
	case verdict.Keep:
		return a
	case verdict.SucceedWithoutData:
		return r.replaceBySuccess(v.Rule, a, r.commitSuccess(r.r.Context(), nil))
	case verdict.Succeed:
		return r.replaceBySuccess(v.Rule, a, r.commitSuccess(r.r.Context(), table))
	default:
		return r.failedAttempt(r.r.Context(), verdictError(v, a.failure()))
	}
}

// confirmConflict reads from the inner layer, which uses up no quota of the caller. That read may see the
// request's own uncommitted writes. So it counts only if it shows that the tables have moved on without the commit.
func (r *ruleRecovery) confirmConflict() {
	if !r.isCheckedCommit() || !r.state.position.IsInnerDirect || r.state.takenOver {
		return
	}
	if request := r.parseCommit(); request != nil && request.IsRecognizable() {
		if state := r.findCommitBy(request, r.subrequests().GetDirectly); state.failsRequirement() {
			r.conflict = state
		}
	}
}

// searchCommit returns the facts about the commit in the catalog and on this node, and the last table
// that it has loaded.
func (r *ruleRecovery) searchCommit() (verdict.Search, httpmsg.Object) {
	request := r.parseCommit()
	if request == nil || !request.IsRecognizable() {
		return verdict.Search{Presence: verdict.Unrecognizable}, nil
	}
	state := r.conflict
	if state.request == nil {
		state = r.findCommit(request)
	}
	if !state.InEffect && r.engine().DeletesAfterAnyError() && r.g.awaitOtherAttempts(r.r.Context(), r.commit) {
		state = r.findCommit(request)
	}
	others := r.g.commits.others(r.commit)
	return verdict.Search{
		Presence:         state.presence(),
		Read:             state.last.Result,
		MayHaveExpired:   r.mayHaveExpired(state.last),
		TableByTable:     len(request.Changes) > 1 && r.g.transactional == nil,
		OtherMayApply:    others.mayBeApplied,
		OtherSucceeded:   others.succeeded,
		FailsRequirement: state.failsRequirement,
	}, state.last.Object
}

// mayHaveExpired reports whether a read counts as refused because the caller's token has expired during the request.
// A token that is valid only once looks the same, and its client needs the 409 to make a new commit. DuckDB makes no
// new commit, so it loses nothing if the guard is wrong.
func (r *ruleRecovery) mayHaveExpired(found subrequest.Response) bool {
	isStoppedWithoutResult := found.IsStopped && found.Result == verdict.ReadUnsupported
	isRefused := found.RefusesCaller() || isStoppedWithoutResult
	if !isRefused || identity.IsSigned(r.entryRequest()) {
		return false
	}
	return r.g.subrequests.HasReusableTokens() || r.engine().DeletesAfterAnyError()
}

// commitSuccess returns the response for a commit that is in its tables. table may be nil.
func (r *ruleRecovery) commitSuccess(ctx context.Context, table httpmsg.Object) *attempt {
	if r.rule.IsTransaction() {
		return r.whenDurable(ctx, r.newSuccess(http.StatusNoContent, nil))
	}
	return r.whenDurable(ctx, r.loadedSuccess(table))
}

// parseCommit returns nil if the request is no commit to tables, or if its body is invalid.
func (r *ruleRecovery) parseCommit() *commitcheck.Request {
	if r.rule.Effect != iceberg.Commit {
		return nil
	}
	parse := commitcheck.ParseUpdateTable
	if r.rule.IsTransaction() {
		parse = commitcheck.ParseTransaction
	}
	request, _ := parse(r.decodedBody())
	return request
}

var errNotRead = errors.New("the table cannot be read")

// findCommit looks for a commit in its tables. The state is unknown if a table cannot be read.
func (r *ruleRecovery) findCommit(request *commitcheck.Request) commitState {
	return r.findCommitBy(request, r.subrequests().GetPatiently)
}

func (r *ruleRecovery) findCommitBy(request *commitcheck.Request, read func(path string) subrequest.Response) commitState {
	state := commitState{request: request, tables: map[*commitcheck.Commit][]byte{}}
	state.Finding, _ = request.Find(func(change commitcheck.Change) ([]byte, error) {
		path := r.rule.PathOf(iceberg.Identifier{Namespace: change.Namespace, Name: change.Name}, iceberg.DefaultSeparator)
		if change.Name == "" {
			_, path = r.objectPaths()
		}

		state.last = read(path)
		switch {
		case state.last.Result == verdict.ReadFailed, state.last.Status == http.StatusUnauthorized:
			return nil, errNotRead
		case !isCommitted(state.last.Object): // the other tables of a transaction may still have a proof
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
	last    subrequest.Response // of the last table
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

// isBehind reports whether the tables lack the commit, but are too old to confirm a conflict.
func (s commitState) isBehind() bool {
	isSameTable := s.State == commitcheck.NotApplied || s.KeepFiles
	return isSameTable && s.last.Result == verdict.ReadFound && !s.ConfirmsRefusal(commitcheck.Attempts{IsConflict: true})
}

// failsRequirement reports whether the tables have moved on without the commit. An attempt that still runs must then fail.
func (s commitState) failsRequirement() bool {
	return s.ConfirmsRefusal(commitcheck.Attempts{MayHaveApplied: true})
}

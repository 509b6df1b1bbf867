package runtime

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/wait"
)

// This file finds the true outcome of a commit whose handler has not reported a success. Clients
// delete the files of a commit after a 4xx, and DuckDB after any error.

// commitState is the state of a commit in the server's tables.
type commitState struct {
	commitcheck.Resolution
	last   reading // of the last table
	tables map[*commitcheck.Commit][]byte
}

// mayUseFiles reports whether the tables may use the files of a commit that they do not show.
func (s commitState) mayUseFiles(request *commitcheck.Request) bool {
	return s.KeepFiles && !s.confirmsRefusal(request, commitcheck.Attempts{})
}

// isOutdated reports whether an attempt that still runs must fail. A 409 alone is no proof: the reason may
// be the lock that this attempt holds.
func (s commitState) isOutdated(request *commitcheck.Request) bool {
	return s.confirmsRefusal(request, commitcheck.Attempts{MayHaveApplied: true})
}

func (s commitState) confirmsRefusal(request *commitcheck.Request, attempts commitcheck.Attempts) bool {
	isAbsent, _ := request.ConfirmsRefusal(attempts, func(change commitcheck.Change) ([]byte, error) {
		return s.tables[change.Commit], nil
	})
	return isAbsent
}

var errNotRead = errors.New("the table cannot be read")

// parseCommit returns nil if the request is no commit to tables, or if its body is invalid.
func (x *exchange) parseCommit() *commitcheck.Request {
	if !x.state.iceberg.isTableCommit() {
		return nil
	}
	parse := commitcheck.ParseUpdateTable
	if x.state.iceberg == "commitTransaction" {
		parse = commitcheck.ParseTransaction
	}
	request, _ := parse(x.decodedBody())
	return request
}

// decodedBody returns the request body without its content codings.
func (x *exchange) decodedBody() []byte {
	body, _ := decodeResponse(x.r.Header, nil, x.state.body, x.state.maxBody)
	return body
}

// findCommit looks for a commit in its tables. The state is unknown if a table cannot be read.
func (x *exchange) findCommit(request *commitcheck.Request) (state commitState) {
	state.tables = map[*commitcheck.Commit][]byte{}
	state.Resolution, _ = request.Resolve(func(change commitcheck.Change) ([]byte, error) {
		path := identifier{change.Namespace, change.Name}.path("tables")
		if change.Name == "" {
			_, path = x.objectPaths()
		}
		switch state.last = x.readPatiently(path); {
		case state.last.result == readFailed, state.last.status == http.StatusUnauthorized:
			return nil, errNotRead
		case !state.last.object.isCommitted(): // the other tables of a transaction may still have a proof
			return nil, nil
		}
		state.tables[change.Commit] = state.last.object["metadata"]
		return state.tables[change.Commit], nil
	})
	return state
}

// readPatiently repeats a read that fails quickly, because some clients do not retry.
func (x *exchange) readPatiently(path string) reading {
	start := time.Now()
	for pause := 20 * time.Millisecond; ; pause *= 5 {
		found := x.read(path)
		if found.result != readFailed || time.Since(start)+pause > time.Second/2 || wait.For(x.r.Context(), pause) != nil {
			return found
		}
	}
}

// whenDurable returns a success that a read has shown. A change is visible before it is replicated.
func (x *exchange) whenDurable(ctx context.Context, success *attempt) *attempt {
	if x.g.durable != nil {
		limited, cancel := x.detachedContext(storeTimeout)
		defer cancel()
		if err := x.g.durable.AwaitDurable(limited); err != nil {
			return x.failedAttempt(ctx, stateUnknownError("The request was applied, but the database has not confirmed it", err))
		}
	}
	return success
}

// commitSuccess returns the response for a commit that is in its tables.
func (x *exchange) commitSuccess(ctx context.Context, state commitState) *attempt {
	if x.state.iceberg == "commitTransaction" {
		return x.whenDurable(ctx, x.newSuccess(http.StatusNoContent, nil))
	}
	return x.whenDurable(ctx, x.loadedSuccess(state.last.object))
}

// correctCommit returns the response to send for an attempt of a commit: a success if the commit is in
// its tables, and no 4xx if it may be. isFirst is true if a key proves that the request is no retry.
// The attempt's transaction must have ended.
func (x *exchange) correctCommit(a *attempt, isFirst bool) *attempt {
	if a.succeeded && !a.isSilent || x.state.entry == nil {
		return a
	}
	if isOneOf(a.status, http.StatusUnauthorized, statusAuthenticationTimeout) && x.state.key == "" && !isJavaClient(x.r) {
		return a // DuckDB and PyIceberg renew their token, and send the commit again
	}
	request := x.parseCommit()
	if request == nil || !request.IsRecognizable() {
		return a
	}
	ctx, state := x.r.Context(), x.findCommit(request)
	if !state.InEffect && deletesAfterAnyError(x.r) && x.g.awaitOtherAttempts(ctx, x.state.commit) {
		state = x.findCommit(request)
	}
	earlier := x.g.commits.others(x.state.commit)
	isRemembered := earlier.succeeded && !state.InEffect && state.State != commitcheck.NotApplied && deletesAfterAnyError(x.r)
	if isRemembered { // the name may belong to another table now, so the response shows no table
		state.last.object = nil
	}
	var err error
	switch {
	case state.InEffect || isRemembered:
		x.logUnsentError(a)
		success := x.commitSuccess(ctx, state)
		success.principal = a.principal
		return success
	case a.succeeded && state.State != commitcheck.Applied && state.last.result != readUnsupported:
		err = silenceError()
	case a.status == http.StatusBadGateway && deletesAfterAnyError(x.r): // it repeats a commit only after other errors
		err = stateUnknownError("The commit has failed; it is unknown whether it was applied", a.state.cause)
	case !a.looksLikeFailure(), state.Superseded,
		state.State == commitcheck.NotApplied && a.status == http.StatusConflict && (!earlier.mayBeApplied || state.isOutdated(request)):
		return a
	case state.State == commitcheck.Applied || state.Partial:
		err = stateUnknownError("This commit was applied before, but not all of its updates are in effect", a.state.cause)
	case len(request.Changes) > 1 && x.g.transactional == nil && a.status == http.StatusConflict &&
		(state.mayUseFiles(request) || isOneOf(state.last.result, readFailed, readDenied)):
		err = stateUnknownError("The transaction is refused, but some of its tables may have been changed", a.state.cause)
	case isFirst && !earlier.mayBeApplied:
		return a
	case state.last.result == readFailed, earlier.mayBeApplied && a.status == http.StatusTooManyRequests:
		err = unavailableError("The commit is refused, but the table cannot be read to find out whether it was applied before", a.state.cause)
	case earlier.mayBeApplied, state.mayUseFiles(request) && !a.isMarkedNotApplied():
		err = stateUnknownError("The commit is refused, but it may have been applied before", a.state.cause)
	default:
		return a
	}
	return x.failedAttempt(ctx, err)
}

// awaitOtherAttempts waits while this node runs the same commit, and reports whether it has waited.
// DuckDB would use up its retries within a second.
func (g *Guard) awaitOtherAttempts(ctx context.Context, id commitID) (hasWaited bool) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.ExecutionTimeout)
	defer cancel()
	for g.commits.isRunning(id) && wait.For(ctx, 100*time.Millisecond) == nil {
		hasWaited = true
	}
	return hasWaited
}

// deletesAfterAnyError reports whether the client is a DuckDB that keeps its files only after a
// success. These versions ignore the body of the response.
func deletesAfterAnyError(r *http.Request) bool {
	return strings.HasPrefix(r.UserAgent(), "duckdb/v1.4.") || strings.HasPrefix(r.UserAgent(), "duckdb/v1.5.")
}

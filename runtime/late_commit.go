package runtime

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Until a commit has reserved its key, other nodes do not know of it. One of them may refuse its retry in that
// time, and the client then deletes the commit's files. So a commit that reserves its key late runs only if a
// check after the reservation shows that the server still accepts its caller.

// lateAfter is longer than an ordinary authentication and a reservation together. It is shorter than the second
// for which Iceberg's Java client pauses before it retries after an error response.
const lateAfter = 750 * time.Millisecond

// arrive records the arrival of a commit with a key, until leave is called.
func (g *Guard) arrive(ctx context.Context, header http.Header, op *Operation) (_ context.Context, leave func()) {
	if !op.StateUnknown {
		return ctx, func() {}
	}
	return g.arrivals.Arrive(ctx, header.Get(op.KeyHeader))
}

// handlerUnlessAbandoned returns the handler for a request that has just reserved its key. If the client may have
// given the request up, that handler only responds with 503.
func (k *keyedRequest) handlerUnlessAbandoned() Handler {
	if err := k.checkLateCommit(); err != nil {
		return func(http.ResponseWriter, *http.Request) error { return err }
	}
	return k.handler
}

// checkLateCommit returns nil if the request may run.
func (k *keyedRequest) checkLateCommit() error {
	arrivedAt, isCounted := k.g.arrivals.TimeOf(k.r.Context(), k.r.Header.Get(k.state.op.KeyHeader))
	if !isCounted {
		return nil
	}
	if k.r.Context().Err() != nil { // after a broken connection, clients retry without a pause
		return notExecutedError("client-disconnected", "The request was not executed")
	}
	// The guard loads a view before it is replaced, and that time would make each such request late. It need not count,
	// because a view has no files that its client could delete. A commit to tables has no such load.
	if time.Since(arrivedAt)-k.preImageTime < lateAfter {
		return nil
	}
	if k.key.IsKept() || k.state.position.IsBeforeAuthentication() { // the authentication runs while the key is reserved
		return nil
	}
	if cause := k.recheckPermission(); cause != nil {
		rejection := waitedTooLongError()
		rejection.response.Cause = cause
		return rejection
	}
	return nil
}

func waitedTooLongError() *reasonedError {
	return notExecutedError("waited-too-long", "The request has waited too long, and was not executed")
}

// recheckPermission returns an error if the caller has lost its right, or if the check has no result.
func (k *keyedRequest) recheckPermission() error {
	ctx, cancel := k.detachedContext(subrequest.Timeout)
	defer cancel()
	if _, err := k.g.authorize(k.r.WithContext(ctx), k.state); err != nil {
		// The text of the hook's error may quote a token.
		return fmt.Errorf("a second call of Config.Authorize has ended with the status %d", toError(err).Status)
	}
	if len(k.caller.Credentials()) == 0 {
		return nil
	}

	found := k.recovery().Recheck()
	if found.Status == http.StatusForbidden && k.g.cfg.Authorize != nil { // the caller lacks only the right to read
		return nil
	}
	if found.Result == verdict.ReadDenied || found.LeavesRightUnknown() {
		return fmt.Errorf("a second check of the caller's token has failed: %w", found.Failure())
	}
	return nil
}

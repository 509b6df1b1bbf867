package runtime

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// No record shows that a commit without a key is a repetition. So this node remembers such commits in its memory.

// runKeylessCommit runs a commit that has no key, and sends the response.
func (x *exchange) runKeylessCommit(ctx context.Context) error {
	x.commit = x.commitID(x.state.body)
	x.g.commits.start(x.commit)
	a := x.runBuffered(ctx)
	return x.settleAndSend(ctx, a, asKeylessCommit)
}

// settleKeylessCommit remembers the result of a commit without a key, and returns the response to send.
func (x *exchange) settleKeylessCommit(a *attempt) *attempt {
	hasLostRace := a.followsSuccess && a.status == http.StatusConflict // a middleware could not commit its transaction
	mayBeApplied := a.succeeded
	if !a.succeeded {
		mayBeApplied = a.classify(true) == resultUnknown && !hasLostRace
	}
	x.g.commits.finish(x.commit, commitHistory{mayBeApplied: mayBeApplied, succeeded: a.reportsSuccess()})
	return x.recovery.correct(a, false)
}

// startKeyedCommit remembers a commit whose repetition may lack the key. Call finish after the response.
func (x *exchange) startKeyedCommit() (finish func()) {
	id := x.commitID(x.state.body)
	x.g.commits.start(id)
	return func() {
		succeeded := httpmsg.IsSuccess(x.w.status)
		isUnknown := x.progress.stage.IsFinishing() && x.w.status >= http.StatusInternalServerError
		x.g.commits.finish(id, commitHistory{mayBeApplied: succeeded || isUnknown, succeeded: succeeded})
	}
}

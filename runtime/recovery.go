package runtime

import (
	"context"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// recovery is the boundary between the protocol and Iceberg. The protocol reserves a key, runs the handler,
// stores its outcome and replays it, and knows no operation and no engine. Whenever it needs such knowledge,
// or a read of the catalog, it calls the recovery of the request.
//
// newRecovery chooses the implementation once for each request: ruleRecovery for an operation on a namespace,
// table or view, partialRecovery if its rule describes only its shape, and opaqueRecovery without a rule. A test
// checks that the protocol uses nothing else of the files recovery_*.go.
type recovery interface {
	// traits returns the facts about the operation and its client that need no read.
	traits() traits
	// isHarmless reports whether the request is known to leave the catalog unchanged, as a scan plan does.
	isHarmless() bool

	// recheck sends a read of the request's object that ends at the guard. It shows only whether the
	// server's authentication still accepts the caller.
	recheck() subrequest.Response

	// collectEvidence describes the state before the first attempt in two-phase mode. The reservation keeps
	// the text as store.Claim.Audit.
	collectEvidence(k *keyedRequest) string
	// verify checks an attempt in two-phase mode right after its end. It returns the response to send, and
	// the attempt to store for the retry. For isUnobserved, see verdict.Evidence.
	verify(ctx context.Context, k *keyedRequest, a *attempt) (sent, stored *attempt, isUnobserved bool)
	// findLostAttempt finds out whether an earlier attempt with the key was applied.
	findLostAttempt(ctx context.Context, k *keyedRequest) finding
	// lossFacts returns the facts about a second run that need no read.
	lossFacts(k *keyedRequest) verdict.LossFacts

	// correct returns the response to send instead of one that would make the client delete live files, or
	// else a. The attempt's transaction must have ended. For isFirst, see verdict.CommitFacts.
	correct(a *attempt, isFirst bool) *attempt

	// confirmConflict may read while the request is still open, so that correct needs no read for an ordinary conflict.
	confirmConflict()
	// showsSuccess reports whether a read shows the change that the handler has reported in a.
	showsSuccess(a *attempt) bool

	// findSecrets returns the parts of a successful response that must not be stored, and adds the facts
	// about its object to note. If omit is true, a replay loads the whole body instead.
	findSecrets(body []byte, note *outcome.Note) (secrets []outcome.Secret, omit bool)
	// checkReplay decides whether the caller gets a stored response.
	checkReplay(k *keyedRequest, o *store.Outcome) replayCheck
}

// traits has the facts about an operation and its client that the protocol needs. The zero value describes
// an unknown operation and an unknown client.
type traits struct {
	// acceptsAnyUUID is true if clients send keys of other UUID versions than 7.
	acceptsAnyUUID bool
	// hasPlainSuccess is true if a success of the operation is never a redirect and never an empty 200.
	hasPlainSuccess bool
	// needsBody is true if a success without a body is useless for the client.
	needsBody bool
	// needsRequestBody is true if the handler cannot change anything before it has read the request's body.
	needsRequestBody bool
	// isCheckedCommit is true for a commit to tables that the recovery may look for.
	isCheckedCommit bool
	// isCorrectedWithoutKey is true if the response must be buffered and checked also without a key.
	isCorrectedWithoutKey bool

	// takesConflictAsFinal is true if the client does not retry after a 409.
	takesConflictAsFinal bool
	// hasFewRetries is true if short pauses would use up the client's retries.
	hasFewRetries bool
	// deletesAfterAnyError is true if the client deletes its files also after an unknown outcome.
	deletesAfterAnyError bool
}

// finding is the result of looking for an attempt whose outcome is unknown.
type finding struct {
	verdict.Evidence
	success *attempt // the response to the request, for verdict.ResultShown
}

// replayCheck is the decision about a replay, with the results of the reads that its response needs.
type replayCheck struct {
	verdict.Verdict
	read    subrequest.Response
	success *attempt // for verdict.Rebuild and verdict.SucceedWithoutData
}

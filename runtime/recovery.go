package runtime

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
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

	// probe sends a read for which every authenticated caller usually has the right.
	probe() reading
	// recheck sends a read of the request's object that ends at the guard. It shows only whether the
	// server's authentication still accepts the caller.
	recheck() reading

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

// readTimeout limits a read of the guard, and the second check of a late commit. Both then count as failed.
const readTimeout = 10 * time.Second

// reading is the response to a read that the guard has sent to its own server.
type reading struct {
	result    verdict.Read
	status    int
	header    http.Header
	object    httpmsg.Object // the body, for verdict.ReadFound
	principal string         // set if the server has called WithPrincipal
	// isUnverified is true if the server has denied the read behind the guard, although the caller's own request
	// might pass. For example, its signature is valid only for that request.
	isUnverified bool
	// isStopped is true if a middleware before the guard has refused the read. For isBlocked, see postponement.
	isStopped, isBlocked bool
	// hasTimedOut is true if the read has failed because it was slow.
	hasTimedOut bool
	// isInconclusive is true if the server may have the route, but has neither served the read nor denied it.
	// For example, it has responded with 400 or with a redirect.
	isInconclusive bool
}

// leavesRightUnknown reports whether the read has neither allowed nor refused its caller, although the server has such a read.
func (r reading) leavesRightUnknown() bool { return r.result == verdict.ReadFailed || r.isInconclusive }

// failure describes an unsuccessful read for the log.
func (r reading) failure() error {
	if r.status == 0 || r.isBlocked {
		return errors.New("the guard's read has got no response")
	}
	return fmt.Errorf("the guard's read has got the status %d", r.status)
}

// refusesCaller reports whether the response asks for a login.
func (r reading) refusesCaller() bool {
	isRedirectToLogin := isOneOf(r.status, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect)
	if r.isLoginPage() || isRedirectToLogin {
		return true
	}
	isDenied := r.result == verdict.ReadDenied || r.status == http.StatusProxyAuthRequired
	return httpmsg.IsUnauthenticated(r.status) && isDenied
}

func (r reading) isLoginPage() bool { return r.object == nil && httpmsg.IsPage(r.status, r.header) }

// finding is the result of looking for an attempt whose outcome is unknown.
type finding struct {
	verdict.Evidence
	success *attempt // the response to the request, for verdict.ResultShown
}

// replayCheck is the decision about a replay, with the results of the reads that its response needs.
type replayCheck struct {
	verdict.Verdict
	read    reading
	success *attempt // for verdict.Rebuild and verdict.SucceedWithoutData
}

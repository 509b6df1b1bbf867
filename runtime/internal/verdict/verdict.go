// Package verdict has the decisions of the guard as pure functions. The guard gathers facts, calls a
// function of this package, and acts on the result. The functions have no context, request, store or clock.
//
//   - [AfterCommit] decides the response to a commit whose handler has not reported a success.
//   - [AfterLoss] decides the response to a retry if an earlier attempt has no stored outcome.
//     [AfterFailure] comes before it, and [AfterRerun] after it.
//   - [OnReplay] decides who gets a stored response.
//
// Each function is a list of rules, and the first rule that matches wins. The reason in its verdict is the same here, in the
// log's field "rule" and in docs/troubleshooting.md. A fact that costs a subrequest is a function, which is called at most once,
// and only if the decision depends on it.
//
// A replica or a cache that lags may serve a subrequest. So the rules draw only conclusions that hold for old data too:
//
//   - If the table has the commit, the commit was applied.
//   - If the table has another snapshot with the commit's sequence number, the commit can never be applied,
//     because a table uses each number only once.
//   - A failed requirement proves a conflict only if the table is newer than the version that the client has loaded.
//     For an append, the table must contain the parent of the new snapshot, and must have changed since.
//     For a requirement about the schema, the table must have a higher schema ID than the requirement names.
//   - An unchanged object proves nothing, so a request that overwrites values does not run again. Creations, drops
//     and renames do, because otherwise they could never succeed after a 5xx.
package verdict

import "net/http"

// Verdict is the result of a decision.
type Verdict struct {
	Action Action
	// Reason names the case that has matched, such as "true-conflict". The log has it in the field "rule".
	Reason string
	// Message is the text for the client if the response is an error of the guard.
	Message string
	// Status is the HTTP status for Refuse.
	Status int
}

// Action is the next step of the guard.
type Action int

const (
	// StateUnknown responds with 500 CommitStateUnknownException, after which clients keep their files.
	// It is the zero value, because it is safe in every situation.
	StateUnknown Action = iota
	// TryLater responds with 503 and Retry-After.
	TryLater
	// Refuse responds with Verdict.Status.
	Refuse
	// KeyReused responds with 422 IdempotencyKeyReusedException.
	KeyReused
	// NotReplayable responds with 500, and says that the request was executed before.
	NotReplayable

	// Keep sends the response of the handler.
	Keep
	// KeepUnknown sends the handler's 5xx. The outcome stays unknown, whatever the response says.
	KeepUnknown
	// KeepAndStoreSuccess sends the handler's error, but stores a success for the retry.
	KeepAndStoreSuccess
	// Succeed responds with a success that the guard has built from a subrequest, or with Config.Reconcile.
	Succeed
	// SucceedWithoutData responds with a success that shows no table.
	SucceedWithoutData

	// Run runs the handler again.
	Run
	// RunAsFirst runs the handler as for a first request.
	RunAsFirst

	// Replay sends the stored response.
	Replay
	// Rebuild sends the stored response with the current state and new credentials of its object.
	Rebuild
)

// Read is the result of a subrequest that the guard has sent to its own server, with the caller's credentials.
type Read int

const (
	// ReadUnsupported means that the guard has sent no subrequest, or that the response shows neither the object
	// nor the caller's rights. For example, the server has no such route.
	ReadUnsupported Read = iota
	// ReadFound means that the server has returned the object.
	ReadFound
	// ReadMissing means that the catalog reports that the object does not exist.
	ReadMissing
	// ReadDenied means that the server has refused the caller with 401, 403 or 419.
	ReadDenied
	// ReadFailed means a timeout, a 429 or a 5xx. A later subrequest may succeed.
	ReadFailed
)

// These messages also belong to responses for which the guard needs no decision of this package.
const (
	MessageNoResponse = "The handler has sent no response; it is unknown whether the request was applied"
	MessageThrottled  = "Too many requests; an earlier attempt of this request may have been applied"
	// MessageRefusedRetry is followed by the message of the refusal.
	MessageRefusedRetry = "This request is refused, but an earlier attempt may have been applied: "
)

func is2xx(status int) bool { return status >= 200 && status <= 299 }
func is4xx(status int) bool { return status >= 400 && status <= 499 }

// is3xx4xxOr501 reports whether clients conclude from the status of an error that the request was not
// applied. They may then delete files.
func is3xx4xxOr501(status int) bool {
	is3xx := status >= 300 && status <= 399
	return is3xx || is4xx(status) || status == http.StatusNotImplemented
}

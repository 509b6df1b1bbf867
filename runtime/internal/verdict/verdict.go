// Package verdict implements the guard's decisions as pure functions, with no context, request,
// store or clock. The guard gathers facts, calls one of these functions and acts on the result:
//
//   - [AfterCommit] decides how to respond to a commit whose handler didn't report success.
//   - [AfterLoss] decides how to respond to a retry when an earlier attempt left no outcome.
//     [AfterFailure] runs before it, and [AfterRerun] after it.
//   - [OnReplay] decides who may receive a stored response.
//
// Each function is a list of rules, and the first match wins. The verdict's reason also appears in
// the "rule" log field and in docs/troubleshooting.md. Facts that cost a subrequest (a "read") are
// functions, which are called at most once and only if the decision depends on them.
//
// A subrequest may be served by a lagging replica or cache, so the rules draw only conclusions that
// also hold for stale data:
//
//   - If the table contains the commit, the commit was applied.
//   - If another snapshot has the commit's sequence number, the commit can never be applied,
//     because a table uses each number only once.
//   - A failed requirement proves a conflict only if the table is newer than the version that the
//     client loaded. For an append, the table must contain the new snapshot's parent and must have
//     changed since. For a schema requirement, the table's schema ID must be higher than the
//     required one.
//   - An unchanged object proves nothing, so a request that overwrites values is not rerun.
//     Creations, drops and renames are, because otherwise they could never succeed after a 5xx.
package verdict

import "net/http"

// Verdict is the result of a decision.
type Verdict struct {
	Action Action
	// Reason names the rule that matched, such as "true-conflict". It is logged in the "rule"
	// field.
	Reason string
	// Message is the text sent to the client if the guard responds with its own error.
	Message string
	// Status is the HTTP status for Refuse.
	Status int
}

// Action is what the guard does next.
type Action int

const (
	// StateUnknown returns 500 CommitStateUnknownException, which tells clients to keep their
	// files. It is the zero value because it makes no claim about the outcome. DuckDB 1.5 and
	// ClickHouse still delete their files if a commit ends in any error, including this one.
	StateUnknown Action = iota
	// TryLater returns 503 with Retry-After.
	TryLater
	// Refuse returns Verdict.Status.
	Refuse
	// KeyReused returns 422 IdempotencyKeyReusedException.
	KeyReused
	// NotReplayable returns a 500 saying that the request was already executed.
	NotReplayable

	// Keep sends the handler's response.
	Keep
	// KeepUnknown sends the handler's 5xx. The outcome stays unknown, whatever the response says.
	KeepUnknown
	// KeepAndStoreSuccess sends the handler's error, but stores a success for the retry.
	KeepAndStoreSuccess
	// Succeed returns a success built from a subrequest or by Config.Reconcile.
	Succeed
	// SucceedWithoutData returns a success that omits the table.
	SucceedWithoutData

	// Run runs the handler again.
	Run
	// RunAsFirst runs the handler as for a first request.
	RunAsFirst

	// Replay sends the stored response.
	Replay
	// Rebuild sends the stored response with the object's current state and new credentials.
	Rebuild
)

// Read is the result of a subrequest that the guard sent to its own server with the caller's
// credentials.
type Read int

const (
	// ReadUnsupported means that no subrequest was sent, or that the response shows neither the
	// object nor the caller's permissions, for example because the server has no such route.
	ReadUnsupported Read = iota
	// ReadFound means that the server returned the object.
	ReadFound
	// ReadMissing means that the catalog reports that the object does not exist.
	ReadMissing
	// ReadDenied means that the server rejected the caller with 401, 403 or 419.
	ReadDenied
	// ReadFailed means a timeout, a 429 or a 5xx. A later subrequest may succeed.
	ReadFailed
)

// These messages are also used in responses that the guard sends without consulting this package.
const (
	MessageNoResponse = "The handler sent no response; it is unknown whether the request was applied"
	MessageThrottled  = "Too many requests; an earlier attempt of this request may have been applied"
	// MessageCallerUnchecked is for a retry that nothing has authenticated.
	MessageCallerUnchecked = "This request was already executed, but the server could not verify the retry's credentials, so its response was not replayed"
	// MessageRefusedRetry is a prefix for the rejection's own message.
	MessageRefusedRetry = "This request was rejected, but an earlier attempt may have been applied: "
)

func is2xx(status int) bool { return status >= 200 && status <= 299 }
func is4xx(status int) bool { return status >= 400 && status <= 499 }

// is3xx4xxOr501 reports whether status tells clients that the request was not applied, after which
// they may delete files.
func is3xx4xxOr501(status int) bool {
	is3xx := status >= 300 && status <= 399
	return is3xx || is4xx(status) || status == http.StatusNotImplemented
}

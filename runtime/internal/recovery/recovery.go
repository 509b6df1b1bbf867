// Package recovery has the guard's knowledge of Iceberg: what has happened to a failed or lost attempt, and who may get a replay.
//
// It may send subrequests, which only read, and it remembers the recent commits of this node. From these facts, package
// verdict chooses the next step. It never runs the mutation's handler, calls a hook, changes a record or sends a response:
// it returns values, and package runtime acts on them.
//
// The protocol calls a [Recovery] at these points:
//
//	before the handler     TakePreImage; Recheck for a commit that has reserved its key late
//	after a success        FindSecrets; ShowsSuccess if a timeout middleware has responded
//	after a failure        ConfirmConflict; Verify and VerifyCreation with a key in two-phase mode, otherwise CheckCommit
//	after a lost attempt   FindLostAttempt and LossFacts; MayGetResult and Complete around the application's Reconcile
//	before a replay        CheckReplay
package recovery

import (
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Recovery answers the questions about one request. The zero value needs only its Request.
type Recovery struct {
	Request

	before           subrequest.Response // the object before this attempt; see TakePreImage
	conflict         commitState         // see ConfirmConflict
	isCreatingCommit bool                // see VerifyCreation
}

// Request describes the request for which a Recovery works. Its owner replaces it as the request proceeds.
type Request struct {
	Settings  *Settings
	Operation Operation
	// Rule says what the operation changes. It is nil if not even the load of the operation's object is known.
	Rule *iceberg.Rule

	// HTTP supplies the method, the headers and the context. Body has its body, and MaxBody limits the unpacked size.
	HTTP    *http.Request
	Body    []byte
	MaxBody int64
	// HasKey is true if the handler runs under a key. IsTakenOver is true if an earlier attempt may have been applied.
	HasKey, IsTakenOver bool

	Position    entry.Position
	Subrequests *subrequest.Sender
	Caller      Caller
	Commits     *RecentCommits
	// Commit is the ID of the request in Commits. It is zero unless the request is a commit without a key.
	Commit CommitID
}

// Caller describes the sender of the request; see admission.Caller.
type Caller interface {
	Credentials() []string
	LacksRequiredAuth() bool
	HasCostlySubrequests() bool
}

// Settings has the parts of the guard's configuration that change what counts as proof.
type Settings struct {
	Now func() time.Time
	// MaxStoredBody is the size in bytes of the largest body in a record.
	MaxStoredBody int64
	// ConsistentReads is true if loads never come from a replica or a cache that lags.
	ConsistentReads bool
	// IsTransactional is true if a change and its record are stored in one transaction.
	IsTransactional bool
	// HasAuthorize is true if a hook of the application checks the caller's right for each request, also for a retry.
	HasAuthorize bool
	// HasReconcile is true if a hook of the application can tell whether a lost attempt was applied.
	HasReconcile bool
}

// Operation has the facts about an operation beside its rule.
type Operation struct {
	// Iceberg has the path after the prefix.
	Iceberg   *iceberg.Operation
	Responses *outcome.Policy
	// IsCommit is true if clients delete files after a refusal.
	IsCommit bool
	// IsOtherAPI is true if the operation's spec is not Iceberg's.
	IsOtherAPI bool
	// IsEarlierCode is true for generated code that declares no rules at all. Such code keeps its behaviour: for
	// example, its handlers may rely on a second run.
	IsEarlierCode bool
}

// Attempt is the result of one run of the handler.
type Attempt struct {
	Status int
	Header http.Header
	Body   []byte
	// Succeeded is true for a success status, also if the handler has sent no response. IsSilent is true in that case.
	Succeeded, IsSilent bool
	// MayBeApplied is true for a failure that does not rule out a change.
	MayBeApplied bool
	// IsMarkedNotApplied is true if the handler's error says that nothing has changed.
	IsMarkedNotApplied bool
	// Logs is nil unless the handler's error offers a search of the tables' metadata logs.
	Logs LogSearcher
	// IsRefusalOfCaller is true if the server's authentication has sent the response.
	IsRefusalOfCaller bool
	// MayStillRun is true if a timeout middleware has responded for the handler.
	MayStillRun bool
	// Duration is the time since the start of the handler. Only Verify and VerifyCreation need it.
	Duration time.Duration
}

// Success is a response that the recovery has built from a subrequest. Body may be nil.
type Success struct {
	Status int
	Body   httpmsg.Object
}

// Decision says what becomes of the response of an attempt. Success is set if a subrequest has shown the request's result.
type Decision struct {
	verdict.Verdict
	Success *Success
}

// keep is the decision if the recovery has no reason to look.
var keep = Decision{Verdict: verdict.Verdict{Action: verdict.Keep}}

// Finding is the result of looking for an attempt whose outcome is unknown.
type Finding struct {
	verdict.Evidence
	Success *Success // the response to the request, for verdict.ResultShown
}

// ReplayCheck is the decision about a replay, with the results of the subrequests that its response needs.
type ReplayCheck struct {
	verdict.Verdict
	Subrequest subrequest.Response
	Success    *Success // for verdict.Rebuild and verdict.SucceedWithoutData
}

// IsHarmless reports whether the request is known to leave the catalog unchanged, as a scan plan does.
func (r *Recovery) IsHarmless() bool { return r.Rule != nil && r.Rule.IsHarmless(r.decodedBody) }

// Recheck sends a subrequest that shows only whether the server's authentication still accepts the caller.
func (r *Recovery) Recheck() subrequest.Response {
	if r.Rule == nil {
		return subrequest.Response{}
	}
	point := r.Position.Entry
	if point == nil { // the application's hooks replace all other subrequests
		point = entry.PointAt(r.HTTP)
	}
	_, path := r.objectPathsAt(point.Request)
	return r.Subrequests.Recheck(point, path)
}

func (r *Recovery) engine() iceberg.Engine { return iceberg.EngineOf(r.HTTP.Header) }

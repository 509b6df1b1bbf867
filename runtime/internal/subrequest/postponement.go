package subrequest

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// A subrequest may need a connection or lock that its parent request holds, especially in a route
// group, whose middleware it runs through again. If it blocks before the handler has started, the
// guard unwinds the parent request through the middleware with a 503 that the client never sees. It
// then sends the subrequest, and feeds the parent request into the server again for another pass.

// Pass describes one trip of a request through the middleware.
type Pass struct {
	// Response withholds the 503 from the client. Hold returns false if it is too late for that.
	Response interface{ Hold() bool }
	// Sent is the request at the outer layer.
	Sent *http.Request
	// HasReadBody is true if the guard has a copy of the body for the next pass. BodySize is the
	// size of that copy.
	HasReadBody bool
	BodySize    int
	// Earlier holds the subrequests postponed by earlier passes.
	Earlier []Postponed
}

// Postponed is a subrequest that the guard sent between two passes.
type Postponed struct {
	id    string // see call.id
	found Response
}

// id identifies a subrequest across passes.
func (c call) id() string {
	return strconv.Itoa(int(c.purpose)) + strconv.FormatBool(c.inner == nil) + c.path
}

type postponement struct {
	state postponementState
	// unused holds the results from earlier passes that this pass hasn't consumed yet.
	unused  []Postponed
	pending call // set in the state callPostponed
}

type postponementState int

const (
	beforeHandler postponementState = iota
	// afterHandler means that a handler has started, so subrequests can no longer be postponed.
	afterHandler
	// callPostponed means that the guard will send a blocked subrequest after this pass.
	callPostponed
	// recheckPostponed means that the next pass takes the place of Sender.Recheck.
	recheckPostponed
)

// blockedResponse looks like a rate-limited subrequest, which says nothing about its object.
var blockedResponse = Response{Result: verdict.ReadFailed, Status: http.StatusTooManyRequests, isBlocked: true}

const (
	// A subrequest counts as blocked if it hasn't reached the guard within
	// blockedInMiddlewareAfter, or returned within blockedAfter. Slow authentication and slow loads
	// look the same as blocking, so both limits exceed their normal latency.
	blockedInMiddlewareAfter = 2 * time.Second
	blockedAfter             = 3 * time.Second
	// maxPostponed caps a request's passes. A transaction needs one subrequest per table.
	maxPostponed = 64
	// For blockedCooldown after a subrequest blocks, late commits postpone their recheck without
	// trying it first.
	blockedCooldown = 10 * time.Second
)

// Resume makes the results of previously postponed subrequests available to this pass.
func (s *Sender) Resume(earlier []Postponed) { s.postponement.unused = earlier }

// IsPostponed reports whether this pass must end without running the handler, emitting an event or
// responding to the client.
func (s *Sender) IsPostponed() bool {
	return s.postponement.state == callPostponed || s.IsRecheckPostponed()
}

// IsRecheckPostponed reports whether the next pass through authentication replaces Recheck.
func (s *Sender) IsRecheckPostponed() bool { return s.postponement.state == recheckPostponed }

// NoteHandlerStart records that the handler has started, after which nothing is postponed.
func (s *Sender) NoteHandlerStart() { s.postponement.state = afterHandler }

// canRepeatPass reports whether the middleware would accept the request a second time.
func (s *Sender) canRepeatPass() bool {
	// Middleware may have decompressed the body, and would fail on the decompressed copy.
	sent := s.Pass.Sent
	hasSameBody := sent.ContentLength == int64(s.Pass.BodySize)
	if sent.ContentLength < 0 {
		hasSameBody = httpmsg.ContentCoding(sent.Header) == ""
	}
	return hasSameBody && len(s.Pass.Earlier) < maxPostponed && !s.Caller.HasCostlySubrequests()
}

// sendOrPostpone returns the result of a subrequest that must precede the handler. If it blocks,
// this pass ends with a 503 and SendPostponed sends it again.
func (s *Sender) sendOrPostpone(c call) Response {
	p := &s.postponement
	if i := slices.IndexFunc(p.unused, func(earlier Postponed) bool { return earlier.id == c.id() }); i >= 0 {
		found := p.unused[i].found
		p.unused = slices.Concat(p.unused[:i], p.unused[i+1:])
		return found
	}
	if !s.canRepeatPass() {
		return s.sendNow(c, false)
	}
	found := s.sendNow(c, true)
	if !found.isBlocked {
		return found
	}
	if isHeld := s.Pass.Response.Hold(); !isHeld {
		return found
	}

	s.Server.noteBlocked()
	p.pending = c
	p.state = callPostponed
	return blockedResponse
}

// recheckOrPostpone is like sendOrPostpone for the recheck of a late commit.
func (s *Sender) recheckOrPostpone(c call) Response {
	if !s.canRepeatPass() {
		return s.sendNow(c, false)
	}
	// Each blocked subrequest holds a connection for seconds, which makes the following commits
	// late too. A signature may be single-use, so a signed request gets another pass only if
	// necessary.
	if !s.Server.wasBlockedRecently() || identity.IsSigned(s.Entered()) {
		if found := s.sendNow(c, true); !found.isBlocked {
			return found
		}
		s.Server.noteBlocked()
	}
	if isHeld := s.Pass.Response.Hold(); isHeld {
		s.postponement.state = recheckPostponed
	}
	return blockedResponse
}

// SendPostponed sends the postponed subrequest once the middleware has returned, and returns
// Pass.Earlier for the next pass. It returns false if the middleware rejects the subrequest,
// because it would reject the next pass too. Nothing is postponed for the client's retry in that
// case.
func (s *Sender) SendPostponed() (earlier []Postponed, ok bool) {
	pending := s.postponement.pending
	found := s.sendNow(pending, false)
	if found.Status == http.StatusTooManyRequests {
		s.Caller.NoteThrottled()
		return nil, false
	}
	hasNoResult := found.Status == 0 && found.Result == verdict.ReadUnsupported
	if hasNoResult || httpmsg.IsUnauthenticated(found.Status) {
		s.Caller.NoteUsedToken()
		return nil, false
	}
	return append(s.Pass.Earlier, Postponed{pending.id(), found}), true
}

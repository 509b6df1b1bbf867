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

// A subrequest may need a connection or a lock that the caller's own request holds, above all on a group of routes, where it
// goes through the group's middlewares again. If it is blocked before the handler, the request returns through the middlewares
// with a 503, which the client does not get. The guard sends the subrequest, and the request enters the server again for its next pass.

// Pass describes one trip of a request through the middlewares.
type Pass struct {
	// Response keeps the 503 from the client. Hold returns false if it is too late for that.
	Response interface{ Hold() bool }
	// Sent is the request at the outer layer.
	Sent *http.Request
	// HasReadBody is true if the guard has a copy of the body for the next pass. BodySize is the size of that copy.
	HasReadBody bool
	BodySize    int
	// Earlier has the subrequests that earlier passes have postponed.
	Earlier []Postponed
}

// Postponed is a subrequest that the guard has sent between two passes.
type Postponed struct {
	id    string // see call.id
	found Response
}

// id is equal for the same subrequest in each pass.
func (c call) id() string {
	return strconv.Itoa(int(c.purpose)) + strconv.FormatBool(c.inner == nil) + c.path
}

type postponement struct {
	state postponementState
	// unused has the results of earlier passes that this pass has not needed yet.
	unused  []Postponed
	pending call // set in the state callPostponed
}

type postponementState int

const (
	beforeHandler postponementState = iota
	// afterHandler means that a handler has started, so no subrequest is postponed any more.
	afterHandler
	// callPostponed means that the guard sends a blocked subrequest after this pass.
	callPostponed
	// recheckPostponed means that the next pass takes the place of Sender.Recheck.
	recheckPostponed
)

// blockedResponse is like a subrequest that a rate limit has stopped: it shows nothing about its object.
var blockedResponse = Response{Result: verdict.ReadFailed, Status: http.StatusTooManyRequests, isBlocked: true}

const (
	// A subrequest counts as blocked if it has not reached the guard after blockedInMiddlewareAfter, or has not returned
	// after blockedAfter. A slow authentication and a slow load look the same, so both are longer than ordinary ones.
	blockedInMiddlewareAfter = 2 * time.Second
	blockedAfter             = 3 * time.Second
	// maxPostponed bounds the passes of a request. A transaction needs a subrequest for each of its tables.
	maxPostponed = 64
	// blockedCooldown is how long after a blocked subrequest a late commit postpones its second check without trying it.
	blockedCooldown = 10 * time.Second
)

// Resume lets this pass use the results of subrequests that earlier passes have postponed.
func (s *Sender) Resume(earlier []Postponed) { s.postponement.unused = earlier }

// IsPostponed reports whether this pass must end without a handler, an event or a response for the client.
func (s *Sender) IsPostponed() bool {
	return s.postponement.state == callPostponed || s.IsRecheckPostponed()
}

// IsRecheckPostponed reports whether the next pass through the authentication takes the place of Recheck.
func (s *Sender) IsRecheckPostponed() bool { return s.postponement.state == recheckPostponed }

// NoteHandlerStart ends the time in which a subrequest can be postponed.
func (s *Sender) NoteHandlerStart() { s.postponement.state = afterHandler }

// canRepeatPass reports whether the middlewares would accept the request a second time.
func (s *Sender) canRepeatPass() bool {
	// A middleware may have unpacked the body, and would fail on the result.
	sent := s.Pass.Sent
	hasSameBody := sent.ContentLength == int64(s.Pass.BodySize)
	if sent.ContentLength < 0 {
		hasSameBody = httpmsg.ContentCoding(sent.Header) == ""
	}
	return hasSameBody && len(s.Pass.Earlier) < maxPostponed && !s.Caller.HasCostlySubrequests()
}

// sendOrPostpone returns the result of a subrequest that must precede the handler. If it is blocked, this pass
// ends with a 503, and SendPostponed sends it again.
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

// recheckOrPostpone is sendOrPostpone for the second check of a late commit.
func (s *Sender) recheckOrPostpone(c call) Response {
	if !s.canRepeatPass() {
		return s.sendNow(c, false)
	}
	// Each blocked subrequest holds a connection for seconds, and so makes the next commits late too. A signature may be
	// valid only once, so a signed request passes again only if it must.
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

// SendPostponed sends the postponed subrequest when the middlewares have returned, and returns Pass.Earlier for the next pass.
// It returns false if the middlewares refuse the subrequest, because they would refuse the next pass too. The client's retry
// then postpones nothing.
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

// Package subrequest sends the guard's own GET requests to its server, in process and with the
// caller's headers. They show whether a failed attempt was applied and whether a caller may receive
// a replay. The manual and the logs call them "reads".
//
// Where possible, a subrequest bypasses the application's middleware, which might count it against
// a quota or consume a token. It goes through the middleware, always after the caller's own
// request, in these cases:
//
//   - The guard is on an Echo group, middleware has replaced echo.Context, or a direct subrequest
//     fails or finds no route.
//   - The handler failed with anything but an ordinary conflict. The subrequest must not see
//     changes that a transaction may still roll back, so it enters the server like a new request.
//   - The middleware has to authorize the caller, because the guard is about to replay a
//     createTable with new credentials or to a different token, or because a commit waited so long
//     that its token may have expired.
//
// Such a subrequest may need a connection or lock that its parent request holds. If it precedes the
// handler and spends two seconds in middleware, or three seconds in total, it is postponed; see
// postponement.go.
//
// Start with get.go for the kinds of subrequests, and [Response] for what their results prove.
package subrequest

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// Sender sends the subrequests for one pass of a request through the middleware. It is ready to use
// once Request is set.
type Sender struct {
	*Request // a pointer, because every request has a Sender but few use it

	wasAccepted  bool      // see WasAccepted
	denied       int       // the number of denied subrequests
	config       *Response // the last configuration response; see loadSeparator
	postponement postponement
}

// Request describes a Sender's parent request. Its owner updates it as the request proceeds.
type Request struct {
	Server *Server
	// HTTP is the request at the inner layer. Its body is not read.
	HTTP       *http.Request
	Operation  Operation
	PathValues []pathmatch.Value
	Position   entry.Position
	Caller     Caller
	Stage      Stage
	// Pass is needed only while Stage.IsInMiddlewares is true.
	Pass Pass
}

// Operation holds the facts about an operation that determine its subrequests' paths and headers.
type Operation struct {
	Method, Path, KeyHeader string
	// InvalidReads lists the path templates of GET operations that require a parameter that this
	// operation lacks. A 400 or 422 from one of them counts as a missing route.
	InvalidReads []string
	// Iceberg provides the rule and the path after the prefix.
	Iceberg *iceberg.Operation
}

// Caller is what the guard remembers about a request's sender; see admission.Caller.
type Caller interface {
	IsAccepted() bool
	HasCostlySubrequests() bool
	NoteThrottled()
	NoteUsedToken()
}

// Entered returns the request as it entered the server.
func (r *Request) Entered() *http.Request { return r.Position.Entered(r.HTTP) }

func (r *Request) rawPrefix() string { return pathmatch.Find(r.PathValues, "prefix").Raw }

// WasAccepted reports whether the server accepted a subrequest, which may have consumed the
// caller's token or quota.
func (s *Sender) WasAccepted() bool { return s.wasAccepted }

// SetAccepted records the result of a request that the guard sent without this Sender.
func (s *Sender) SetAccepted(wasAccepted bool) { s.wasAccepted = wasAccepted }

// call is a subrequest that hasn't been sent yet. It starts at inner, which may be nil, and if it
// finds no route there it falls back to point, where the parent request entered.
type call struct {
	inner, point *entry.Point
	purpose      purpose
	path         string
}

// send sends or postpones a subrequest. It does nothing if the call has no point or no path.
func (s *Sender) send(c call) Response {
	c.path = s.withKnownSeparator(c.path)
	switch {
	case c.point == nil || c.path == "":
		return Response{}
	case s.IsPostponed():
		return blockedResponse
	case !s.Stage.IsInMiddlewares() || s.Server.IsTransactional:
		return s.sendNow(c, false)
	case c.purpose == forAuthentication:
		return s.recheckOrPostpone(c)
	case s.Pass.HasReadBody && s.postponement.state == beforeHandler:
		return s.sendOrPostpone(c)
	}
	// The subrequest only tests the caller. Middleware can't block it if it starts directly at the
	// guard.
	return s.sendNow(c, !s.Position.IsInnerDirect)
}

// sendNow sends a subrequest. If stopIfBlocked is true, it returns as soon as the subrequest counts
// as blocked.
func (s *Sender) sendNow(c call, stopIfBlocked bool) Response {
	if !s.Stage.IsFinishing() {
		return s.sendToTargets(c, stopIfBlocked)
	}
	// The inner layer's context may carry a transaction, so the subrequest enters like a new
	// request. If rate limiting or authentication stops it, fall back to the inner layer, provided
	// that the transaction has ended.
	found := s.sendToTargets(call{nil, c.point, c.purpose, c.path}, false)
	if found.IsStopped && c.inner != nil && s.Stage == FinishingAlone {
		return s.sendToTargets(c, false)
	}
	return found
}

// sendToTargets tries a subrequest's targets in order.
func (s *Sender) sendToTargets(c call, stopIfBlocked bool) Response {
	if c.purpose == forStatus {
		return s.sendForStatus(c.inner, c.point, c.path, stopIfBlocked)
	}
	return s.sendForObject(c.inner, c.point, c.purpose, c.path, stopIfBlocked)
}

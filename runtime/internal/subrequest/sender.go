// Package subrequest sends the guard's own GET requests to its server, in the process and with the headers of the
// caller. They show whether a failed attempt was applied, and whether a caller has the right to a replay.
//
// The manual and the log call a subrequest a read.
//
// A subrequest starts behind the application's middlewares if it can, because these may count it against a quota, or use up
// a token. It passes them in these cases, always after the caller's own request:
//
//   - The guard is on an Echo group, a middleware has replaced echo.Context, or a direct subrequest finds no route or fails.
//   - The handler has failed, and not with an ordinary conflict. The subrequest must not see changes that a transaction
//     may still roll back, so it enters the server like a new request.
//   - These middlewares must check a right. The guard is about to replay a createTable with new credentials or to
//     another token, or a commit has waited so long that its token may have expired.
//
// Such a subrequest may need a connection or a lock that its own request holds. So it is postponed if it precedes the
// handler and spends two seconds in these middlewares, or three seconds in all; see postponement.go.
//
// get.go has the kinds of subrequests, and [Response] says what their results prove.
package subrequest

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// Sender sends the subrequests for one pass of a request through the middlewares. The zero value needs only its Request.
type Sender struct {
	Request

	wasAccepted  bool      // see WasAccepted
	denied       int       // the number of denied subrequests
	config       *Response // the last response for the configuration; see loadSeparator
	postponement postponement
}

// Request describes the request for which a Sender works. Its owner replaces it as the request proceeds.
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

// Operation has the facts about an operation that decide the paths and headers of its subrequests.
type Operation struct {
	Method, Path, KeyHeader string
	// InvalidReads has the path templates of the GET operations that require a parameter which this operation lacks. Their 400 or
	// 422 counts as a missing route.
	InvalidReads []string
	// Iceberg has the path after the prefix, and the rule.
	Iceberg *iceberg.Operation
}

// Caller is the memory about the sender of a request; see admission.Caller.
type Caller interface {
	IsAccepted() bool
	HasCostlySubrequests() bool
	NoteThrottled()
	NoteUsedToken()
}

// Entered returns the request as it has entered the server.
func (r *Request) Entered() *http.Request { return r.Position.Entered(r.HTTP) }

func (r *Request) rawPrefix() string { return pathmatch.Find(r.PathValues, "prefix").Raw }

// WasAccepted reports whether the server has accepted a subrequest, which may have used up the caller's token or quota.
func (s *Sender) WasAccepted() bool { return s.wasAccepted }

// SetAccepted records the result of a request that the guard has sent without this Sender.
func (s *Sender) SetAccepted(wasAccepted bool) { s.wasAccepted = wasAccepted }

// call is a subrequest that is not sent yet. It starts at inner, which may be nil. If it finds no route there, it goes to
// point, where the caller's request has entered.
type call struct {
	inner, point *entry.Point
	purpose      purpose
	path         string
}

// send sends a subrequest, or postpones it. It sends none if the call has no point or no path.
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
	// The subrequest only tests the caller. If it passes no middleware before the guard, none of them can block it.
	return s.sendNow(c, !s.Position.IsInnerDirect)
}

// sendNow sends a subrequest. If givesUp is true, it returns as soon as the subrequest counts as blocked.
func (s *Sender) sendNow(c call, stopIfBlocked bool) Response {
	if !s.Stage.IsFinishing() {
		return s.sendToTargets(c, stopIfBlocked)
	}
	// The context of the inner layer may have a transaction, so the subrequest enters like a new request. If a rate
	// limit or the authentication stops it, the inner layer is the last resort, provided that the transaction has ended.
	found := s.sendToTargets(call{nil, c.point, c.purpose, c.path}, false)
	if found.IsStopped && c.inner != nil && s.Stage == FinishingAlone {
		return s.sendToTargets(c, false)
	}
	return found
}

// sendToTargets tries the targets of a subrequest one after another.
func (s *Sender) sendToTargets(c call, stopIfBlocked bool) Response {
	if c.purpose == forStatus {
		return s.sendForStatus(c.inner, c.point, c.path, stopIfBlocked)
	}
	return s.sendForObject(c.inner, c.point, c.purpose, c.path, stopIfBlocked)
}

package admission

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Origin says which part of the server has sent a response, as far as the guard can tell.
type Origin int

const (
	// FromHandler means that nothing points to another sender.
	FromHandler Origin = iota
	// PerhapsFromMiddleware means that a middleware or the router may have sent the response.
	PerhapsFromMiddleware
	// FromAuthentication means that the server has refused the caller, so the handler counts as not run.
	FromAuthentication
)

// Request has the facts about a request that Classify needs to find the sender of its response.
type Request struct {
	Caller *Caller
	Prober Prober
	// MayPrecedeAuthentication is true if the server may still refuse the caller without reading the body.
	MayPrecedeAuthentication bool
	// NeedsBody is true if the handler cannot change anything before it has read the body.
	NeedsBody bool
	// IsUnchecked is true for a compressed body whose caller the server has neither accepted nor refused.
	IsUnchecked bool
	// IsInTransaction is true if a subrequest might wait for the connection of the request's own transaction.
	IsInTransaction bool
	// IsTakenOver is true if an earlier attempt may have been applied.
	IsTakenOver bool
}

// Prober tests whether the server accepts a caller; see subrequest.Sender.
type Prober interface {
	// Probe sends a subrequest for which every authenticated caller usually has the right.
	Probe() subrequest.Response
	// WasAccepted reports whether the server has accepted an earlier subrequest for this request.
	WasAccepted() bool
	// WarnOfCost logs that subrequests use up the tokens or quotas of callers.
	WarnOfCost()
}

// Response is the server's response to a request without a principal.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	// Succeeded is true if the status is a success of the operation. HasTimedOut is true if the request's context has ended first.
	Succeeded, HasTimedOut bool
	// HasReadBody is true if the server has started to read the request's body.
	HasReadBody bool
}

// Result says who has sent a response, and whether the guard must replace it.
type Result struct {
	Origin Origin
	// MayBeLoginPage is true for a 200 that the guard could not check. The attempt must be rolled back.
	MayBeLoginPage bool
	// IsTokenUsedUp is true for a 401 that the guard's own subrequest has caused. The retry has a new
	// token, and no subrequest precedes it.
	IsTokenUsedUp bool
}

// Classify finds out who has sent a response, and remembers whether the server accepts the caller.
func (r Request) Classify(a Response) Result {
	if page := r.checkLoginPage(a); page.Origin == FromAuthentication {
		r.Caller.NoteRefused()
		return page
	}
	switch status := a.Status; {
	case httpmsg.IsSuccess(status), status == http.StatusConflict, status == http.StatusUnprocessableEntity:
		r.Caller.NoteAccepted()
	case status >= http.StatusInternalServerError, httpmsg.IsTimeout(status), a.HasTimedOut:
	case httpmsg.IsUnauthenticated(status):
		r.Caller.NoteRefused()
		origin := PerhapsFromMiddleware
		if r.MayPrecedeAuthentication {
			origin = FromAuthentication
		}
		return Result{Origin: origin, IsTokenUsedUp: r.checkConsumedToken()}
	case r.MayPrecedeAuthentication && a.Succeeded:
		return Result{Origin: r.originOfRedirect(a)}
	case r.MayPrecedeAuthentication:
		return Result{Origin: r.originOfRejection(a)}
	// A server without credentials forbids only the request, and not the caller.
	case status == http.StatusForbidden && r.Caller.id() != 0 && !r.Caller.IsAccepted():
		r.Caller.NoteRefused()
	}
	return Result{}
}

// checkLoginPage finds out whether a 200 is a web page that the server has sent in place of the handler's response. That is
// so if the handler needs the unread body, or if a subrequest of this caller gets a page too. In a transaction, that
// subrequest may wait in vain for the transaction's connection.
func (r Request) checkLoginPage(a Response) Result {
	if !httpmsg.IsPage(a.Status, a.Header) || a.HasReadBody || !r.MayPrecedeAuthentication {
		return Result{}
	}
	if r.NeedsBody {
		return Result{Origin: FromAuthentication}
	}
	found := r.Prober.Probe()
	if found.Result == verdict.ReadFailed && r.IsInTransaction && bytes.Contains(a.Body, []byte("<")) {
		return Result{Origin: FromAuthentication, MayBeLoginPage: true}
	}
	if found.RefusesCaller() {
		return Result{Origin: FromAuthentication}
	}
	return Result{}
}

// originOfRejection is Classify for a status that a handler, a middleware or the router may have sent.
func (r Request) originOfRejection(a Response) Origin {
	if a.Status == http.StatusTooManyRequests && r.Prober.WasAccepted() {
		r.Caller.NoteThrottled()
		r.Prober.WarnOfCost()
	}
	origin := FromHandler
	if httpmsg.IsRedirect(a.Status) || a.Status == http.StatusRequestEntityTooLarge {
		origin = PerhapsFromMiddleware
	}
	if r.Caller.IsAccepted() {
		return origin
	}

	errorType := httpmsg.ErrorType(a.Header, a.Body)
	// If anybody may read, no subrequest shows that the server accepts the caller, and the response may be the router's.
	if !a.HasReadBody && errorType == "" && r.Caller.Recent.HasPublicReads() {
		origin = PerhapsFromMiddleware
	}
	if !r.IsRefusalOfCaller(a, strings.HasPrefix(errorType, "NoSuch")) {
		return origin
	}

	r.Caller.NoteRefused()
	if !a.HasReadBody || r.IsUnchecked {
		return FromAuthentication
	}
	return PerhapsFromMiddleware
}

// originOfRedirect checks a redirect, with which an operation without a rule may succeed. It is no success if it leads to a login.
func (r Request) originOfRedirect(a Response) Origin {
	if r.Caller.IsAccepted() && a.HasReadBody {
		return FromHandler
	}
	if !r.IsInTransaction && r.Prober.Probe().RefusesCaller() {
		return PerhapsFromMiddleware
	}
	return FromHandler
}

// IsRefusalOfCaller reports whether a response refuses the caller, and not only this request. A middleware then
// refuses a subrequest in the same way. namesMissingObject is true for a 404 that only a handler can send.
func (r Request) IsRefusalOfCaller(a Response, namesMissingObject bool) bool {
	if r.IsInTransaction {
		return !namesMissingObject && !a.HasReadBody
	}
	found := r.Prober.Probe()
	if found.RefusesCaller() {
		return true
	}
	return found.Status == a.Status && !namesMissingObject
}

// checkConsumedToken reports whether the guard's own subrequest has used up the token of a caller who has got a 401.
func (r Request) checkConsumedToken() bool {
	if !r.Prober.WasAccepted() || r.IsTakenOver || r.IsInTransaction {
		return false
	}
	if found := r.Prober.Probe(); !httpmsg.IsUnauthenticated(found.Status) {
		r.Caller.Recent.hasPublicReads.CompareAndSwap(false, found.Result == verdict.ReadFound)
		return false
	}
	r.Caller.NoteUsedToken()
	r.Prober.WarnOfCost()
	return true
}

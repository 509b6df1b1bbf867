package admission

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Origin is the part of the server that sent a response, as far as the guard can tell.
type Origin int

const (
	// FromHandler means that nothing suggests another source.
	FromHandler Origin = iota
	// PerhapsFromMiddleware means that middleware or the router may have sent the response.
	PerhapsFromMiddleware
	// FromAuthentication means that the server rejected the caller, so the handler is assumed not
	// to have run.
	FromAuthentication
)

// Request holds the facts about a request that Classify needs.
type Request struct {
	Caller *Caller
	Prober Prober
	// MayPrecedeAuthentication is true if the server may still reject the caller without reading
	// the body.
	MayPrecedeAuthentication bool
	// NeedsBody is true if the handler can't change anything without reading the body.
	NeedsBody bool
	// IsUnchecked is true for a compressed body from a caller that the server has neither accepted
	// nor rejected.
	IsUnchecked bool
	// IsInTransaction is true if a subrequest might wait for the connection held by the request's
	// own transaction.
	IsInTransaction bool
	// IsTransactionUnused is true if rolling that transaction back would undo nothing.
	IsTransactionUnused bool
	// IsTakenOver is true if an earlier attempt may have been applied.
	IsTakenOver bool
}

// Prober tests whether the server accepts a caller; see subrequest.Sender.
type Prober interface {
	// Probe sends a subrequest that any authenticated caller is usually allowed to make.
	Probe() subrequest.Response
	// WasAccepted reports whether the server accepted an earlier subrequest for this request.
	WasAccepted() bool
	// WarnOfCost logs that subrequests consume callers' tokens or quota.
	WarnOfCost()
}

// Response is the server's response to a request without a principal.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	// Succeeded is true if Status is a success for the operation. HasTimedOut is true if the
	// request's context was done before the response.
	Succeeded, HasTimedOut bool
	// HasReadBody is true if the server started reading the request body.
	HasReadBody bool
}

// Result says where a response came from and whether the guard must replace it.
type Result struct {
	Origin Origin
	// MayBeLoginPage is true for a 200 that the guard could not check. The attempt must be rolled
	// back.
	MayBeLoginPage bool
	// IsTokenUsedUp is true for a 401 caused by the guard's own subrequest. The retry will carry a
	// new token, and no subrequest will precede it.
	IsTokenUsedUp bool
}

// Classify determines where a response came from, and records whether the server accepts the
// caller.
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
	// Without credentials, a 403 forbids only this request and says nothing about the caller.
	case status == http.StatusForbidden && r.Caller.id() != 0 && !r.Caller.IsAccepted():
		r.Caller.NoteRefused()
	}
	return Result{}
}

// checkLoginPage determines whether a 200 is an HTML page that the server sent instead of running
// the handler. It is if the handler needs the body and it went unread, or if a subrequest as the
// same caller also asks for a login. Inside a transaction, that subrequest may time out waiting for
// the transaction's connection.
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

// originOfRejection classifies a status that may have come from the handler, middleware or the
// router.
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
	// If reads are public, no subrequest can show that the server accepts the caller, and the
	// response may be the router's.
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

// originOfRedirect classifies a redirect. An operation without a rule may succeed with one, but not
// if it leads to a login page.
func (r Request) originOfRedirect(a Response) Origin {
	if r.Caller.IsAccepted() && a.HasReadBody {
		return FromHandler
	}
	// The client gets the redirect either way, so a mistaken rollback would silently lose a change.
	if r.IsInTransaction && !r.IsTransactionUnused {
		return FromHandler
	}
	// Authentication would send the subrequest to the same page. Any other rejection may only mean
	// that the token has just expired or was single-use.
	found := r.Prober.Probe()
	if found.RefusesCaller() && httpmsg.IsRedirect(found.Status) && targetOf(found.Header) == targetOf(a.Header) {
		return PerhapsFromMiddleware
	}
	return FromHandler
}

// targetOf returns a redirect's location without the query, which often names the original request.
func targetOf(header http.Header) string {
	target, _, _ := strings.Cut(header.Get("Location"), "?")
	return target
}

// IsRefusalOfCaller reports whether a response rejects the caller rather than just this request, in
// which case middleware rejects a subrequest the same way. namesMissingObject is true for a 404
// that only a handler can send.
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

// checkConsumedToken reports whether a 401 was caused by the guard's own subrequest consuming the
// caller's token.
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

package runtime

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// screening keeps refused requests cheap. The guard cannot see where a server authenticates: that may happen behind
// it, on a group of routes or in the handler. So it spends little on a caller until the server has accepted that caller.
// The methods for large requests are in screening_body.go.
type screening struct {
	x *exchange
	// permit is set while a caller who is not accepted uses the store.
	permit *permit
	// withheldLimit is the original value of requestState.maxBody if admitUnchecked has ever lowered it, and otherwise zero.
	withheldLimit int64
}

// mayPrecedeAuthentication reports whether the server may still refuse the caller without reading the body.
func (s *screening) mayPrecedeAuthentication() bool {
	return s.x.state.position.WrapsServer() && Principal(s.x.r.Context()) == "" && !s.x.state.op.needsPrincipal()
}

// watchedBody records whether the server has started to read a request body.
type watchedBody struct {
	io.Reader
	wasRead atomic.Bool
	permit  *permit
}

func (b *watchedBody) Read(p []byte) (int, error) {
	if !b.wasRead.Swap(true) {
		b.permit.release()
	}
	return b.Reader.Read(p)
}

func (*watchedBody) Close() error { return nil }

// callWatched calls a handler with a body that shows checkResponse whether the server has read it.
func (s *screening) callWatched(h Handler, a *attempt, r *http.Request) error {
	if Principal(r.Context()) != "" {
		return callHandler(h, a, r)
	}
	a.watchBody(r, s.permit)
	s.permit.endAfter(maxPermitInHandler)
	defer s.permit.endAfter(maxPermitTime)
	return callHandler(h, a, r)
}

// checkResponse learns from a response whether the server accepts the caller, and marks the responses of middlewares.
func (s *screening) checkResponse(ctx context.Context, a *attempt) {
	s.findOrigin(ctx, a)
	if s.withheldLimit > 0 && !a.isForeign() {
		s.x.state.setMaxBody(s.withheldLimit)
	}
}

func (s *screening) findOrigin(ctx context.Context, a *attempt) {
	x := s.x
	switch status := a.status; {
	case a.request == nil, a.reason != "", x.g.store == nil:
	case s.isLoginPage(ctx, a):
		x.caller.noteRefused()
		a.markForeign(fromAuthentication)
	case httpmsg.IsSuccess(status), isOneOf(status, http.StatusConflict, http.StatusUnprocessableEntity):
		x.caller.noteAccepted()
	case status >= http.StatusInternalServerError, httpmsg.IsTimeout(status), a.timedOut:
	case httpmsg.IsUnauthenticated(status):
		x.caller.noteRefused()
		if s.mayPrecedeAuthentication() {
			a.markForeign(fromAuthentication)
		} else {
			a.markForeign(perhapsFromMiddleware)
		}
		s.forgiveUsedToken(ctx, a)
	case s.mayPrecedeAuthentication() && a.succeeded:
		s.checkRedirect(ctx, a)
	case s.mayPrecedeAuthentication():
		s.checkRefusal(ctx, a)
	// A server without credentials forbids only the request, and not the caller.
	case status == http.StatusForbidden && x.caller.id() != 0 && !x.caller.IsAccepted():
		x.caller.noteRefused()
	}
}

// IsLoginPage reports whether a 200 is a web page that the server has sent in place of the handler's response. That is
// so if the handler needs the unread body, or if a read of this caller gets a page too. In a transaction, that read may
// wait in vain for the transaction's connection. The guard then rolls back, and replaces the page by an error.
func (s *screening) isLoginPage(ctx context.Context, a *attempt) bool {
	if !httpmsg.IsPage(a.status, a.header) || a.request.wasRead.Load() || !s.mayPrecedeAuthentication() {
		return false
	}
	if s.x.recovery.traits().needsRequestBody {
		return true
	}
	found := s.x.subrequests().Probe()
	if found.Result == verdict.ReadFailed && isInTransaction(ctx) && bytes.Contains(a.body.Bytes(), []byte("<")) {
		s.x.fail(ctx, a, unavailableError("catalog-unreadable", "The response may be a login page; this attempt has changed nothing", nil))
		return true
	}
	return found.RefusesCaller()
}

// checkRefusal is findOrigin for a status that a handler, a middleware or the router may have sent.
func (s *screening) checkRefusal(ctx context.Context, a *attempt) {
	x := s.x
	if a.status == http.StatusTooManyRequests && x.sender.WasAccepted() {
		x.caller.NoteThrottled()
		x.g.subrequests.WarnOfCost()
	}
	if httpmsg.IsRedirect(a.status) || a.status == http.StatusRequestEntityTooLarge {
		a.markForeign(perhapsFromMiddleware)
	}
	if x.caller.IsAccepted() {
		return
	}

	errorType := httpmsg.ErrorType(a.header, a.body.Bytes())
	hasReadBody := a.request.wasRead.Load()
	// If anybody may read, no read shows that the server accepts the caller, and the response may be the router's.
	if !hasReadBody && errorType == "" && x.g.callers.hasPublicReads.Load() {
		a.markForeign(perhapsFromMiddleware)
	}
	if !s.isRefusalOfCaller(ctx, a, strings.HasPrefix(errorType, "NoSuch")) {
		return
	}

	x.caller.noteRefused()
	if !hasReadBody || s.withheldLimit > 0 {
		a.markForeign(fromAuthentication)
	} else {
		a.markForeign(perhapsFromMiddleware)
	}
}

// checkRedirect checks a redirect, with which an operation without a rule may succeed. It is no success if it leads to a login.
func (s *screening) checkRedirect(ctx context.Context, a *attempt) {
	if s.x.caller.IsAccepted() && a.request.wasRead.Load() {
		return
	}
	if isInTransaction(ctx) { // a read might wait for the connection of the transaction
		return
	}
	if s.x.subrequests().Probe().RefusesCaller() {
		a.markForeign(perhapsFromMiddleware)
	}
}

// isRefusalOfCaller reports whether a response refuses the caller, and not only this request. A middleware then
// refuses a read in the same way. namesMissingObject is true for a 404 that only a handler can send.
func (s *screening) isRefusalOfCaller(ctx context.Context, a *attempt, namesMissingObject bool) bool {
	if isInTransaction(ctx) { // a read might wait for the connection of the transaction
		return !namesMissingObject && !a.request.wasRead.Load()
	}
	found := s.x.subrequests().Probe()
	if found.RefusesCaller() {
		return true
	}
	return found.Status == a.status && !namesMissingObject
}

// forgiveUsedToken replaces a 401 if the guard's own read has used up the caller's token. The retry has a new
// token, and no read precedes it.
func (s *screening) forgiveUsedToken(ctx context.Context, a *attempt) {
	x := s.x
	if !x.sender.WasAccepted() || x.state.takenOver || isInTransaction(ctx) {
		return
	}
	if found := x.subrequests().Probe(); !httpmsg.IsUnauthenticated(found.Status) {
		x.g.callers.hasPublicReads.CompareAndSwap(false, found.Result == verdict.ReadFound)
		return
	}
	x.caller.NoteUsedToken()
	x.g.subrequests.WarnOfCost()
	x.fail(ctx, a, notExecutedError("token-used-by-read", "The request was not executed; send it again with a new token"))
}

// mayReadFirst reports whether a read before the attempt leaves the caller's own request unharmed, as far as the guard knows.
func (s *screening) mayReadFirst() bool {
	return !s.mayPrecedeAuthentication() || !s.x.caller.HasCostlySubrequests()
}

// awaitPermit waits until the request may use the store. It returns false if the client has left.
func (s *screening) awaitPermit() (ok bool) {
	x := s.x
	ctx := x.r.Context()
	recent := &x.g.callers
	switch {
	case !isWithin(&recent.lastRefusal, permitsNeededFor), isInTransaction(ctx), x.caller.IsAccepted():
		s.permit = nil
		return true
	case x.caller.isRefused():
		s.permit, ok = takePermit(ctx, recent.refusedLock, recent.unknownLock)
	default:
		s.permit, ok = takePermit(ctx, recent.unknownLock)
	}
	return ok
}

// releasePermit lets the next caller begin. If the server has refused this caller, the next one must wait for a pause first.
func (s *screening) releasePermit() {
	if s.permit != nil && s.x.caller.isRefused() {
		s.permit.releaseAfterPause()
	} else {
		s.permit.release()
	}
}

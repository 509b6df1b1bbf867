package runtime

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file keeps refused requests cheap. The guard cannot see where a server authenticates: that may happen behind
// it, on a group of routes or in the handler. So it spends little on a caller until the server has accepted that caller.

// maxUnscreened is the size of the largest request that the guard hashes before the server has accepted its caller.
const maxUnscreened = 16 << 10

// mayPrecedeAuthentication reports whether the server may still refuse the caller without reading the body.
func (x *exchange) mayPrecedeAuthentication() bool {
	return x.state.position.wrapsServer() && Principal(x.r.Context()) == "" && !x.state.op.needsPrincipal()
}

// screenLargeRequest makes sure that the server accepts the caller before the guard reads or unpacks a large request.
// If done is true, the request has ended.
func (x *exchange) screenLargeRequest() (done bool, err error) {
	readsBody := x.state.op.Idempotent || x.g.exclusive != nil
	if !readsBody || x.state.bodyRead {
		return false, nil
	}
	if !x.mayPrecedeAuthentication() || !x.isLarge() || x.isAccepted() {
		return false, nil
	}

	found := x.probeFirst()
	switch {
	case found.result == verdict.ReadFound:
		x.noteAccepted()
		return false, nil
	case x.recovery.traits().needsRequestBody:
		return x.tryWithoutBody(found)
	case found.refusesCaller():
		return true, x.denyLargeRequest(found)
	case x.recovery.traits().hasPlainSuccess && x.r.ContentLength != 0: // Iceberg's operation has no body
		x.state.maxBody = min(x.state.maxBody, maxUnscreened)
	}
	return false, nil
}

// isLarge reports whether a request may be larger than the guard takes from anybody. It reads the start of a body of unknown size.
func (x *exchange) isLarge() bool {
	free := int64(maxUnscreened - len(x.r.URL.Path) - len(x.r.URL.RawQuery))
	if isWithin(&x.g.callers.lastUsedToken, callerMemory) { // a check would use up the token of each attempt
		free += maxAnonymousBody
	}
	switch {
	case free < 0, x.r.ContentLength != 0 && contentCoding(x.r.Header) != "":
		return true
	case x.r.ContentLength >= 0 || x.r.Body == nil:
		return x.r.ContentLength > free
	}
	start, err := io.ReadAll(io.LimitReader(x.r.Body, free+1))
	rest := io.Reader(x.r.Body)
	if err != nil {
		rest = failingReader{err}
	}
	x.r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), rest))
	return err != nil || int64(len(start)) > free
}

type failingReader struct{ err error }

func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

// probeFirst sends a read before the caller's own request.
func (x *exchange) probeFirst() reading {
	if isSigned(x.entryRequest()) && x.state.position.isBeforeAuthentication() { // the signature is not valid for a read
		return reading{}
	}
	if x.g.callers.hasPublicReads.Load() { // the read would succeed for any caller
		return reading{}
	}
	return x.recovery.probe()
}

var errBodyWithheld = errors.New("the guard checks the caller before it passes on a large body, and then sends this request again")

// denyLargeRequest returns the error for a large request whose caller the server has refused in a read.
// A request counts as large if it is compressed or exceeds maxUnscreened.
func (x *exchange) denyLargeRequest(probe reading) error {
	x.noteRefused()
	x.copyChallenge(probe)
	return x.g.refuse(x.r, x.state.op, ruled("large-request-denied", statusError(http.StatusUnauthorized)))
}

// tryWithoutBody gives the server the request with a body that fails, for a caller whom no read has shown as accepted.
// The handler cannot change anything without the body. If the server tries to read it, the request continues.
// Otherwise its response does not depend on the body, and the caller gets it.
func (x *exchange) tryWithoutBody(probe reading) (done bool, err error) {
	a := x.runWithoutBody(entry.WithRead(x.r.Context(), &entry.Read{})) // a request of the guard, although it is no read
	if a.isRefusalBeforeBody(probe) {
		// The team's log and rate limit may ignore the guard's requests, and must count each refusal that a caller gets.
		a = x.runWithoutBody(x.r.Context())
	}
	x.hasReadFirst = !probe.refusesCaller()
	switch {
	// The authentication may have ended without a result, so its response or its silence says nothing about the caller.
	case x.r.Context().Err() != nil:
		return true, unavailableError("client-disconnected", "The request was not executed", nil)
	case a.request.wasRead.Load():
		return x.admitUnchecked(probe)
	// A handler may have failed only because it had no transaction.
	case a.status >= http.StatusInternalServerError && probe.result != verdict.ReadFailed:
		return x.admitUnchecked(probe)
		// The handler ignores its body. Its response still needs a record.
	case a.status == 0, isSuccess(a.status) && !probe.isLoginPage():
		x.handler = func(w http.ResponseWriter, _ *http.Request) error {
			a.copyTo(w)
			return nil
		}
		return false, nil
	}
	x.noteRefused()
	if isSuccess, err := x.correctRefusal(a.status); isSuccess || err != nil {
		return true, err
	}
	return true, x.sendResponse(a)
}

// isRefusalBeforeBody reports whether the server has refused a request without reading its body.
func (a *attempt) isRefusalBeforeBody(probe reading) bool {
	if a.request.wasRead.Load() {
		return false
	}
	isLoginPage := isPage(a.status, a.header) && probe.isLoginPage()
	return isLoginPage || isRedirect(a.status) || isClientError(a.status)
}

// runWithoutBody calls the handler with a body that fails.
func (x *exchange) runWithoutBody(ctx context.Context) *attempt {
	a := &attempt{header: x.w.Header().Clone(), request: &watchedBody{Reader: failingReader{errBodyWithheld}}}
	r := x.r.WithContext(context.WithValue(ctx, attemptKey{}, a))
	r.Body = a.request
	if err := callHandler(x.handler, a, r); err != nil {
		x.fail(ctx, a, err)
	}
	x.state.bodyRead, x.state.body, x.state.bodyErr = false, nil, nil // a generated handler has read the failing body
	return a
}

// admitUnchecked continues with a large request whose caller the server has neither accepted nor refused. Some
// servers read the body before they authenticate, so the guard unpacks little of it until the server has responded.
func (x *exchange) admitUnchecked(probe reading) (done bool, err error) {
	mayBeTooLarge := x.r.ContentLength < 0 || x.r.ContentLength > maxAnonymousBody
	if mayBeTooLarge && probe.refusesCaller() {
		return true, x.denyLargeRequest(probe)
	}
	if contentCoding(x.r.Header) != "" {
		_, _ = x.state.readBody(x.r) // a later call returns the error
		x.withheldLimit = x.state.maxBody
		x.state.maxBody = min(x.state.maxBody, maxUnscreened)
	}
	return false, nil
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

// runScreened calls a handler with a body that shows screen whether the server has read it.
func (x *exchange) runScreened(h Handler, a *attempt, r *http.Request) error {
	if Principal(r.Context()) != "" {
		return callHandler(h, a, r)
	}
	a.watchBody(r, x.permit)
	x.permit.endAfter(maxPermitInHandler)
	defer x.permit.endAfter(maxPermitTime)
	return callHandler(h, a, r)
}

// screen learns from a response whether the server accepts the caller, and marks the responses of middlewares.
func (x *exchange) screen(ctx context.Context, a *attempt) {
	x.findOrigin(ctx, a)
	if x.withheldLimit > 0 && !a.isForeign() {
		x.state.maxBody = x.withheldLimit
	}
}

func (x *exchange) findOrigin(ctx context.Context, a *attempt) {
	switch status := a.status; {
	case a.request == nil, a.rule != "", x.g.store == nil:
	case x.isLoginPage(ctx, a):
		x.noteRefused()
		a.markForeign(fromAuthentication)
	case isSuccess(status), isOneOf(status, http.StatusConflict, http.StatusUnprocessableEntity):
		x.noteAccepted()
	case status >= http.StatusInternalServerError, isTimeout(status), a.timedOut:
	case isUnauthenticated(status):
		x.noteRefused()
		if x.mayPrecedeAuthentication() {
			a.markForeign(fromAuthentication)
		} else {
			a.markForeign(perhapsFromMiddleware)
		}
		x.forgiveUsedToken(ctx, a)
	case x.mayPrecedeAuthentication() && a.succeeded:
		x.screenRedirect(ctx, a)
	case x.mayPrecedeAuthentication():
		x.screenRefusal(ctx, a)
		// A server without credentials forbids only the request, and not the caller.
	case status == http.StatusForbidden && x.callerID() != 0 && !x.isAccepted():
		x.noteRefused()
	}
}

// isLoginPage reports whether a 200 is a web page that the server has sent in place of the handler's response. That is
// so if the handler needs the unread body, or if a read of this caller gets a page too. In a transaction, that read may
// wait in vain for the transaction's connection. The guard then rolls back, and replaces the page by an error.
func (x *exchange) isLoginPage(ctx context.Context, a *attempt) bool {
	if !isPage(a.status, a.header) || a.request.wasRead.Load() || !x.mayPrecedeAuthentication() {
		return false
	}
	if x.recovery.traits().needsRequestBody {
		return true
	}
	found := x.recovery.probe()
	if found.result == verdict.ReadFailed && isInTransaction(ctx) && bytes.Contains(a.body.Bytes(), []byte("<")) {
		x.fail(ctx, a, unavailableError("catalog-unreadable", "The response may be a login page; this attempt has changed nothing", nil))
		return true
	}
	return found.refusesCaller()
}

// screenRefusal is screen for a status that a handler, a middleware or the router may have sent.
func (x *exchange) screenRefusal(ctx context.Context, a *attempt) {
	if a.status == http.StatusTooManyRequests && x.hasReadFirst {
		x.g.callers.throttled.add(x.callerID())
		x.g.warnOfReads()
	}
	if isRedirect(a.status) || a.status == http.StatusRequestEntityTooLarge {
		a.markForeign(perhapsFromMiddleware)
	}
	if x.isAccepted() {
		return
	}

	errorType := a.errorType()
	hasReadBody := a.request.wasRead.Load()
	// If anybody may read, no read shows that the server accepts the caller, and the response may be the router's.
	if !hasReadBody && errorType == "" && x.g.callers.hasPublicReads.Load() {
		a.markForeign(perhapsFromMiddleware)
	}
	if !x.isRefusalOfCaller(ctx, a, strings.HasPrefix(errorType, "NoSuch")) {
		return
	}

	x.noteRefused()
	if !hasReadBody || x.withheldLimit > 0 {
		a.markForeign(fromAuthentication)
	} else {
		a.markForeign(perhapsFromMiddleware)
	}
}

// screenRedirect checks a redirect, with which an operation without a rule may succeed. It is no success if it leads to a login.
func (x *exchange) screenRedirect(ctx context.Context, a *attempt) {
	if x.isAccepted() && a.request.wasRead.Load() {
		return
	}
	if isInTransaction(ctx) { // a read might wait for the connection of the transaction
		return
	}
	if x.recovery.probe().refusesCaller() {
		a.markForeign(perhapsFromMiddleware)
	}
}

// isRefusalOfCaller reports whether a response refuses the caller, and not only this request. A middleware then
// refuses a read in the same way. namesMissingObject is true for a 404 that only a handler can send.
func (x *exchange) isRefusalOfCaller(ctx context.Context, a *attempt, namesMissingObject bool) bool {
	if isInTransaction(ctx) { // a read might wait for the connection of the transaction
		return !namesMissingObject && !a.request.wasRead.Load()
	}
	found := x.recovery.probe()
	if found.refusesCaller() {
		return true
	}
	return found.status == a.status && !namesMissingObject
}

// forgiveUsedToken replaces a 401 if the guard's own read has used up the caller's token. The retry has a new
// token, and no read precedes it.
func (x *exchange) forgiveUsedToken(ctx context.Context, a *attempt) {
	if !x.hasReadFirst || x.state.takenOver || isInTransaction(ctx) {
		return
	}
	if found := x.recovery.probe(); !isUnauthenticated(found.status) {
		x.g.callers.hasPublicReads.CompareAndSwap(false, found.result == verdict.ReadFound)
		return
	}
	setNow(&x.g.callers.lastUsedToken)
	x.g.warnOfReads()
	x.fail(ctx, a, notExecutedError("token-used-by-read", "The request was not executed; send it again with a new token"))
}

// mayReadFirst reports whether a read before the attempt leaves the caller's own request unharmed, as far as the guard knows.
func (x *exchange) mayReadFirst() bool { return !x.mayPrecedeAuthentication() || !x.hasCostlyReads() }

// hasCostlyReads reports whether a read has recently used up a token, or the quota of this caller.
func (x *exchange) hasCostlyReads() bool {
	return isWithin(&x.g.callers.lastUsedToken, callerMemory) || x.g.callers.throttled.has(x.callerID())
}

func isUnauthenticated(status int) bool {
	return isOneOf(status, http.StatusUnauthorized, http.StatusProxyAuthRequired, statusAuthenticationTimeout)
}

// awaitPermit waits until the request may use the store. It returns false if the client has left.
func (x *exchange) awaitPermit() (_ *permit, ok bool) {
	c := &x.g.callers
	switch {
	case !isWithin(&c.lastRefusal, permitsNeededFor), isInTransaction(x.r.Context()), x.isAccepted():
		return nil, true
	case c.refused.has(x.callerID()):
		return takePermit(x.r.Context(), c.refusedLock, c.unknownLock)
	}
	return takePermit(x.r.Context(), c.unknownLock)
}

// releasePermit lets the next caller begin. If the server has refused this caller, the next one must wait for a pause first.
func (x *exchange) releasePermit() {
	if x.permit != nil && x.g.callers.refused.has(x.callerID()) {
		x.permit.releaseAfterPause()
	} else {
		x.permit.release()
	}
}

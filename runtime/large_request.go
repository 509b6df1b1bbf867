package runtime

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file has the admission of large requests, which the guard reads only for a caller whom the server accepts.

// checkLargeRequest makes sure that the server accepts the caller before the guard reads or unpacks a large request.
// If done is true, the request has ended.
func (x *exchange) checkLargeRequest() (done bool, err error) {
	readsBody := x.state.op.Idempotent || x.g.exclusive != nil
	if !readsBody || x.state.bodyRead {
		return false, nil
	}
	if !x.mayPrecedeAuthentication() || !x.caller.IsLarge() || x.caller.IsAccepted() {
		return false, nil
	}

	found := x.probeFirst()
	switch {
	case found.Result == verdict.ReadFound:
		x.caller.NoteAccepted()
		return false, nil
	case x.traits.NeedsRequestBody:
		return x.tryWithoutBody(found)
	case found.RefusesCaller():
		return true, x.denyLargeRequest(found)
	case x.traits.HasPlainSuccess && x.r.ContentLength != 0: // Iceberg's operation has no body
		x.state.setMaxBody(min(x.state.maxBody, admission.MaxSmallRequest))
	}
	return false, nil
}

// probeFirst sends a subrequest before the caller's own request.
func (x *exchange) probeFirst() subrequest.Response {
	if identity.IsSigned(x.entryRequest()) && x.state.position.IsBeforeAuthentication() { // the signature is not valid for a subrequest
		return subrequest.Response{}
	}
	if x.g.callers.HasPublicReads() { // the subrequest would succeed for any caller
		return subrequest.Response{}
	}
	return x.subrequests().Probe()
}

// denyLargeRequest returns the error for a large request whose caller the server has refused in a subrequest.
// A request counts as large if it is compressed or exceeds admission.MaxSmallRequest.
func (x *exchange) denyLargeRequest(probe subrequest.Response) error {
	x.caller.NoteRefused()
	x.copyChallenge(probe)
	return x.g.overrideRejection(x.r, x.state.op, withReason("large-request-denied", statusError(http.StatusUnauthorized)))
}

// tryWithoutBody gives the server the request with a body that fails, for a caller whom no subrequest has shown as accepted.
// The handler cannot change anything without the body. If the server tries to read it, the request continues.
// Otherwise its response does not depend on the body, and the caller gets it.
func (x *exchange) tryWithoutBody(probe subrequest.Response) (done bool, err error) {
	a := x.runWithoutBody(entry.WithSubrequest(x.r.Context(), &entry.Subrequest{})) // a request of the guard, although it is no GET
	if a.isRejectedBeforeBody(probe) {
		// The application's log and rate limit may ignore the guard's requests, and must count each refusal that a caller gets.
		a = x.runWithoutBody(x.r.Context())
	}
	x.sender.SetAccepted(!probe.RefusesCaller())
	switch {
	// The authentication may have ended without a result, so its response or its silence says nothing about the caller.
	case x.r.Context().Err() != nil:
		return true, unavailableError("client-disconnected", "The request was not executed", nil)
	case a.request.WasRead():
		return x.admitUnchecked(probe)
	// A handler may have failed only because it had no transaction.
	case a.status >= http.StatusInternalServerError && probe.Result != verdict.ReadFailed:
		return x.admitUnchecked(probe)
	// The handler ignores its body. Its response still needs a record.
	case a.status == 0, httpmsg.IsSuccess(a.status) && !probe.IsLoginPage():
		x.setHandler(func(w http.ResponseWriter, _ *http.Request) error {
			a.copyTo(w)
			return nil
		})
		return false, nil
	}
	x.caller.NoteRefused()
	if isSuccess, err := x.correctRejection(a.status); isSuccess || err != nil {
		return true, err
	}
	return true, x.sendResponse(a)
}

// isRejectedBeforeBody reports whether the server has refused a request without reading its body.
func (a *attempt) isRejectedBeforeBody(probe subrequest.Response) bool {
	if a.request.WasRead() {
		return false
	}
	isLoginPage := httpmsg.IsPage(a.status, a.header) && probe.IsLoginPage()
	return isLoginPage || httpmsg.IsRedirect(a.status) || httpmsg.IsClientError(a.status)
}

// runWithoutBody calls the handler with a body that fails.
func (x *exchange) runWithoutBody(ctx context.Context) *attempt {
	a := &attempt{header: x.w.Header().Clone(), request: admission.WithheldBody()}
	r := x.r.WithContext(context.WithValue(ctx, attemptKey{}, a))
	r.Body = a.request
	if err := callHandler(x.handler, a, r); err != nil {
		x.fail(ctx, a, err)
	}
	x.state.forgetBody() // a generated handler has read the failing body
	return a
}

// admitUnchecked continues with a large request whose caller the server has neither accepted nor refused. Some
// servers read the body before they authenticate, so the guard unpacks little of it until the server has responded.
func (x *exchange) admitUnchecked(probe subrequest.Response) (done bool, err error) {
	mayBeTooLarge := x.r.ContentLength < 0 || x.r.ContentLength > admission.MaxAnonymousBody
	if mayBeTooLarge && probe.RefusesCaller() {
		return true, x.denyLargeRequest(probe)
	}
	if httpmsg.ContentCoding(x.r.Header) != "" {
		_, _ = x.state.readBody(x.r) // a later call returns the error
		x.withheldLimit = x.state.maxBody
		x.state.setMaxBody(min(x.state.maxBody, admission.MaxSmallRequest))
	}
	return false, nil
}

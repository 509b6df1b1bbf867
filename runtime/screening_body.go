package runtime

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file has the screening of large requests, which the guard reads only for a caller whom the server accepts.

// maxUnscreened is the size of the largest request that the guard hashes before the server has accepted its caller.
const maxUnscreened = 16 << 10

// checkLargeRequest makes sure that the server accepts the caller before the guard reads or unpacks a large request.
// If done is true, the request has ended.
func (s *screening) checkLargeRequest() (done bool, err error) {
	x := s.x
	readsBody := x.state.op.Idempotent || x.g.exclusive != nil
	if !readsBody || x.state.bodyRead {
		return false, nil
	}
	if !s.mayPrecedeAuthentication() || !s.isLarge() || x.caller.IsAccepted() {
		return false, nil
	}

	found := s.probeFirst()
	switch {
	case found.Result == verdict.ReadFound:
		x.caller.noteAccepted()
		return false, nil
	case x.recovery.traits().needsRequestBody:
		return s.tryWithoutBody(found)
	case found.RefusesCaller():
		return true, s.denyLargeRequest(found)
	case x.recovery.traits().hasPlainSuccess && x.r.ContentLength != 0: // Iceberg's operation has no body
		x.state.setMaxBody(min(x.state.maxBody, maxUnscreened))
	}
	return false, nil
}

// isLarge reports whether a request may be larger than the guard takes from anybody. It reads the start of a body of unknown size.
func (s *screening) isLarge() bool {
	x := s.x
	free := int64(maxUnscreened - len(x.r.URL.Path) - len(x.r.URL.RawQuery))
	if isWithin(&x.g.callers.lastUsedToken, callerMemory) { // a check would use up the token of each attempt
		free += maxAnonymousBody
	}
	switch {
	case free < 0, x.r.ContentLength != 0 && httpmsg.ContentCoding(x.r.Header) != "":
		return true
	case x.r.ContentLength >= 0 || x.r.Body == nil:
		return x.r.ContentLength > free
	}
	start, err := io.ReadAll(io.LimitReader(x.r.Body, free+1))
	rest := io.Reader(x.r.Body)
	if err != nil {
		rest = failingReader{err}
	}
	x.setBodyReader(io.MultiReader(bytes.NewReader(start), rest))
	return err != nil || int64(len(start)) > free
}

type failingReader struct{ err error }

func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

// probeFirst sends a read before the caller's own request.
func (s *screening) probeFirst() subrequest.Response {
	x := s.x
	if identity.IsSigned(x.entryRequest()) && x.state.position.IsBeforeAuthentication() { // the signature is not valid for a read
		return subrequest.Response{}
	}
	if x.g.callers.hasPublicReads.Load() { // the read would succeed for any caller
		return subrequest.Response{}
	}
	return x.subrequests().Probe()
}

var errBodyWithheld = errors.New("the guard checks the caller before it passes on a large body, and then sends this request again")

// denyLargeRequest returns the error for a large request whose caller the server has refused in a read.
// A request counts as large if it is compressed or exceeds maxUnscreened.
func (s *screening) denyLargeRequest(probe subrequest.Response) error {
	x := s.x
	x.caller.noteRefused()
	x.copyChallenge(probe)
	return x.g.refuse(x.r, x.state.op, withReason("large-request-denied", statusError(http.StatusUnauthorized)))
}

// tryWithoutBody gives the server the request with a body that fails, for a caller whom no read has shown as accepted.
// The handler cannot change anything without the body. If the server tries to read it, the request continues.
// Otherwise its response does not depend on the body, and the caller gets it.
func (s *screening) tryWithoutBody(probe subrequest.Response) (done bool, err error) {
	x := s.x
	a := s.runWithoutBody(entry.WithSubrequest(x.r.Context(), &entry.Subrequest{})) // a request of the guard, although it is no read
	if a.isRefusalBeforeBody(probe) {
		// The team's log and rate limit may ignore the guard's requests, and must count each refusal that a caller gets.
		a = s.runWithoutBody(x.r.Context())
	}
	x.sender.SetAccepted(!probe.RefusesCaller())
	switch {
	// The authentication may have ended without a result, so its response or its silence says nothing about the caller.
	case x.r.Context().Err() != nil:
		return true, unavailableError("client-disconnected", "The request was not executed", nil)
	case a.request.wasRead.Load():
		return s.admitUnchecked(probe)
	// A handler may have failed only because it had no transaction.
	case a.status >= http.StatusInternalServerError && probe.Result != verdict.ReadFailed:
		return s.admitUnchecked(probe)
	// The handler ignores its body. Its response still needs a record.
	case a.status == 0, httpmsg.IsSuccess(a.status) && !probe.IsLoginPage():
		x.setHandler(func(w http.ResponseWriter, _ *http.Request) error {
			a.copyTo(w)
			return nil
		})
		return false, nil
	}
	x.caller.noteRefused()
	if isSuccess, err := x.correctRefusal(a.status); isSuccess || err != nil {
		return true, err
	}
	return true, x.sendResponse(a)
}

// isRefusalBeforeBody reports whether the server has refused a request without reading its body.
func (a *attempt) isRefusalBeforeBody(probe subrequest.Response) bool {
	if a.request.wasRead.Load() {
		return false
	}
	isLoginPage := httpmsg.IsPage(a.status, a.header) && probe.IsLoginPage()
	return isLoginPage || httpmsg.IsRedirect(a.status) || httpmsg.IsClientError(a.status)
}

// runWithoutBody calls the handler with a body that fails.
func (s *screening) runWithoutBody(ctx context.Context) *attempt {
	x := s.x
	a := &attempt{header: x.w.Header().Clone(), request: &watchedBody{Reader: failingReader{errBodyWithheld}}}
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
func (s *screening) admitUnchecked(probe subrequest.Response) (done bool, err error) {
	x := s.x
	mayBeTooLarge := x.r.ContentLength < 0 || x.r.ContentLength > maxAnonymousBody
	if mayBeTooLarge && probe.RefusesCaller() {
		return true, s.denyLargeRequest(probe)
	}
	if httpmsg.ContentCoding(x.r.Header) != "" {
		_, _ = x.state.readBody(x.r) // a later call returns the error
		s.withheldLimit = x.state.maxBody
		x.state.setMaxBody(min(x.state.maxBody, maxUnscreened))
	}
	return false, nil
}

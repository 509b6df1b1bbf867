package runtime

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/admission"
)

// This file connects an exchange to package admission, which limits what a request may cost until
// the server has accepted its caller. In particular, the guard reads or decompresses a large body
// only for an accepted caller.

// mayPrecedeAuthentication reports whether the server may still reject the caller without reading
// the body.
func (x *exchange) mayPrecedeAuthentication() bool {
	return x.state.position.WrapsServer() && Principal(x.r.Context()) == "" && !x.state.op.needsPrincipal()
}

// awaitPermit blocks until the request may use the store. It returns false if the client
// disconnects first.
func (x *exchange) awaitPermit() bool {
	return isInTransaction(x.r.Context()) || x.caller.AwaitPermit()
}

// callWatched calls h. If the request has no principal, it wraps the body so that checkOrigin can
// tell whether the server read it.
func (x *exchange) callWatched(h Handler, a *attempt, r *http.Request) error {
	if Principal(r.Context()) != "" {
		return callHandler(h, a, r)
	}
	a.request = x.caller.EnterHandler(r.Body)
	defer x.caller.LeaveHandler()
	r.Body = a.request
	return callHandler(h, a, r)
}

// checkOrigin marks a response that may have come from middleware rather than the handler, and
// replaces it if it would mislead the client.
func (x *exchange) checkOrigin(ctx context.Context, a *attempt) {
	var found admission.Result
	if a.request != nil && a.reason == "" && x.g.store != nil {
		found = x.admission(ctx).Classify(a.forAdmission())
	}
	if found.Origin != admission.FromHandler {
		a.markForeign(found.Origin)
	} else if x.withheldLimit > 0 {
		x.state.setMaxBody(x.withheldLimit)
	}

	if found.MayBeLoginPage {
		x.fail(ctx, a, unavailableError("catalog-unreadable", "The response may be a login page; this attempt has changed nothing", nil))
	} else if found.IsTokenUsedUp {
		x.fail(ctx, a, notExecutedError("token-used-by-read", "The request was not executed; send it again with a new token"))
	}
}

func (x *exchange) admission(ctx context.Context) admission.Request {
	return admission.Request{
		Caller:                   &x.caller,
		Prober:                   x.subrequests(),
		MayPrecedeAuthentication: x.mayPrecedeAuthentication(),
		NeedsBody:                x.traits.NeedsRequestBody,
		IsUnchecked:              x.withheldLimit > 0,
		IsInTransaction:          isInTransaction(ctx),
		IsTakenOver:              x.state.takenOver,
	}
}

func (a *attempt) forAdmission() admission.Response {
	return admission.Response{
		Status:      a.status,
		Header:      a.header,
		Body:        a.body.Bytes(),
		Succeeded:   a.succeeded,
		HasTimedOut: a.timedOut,
		HasReadBody: a.request.WasRead(),
	}
}

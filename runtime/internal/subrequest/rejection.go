package subrequest

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// MayBeRefused reports whether the server may have refused the caller of a subrequest. Anybody can claim to have
// a signature, and some authentications respond with 400 or with a redirect to their login.
func (s *Sender) MayBeRefused(found Response) bool {
	if found.Result == verdict.ReadDenied || found.IsUnverified {
		return true
	}
	if s.KnowsPrincipal(found) { // the authentication has accepted the caller
		return false
	}

	// With generated handlers or without a rule, a 400 may come from runtime.RouteNotFound.
	isBadRequest := found.Status == http.StatusBadRequest && s.Position.WrapsServer() && s.Operation.Iceberg.HasLoad()
	return isBadRequest || found.RefusesCaller()
}

// KnowsPrincipal reports whether the server has named a principal for the request or for its subrequest.
func (s *Sender) KnowsPrincipal(found Response) bool {
	return identity.Principal(s.HTTP.Context()) != "" || found.Principal != ""
}

// discountSpuriousRejection handles a subrequest that was refused for a reason other than the caller's rights. For example, a
// rate limit has stopped it, or the caller's signature is valid only for the caller's own request. Such a refusal must
// not count as a denied subrequest, so this function returns the result to use in its place, and isRefused is true.
// next is the result of the latest subrequest, and earlier is the result of the same subrequest at the previous target.
func (s *Sender) discountSpuriousRejection(earlier, next Response, mark *entry.Subrequest, caller *http.Request) (_ Response, isSpurious bool) {
	switch {
	case s.isStoppedBeforeGuard(next, mark): // these middlewares have just accepted the caller's own request
		if !s.Stage.IsFinishing() { // otherwise the order of the middlewares is not the cause
			s.WarnOfCost()
		}
		if earlier.Status == 0 && next.Result == verdict.ReadFailed {
			return next, true
		}
		return earlier, true
	case next.Result == verdict.ReadDenied && s.cannotReuseCredentials(caller, next.Status):
		next.Result = verdict.ReadUnsupported
		isForbiddenBehindGuard := next.Status == http.StatusForbidden && mark.HasReachedGuard.Load()
		next.IsUnverified = identity.Principal(s.HTTP.Context()) == "" || isForbiddenBehindGuard
		return next, true
	}
	return Response{}, false
}

// isHiddenBeforeGuard reports whether a check of the authentication has ended before the guard without a clear refusal.
// Some middlewares refuse a caller with 404. If no subrequest has ever reached the guard, the response may be the handler's.
func (s *Sender) isHiddenBeforeGuard(found Response, mark *entry.Subrequest) bool {
	hasEndedEarly := mark.EndsAtGuard && !mark.HasReachedGuard.Load() && s.Server.hasSeenGET.Load()
	return hasEndedEarly && found.Status != 0 && slices.Contains([]verdict.Read{verdict.ReadUnsupported, verdict.ReadMissing}, found.Result)
}

// isStoppedBeforeGuard reports whether a middleware before the guard has stopped a subrequest for a reason that says nothing
// about the caller's rights. If no subrequest has ever reached the guard, it may wrap only the routes of mutations.
func (s *Sender) isStoppedBeforeGuard(found Response, mark *entry.Subrequest) bool {
	if mark.EndsAtGuard { // this subrequest tests the middlewares, so their refusal counts
		return false
	}
	if mark.HasReachedGuard.Load() || s.Position.IsBeforeAuthentication() || !s.Server.hasSeenGET.Load() {
		return false
	}
	if found.Result == verdict.ReadDenied && identity.IsSigned(s.Entered()) {
		return true
	}
	mayBeConsumed := httpmsg.IsUnauthenticated(found.Status) && !s.Server.hasReusableTokens.Load()
	return mayBeConsumed || found.Status == http.StatusTooManyRequests
}

// cannotReuseCredentials reports whether a subrequest was denied with status although its caller may have the right. A
// signature is valid only for its request, and a middleware may have removed a token that it has checked.
func (s *Sender) cannotReuseCredentials(caller *http.Request, status int) bool {
	if identity.IsSigned(caller) {
		return true
	}
	isAuthenticated := identity.Principal(s.HTTP.Context()) != ""
	return isAuthenticated && status == http.StatusUnauthorized && len(identity.Credentials(caller)) == 0
}

// isSpuriousAuthFailure reports whether a subrequest has got a 401 that the caller's own request would not
// get. A signature is valid only for its request. An authentication that has just accepted the retry may have removed
// its token, or used it up.
func (s *Sender) isSpuriousAuthFailure(found Response, mark *entry.Subrequest) bool {
	if identity.MayBeSigned(s.HTTP) || s.isStoppedBeforeGuard(found, mark) {
		return true
	}
	if s.Server.hasReusableTokens.Load() {
		return false
	}
	hasPassedAuthentication := identity.Principal(s.HTTP.Context()) != "" || len(identity.Credentials(s.HTTP)) == 0
	return hasPassedAuthentication && !mark.HasReachedGuard.Load() && !s.Position.IsBeforeAuthentication()
}

// WarnOfCost logs once that the guard's subrequests pass a middleware that counts them.
func (s *Sender) WarnOfCost() {
	if !s.Server.hasWarnedOfCost.Swap(true) {
		s.Server.Logger.Warn("the guard's reads pass your rate limit or authentication, and use up the quota or the token of a client; " +
			"move the guard behind them: call echov4.Protect(e, guard) after e.Use, or put " +
			"runtime.Middleware(guard, runtime.IcebergOperations())(router) directly around the router; " +
			"a middleware can also recognise the reads with runtime.IsGuardRequest (logged once)")
	}
}

// HasReusableTokens reports whether the middlewares have accepted a subrequest with the token of its caller. From then on,
// the 401 of a subrequest means that a token has expired, and not that it was valid only once.
func (s *Sender) HasReusableTokens() bool { return s.Server.hasReusableTokens.Load() }

package subrequest

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// MayBeRefused reports whether the server may have rejected a subrequest's caller. Anyone can claim
// to have a signature, and some authentication middleware responds with a 400 or a login redirect.
func (s *Sender) MayBeRefused(found Response) bool {
	if found.Result == verdict.ReadDenied || found.IsUnverified {
		return true
	}
	if s.KnowsPrincipal(found) { // authentication accepted the caller
		return false
	}

	// With generated handlers or without a rule, a 400 may come from runtime.RouteNotFound.
	isBadRequest := found.Status == http.StatusBadRequest && s.Position.WrapsServer() && s.Operation.Iceberg.HasLoad()
	return isBadRequest || found.RefusesCaller()
}

// KnowsPrincipal reports whether the server set a principal for the request or its subrequest.
func (s *Sender) KnowsPrincipal(found Response) bool {
	return identity.Principal(s.HTTP.Context()) != "" || found.Principal != ""
}

// discountSpuriousRejection detects a subrequest that was rejected for a reason unrelated to the
// caller's permissions, such as a rate limit or a signature that is valid only for the original
// request. That must not count as a denial, so it returns a substitute result and true. next is the
// latest result, and earlier is the result of the same subrequest at the previous target.
func (s *Sender) discountSpuriousRejection(earlier, next Response, mark *entry.Subrequest, caller *http.Request) (_ Response, isSpurious bool) {
	switch {
	case s.isStoppedBeforeGuard(next, mark): // this middleware just accepted the parent request
		if !s.Stage.IsFinishing() { // otherwise middleware order is not the cause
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

// isHiddenBeforeGuard reports whether an authentication check ended before the guard without a
// clear rejection; some middleware rejects callers with 404. If no GET has ever reached the guard,
// the response may have come from the handler instead.
func (s *Sender) isHiddenBeforeGuard(found Response, mark *entry.Subrequest) bool {
	hasEndedEarly := mark.EndsAtGuard && !mark.HasReachedGuard.Load() && s.Server.hasSeenGET.Load()
	return hasEndedEarly && found.Status != 0 && slices.Contains([]verdict.Read{verdict.ReadUnsupported, verdict.ReadMissing}, found.Result)
}

// isStoppedBeforeGuard reports whether middleware ahead of the guard stopped a subrequest for a
// reason unrelated to the caller's permissions. That can't be inferred if no GET has ever reached
// the guard, because the guard may wrap only the mutation routes.
func (s *Sender) isStoppedBeforeGuard(found Response, mark *entry.Subrequest) bool {
	if mark.EndsAtGuard { // this subrequest tests the middleware, so its rejection counts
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

// cannotReuseCredentials reports whether a subrequest may have been denied with status even though
// its caller has permission. A signature is valid only for its own request, and middleware may have
// stripped the token after checking it.
func (s *Sender) cannotReuseCredentials(caller *http.Request, status int) bool {
	if identity.IsSigned(caller) {
		return true
	}
	isAuthenticated := identity.Principal(s.HTTP.Context()) != ""
	return isAuthenticated && status == http.StatusUnauthorized && len(identity.Credentials(caller)) == 0
}

// isSpuriousAuthFailure reports whether a subrequest got a 401 that the caller's own request
// wouldn't. A signature is valid only for its own request, and authentication that just accepted
// the retry may have stripped or consumed its token.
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

// WarnOfCost logs, once, that the guard's subrequests consume callers' tokens or quota.
func (s *Sender) WarnOfCost() {
	if !s.Server.hasWarnedOfCost.Swap(true) {
		s.Server.Logger.Warn("the guard's subrequests pass through your rate limiter or authentication and consume clients' quotas or tokens; " +
			"move the guard after that middleware: call echov4.Protect(e, guard) after e.Use, or put " +
			"runtime.Middleware(guard, runtime.IcebergOperations())(router) directly around the router; " +
			"middleware can also identify subrequests with runtime.IsGuardRequest (logged once)")
	}
}

// HasReusableTokens reports whether the middleware has ever accepted a subrequest that reused its
// caller's token. From then on, a 401 for a subrequest means that the token expired, not that it
// was single-use.
func (s *Sender) HasReusableTokens() bool { return s.Server.hasReusableTokens.Load() }

package subrequest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Response is the result of a subrequest. The zero value means that none was sent, or that it shows nothing.
type Response struct {
	Result    verdict.Read
	Status    int
	Header    http.Header
	Object    httpmsg.Object // the body, for verdict.ReadFound
	Principal string         // set if the server's authentication has named a principal
	// IsUnverified is true if the server has denied the subrequest behind the guard, although the caller's own request
	// might pass. For example, its signature is valid only for that request.
	IsUnverified bool
	// IsStopped is true if a middleware before the guard has refused the subrequest. For isBlocked, see postponement.go.
	IsStopped, isBlocked bool
	// HasTimedOut is true if the subrequest has failed because it was slow.
	HasTimedOut bool
	// IsInconclusive is true if the server may have the route, but has neither served the subrequest nor denied it.
	// For example, it has responded with 400 or with a redirect.
	IsInconclusive bool
}

// LeavesRightUnknown reports whether the subrequest has neither allowed nor refused its caller, although the
// server has the route.
func (r Response) LeavesRightUnknown() bool {
	return r.Result == verdict.ReadFailed || r.IsInconclusive
}

// ShowsRights reports whether a subrequest decides about the caller, so that no other subrequest may replace it.
func (r Response) ShowsRights() bool {
	isDenied := r.Result == verdict.ReadDenied || r.IsUnverified
	return isDenied || r.LeavesRightUnknown() || httpmsg.IsSuccess(r.Status)
}

// Failure describes an unsuccessful subrequest for the log.
func (r Response) Failure() error {
	if r.Status == 0 || r.isBlocked {
		return errors.New("the guard's read has got no response")
	}
	return fmt.Errorf("the guard's read has got the status %d", r.Status)
}

// RefusesCaller reports whether the response asks for a login.
func (r Response) RefusesCaller() bool {
	isRedirectToLogin := slices.Contains([]int{http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect}, r.Status)
	if r.IsLoginPage() || isRedirectToLogin {
		return true
	}
	isDenied := r.Result == verdict.ReadDenied || r.Status == http.StatusProxyAuthRequired
	return httpmsg.IsUnauthenticated(r.Status) && isDenied
}

// IsLoginPage reports whether the response is a 200 with a web page, which some servers send in place of a 401.
func (r Response) IsLoginPage() bool { return r.Object == nil && httpmsg.IsPage(r.Status, r.Header) }

// isRejectedOrThrottled reports whether the response may come from an authentication, a check of rights or a rate limit.
func (r Response) isRejectedOrThrottled() bool {
	return r.RefusesCaller() || slices.Contains([]int{http.StatusForbidden, http.StatusTooManyRequests}, r.Status)
}

// toResponse says what the response to a subrequest shows.
func (a *recorder) toResponse(mark *entry.Subrequest) Response {
	found := Response{Status: a.status, Header: a.header}
	switch status := a.status; {
	case status == http.StatusOK:
		body, _ := httpmsg.Decode(a.header, nil, a.body.Bytes(), httpmsg.MaxBody)
		found.Object = httpmsg.SplitObject(body)
		if found.Object != nil {
			found.Result = verdict.ReadFound
		}
		// Some routers and middlewares turn silence into an empty 200.
		isSilence := len(body) == 0 && !mark.EndsAtStatus
		found.IsInconclusive = isSilence || found.IsLoginPage()
	case httpmsg.IsSuccess(status):
	case status == http.StatusNotFound: // a router sends it too, before any authentication
		if strings.HasPrefix(httpmsg.ErrorType(a.header, a.body.Bytes()), "NoSuch") {
			found.Result = verdict.ReadMissing
		}
	case status == http.StatusGone:
	case slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, httpmsg.StatusAuthenticationTimeout}, status):
		found.Result = verdict.ReadDenied
	case a.showsMissingRoute(mark):
	case httpmsg.IsTimeout(status), status == http.StatusGatewayTimeout:
		found.Result = verdict.ReadFailed
		found.HasTimedOut = true
	case status == http.StatusTooManyRequests, status >= http.StatusInternalServerError:
		found.Result = verdict.ReadFailed
	default:
		found.IsInconclusive = true
	}
	return found
}

// showsMissingRoute reports whether a response says that the server lacks the route of the subrequest.
func (a *recorder) showsMissingRoute(mark *entry.Subrequest) bool {
	switch a.status {
	case http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return true
	case http.StatusNotAcceptable:
		return httpmsg.ErrorType(a.header, a.body.Bytes()) == "UnsupportedOperationException"
	case http.StatusBadRequest:
		return mark.HasNoRoute.Load()
	}
	return false
}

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

// Response is the result of a subrequest. The zero value means that none was sent or that it showed
// nothing.
type Response struct {
	Result    verdict.Read
	Status    int
	Header    http.Header
	Object    httpmsg.Object // the body, for verdict.ReadFound
	Principal string         // set if the server authenticated a principal
	// IsUnverified is true if the server denied the subrequest behind the guard but might accept
	// the caller's own request, for example because its signature is valid only for that request.
	IsUnverified bool
	// IsStopped is true if middleware ahead of the guard rejected the subrequest. For isBlocked,
	// see postponement.go.
	IsStopped, isBlocked bool
	// HasTimedOut is true if the subrequest failed by timing out.
	HasTimedOut bool
	// IsInconclusive is true if the route may exist but the server neither served nor denied the
	// subrequest, as with a 400 or a redirect.
	IsInconclusive bool
}

// LeavesRightUnknown reports whether the route exists but the subrequest neither allowed nor
// rejected its caller.
func (r Response) LeavesRightUnknown() bool {
	return r.Result == verdict.ReadFailed || r.IsInconclusive
}

// ShowsRights reports whether the caller's authorization must be decided from this response, so
// that no other subrequest may replace it.
func (r Response) ShowsRights() bool {
	isDenied := r.Result == verdict.ReadDenied || r.IsUnverified
	return isDenied || r.LeavesRightUnknown() || httpmsg.IsSuccess(r.Status)
}

// Failure describes an unsuccessful subrequest for the log.
func (r Response) Failure() error {
	if r.Status == 0 || r.isBlocked {
		return errors.New("the guard's subrequest got no response")
	}
	return fmt.Errorf("the guard's subrequest returned %d", r.Status)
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

// IsLoginPage reports whether the response is a 200 with an HTML page, which some servers send
// instead of a 401.
func (r Response) IsLoginPage() bool { return r.Object == nil && httpmsg.IsPage(r.Status, r.Header) }

// isRejectedOrThrottled reports whether the response may have come from authentication,
// authorization or a rate limiter.
func (r Response) isRejectedOrThrottled() bool {
	return r.RefusesCaller() || slices.Contains([]int{http.StatusForbidden, http.StatusTooManyRequests}, r.Status)
}

// isInvalidRequest reports whether the response may mean that a required parameter is missing.
func (r Response) isInvalidRequest() bool {
	return r.Status == http.StatusBadRequest || r.Status == http.StatusUnprocessableEntity
}

// toResponse classifies the recorded response.
func (a *recorder) toResponse(mark *entry.Subrequest) Response {
	found := Response{Status: a.status, Header: a.header}
	switch status := a.status; {
	case status == http.StatusOK:
		body, _ := httpmsg.Decode(a.header, nil, a.body.Bytes(), httpmsg.MaxBody)
		found.Object = httpmsg.SplitObject(body)
		if found.Object != nil {
			found.Result = verdict.ReadFound
		}
		// Some routers and middleware turn a missing response into an empty 200.
		isSilence := len(body) == 0 && !mark.EndsAtStatus
		found.IsInconclusive = isSilence || found.IsLoginPage()
	case httpmsg.IsSuccess(status):
	case status == http.StatusNotFound: // routers also send 404, before any authentication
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

// showsMissingRoute reports whether the response says that the server has no such route.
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

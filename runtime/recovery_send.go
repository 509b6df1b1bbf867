package runtime

import (
	"net/http"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file runs one read of the guard, and says what its response shows.

// sendRead returns when the context of r ends, also if a middleware waits for a lock that the
// caller's request holds. Guard.Close waits for the handler.
// If givesUp is true, it returns earlier when the read counts as blocked; see blockedAfter.
func (g *Guard) sendRead(server http.Handler, r *http.Request, givesUp bool) reading {
	ctx, principal := identity.WatchPrincipal(r.Context())
	*r = *r.WithContext(ctx)      // the guard has made r, so it needs no copy
	done := make(chan reading, 2) // a statusWriter reports before the handler returns
	report := func(found reading) {
		found.principal = principal.Name()
		done <- found
	}
	isCounted := g.work.Start()
	go func() {
		found := runRead(server, r, report)
		if isCounted {
			g.work.End()
		}
		report(found)
	}()

	var blockedInMiddleware, blocked <-chan time.Time
	if givesUp {
		blockedInMiddleware = time.After(blockedInMiddlewareAfter)
		blocked = time.After(blockedAfter)
	}
	timedOut := reading{result: verdict.ReadFailed, hasTimedOut: true}
	for {
		select {
		case found := <-done:
			if ctx.Err() != nil { // the end of the context may have caused this response
				return timedOut
			}
			return found
		case <-ctx.Done():
			return timedOut
		case <-blocked:
			return blockedRead
		case <-blockedInMiddleware:
			if !entry.ReadOf(ctx).HasReachedGuard.Load() {
				return blockedRead
			}
		}
	}
}

// Many middlewares and handlers write nothing after a timeout of their own. So silence after this time counts as a
// failure, after which a retry may succeed. Earlier silence grants no right either.
const silentTimeoutAfter = 500 * time.Millisecond

// runRead lets the server handle a read. If only the status counts, reportStatus gets it before the body is written.
func runRead(server http.Handler, r *http.Request, reportStatus func(reading)) reading {
	mark := entry.ReadOf(r.Context())
	a := &attempt{header: http.Header{}}
	start := time.Now()
	err := callHandler(func(w http.ResponseWriter, r *http.Request) error {
		if mark.EndsAtStatus {
			w = &statusWriter{header: a.header, ctx: r.Context(), report: reportStatus}
		}
		server.ServeHTTP(w, r)
		return nil
	}, a, r)

	hasPassedAuthentication := mark.EndsAtGuard && mark.HasReachedGuard.Load()
	switch {
	case err != nil:
		mark.HasError.Store(true)
		return reading{result: verdict.ReadFailed}
	case hasPassedAuthentication && isOneOf(a.status, 0, http.StatusOK):
		return reading{result: verdict.ReadFound, status: http.StatusOK}
	case a.status == 0 && time.Since(start) > silentTimeoutAfter:
		return reading{result: verdict.ReadFailed, hasTimedOut: true}
	case a.status == 0:
		return reading{isInconclusive: true}
	}
	return a.toReading(mark)
}

// toReading says what the response to a read shows.
func (a *attempt) toReading(mark *entry.Read) reading {
	found := reading{status: a.status, header: a.header}
	switch status := a.status; {
	case status == http.StatusOK:
		body, _ := httpmsg.Decode(a.header, nil, a.body.Bytes(), httpmsg.MaxBody)
		found.object = httpmsg.SplitObject(body)
		if found.object != nil {
			found.result = verdict.ReadFound
		}
		// Some routers and middlewares turn silence into an empty 200.
		isSilence := len(body) == 0 && !mark.EndsAtStatus
		found.isInconclusive = isSilence || found.isLoginPage()
	case httpmsg.IsSuccess(status):
	case status == http.StatusNotFound: // a router sends it too, before any authentication
		if strings.HasPrefix(httpmsg.ErrorType(a.header, a.body.Bytes()), "NoSuch") {
			found.result = verdict.ReadMissing
		}
	case status == http.StatusGone:
	case isOneOf(status, http.StatusUnauthorized, http.StatusForbidden, httpmsg.StatusAuthenticationTimeout):
		found.result = verdict.ReadDenied
	case a.showsMissingRoute(mark):
	case httpmsg.IsTimeout(status), status == http.StatusGatewayTimeout:
		found.result = verdict.ReadFailed
		found.hasTimedOut = true
	case status == http.StatusTooManyRequests, status >= http.StatusInternalServerError:
		found.result = verdict.ReadFailed
	default:
		found.isInconclusive = true
	}
	return found
}

// showsMissingRoute reports whether a response says that the server does not implement the read.
func (a *attempt) showsMissingRoute(mark *entry.Read) bool {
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

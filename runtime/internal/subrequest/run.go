package subrequest

import (
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// run serves a subrequest on its own goroutine, which Guard.Close waits for. It returns once r's
// context is done, even if middleware is still waiting for a lock that the parent request holds. If
// stopIfBlocked is true, it returns as soon as the subrequest counts as blocked; see blockedAfter.
func (s *Server) run(server http.Handler, r *http.Request, stopIfBlocked bool) Response {
	ctx, principal := identity.WatchPrincipal(r.Context())
	*r = *r.WithContext(ctx)       // the guard owns r, so it can be modified in place
	done := make(chan Response, 2) // a statusWriter reports before the handler returns
	report := func(found Response) {
		found.Principal = principal.Name()
		done <- found
	}
	isCounted := s.Work.Start()
	go func() {
		found := serve(server, r, report)
		if isCounted {
			s.Work.End()
		}
		report(found)
	}()

	var blockedInMiddleware, blocked <-chan time.Time
	if stopIfBlocked {
		blockedInMiddleware = time.After(blockedInMiddlewareAfter)
		blocked = time.After(blockedAfter)
	}
	timedOut := Response{Result: verdict.ReadFailed, HasTimedOut: true}
	for {
		select {
		case found := <-done:
			if ctx.Err() != nil { // the cancellation may have caused this response
				return timedOut
			}
			return found
		case <-ctx.Done():
			return timedOut
		case <-blocked:
			return blockedResponse
		case <-blockedInMiddleware:
			if !entry.SubrequestOf(ctx).HasReachedGuard.Load() {
				return blockedResponse
			}
		}
	}
}

// Middleware and handlers often write nothing after their own timeout, so a missing response after
// silentTimeoutAfter counts as a retryable failure. One that comes sooner doesn't authorize the
// caller either.
const silentTimeoutAfter = 500 * time.Millisecond

// serve passes a subrequest to server. If only the status matters, it is passed to reportStatus
// before the body is written.
func serve(server http.Handler, r *http.Request, reportStatus func(Response)) Response {
	mark := entry.SubrequestOf(r.Context())
	a := &recorder{header: http.Header{}}
	start := time.Now()
	var w http.ResponseWriter = a
	if mark.EndsAtStatus {
		w = &statusWriter{header: a.header, ctx: r.Context(), report: reportStatus}
	}
	hasPanicked := serveAndRecover(server, w, r)

	hasPassedAuthentication := mark.EndsAtGuard && mark.HasReachedGuard.Load()
	switch {
	case hasPanicked:
		mark.HasError.Store(true)
		return Response{Result: verdict.ReadFailed}
	case hasPassedAuthentication && slices.Contains([]int{0, http.StatusOK}, a.status):
		return Response{Result: verdict.ReadFound, Status: http.StatusOK}
	case a.status == 0 && time.Since(start) > silentTimeoutAfter:
		return Response{Result: verdict.ReadFailed, HasTimedOut: true}
	case a.status == 0:
		return Response{IsInconclusive: true}
	}
	return a.toResponse(mark)
}

func serveAndRecover(server http.Handler, w http.ResponseWriter, r *http.Request) (hasPanicked bool) {
	defer func() { hasPanicked = recover() != nil }()
	server.ServeHTTP(w, r)
	return false
}

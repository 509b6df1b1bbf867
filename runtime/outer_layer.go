package runtime

import (
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file replaces the refusals of commits that do not reach the protocol, such as the 401 of an authentication.

// wrapServer returns the outer layer for a server in which the guard runs after the authentication.
// The layer corrects the refusals of requests that do not reach the guard; see Guard.Refuse.
func (g *Guard) wrapServer(server http.Handler) http.Handler {
	routes := newRoutes(slices.DeleteFunc(g.served.list(), func(op *Operation) bool { return !op.isMutation() }))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, _ := routes.find(r.Method, escapedPath(r))
		if route == nil || g.isWrapping(r, route.op) {
			server.ServeHTTP(w, r)
			return
		}
		r = entry.Mark(r, routerOf(server, r))
		if point := entry.Of(r.Context()); point != nil && route.op.StateUnknown {
			var leave func()
			r, leave = g.arrive(r, route.op)
			defer leave()
			x := g.newExchange(w, point.Request.WithContext(r.Context()), newState(route.op))
			w = &refusalWriter{ResponseWriter: w, x: x, header: w.Header().Clone()}
		}
		server.ServeHTTP(w, r)
	})
}

// refusalWriter replaces a 4xx that a middleware writes for a commit that may have been applied.
type refusalWriter struct {
	http.ResponseWriter
	x        *exchange
	header   http.Header // before the server ran
	replaced bool
}

func (w *refusalWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Flush implements http.Flusher.
func (w *refusalWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

func (w *refusalWriter) WriteHeader(status int) {
	if w.replaced {
		return
	}
	x := w.x
	var err error
	switch {
	case isTimeout(status):
		err = timeoutError()
	case !isClientError(status), x.outer.IsClaimed():
	default:
		var isSuccess bool
		if isSuccess, err = x.judgeRefusal(statusError(status)); isSuccess {
			w.discardResponse()
			x.sendRememberedSuccess()
			return
		}
	}
	if ruleOf(err) == "" {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.discardResponse()
	x.sendError(err)
}

// discardResponse removes the headers of the server's response, and ignores its body.
func (w *refusalWriter) discardResponse() {
	w.replaced = true
	clear(w.Header())
	maps.Copy(w.Header(), w.header)
}

func (w *refusalWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}

// judgeRefusal decides the response to a commit that a middleware or Config.Authorize has refused. That is
// either a remembered success, or err. It may read the body of the request.
func (x *exchange) judgeRefusal(refusal error) (isSuccess bool, err error) {
	status, engine := toError(refusal).Status, iceberg.EngineOf(x.r.Header)
	wantsSuccess := status == http.StatusForbidden && engine.DeletesAfterAnyError()
	// Unlike DuckDB and PyIceberg, Java does not renew its token after a 401.
	isFinal := status == http.StatusForbidden || isOneOf(status, http.StatusUnauthorized, statusAuthenticationTimeout) && engine.DeletesAfterExpiredToken()
	hasKey := x.r.Header.Get(x.state.op.KeyHeader) != ""
	if wantsSuccess || isFinal && !hasKey {
		switch earlier := x.earlierAttempts(wantsSuccess); {
		case wantsSuccess && earlier.succeeded:
			return true, nil
		case !hasKey && earlier.mayBeApplied:
			return false, refusedRetryError(refusal)
		}
	}
	return false, x.g.refuse(x.r, x.state.op, refusal)
}

// sendRememberedSuccess sends no data, because the caller has no rights.
func (x *exchange) sendRememberedSuccess() {
	x.report("success-remembered", http.StatusNoContent, nil, slog.LevelInfo)
	x.w.WriteHeader(http.StatusNoContent)
}

// earlierAttempts returns what this node knows of the commit in a refused request. Only its writer knows the
// commit's random IDs. If waits is true, it first waits for the attempts that still run.
func (x *exchange) earlierAttempts(waits bool) commitHistory {
	if x.r.Body == nil {
		return commitHistory{}
	}
	body, _ := io.ReadAll(io.LimitReader(x.r.Body, maxAnonymousBody)) // a part of the body has another ID
	id := newCommitID(x.r, body)
	if waits {
		x.g.awaitOtherAttempts(x.entryRequest().Context(), id)
	}
	if history := x.g.commits.others(id); history.mayBeApplied && isRecognizableCommit(body) {
		return history
	}
	return commitHistory{}
}

// isRecognizableCommit reports whether a body is a commit with random IDs, so that an equal body is its repetition.
func isRecognizableCommit(body []byte) bool {
	request, err := commitcheck.ParseTransaction(body)
	if err == nil && len(request.Changes) == 0 {
		request, err = commitcheck.ParseUpdateTable(body)
	}
	return err == nil && request.IsRecognizable()
}

package runtime

import (
	"bytes"
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file replaces the refusals of commits that do not reach the protocol, such as the 401 of an authentication.
// It also holds a response back while the guard waits for the middlewares; see chain.

// serveOuterLayer passes a mutation with an entry point to the server. It reports whether the server has sent a
// success that has not passed the guard. pass is the zero value at the first pass; see postponedRead.
func (g *Guard) serveOuterLayer(w http.ResponseWriter, r *http.Request, op *Operation, server http.Handler, pass nextPass) (isUnguarded bool) {
	defer pass.key.release()
	point := entry.Of(r.Context())
	if !op.Idempotent || point == nil {
		server.ServeHTTP(w, r)
		return false
	}
	ctx, leave := g.arrive(r.Context(), r.Header, op)
	defer leave()
	outer := &outerWriter{ResponseWriter: w, op: op, r: r}
	outer.handover = handover{guard: g, entryPoint: point, lifetime: ctx, header: w.Header().Clone(), reads: pass.reads, key: pass.key}
	outer.ctx = context.WithValue(ctx, handoverKey{}, &outer.handover)
	if op.StateUnknown && r.Header.Get(op.KeyHeader) == "" && iceberg.EngineOf(r.Header).DeletesAfterAnyError() {
		finish := g.commits.start(routeID(r))
		outer.leave = sync.OnceFunc(func() { finish(commitHistory{}) })
		defer outer.leave()
	}
	hasReturned := false
	defer func() {
		if !hasReturned && outer.handover.hasHandlerPanic.Load() && recover() != nil {
			outer.finish()
		} else if !hasReturned {
			outer.handover.fail(errMiddlewarePanicked)
			outer.handover.end(&middlewareResult{response: &attempt{status: http.StatusOK, header: http.Header{}}})
		}
	}()
	entry.ServeWith(outer.ctx, server, outer, r)
	hasReturned = true
	isGuarded := point.IsClaimed()
	if end := outer.finish(); end.next != nil {
		again := point.Request.WithContext(ctx)
		again.Body = io.NopCloser(bytes.NewReader(end.next.body))
		again = entry.Mark(again, point.Server)
		entry.Of(again.Context()).IsProtected = point.IsProtected
		clear(w.Header())
		maps.Copy(w.Header(), outer.handover.header)
		g.serveOuterLayer(w, again, op, server, *end.next)
	}
	return !isGuarded && outer.showsSuccess()
}

// routeID stands for all commits to a path while they pass the server, because the outer layer reads no body.
func routeID(r *http.Request) commitID { return commitID(maphash.String(commitSeed, r.URL.Path)) &^ 1 }

// outerWriter replaces a 4xx that a middleware writes for a commit that may have been applied.
type outerWriter struct {
	http.ResponseWriter
	op    *Operation
	r     *http.Request
	ctx   context.Context // that of r, with the chain
	leave func()          // ends the request's count under its routeID; optional

	handover handover
	response attempt // it has the body if isHeld is true
	isHeld   bool

	replaced bool
}

// showsSuccess reports whether the finished response is the success of a handler. A middleware may write nothing
// after its client has left or its own check has timed out, and servers then send an empty 200.
func (w *outerWriter) showsSuccess() bool {
	status := w.response.status
	if w.ctx.Err() != nil || isPage(status, w.Header()) {
		return false
	}
	return isSuccess(status) && !w.response.isEmpty200()
}

func (w *outerWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Flush implements http.Flusher.
func (w *outerWriter) Flush() {
	if w.start(http.StatusOK); !w.isHeld {
		_ = http.NewResponseController(w.ResponseWriter).Flush()
	}
}

// start begins the response, unless it has begun.
func (w *outerWriter) start(status int) {
	if w.response.status == 0 && status >= http.StatusOK {
		w.response.WriteHeader(status)
		w.isHeld = w.handover.start()
	}
}

// finish ends the chain, and sends a response that was held back, unless the request must pass the chain again.
func (w *outerWriter) finish() *middlewareResult {
	a := &w.response
	a.endResponse(w.Header())
	end := &middlewareResult{response: a}
	switch w.handover.end(end); {
	case end.replacement != nil:
		w.discardResponse()
		end.replacement.copyTo(w.ResponseWriter)
	case w.isHeld && end.next == nil:
		w.isHeld = false
		a.copyTo(w)
	}
	return end
}

func (w *outerWriter) WriteHeader(status int) {
	if isSuccess(w.response.status) && status >= http.StatusBadRequest {
		w.handover.fail(fmt.Errorf("a middleware has written the status %d after a success", status))
	}
	if w.start(status); w.isHeld || w.replaced {
		return
	}
	isRefusal := isClientError(status) || isOneOf(status, http.StatusFound, http.StatusSeeOther)
	if w.op.StateUnknown && (isTimeout(status) || isRefusal && !w.handover.entryPoint.IsClaimed()) {
		w.correct(status)
	} else {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *outerWriter) correct(status int) {
	x := w.handover.guard.newExchange(w.ResponseWriter, w.handover.entryPoint.Request.WithContext(w.ctx), newState(w.op))
	x.entryPoint = w.handover.entryPoint
	if w.handover.key.isWaiting() && !isTimeout(status) {
		w.discardResponse()
		x.sendError(w.handover.key.refusalOfNextPass(status))
		return
	}
	if w.leave != nil && status == http.StatusForbidden { // the first attempt may still be in the authentication, and succeed
		w.leave()
		w.handover.guard.awaitOtherAttempts(w.ctx, routeID(w.r))
	}
	err := timeoutError()
	if !isTimeout(status) {
		var isSuccess bool
		if isSuccess, err = x.judgeStatus(status); isSuccess {
			w.discardResponse()
			x.sendRememberedSuccess()
			return
		}
	}
	if err == nil {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.discardResponse()
	x.sendError(err)
}

// discardResponse ignores the body of the server's response, and removes the headers that describe it. Other
// headers stay, such as those for CORS.
func (w *outerWriter) discardResponse() {
	w.replaced = true
	maps.DeleteFunc(w.Header(), describesResponse)
	if coding := w.handover.header["Content-Encoding"]; coding != nil {
		w.Header()["Content-Encoding"] = coding
	}
}

func (w *outerWriter) Write(p []byte) (int, error) {
	switch w.start(http.StatusOK); {
	case w.isHeld:
		return w.response.Write(p)
	case w.replaced:
		return len(p), nil
	}
	if !w.handover.entryPoint.IsClaimed() { // showsSuccess needs the start of the body
		free := max(maxEmptyBody+1-w.response.body.Len(), 0)
		w.response.body.Write(p[:min(len(p), free)])
	}
	return w.ResponseWriter.Write(p)
}

package runtime

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// exchange is a request with its handler and the writer of its response.
type exchange struct {
	g        *Guard
	w        *responseWriter
	r        *http.Request
	state    *requestState
	handler  Handler
	recovery recovery

	startedAt  time.Time
	entryPoint *entry.Point // shared with the outer layer; nil if the request has passed none
	isCounted  bool         // an event has ended the request

	handover       *handover                     // nil if the request has passed no outer layer
	afterChain     func(*middlewareResult) error // the work that waits for the end of the chain; see sendJudged
	cleanups       []func()                      // see finally
	hasLeftChain   bool
	hasClosedChain bool        // in addition, all middlewares have returned for certain
	panicked       *panicError // of the handler, if the middlewares must get it; see passResponseOn
	handlerErr     error       // the error or panic of an existing server's handler; see passResponseOn

	// postponed sends a read that the open request has blocked; see postponedRead. The client then gets nothing of this pass.
	postponed   func(*middlewareResult) error
	unusedReads []postponedRead // of chain.reads
	hasRun      bool            // a handler has run in this pass

	keyed *keyedRequest // nil without a key

	caller    callerIdentity
	screening screening
	reads     readHistory
}

func (g *Guard) newExchange(w http.ResponseWriter, r *http.Request, state *requestState) *exchange {
	state.sentKeys = r.Header.Values(state.op.KeyHeader)
	x := &exchange{g: g, w: &responseWriter{ResponseWriter: w}, r: r, state: state, startedAt: time.Now(), entryPoint: entry.Of(r.Context())}
	x.caller = callerIdentity{x: x}
	x.screening = screening{x: x}
	if c := handoverOf(r.Context()); c != nil && c.entryPoint == x.entryPoint && c.guard == g {
		x.handover, x.unusedReads = c, c.reads
	}
	return x
}

// serveOperation serves a request whose path matches the operation in state.
func (g *Guard) serveOperation(w http.ResponseWriter, r *http.Request, state *requestState, h Handler) {
	x := g.newExchange(w, r, state)
	x.handler = h
	x.rejoinChain()
	defer x.leave()
	if err := x.serve(); err != nil {
		x.sendError(err)
	}
	if x.postponed != nil {
		x.afterChain = x.postponed
	}
	if x.panicked != nil {
		panic(x.panicked.value)
	}
}

func (x *exchange) serve() (err error) {
	g := x.g
	state := x.state
	op := state.op
	hasKey := op.Idempotent && len(state.sentKeys) > 0 && g.store != nil
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
			x.handlerErr = err
			if hasKey && !x.isCounted && !isAbort(err) { // the panic is not the handler's
				err = ruled("panic", err)
			}
		}
	}()

	if reached, ok := x.r.Context().Value(reachedGuardKey{}).(*atomic.Bool); ok {
		reached.Store(true)
	}
	state.position = g.locate(x.r, x.entryPoint, state, state.hasRule())
	state.separators = &g.separators
	x.recovery = newRecovery(x)
	g.warnOfPosition(x.r, state)

	ctx, leave := g.arrive(&stateContext{x.r.Context(), state, x.r.Header}, x.r.Header, op)
	defer leave()
	x.r = x.r.WithContext(ctx)
	if hasKey {
		return x.serveKeyed()
	}
	return x.serveWithoutKey()
}

func (x *exchange) entryRequest() *http.Request {
	if x.state.position.entry != nil {
		return x.state.position.entry.Request
	}
	return x.r
}

// requestWithContext returns a copy of the request with the context ctx and an unread body.
func (x *exchange) requestWithContext(ctx context.Context) *http.Request {
	r := x.r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(x.state.body))
	return r
}

package runtime

import (
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/store"
)

// This file is for routers whose handlers return errors. A middleware before the guard may log such an error,
// or turn it into a response; see entry.Failure.

// passErrorOn reports whether the router gets the handler's error in place of the response of a. That needs the outer
// layer, which checks what becomes of the error. After a lost attempt the 5xx stays, because any 4xx could be false.
func (x *exchange) passErrorOn(a *attempt) bool {
	f := entry.FailureOf(x.r.Context())
	if f == nil || f.Writer != http.ResponseWriter(a) || a.rule != "" || a.succeeded || x.state.takenOver || x.outer == nil || !x.outer.IsProtected {
		return false
	}
	if f.IsPassedOn = true; a.status >= http.StatusInternalServerError {
		amend := entry.Amendment(x.amend)
		x.outer.Amend.Store(&amend)
	}
	return true
}

// returnHandlerError gives the router the handler's error in addition to the failure a, which the guard is about to send.
// Otherwise a middleware would commit the half of a change. The outer layer discards whatever is written for that error.
func (x *exchange) returnHandlerError(a *attempt) {
	if x.handlerErr == nil || a.succeeded || !x.state.position.wrapsServer() {
		return
	}
	f := entry.FailureOf(x.r.Context())
	body, err := decodeResponse(a.header, x.w.Header(), a.body.Bytes(), maxStoredBody)
	if f == nil || err != nil || !x.holdResponse() {
		return
	}
	own := &attempt{status: a.status, header: a.header.Clone()}
	own.header.Del("Content-Encoding")
	own.header.Del("Content-Length")
	own.body.Write(body)
	f.Err = x.handlerErr
	x.afterChain(func(end *chainEnd) {
		if end != nil && end.replacement == nil {
			end.replacement = own
		}
	})
}

// amend judges, stores and sends the 4xx that a middleware has made of the handler's error.
func (x *exchange) amend(w http.ResponseWriter, status int, header http.Header, body []byte) {
	a := &attempt{status: status, header: header}
	a.body.Write(body)
	x.w, x.handlerErr = &responseWriter{ResponseWriter: w}, nil
	if x.state.key == "" {
		x.retractUnknownRun()
	}
	sent := x.recovery.correct(a, false)
	if sent == a && x.keyed != nil && x.state.key != "" && IsFinal(status) {
		x.keyed.storeAmended(a)
	}
	if err := x.sendResponse(sent); err != nil {
		x.sendError(err)
	}
}

// storeAmended replaces the unknown outcome of the attempt by its refusal. If that fails, a retry runs as after a lost attempt.
func (k *keyedRequest) storeAmended(a *attempt) {
	ctx, cancel := k.detachedContext(storeTimeout)
	defer cancel()
	k.claim.Token, k.claim.NoTakeover = store.NewToken(), false
	reservation, err := k.g.store.Reserve(ctx, k.claim)
	if err == nil && reservation.Acquired {
		err = k.g.store.Finalize(ctx, k.claim.Key, k.claim.Token, *k.outcomeOf(a), k.claim.Retain)
	}
	if err != nil {
		k.log().Warn("cannot store the response that a middleware has written for an error", slog.Any("cause", err))
	}
}

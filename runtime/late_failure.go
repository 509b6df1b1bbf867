package runtime

import (
	"maps"
	"net/http"
	"time"
)

// This file stores a success in two-phase mode only after the middlewares before the guard have returned; see chain.

// result is the end of an attempt that holds its key.
type result struct {
	sent, stored *attempt // usually the same attempt
	onlyAttempt  bool     // no earlier attempt can have been applied
	reserved     string   // the evidence that the reservation has
}

// sendAndStoreLater sends a response through the middlewares, and keeps the key until they have returned.
// The outer layer holds the response back for that time.
func (k *keyedRequest) sendAndStoreLater(res result, l *lease) error {
	outcome, call := k.outcomeOf(res.stored), k.call
	k.call = nil
	k.g.running.Add(1) // within a running request, so Close has not returned
	k.g.inFlight.Add(1)
	k.isCounted = true // the event depends on the middlewares
	k.afterChain(func(end *chainEnd) {
		defer k.g.endWork()
		k.call, k.isCounted = call, false
		defer k.shareOutcome(nil)
		defer l.stop()
		if end == nil || res.sent.succeeded && end.confirms(res.sent.status) {
			k.storeResult(res, outcome, l.stop())
		} else {
			k.storeAfterFailure(res, l, end)
		}
	})
	return k.sendResponse(res.sent)
}

// storeAfterFailure handles a change after which the server has failed. A middleware may have rolled the
// change back, so the guard looks for it again.
func (k *keyedRequest) storeAfterFailure(res result, l *lease, end *chainEnd) {
	ctx, cancel := k.executionContext()
	defer cancel()
	replacement := &attempt{header: end.response.header.Clone()}
	maps.DeleteFunc(replacement.header, describesResponse)
	k.w, k.handlerErr = &responseWriter{ResponseWriter: replacement}, nil

	failed := res.sent
	kept := failed
	if failed.succeeded {
		kept = end.response
		failed = kept
		// After any other refusal than a conflict, the client would delete the files of a commit that may be applied.
		if isSuccess(kept.status) || k.state.op.StateUnknown && kept.looksLikeFailure() && kept.status != http.StatusConflict {
			failed = k.failedAttempt(ctx, stateUnknownError("failed-after-handler",
				"The server has failed after the handler; it is unknown whether the request was applied", end.err))
		}
		failed.followsSuccess = true
		if elapsed := time.Since(k.startedAt); failed.isFromTimeoutMiddleware(elapsed) {
			failed.mayRunFor = k.g.overrunAfter(elapsed)
		}
		k.state.position.inner = nil // a read from there would use the transaction that has just ended
	}
	res.sent, res.stored = k.verify(ctx, failed)
	var err error
	switch isUnknown := k.storeResult(res, nil, l.stop()); {
	case isUnknown && res.sent.looksLikeFailure():
		err = k.sendUnknownOutcome(res.sent)
	case res.sent != kept:
		err = k.sendResponse(res.sent)
	default:
		return
	}
	if err != nil {
		k.sendError(err)
	}
	end.replacement = replacement
}

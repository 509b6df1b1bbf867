package runtime

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// A read of the guard may need a connection or a lock that the caller's own request holds, above all on a group of
// routes, where it passes the group's middlewares again. If that happens before the handler, the request makes way:
// it returns through the middlewares with a 503, the guard sends the read, and the request enters the server again.

// postponedRead is a read that the guard has sent between two passes of a request through the middlewares.
type postponedRead struct {
	id    string // the purpose, the target and the path
	found reading
}

// nextPass has the values that a request takes into its next pass through the middlewares.
type nextPass struct {
	reads []postponedRead
	body  []byte
	key   *keptKey // optional
}

const (
	// A read counts as blocked if it has not reached the guard after blockedInMiddlewareAfter, or has not returned
	// after blockedAfter. A slow authentication and a slow load look the same, so both are longer than ordinary ones.
	blockedInMiddlewareAfter = 2 * time.Second
	blockedAfter             = 3 * time.Second
	// maxPostponedReads bounds the passes of a request. A transaction needs a read for each of its tables.
	maxPostponedReads = 64
)

// blockedRead is like a read that a rate limit has stopped: it shows nothing about its object.
var blockedRead = reading{result: verdict.ReadFailed, status: http.StatusTooManyRequests, isBlocked: true}

// canPassAgain reports whether the middlewares would accept the request a second time. One of them may have
// unpacked the body, and would fail on the result.
func (x *exchange) canPassAgain() bool {
	sent := x.entryPoint.Request
	hasSameBody := sent.ContentLength == int64(len(x.state.body)) || sent.ContentLength < 0 && contentCoding(sent.Header) == ""
	return hasSameBody && len(x.handover.reads) < maxPostponedReads && !x.caller.hasCostlyReads()
}

// readOrPostpone returns the result of a read that must precede the handler. send sends it, and returns early if givesUp
// is true and the read is blocked. If so, this pass ends with a 503, and send runs again after it.
func (x *exchange) readOrPostpone(id string, send func(givesUp bool) reading) reading {
	if i := slices.IndexFunc(x.unusedReads, func(r postponedRead) bool { return r.id == id }); i >= 0 {
		found := x.unusedReads[i].found
		x.unusedReads = slices.Concat(x.unusedReads[:i], x.unusedReads[i+1:])
		return found
	}
	c := x.handover
	if !x.canPassAgain() {
		return send(false)
	}
	if found := send(true); !found.isBlocked || !c.hold() {
		return found
	}
	x.g.noteBlockedRead()
	x.postponed = func(end *middlewareResult) error {
		if !c.allowsNextPass(end) {
			return nil
		}
		// If the middlewares refuse the read, they would refuse the second pass too. The client's retry then does not make way.
		switch later := send(false); {
		case later.status == http.StatusTooManyRequests:
			x.caller.noteThrottled()
		case later.status == 0 && later.result == verdict.ReadUnsupported, isUnauthenticated(later.status):
			x.caller.noteUsedToken()
		default:
			end.next = &nextPass{reads: append(c.reads, postponedRead{id, later}), body: x.state.body}
		}
		return nil
	}
	return blockedRead
}

// allowsNextPass reports whether the middlewares have returned normally, and the client still waits. end may be nil.
func (c *handover) allowsNextPass(end *middlewareResult) bool {
	if end == nil || c.lifetime.Err() != nil {
		return false
	}
	return !errors.Is(end.err, errMiddlewarePanicked) && !errors.Is(end.err, errMiddlewareRepeats)
}

// noteBlockedRead records the time of a blocked read, and warns of the first one.
func (g *Guard) noteBlockedRead() {
	now := time.Now()
	if g.lastBlockedRead.Swap(&now) == nil {
		g.cfg.Logger.Warn("a read of the guard is slow or waits for its own request, so that request passes your middlewares again; " +
			"if a middleware before the guard holds a transaction or a lock, move it behind the guard (logged once)")
	}
}

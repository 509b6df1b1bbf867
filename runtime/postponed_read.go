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

const (
	// A read counts as blocked if it needs longer than this to reach the guard, or to return.
	blockedInMiddlewareAfter, blockedAfter = 100 * time.Millisecond, time.Second
	// maxPostponedReads bounds the passes of a request. A transaction needs a read for each of its tables.
	maxPostponedReads = 64
)

// blockedRead is like a read that a rate limit has stopped: it shows nothing about its object.
var blockedRead = reading{result: verdict.ReadFailed, status: http.StatusTooManyRequests, isBlocked: true}

// canPassAgain reports whether the middlewares would accept the request a second time. One of them may have
// unpacked the body, and would fail on the result.
func (x *exchange) canPassAgain() bool {
	sent := x.outer.Request
	hasSameBody := sent.ContentLength == int64(len(x.state.body)) || sent.ContentLength < 0 && contentCoding(sent.Header) == ""
	return hasSameBody && len(x.chain.reads) < maxPostponedReads && !x.hasCostlyReads()
}

// readOrMakeWay returns the result of a read that must precede the handler. send sends it, and gives up if it is blocked
// for longer than its argument, unless that is zero. If so, this pass ends with a 503, and send runs again after it.
func (x *exchange) readOrMakeWay(id string, send func(patience time.Duration) reading) reading {
	if i := slices.IndexFunc(x.unusedReads, func(r postponedRead) bool { return r.id == id }); i >= 0 {
		found := x.unusedReads[i].found
		x.unusedReads = slices.Concat(x.unusedReads[:i], x.unusedReads[i+1:])
		return found
	}
	c, callers := x.chain, &x.g.callers
	if !x.canPassAgain() {
		return send(0)
	}
	if found := send(blockedAfter); !found.isBlocked || !c.hold() {
		return found
	}
	if !x.g.hasBlockedReads.Swap(true) {
		x.g.cfg.Logger.Warn("a read of the guard may have waited for its own request, so that request passes your middlewares again; " +
			"if a middleware before the guard holds a transaction or a lock, move it behind the guard (logged once)")
	}
	x.postponed = func(end *chainEnd) error {
		if end == nil || errors.Is(end.err, errMiddlewarePanicked) || c.lifetime.Err() != nil {
			return nil
		}
		// If the middlewares refuse the read, they would refuse the second pass too. The client's retry then does not make way.
		switch later := send(0); {
		case later.status == http.StatusTooManyRequests:
			callers.throttled.add(x.callerID())
		case later.status == 0 && later.result == verdict.ReadUnsupported, isUnauthenticated(later.status):
			setNow(&callers.lastUsedToken)
		default:
			end.reads, end.body = append(c.reads, postponedRead{id, later}), x.state.body
		}
		return nil
	}
	return blockedRead
}

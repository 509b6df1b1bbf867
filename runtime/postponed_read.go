package runtime

import (
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// On a group of routes, a read of the guard passes the group's middlewares again. One of them may then wait for a
// connection or a lock that the caller's own request holds. If that happens before the handler, the request makes way:
// it returns through the middlewares with a 503, the guard sends the read, and the request enters the server again.

// postponedRead is a read that the guard has sent between two passes of a request through the middlewares.
type postponedRead struct {
	path  string
	found reading
}

const (
	// blockedAfter is how long the middlewares may keep a read from the guard, while its request is open.
	blockedAfter = 100 * time.Millisecond
	// maxPostponedReads bounds the passes of a request. A transaction needs a read for each of its tables.
	maxPostponedReads = 64
)

// readPastMiddlewares returns the result of a read that must pass middlewares in which its request is still open. It
// calls send with the time that these may take, where zero means no limit. sendLater runs when they have returned.
func (x *exchange) readPastMiddlewares(path string, send func(limit time.Duration) reading, sendLater func() reading) reading {
	reads, entered := x.chain.reads, x.outer.Request
	if n := x.usedReads; n < len(reads) && reads[n].path == path && !x.hasRun {
		x.usedReads++
		return reads[n].found
	}
	// A middleware may have unpacked the body, and would fail on the result.
	hasSameBody := entered.ContentLength == int64(len(x.state.body)) || entered.ContentLength < 0 && contentCoding(entered.Header) == ""
	isNeeded := x.state.bodyRead && !x.hasRun // the other reads only test the caller, whom these middlewares have just accepted
	if isNeeded && (!hasSameBody || len(reads) == maxPostponedReads) || isWithin(&x.g.callers.lastRefusedPass, callerMemory) {
		return send(0)
	}
	found := blockedRead
	if reads == nil { // otherwise an earlier pass has shown that the read would wait
		found = send(blockedAfter)
	}
	if found.isBlocked && isNeeded && x.chain.hold() {
		if !x.g.hasBlockedReads.Swap(true) {
			x.g.cfg.Logger.Warn("a middleware before the guard has delayed a read of the guard, so the request passes your middlewares again; " +
				"if that middleware holds a transaction or a lock, move it behind the guard (logged once)")
		}
		x.postponed = func(end *chainEnd) error {
			if end == nil || errors.Is(end.err, errMiddlewarePanicked) || x.chain.lifetime.Err() != nil {
				return nil
			}
			later := sendLater()
			if later.status == 0 && later.result == verdict.ReadUnsupported || isUnauthenticated(later.status) || later.status == http.StatusTooManyRequests {
				// A token that is valid once would fail in the second pass too. The client's retry must not make way again.
				setNow(&x.g.callers.lastRefusedPass)
			} else {
				end.reads, end.body = append(reads[:x.usedReads], postponedRead{path, later}), x.state.body
			}
			return nil
		}
	}
	return found
}

// blockedRead has the status 429, because it says nothing about its object.
var blockedRead = reading{result: verdict.ReadFailed, status: http.StatusTooManyRequests, isBlocked: true}

var errMiddlewarePanicked = errors.New("a middleware has panicked")

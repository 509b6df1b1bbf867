package runtime

import (
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// postponement handles a read that is blocked before the handler. A read may need a connection or a lock that the caller's
// own request holds, above all on a group of routes, where it goes through the group's middlewares again. The request then
// returns through the middlewares with a 503, which the client does not get. The guard sends the read, and the request
// enters the server again for its next pass.
type postponement struct {
	x     *exchange
	state postponementState
	// unused has the results of reads that earlier passes have postponed, and that this pass has not needed yet.
	unused  []postponedRead
	pending *pendingRead      // set in the state readPostponed
	kept    *reservation.Kept // set in the state recheckPostponed
}

type postponementState int

const (
	beforeHandler postponementState = iota
	// afterHandler means that a handler has started, so no read is postponed any more.
	afterHandler
	// readPostponed means that the guard sends a blocked read after this pass.
	readPostponed
	// recheckPostponed means that the next pass is itself the second check of a late commit; see keptKey.
	recheckPostponed
)

// readSender sends a read. If givesUp is true, it returns as soon as the read counts as blocked.
type readSender func(givesUp bool) reading

// pendingRead is a postponed read that is not sent yet.
type pendingRead struct {
	id   string
	send readSender
}

// postponedRead is a read that the guard has sent between two passes of a request through the middlewares.
type postponedRead struct {
	id    string // the purpose, the target and the path
	found reading
}

// nextPass has the values that a request takes into its next pass through the middlewares.
type nextPass struct {
	reads  []postponedRead
	body   []byte
	key    *reservation.Kept // optional
	caller *callerIdentity   // set with key
}

const (
	// A read counts as blocked if it has not reached the guard after blockedInMiddlewareAfter, or has not returned
	// after blockedAfter. A slow authentication and a slow load look the same, so both are longer than ordinary ones.
	blockedInMiddlewareAfter = 2 * time.Second
	blockedAfter             = 3 * time.Second
	// maxPostponedReads bounds the passes of a request. A transaction needs a read for each of its tables.
	maxPostponedReads = 64
	// blockedReadMemory is how long after a blocked read a late commit postpones its second check without trying it.
	blockedReadMemory = 10 * time.Second
)

// blockedRead is like a read that a rate limit has stopped: it shows nothing about its object.
var blockedRead = reading{result: verdict.ReadFailed, status: http.StatusTooManyRequests, isBlocked: true}

// isActive reports whether this pass ends without a handler, an event or a response for the client.
func (p *postponement) isActive() bool {
	return p.state == readPostponed || p.state == recheckPostponed
}

func (p *postponement) noteHandlerStart() { p.state = afterHandler }

// canPassAgain reports whether the middlewares would accept the request a second time.
func (p *postponement) canPassAgain() bool {
	x := p.x
	// A middleware may have unpacked the body, and would fail on the result.
	sent := x.entryPoint.Request
	hasSameBody := sent.ContentLength == int64(len(x.state.body))
	if sent.ContentLength < 0 {
		hasSameBody = httpmsg.ContentCoding(sent.Header) == ""
	}
	return hasSameBody && len(x.progress.response.previous.reads) < maxPostponedReads && !x.caller.hasCostlyReads()
}

// readOrPostpone returns the result of a read that must precede the handler. If the read is blocked, this pass
// ends with a 503, and prepareNextPass sends the read again.
func (p *postponement) readOrPostpone(id string, send readSender) reading {
	if i := slices.IndexFunc(p.unused, func(r postponedRead) bool { return r.id == id }); i >= 0 {
		found := p.unused[i].found
		p.unused = slices.Concat(p.unused[:i], p.unused[i+1:])
		return found
	}
	if !p.canPassAgain() {
		return send(false)
	}
	found := send(true)
	if !found.isBlocked {
		return found
	}
	if isHeld := p.x.progress.response.hold(); !isHeld {
		return found
	}

	p.x.g.noteBlockedRead()
	p.pending = &pendingRead{id: id, send: send}
	p.state = readPostponed
	return blockedRead
}

// recheckOrPostpone is readOrPostpone for the second check of a late commit.
func (p *postponement) recheckOrPostpone(send readSender) reading {
	x := p.x
	if !p.canPassAgain() {
		return send(false)
	}
	// Each blocked read holds a connection for seconds, and so makes the next commits late too. A signature may be
	// valid only once, so a signed request passes again only if it must.
	if !isWithin(&x.g.lastBlockedRead, blockedReadMemory) || identity.IsSigned(x.entryRequest()) {
		if found := send(true); !found.isBlocked {
			return found
		}
		x.g.noteBlockedRead()
	}
	if isHeld := x.progress.response.hold(); !isHeld {
		return blockedRead
	}

	k := x.keyed
	p.kept = k.key.Keep(k.r.Context())
	p.state = recheckPostponed
	return blockedRead
}

// prepareNextPass runs when the middlewares have returned, and sends the postponed read. It returns nil if
// there is no next pass, so that the client gets the 503. result may be nil.
func (p *postponement) prepareNextPass(result *middlewareResult) *nextPass {
	h := p.x.progress.response
	if !h.allowsNextPass(result) {
		p.kept.Release()
		return nil
	}
	if p.state == recheckPostponed {
		return &nextPass{reads: h.previous.reads, body: p.x.state.body, key: p.kept, caller: &p.x.caller}
	}

	// If the middlewares refuse the read, they would refuse the next pass too. The client's retry then postpones no read.
	found := p.pending.send(false)
	if found.status == http.StatusTooManyRequests {
		p.x.caller.noteThrottled()
		return nil
	}
	hasNoResult := found.status == 0 && found.result == verdict.ReadUnsupported
	if hasNoResult || httpmsg.IsUnauthenticated(found.status) {
		p.x.caller.noteUsedToken()
		return nil
	}
	return &nextPass{reads: append(h.previous.reads, postponedRead{p.pending.id, found}), body: p.x.state.body}
}

// noteBlockedRead records the time of a blocked read, and warns of the first one.
func (g *Guard) noteBlockedRead() {
	now := time.Now()
	if g.lastBlockedRead.Swap(&now) == nil {
		g.cfg.Logger.Warn("a read of the guard is slow or waits for its own request, so that request passes your middlewares again; " +
			"if a middleware before the guard holds a transaction or a lock, move it behind the guard (logged once)")
	}
}

// refusalOfKeptKey returns the response if a middleware has refused the next pass with a status. The first pass may
// have used up the caller's token or quota, so the client's retry waits for its read, and does not postpone it.
func (p *nextPass) refusalOfKeptKey(status int) error {
	if status == http.StatusTooManyRequests {
		p.caller.noteThrottled()
	} else if httpmsg.IsUnauthenticated(status) {
		p.caller.noteUsedToken()
	}
	return waitedTooLongError()
}

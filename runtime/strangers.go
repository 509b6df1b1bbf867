package runtime

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

// This file remembers which credentials the server has accepted, and limits the use of the store by all others.
// The memory decides only what a request may cost. It never grants a right.

// callerID is a hash of the credentials of a request. Zero means that it has none.
type callerID uint64

var callerSeed = maphash.MakeSeed()

func (x *exchange) callerID() callerID {
	if x.caller == nil {
		var id callerID
		for _, credential := range x.credentials() {
			id = callerID(maphash.Comparable(callerSeed, [2]uint64{uint64(id), maphash.String(callerSeed, credential)})) | 1
		}
		if proof := x.entryRequest().Header.Get("Dpop"); proof != "" { // the token is valid only with its proof
			id ^= callerID(maphash.String(callerSeed, proof))
		}
		x.caller = &id
	}
	return *x.caller
}

const (
	// callerMemory is how long the guard remembers a fact about a caller.
	callerMemory = 5 * time.Minute
	// maxCallers is the size of one generation of a callerSet.
	maxCallers = 1 << 13
)

// callerSet has the callers that were added recently.
type callerSet struct {
	mu           sync.Mutex
	newer, older map[callerID]time.Time // older is dropped when newer is full
}

func (s *callerSet) add(id callerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer == nil || len(s.newer) == maxCallers {
		s.newer, s.older = map[callerID]time.Time{}, s.newer
	}
	s.newer[id] = time.Now()
}

func (s *callerSet) remove(id callerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.newer, id)
	delete(s.older, id)
}

func (s *callerSet) has(id callerID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, ok := s.newer[id]
	if !ok {
		at, ok = s.older[id]
	}
	return ok && time.Since(at) < callerMemory
}

// callers has the facts about the recent callers of a guard. The sets are separate, so that a flood of
// invalid tokens cannot push the valid ones out.
type callers struct {
	accepted, refused callerSet
	// throttled has the callers whose own request got a 429 after a read of the guard.
	throttled callerSet
	// lastRefusal is when the server has last refused a request that the guard had let through, and lastUsedToken is
	// when a read of the guard has last used up a token.
	lastRefusal, lastUsedToken atomic.Pointer[time.Time]

	// hasPublicReads is true if the server has allowed the read of a caller whose mutation got a 401. A read then shows nothing.
	hasPublicReads atomic.Bool

	// Each lane has room for one request. Refused callers need both, so that only one of them at a time is
	// ahead of a caller with a new token.
	unknownLane, refusedLane chan struct{}
}

func setNow(at *atomic.Pointer[time.Time]) {
	now := time.Now()
	at.Store(&now)
}

func isWithin(at *atomic.Pointer[time.Time], d time.Duration) bool {
	t := at.Load()
	return t != nil && time.Since(*t) < d
}

// isAccepted reports whether the server's authentication has recently accepted the credentials of the request.
func (x *exchange) isAccepted() bool {
	return Principal(x.r.Context()) != "" || x.g.callers.accepted.has(x.callerID()) && !x.g.callers.refused.has(x.callerID())
}

func (x *exchange) noteAccepted() {
	x.g.callers.accepted.add(x.callerID())
	if x.callerID() != 0 { // otherwise the server knows its callers by something else, such as their address
		x.g.callers.refused.remove(x.callerID())
	}
}

func (x *exchange) noteRefused() {
	x.g.callers.refused.add(x.callerID())
	setNow(&x.g.callers.lastRefusal)
}

const (
	// lanesOpenFor is how long unknown callers take turns after a refusal. A server that authenticates before
	// the guard has no such refusals, so its requests never wait.
	lanesOpenFor = time.Minute
	// maxTurn ends the turn of a request whose store or client is slow.
	maxTurn = time.Second
	// maxHandlerTurn ends the turn of a request whose authentication or handler is slow.
	maxHandlerTurn = 20 * time.Millisecond
	// refusedPause is the pause after the turn of a refused caller, as a multiple of that turn.
	refusedPause = 4
)

// turn is the right of a caller who is not accepted to use the store. A nil turn limits nothing.
type turn struct {
	end   func()
	timer *time.Timer
	start time.Time
}

// awaitTurn waits until the request may use the store. It returns false if the client has left.
func (x *exchange) awaitTurn() (_ *turn, ok bool) {
	c := &x.g.callers
	switch {
	case !isWithin(&c.lastRefusal, lanesOpenFor), isInTransaction(x.r.Context()), x.isAccepted():
		return nil, true
	case c.refused.has(x.callerID()):
		return takeTurn(x.r.Context(), c.refusedLane, c.unknownLane)
	}
	return takeTurn(x.r.Context(), c.unknownLane)
}

func takeTurn(ctx context.Context, lanes ...chan struct{}) (_ *turn, ok bool) {
	taken := 0
	t := &turn{end: sync.OnceFunc(func() {
		for _, lane := range lanes[:taken] {
			<-lane
		}
	})}
	for _, lane := range lanes {
		select {
		case lane <- struct{}{}:
			taken++
		case <-ctx.Done():
			t.end()
			return nil, false
		}
	}
	t.start, t.timer = time.Now(), time.AfterFunc(maxTurn, t.end)
	return t, true
}

// endTurn ends the turn of a request that may have run its handler.
func (x *exchange) endTurn() {
	if x.turn != nil && x.g.callers.refused.has(x.callerID()) {
		x.turn.leaveRefused()
	} else {
		x.turn.leave()
	}
}

// endAfter changes how long the turn may still last.
func (t *turn) endAfter(d time.Duration) {
	if t != nil {
		t.timer.Reset(d)
	}
}

// leaveRefused ends the turn of a refused caller after a pause, so that the store is free most of the time.
func (t *turn) leaveRefused() {
	if t != nil {
		t.timer.Reset(min(refusedPause*time.Since(t.start), maxTurn))
	}
}

func (t *turn) leave() {
	if t != nil {
		t.timer.Stop()
		t.end()
	}
}

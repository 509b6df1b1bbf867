// Package admission keeps requests cheap until the server has accepted their caller.
//
// The guard cannot see where a server authenticates: that may happen behind it, on a group of routes or in the handler. Anybody
// could then make it read large bodies and write to the store. So this package learns from responses which credentials the
// server accepts, and all other callers need a permit to use the store. Its memory decides only how much work the guard does
// for a request. It never grants a right.
//
// Accepted credentials are remembered for five minutes. All other callers have these limits:
//
//   - The guard reads at most 16 KiB of the request, and unpacks nothing. For a larger or compressed request, it first sends
//     listNamespaces with the caller's headers. If that subrequest does not succeed, it passes the request on with a body
//     whose Read fails. If the server tries to read that body, the guard sends the request again with the real body.
//     Some servers read the body before they authenticate. So if the subrequest has asked for a login, the guard accepts
//     at most 1 MiB, and unpacks at most 16 KiB.
//   - The guard stores no response to a caller whom the server refuses, and no login page.
//   - For one minute after a refusal, these callers use the store one at a time.
package admission

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

// Callers has the facts about the recent callers of a guard. The sets are separate, so that a flood of
// invalid tokens cannot push the valid ones out.
type Callers struct {
	accepted, rejected callerSet
	// throttled has the callers whose own request got a 429 after a subrequest.
	throttled callerSet
	// lastRejection is when the server has last refused a request that the guard had let through, and lastConsumedToken is
	// when a subrequest has last used up a token.
	lastRejection, lastConsumedToken atomic.Pointer[time.Time]

	// hasPublicReads is true if the server has served a subrequest for a caller whose mutation got a 401.
	// Anybody may read on such a server, so a successful subrequest does not show that it accepts a caller.
	hasPublicReads atomic.Bool

	// A request holds these locks while it has a permit. A caller whom the server has not seen yet needs only
	// unknownLock. A caller whom it has refused must get rejectedLock first. So a flood of refused requests waits
	// there, and a valid caller with a new token has at most one of them ahead of it.
	unknownLock, rejectedLock chan struct{}
}

// NewCallers returns a memory without callers.
func NewCallers() *Callers {
	return &Callers{unknownLock: make(chan struct{}, 1), rejectedLock: make(chan struct{}, 1)}
}

// HasPublicReads reports whether the server has served a subrequest for a caller whom it does not accept.
func (c *Callers) HasPublicReads() bool { return c.hasPublicReads.Load() }

// callerID is a hash of the credentials of a request. Zero means that it has none.
type callerID uint64

var callerSeed = maphash.MakeSeed()

const (
	// callerTTL is how long the guard remembers a fact about a caller.
	callerTTL = 5 * time.Minute
	// maxCallers is the number of callers in each of the two maps of a callerSet.
	maxCallers = 1 << 13
)

// callerSet has the callers that were added within callerMemory. It forgets the oldest ones earlier if there are too many.
type callerSet struct {
	mu           sync.Mutex
	newer, older map[callerID]time.Time // older is dropped when newer is full
}

func (s *callerSet) add(id callerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer == nil || len(s.newer) == maxCallers {
		s.older = s.newer
		s.newer = map[callerID]time.Time{}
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
	return ok && time.Since(at) < callerTTL
}

func setNow(at *atomic.Pointer[time.Time]) {
	now := time.Now()
	at.Store(&now)
}

func isWithin(at *atomic.Pointer[time.Time], d time.Duration) bool {
	t := at.Load()
	return t != nil && time.Since(*t) < d
}

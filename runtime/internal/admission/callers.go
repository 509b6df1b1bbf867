// Package admission keeps requests cheap until the server has accepted their caller.
//
// The guard can't see where a server authenticates, which may be behind the guard, in a route group
// or in the handler. Anyone could then make it read large bodies and write to the store. This
// package therefore learns from responses which credentials the server accepts
// ([Request.Classify]), and makes all other callers get a permit to use the store
// ([Caller.AwaitPermit]). What it learns affects only how much work the guard does for a request;
// it never grants access.
//
// Accepted credentials are remembered for five minutes. All other callers are subject to these
// limits:
//
//   - The guard reads at most 16 KiB of the request and decompresses nothing. For a larger or
//     compressed request, it first sends listNamespaces with the caller's headers. If that doesn't
//     succeed, it passes the request on with a body whose Read fails, and resends it with the real
//     body if the server tries to read it. Some servers read the body before authenticating, so if
//     the subrequest asked for a login, the guard accepts at most 1 MiB and decompresses at most 16
//     KiB.
//   - The guard never stores a login page, or a response to a caller that the server rejects.
//   - For one minute after a rejection, these callers use the store one at a time.
package admission

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

// Callers tracks a guard's recent callers. The sets are separate so that a flood of invalid tokens
// can't evict the valid ones.
type Callers struct {
	accepted, rejected callerSet
	// throttled holds the callers whose own request got a 429 after a subrequest.
	throttled callerSet
	// unguarded holds the keyed requests that succeeded without reaching the guard.
	unguarded callerSet
	// declined holds the keys of late commits that failed their second check.
	declined callerSet
	// lastRejection is when the server last rejected a request that the guard had let through.
	// lastConsumedToken is when a subrequest last consumed a single-use token.
	lastRejection, lastConsumedToken atomic.Pointer[time.Time]

	// hasPublicReads is true if the server served a subrequest for a caller whose mutation got a
	// 401. Anyone can read from such a server, so a successful subrequest doesn't show that it
	// accepts the caller.
	hasPublicReads atomic.Bool

	// A permit holds these locks. A caller that the server hasn't seen yet needs only unknownLock,
	// while a rejected one must take rejectedLock first. A flood of rejected requests queues there,
	// so a valid caller with a new token waits behind at most one of them.
	unknownLock, rejectedLock chan struct{}
}

// NewCallers returns an empty Callers.
func NewCallers() *Callers {
	return &Callers{unknownLock: make(chan struct{}, 1), rejectedLock: make(chan struct{}, 1)}
}

// HasPublicReads reports whether the server has served a subrequest for a caller that it doesn't
// accept.
func (c *Callers) HasPublicReads() bool { return c.hasPublicReads.Load() }

// NoteUnguarded records that a keyed request succeeded without reaching the guard.
func (c *Callers) NoteUnguarded(request string) {
	c.unguarded.add(callerID(maphash.String(callerSeed, request)))
}

// WasUnguarded reports whether NoteUnguarded was recently called for request.
func (c *Callers) WasUnguarded(request string) bool {
	return c.unguarded.has(callerID(maphash.String(callerSeed, request)))
}

// NoteDeclined records that a late commit with key failed its second check.
func (c *Callers) NoteDeclined(key string) { c.declined.add(callerID(maphash.String(callerSeed, key))) }

// WasDeclined reports whether NoteDeclined was recently called for key.
func (c *Callers) WasDeclined(key string) bool {
	return c.declined.has(callerID(maphash.String(callerSeed, key)))
}

// callerID is a hash of a request's credentials, or zero if it has none.
type callerID uint64

var callerSeed = maphash.MakeSeed()

const (
	// callerTTL is how long the guard remembers a fact about a caller.
	callerTTL = 5 * time.Minute
	// maxCallers is the capacity of each of a callerSet's two maps.
	maxCallers = 1 << 13
)

// callerSet holds the callers added within the last callerTTL. When full, it evicts the oldest ones
// early.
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

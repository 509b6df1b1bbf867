package runner

import (
	"math"
	"slices"
	"sync"
	"time"
)

// Concurrency limits for cases, used unless Options.Parallel is set.
const (
	NearParallel = 4  // initially, and for a low-latency server
	MaxParallel  = 64 // for a high-latency server
)

const (
	// Each roundTripPerCase of latency allows one more concurrent case, which caps the load on a
	// remote server at about 250 requests per second.
	roundTripPerCase = 4 * time.Millisecond
	minWindow        = 16 // responses between two adjustments
	recoveryWindows  = 4  // good windows needed per additional case after throttling
)

// pace adapts the number of concurrent cases to the server.
//
// Against a remote server, cases mostly wait on the network, so more of them can run at once. An
// overloaded server is slow too, but gets slower with every additional request. The limit therefore
// grows only while latency stays close to the lowest seen.
type pace struct {
	// The requests gate slows down cases that are already running when the limit drops.
	cases, requests gate
	isFixed         bool
	timeout         time.Duration // per request
	roundTrip       time.Duration // latency of the configuration request

	mu           sync.Mutex
	limit        int
	keepsAlive   bool            // a request has reused a connection
	minLatency   time.Duration   // lowest latency seen in any case
	window       []time.Duration // latencies since the last adjustment
	goodWindows  int
	lastDecrease time.Time
	// lastOverload is when the server last throttled with the limit above NearParallel.
	lastOverload time.Time
}

// newPace returns a pace with a fixed limit of parallel cases, or an adaptive one if parallel is 0.
func newPace(parallel int, roundTrip, timeout time.Duration) *pace {
	p := &pace{isFixed: parallel > 0, roundTrip: roundTrip, minLatency: math.MaxInt64, timeout: timeout}
	if p.isFixed {
		p.cases.resize(parallel)
		p.requests.resize(math.MaxInt)
	} else {
		p.setLimit(NearParallel)
	}
	return p
}

func (p *pace) setLimit(limit int) {
	p.limit = limit
	p.window = nil
	p.cases.resize(limit)
	p.requests.resize(2 * limit) // some cases send several requests at once
}

// noteThrottling halves the limit. It ignores requests sent before the last decrease, which say
// nothing about the current limit.
func (p *pace) noteThrottling(sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isFixed || sent.Before(p.lastDecrease) {
		return
	}
	p.lastDecrease = time.Now()
	if p.limit > NearParallel {
		p.lastOverload = p.lastDecrease
	}
	p.goodWindows = 0
	p.setLimit(max(1, p.limit/2))
}

// noteResponse records a response's latency, and adjusts the limit about once per round trip.
// Latency on a new connection includes connection setup, so it counts only if the server never
// keeps connections alive.
func (p *pace) noteResponse(took time.Duration, isReused bool) {
	if p.isFixed {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.keepsAlive && !isReused {
		return
	}
	if isReused {
		p.keepsAlive = true
	}
	p.minLatency = min(p.minLatency, took)
	p.window = append(p.window, took)
	if len(p.window) >= max(p.limit, minWindow) {
		latency := min(p.roundTrip, p.minLatency)
		ceiling := max(NearParallel, min(MaxParallel, int(latency/roundTripPerCase)))
		p.setLimit(min(ceiling, p.nextLimit()))
	}
}

func (p *pace) nextLimit() int {
	slices.Sort(p.window)
	// Use the lower quartile: slower responses are mostly writes, which are slow even on an idle
	// server.
	quick := p.window[len(p.window)/4]
	slowest := p.window[len(p.window)-1]
	switch {
	case p.limit < NearParallel:
		return p.limit + 1
	case quick > 2*p.minLatency, slowest > p.timeout/4:
		return max(NearParallel, p.limit*3/4)
	case quick > p.minLatency*3/2:
		return p.limit
	case p.lastDecrease.IsZero():
		return p.limit * 3 / 2
	}
	p.goodWindows++
	if p.goodWindows%recoveryWindows == 0 {
		return p.limit + 1
	}
	return p.limit
}

// hasOverloadedSince reports whether the run's own increased concurrency may have caused throttling
// since start.
func (p *pace) hasOverloadedSince(start time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.lastOverload.Before(start)
}

// width returns how many independent requests a single case may send concurrently.
func (p *pace) width() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(1, p.limit/NearParallel)
}

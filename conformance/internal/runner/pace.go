package runner

import (
	"math"
	"slices"
	"sync"
	"time"
)

// The numbers of cases that run at the same time, unless Options.Parallel is set.
const (
	NearParallel = 4  // at the start, and for a near server
	MaxParallel  = 64 // for a distant server
)

const (
	// roundTripPerCase is the part of the round trip that allows one more case. A distant server thus gets about 250
	// requests per second at most.
	roundTripPerCase = 4 * time.Millisecond
	minWindow        = 16 // responses between two adjustments
	recoveryWindows  = 4  // good windows for each further case, once the server has throttled a request
)

// pace decides how many cases run at the same time.
//
// Cases on a distant server mostly wait for the network, so more of them can run. A busy server is slow too, but it gets
// slower with each further request. So the number grows only while the responses stay as quick as the quickest one.
type pace struct {
	// requests slows down the cases that are already running when the number falls.
	cases, requests gate
	isFixed         bool
	timeout         time.Duration // of a request
	roundTrip       time.Duration // of the request for the configuration

	mu           sync.Mutex
	limit        int
	keepsAlive   bool            // a request has reused a connection
	minLatency   time.Duration   // the shortest time of a response in a case
	window       []time.Duration // the times of the responses since the last adjustment
	goodWindows  int
	lastDecrease time.Time
	// lastOverload is the last time at which the server has throttled more than NearParallel cases.
	lastOverload time.Time
}

// newPace returns a pace with a fixed number of cases, or one that adapts if parallel is 0.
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

// noteThrottling halves the number of cases. Requests from before the last fall say nothing about the current number.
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

// noteResponse records the time of a response, and adjusts the number of cases about once in each round trip.
// The time on a new connection includes its set-up, so it counts only if the server closes each connection.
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
	quick := p.window[len(p.window)/4] // the slower responses are mostly writes, which also take long on an idle server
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

// hasOverloadedSince reports whether the run's own further cases may have caused throttling since a time.
func (p *pace) hasOverloadedSince(start time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.lastOverload.Before(start)
}

// width returns the number of independent requests that one case may send at the same time.
func (p *pace) width() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(1, p.limit/NearParallel)
}

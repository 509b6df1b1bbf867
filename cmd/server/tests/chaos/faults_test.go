package chaos

import (
	"context"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/internal/wait"
)

// markHeader passes a mutation's mark to the fault proxy.
const markHeader = "X-Chaos-Mark"

// faults chooses the fault for each request, based on the seed, the mutation's mark and the attempt
// number.
type faults struct {
	seed     uint64
	ctx      context.Context // cancels delays
	disabled atomic.Bool

	mu       sync.Mutex
	arrivals map[string]uint64

	lost, refused, duplicated, delayed atomic.Int64
}

func newFaults(ctx context.Context, seed uint64) *faults {
	return &faults{seed: seed, ctx: ctx, arrivals: map[string]uint64{}}
}

// newRandom returns the random source for the next attempt of the marked mutation.
func (f *faults) newRandom(mark string) *rand.Rand {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.arrivals[mark]++
	h := fnv.New64a()
	_, _ = h.Write([]byte(mark)) // never fails
	return rand.New(rand.NewPCG(f.seed^h.Sum64(), f.arrivals[mark]))
}

// Shares of requests in percent.
const (
	delays     = 10
	losses     = 20 // of responses
	dropped    = 3
	rejections = 2
	duplicates = 8
)

// chooseFault returns the fault for a request. It delays some requests by pausing before it
// returns.
func (f *faults) chooseFault(r *http.Request) clienttest.Fault {
	mark := r.Header.Get(markHeader)
	if f.disabled.Load() || r.Method == http.MethodGet || mark == "" {
		return clienttest.Fault{}
	}
	random := f.newRandom(mark)
	if random.IntN(100) < delays {
		f.delayed.Add(1)
		wait.For(f.ctx, time.Duration(5+random.IntN(300))*time.Millisecond)
	}
	return f.randomFault(random)
}

// randomFault returns a random fault, or none, and counts it.
func (f *faults) randomFault(random *rand.Rand) clienttest.Fault {
	switch choice := random.IntN(100); {
	case choice < losses:
		f.lost.Add(1)
		return randomLoss(random)
	case choice < losses+dropped:
		f.refused.Add(1)
		return clienttest.Fault{Kind: clienttest.DropRequest}
	case choice < losses+dropped+rejections:
		f.refused.Add(1)
		return clienttest.Fault{Kind: clienttest.RejectRequest, Status: http.StatusServiceUnavailable}
	case choice < losses+dropped+rejections+duplicates:
		f.duplicated.Add(1)
		return clienttest.Fault{Kind: clienttest.DuplicateRequest}
	}
	return clienttest.Fault{}
}

// randomLoss returns a random fault that loses the response.
func randomLoss(random *rand.Rand) clienttest.Fault {
	gateways := []int{http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	switch random.IntN(10) {
	case 0, 1:
		return clienttest.Fault{Kind: clienttest.TruncateResponse}
	case 2:
		return clienttest.Fault{Kind: clienttest.ResetConnection}
	case 3, 4:
		return clienttest.Fault{Kind: clienttest.CloseEarly}
	case 5:
		return clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: gateways[random.IntN(len(gateways))]}
	}
	return clienttest.Fault{Kind: clienttest.DropResponse}
}

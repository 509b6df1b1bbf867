package runtime_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/runtime"
)

// Clients send requests to two servers until they succeed, while the handlers and the store
// fail at random. Each request must be applied at most once, all its successes must have the
// same body, and no client may get a refusal for a request that was applied.
func TestRandomFailures(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		seed := rapid.Uint64().Draw(rt, "seed")
		storeFailures := rapid.IntRange(0, 30).Draw(rt, "percent of store calls that fail")
		clients := rapid.IntRange(1, 12).Draw(rt, "clients")
		keys := rapid.IntRange(1, 3).Draw(rt, "keys")
		// A short lease can expire while the handler runs, if renewals fail.
		lease := rapid.SampledFrom([]time.Duration{30 * time.Second, 500 * time.Millisecond}).Draw(rt, "lease")
		var errs []string
		synctest.Test(t, func(t *testing.T) { errs = runSimulation(t, seed, storeFailures, clients, keys, lease) })
		for _, err := range errs {
			rt.Error(err)
		}
	})
}

type simulation struct {
	mu        sync.Mutex
	random    *rand.Rand
	mayExpire bool // leases may expire, so that two attempts run at the same time
	keys      map[string]*keyHistory
	errs      []string
}

// keyHistory counts the results of all requests with the same key.
type keyHistory struct {
	running, applied, refused int
	successes                 map[string]bool // by body
}

func runSimulation(t *testing.T, seed uint64, storeFailures, clients, keys int, lease time.Duration) []string {
	s := &simulation{random: rand.New(rand.NewPCG(seed, 0)), mayExpire: lease < time.Second, keys: map[string]*keyHistory{}}
	randomFault := func(int64) (error, bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.happens(storeFailures) {
			return errConnection, s.happens(50)
		}
		return nil, false
	}
	shared := newMemory(t)
	var servers []*testServer
	for range 2 {
		faulty := &faultyStore{Store: shared, reserve: randomFault, finalize: randomFault, release: randomFault, renew: randomFault}
		servers = append(servers, newServerWithStore(t, faulty, s.handle, func(cfg *runtime.Config) { cfg.Lease = lease }))
	}
	var names []string
	for range keys {
		key := newKey()
		names, s.keys[key] = append(names, key), &keyHistory{successes: map[string]bool{}}
	}
	var wait sync.WaitGroup
	for i := range clients {
		wait.Go(func() { s.runClient(servers, names[i%keys], uint64(i)) })
	}
	wait.Wait()
	for key, history := range s.keys {
		if history.applied > 1 || len(history.successes) > 1 || len(history.successes) > history.applied ||
			history.refused > 0 && history.applied > 0 {
			s.errs = append(s.errs, fmt.Sprintf("key %s has history %+v, want at most one application, with a single success response and no 4xx", key, *history))
		}
	}
	return s.errs
}

// happens returns true with the given probability.
func (s *simulation) happens(percent int) bool { return s.random.IntN(100) < percent }

// handle applies a request once, and returns a conflict if it was applied before. It can also
// fail before or after that.
func (s *simulation) handle(w http.ResponseWriter, r *http.Request) error {
	key := runtime.Key(r.Context())
	s.mu.Lock()
	history := s.keys[key]
	if history.running++; history.running > 1 && !s.mayExpire {
		s.errs = append(s.errs, fmt.Sprintf("key %s: two attempts run at the same time", key))
	}
	duration := time.Duration(s.random.IntN(3000)) * time.Millisecond
	s.mu.Unlock()
	sleep(duration)
	s.mu.Lock()
	defer s.mu.Unlock()
	history.running--
	switch {
	case s.happens(20):
		return runtime.Errorf(503, "", "overloaded")
	case s.happens(10):
		panic(plannedPanic + " before the commit")
	case history.applied > 0:
		return runtime.Errorf(409, "CommitFailedException", "Requirement failed")
	}
	history.applied++
	if s.happens(15) {
		return runtime.Errorf(500, "", "after the commit")
	}
	return respondWith(200, fmt.Sprintf(`{"number":%d}`, s.random.Int()))(w, r)
}

// runClient sends a request until it succeeds, and at most 12 times.
func (s *simulation) runClient(servers []*testServer, key string, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	for range 12 {
		sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		got := servers[random.IntN(len(servers))].send(request{path: tablePath, key: key})
		s.mu.Lock()
		if got.Code == 200 {
			s.keys[key].successes[got.Body.String()] = true
		} else if got.Code < 500 {
			s.keys[key].refused++
		}
		s.mu.Unlock()
		if got.Code == 200 {
			return
		}
	}
}

package runtime_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// Only the first of several concurrent duplicates runs and uses the store.
func TestConcurrentDuplicates(t *testing.T) {
	t.Parallel()
	// The store is not exclusive, so the guard loads the record before the two parts of Transact.
	for mode, storeCalls := range map[runtime.Mode]int{runtime.ModeTwoPhase: 2, runtime.ModeTransactional: 3} {
		synctest.Test(t, func(t *testing.T) {
			server := newServerWithStore(t, newTransactionalStore(t), func(w http.ResponseWriter, r *http.Request) error {
				sleep(time.Second)
				return respondWith(200, "{}")(w, r)
			}, withMode(mode))
			replays := 0
			for _, got := range server.sendConcurrently(16, request{key: newKey()}) {
				if got.Code != 200 || got.Body.String() != "{}" {
					t.Errorf("duplicate returned %d %s, want 200 {}", got.Code, got.Body)
				}
				if got.isReplay() {
					replays++
				}
			}
			server.wantRuns(1)
			if got := server.events.storeCalls(); replays != 15 || got != storeCalls {
				t.Errorf("%s: got %d replays and %d store calls, want 15 and %d", mode, replays, got, storeCalls)
			}
		})
	}
}

// If the first request changed nothing, the next duplicate runs, and the rest replay its
// response.
func TestDuplicatesOfFailedRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, nil)
		server.setHandler(func(w http.ResponseWriter, r *http.Request) error {
			first := server.runs.Load() == 1
			sleep(100 * time.Millisecond)
			if first {
				return runtime.Errorf(503, "", "try again")
			}
			return respondWith(200, "{}")(w, r)
		})
		statuses := map[int]int{}
		for _, got := range server.sendConcurrently(8, request{key: newKey()}) {
			statuses[got.Code]++
		}
		if statuses[503] != 1 || statuses[200] != 7 {
			t.Errorf("responses by status: %v, want one 503 and seven 200", statuses)
		}
		server.wantRuns(2)
	})
}

// A duplicate waits for Config.WaitTimeout. For commits, the status must not be a 409, after
// which Iceberg's clients delete files. Retry-After ends before the lifetime of the key.
func TestDuplicateOfRunningRequest(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		path       string
		setting    runtime.InProgressStatus
		lifetime   time.Duration
		keyAge     time.Duration // depends on the client's clock, so it can be negative
		status     int
		retryAfter string
	}{
		{path: tablePath, status: 503, retryAfter: "2"},
		{path: tablesPath, status: 503, retryAfter: "2"},
		{path: tablePath, setting: runtime.InProgressAuto, status: 503, retryAfter: "2"},
		{path: tablePath, setting: runtime.InProgress409, status: 409, retryAfter: "2"},
		{path: tablesPath, setting: runtime.InProgress503, status: 503, retryAfter: "2"},
		{path: tablePath, keyAge: -24 * time.Hour, status: 503, retryAfter: "2"},
		{path: tablePath, keyAge: 29*time.Minute + 58*time.Second, status: 503, retryAfter: "1"},
		{path: tablePath, keyAge: 24 * time.Hour, status: 503, retryAfter: "1"},
		{path: tablePath, lifetime: time.Second, status: 503, retryAfter: "1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			handler, started, release := blockingHandler(respondWith(200, "{}"))
			server := newServer(t, handler, func(cfg *runtime.Config) {
				cfg.InProgressStatus, cfg.Lifetime = test.setting, test.lifetime
			})
			r := request{path: test.path, key: keyWithTime(time.Now().Add(-test.keyAge))}
			first := server.sendAsync(r)
			<-started
			start := time.Now()
			got := server.send(r).wantError(test.status, "IdempotencyKeyInProgressException")
			if waited := time.Since(start); waited != 2*time.Second {
				t.Errorf("duplicate waited %s, want the default of 2s", waited)
			}
			if retryAfter := got.Header().Get("Retry-After"); retryAfter != test.retryAfter {
				t.Errorf("%+v: Retry-After = %q, want %q", test, retryAfter, test.retryAfter)
			}
			release()
			(<-first).want(200, "{}")
			server.send(r).wantReplay(200, "{}")
			server.wantRuns(1)
			if server.events.count(runtime.EventInProgress) != 1 || server.events.count(runtime.EventWaited) != 1 {
				t.Errorf("events = %v, want one in_progress and one waited", server.events.counts)
			}
		})
	}
}

// If a different request has the key of a running request, it gets an error at once.
func TestKeyReuseWhileRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		server := newServer(t, handler)
		key := newKey()
		first := server.sendAsync(request{key: key})
		<-started
		start := time.Now()
		server.send(request{key: key, body: `{"name":"other"}`}).wantError(422, runtime.TypeKeyReused)
		server.send(request{key: key, user: "eve"}).wantError(422, runtime.TypeKeyReused)
		if waited := time.Since(start); waited != 0 {
			t.Errorf("requests that reuse the key waited %s, want 0s", waited)
		}
		release()
		(<-first).want(200, "{}")
		server.wantRuns(1)
	})
}

// Concurrent retries share a store call. They do not wait for a different request with the key.
func TestConcurrentRetries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := &faultyStore{Store: newMemory(t), reserve: func(int64) (error, bool) {
			sleep(time.Second)
			return nil, false
		}}
		server := newServerWithStore(t, slow, respondWith(200, "{}"))
		r := request{key: newKey()}
		server.send(r).want(200, "{}")
		calls, start := slow.reserves.Load(), time.Now()
		other := server.sendAsync(request{key: r.key, user: "eve"})
		synctest.Wait()
		for _, got := range server.sendConcurrently(16, r) {
			got.wantReplay(200, "{}")
		}
		(<-other).wantError(422, runtime.TypeKeyReused)
		if extra, waited := slow.reserves.Load()-calls, time.Since(start); extra != 2 || waited != time.Second {
			t.Errorf("retries made %d Reserve calls in %s, want 2 in 1s", extra, waited)
		}
	})
}

// If Config.MaxWaiters requests are waiting, the next duplicate gets a response at once. Other
// requests run as usual.
func TestMaxWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		server := newServer(t, handler, func(cfg *runtime.Config) { cfg.MaxWaiters = 2 })
		r := request{path: tablePath, key: newKey()}
		first := server.sendAsync(r)
		<-started
		waiting := []<-chan *response{server.sendAsync(r), server.sendAsync(r)}
		synctest.Wait()
		start := time.Now()
		if server.guard.Waiting() != 2 || server.guard.InFlight() != 3 {
			t.Errorf("Waiting = %d, InFlight = %d, want 2 and 3", server.guard.Waiting(), server.guard.InFlight())
		}
		server.send(r).wantError(503, runtime.TypeInProgress)
		server.setHandler(respondWith(200, "{}"))
		server.send(request{key: newKey()}).want(200, "{}")
		if waited := time.Since(start); waited != 0 {
			t.Errorf("requests waited %s with the queue full, want 0s", waited)
		}
		for _, duplicate := range waiting {
			(<-duplicate).wantError(503, runtime.TypeInProgress)
		}
		release()
		(<-first).want(200, "{}")
	})
}

func TestWaitEndsWhenClientDisconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		server := newServer(t, handler)
		r := request{key: newKey()}
		first := server.sendAsync(r)
		<-started
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		start := time.Now()
		server.send(request{key: r.key, ctx: ctx})
		if waited := time.Since(start); waited != 300*time.Millisecond {
			t.Errorf("duplicate waited %s, want 300ms", waited)
		}
		release()
		(<-first).want(200, "{}")
	})
}

// While a different server holds the key, all duplicates in a process share the calls that poll
// the store.
func TestDuplicatesOnAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMemory(t)
		handler, started, release := blockingHandler(respondWith(200, `{"server":1}`))
		server1 := newServerWithStore(t, s, handler)
		server2 := newServerWithStore(t, s, respondWith(200, `{"server":2}`))
		r := request{path: tablePath, key: newKey()}
		first := server1.sendAsync(r)
		<-started
		duplicates := make(chan []*response)
		go func() { duplicates <- server2.sendConcurrently(50, r) }()
		sleep(1900 * time.Millisecond) // they wait for 2 seconds
		if calls := server2.events.storeCalls(); calls < 8 || calls > 25 {
			t.Errorf("50 duplicates made %d store calls, want 8 to 25", calls)
		}
		for _, got := range <-duplicates {
			got.wantError(503, runtime.TypeInProgress)
		}
		time.AfterFunc(time.Second, release)
		for _, got := range server2.sendConcurrently(50, r) {
			got.wantReplay(200, `{"server":1}`)
		}
		(<-first).want(200, `{"server":1}`)
		server2.wantRuns(0)
	})
}

func TestMaxWaitersLimitsWaitsForAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const latency = time.Millisecond
		slow := &faultyStore{Store: newMemory(t), reserve: func(int64) (error, bool) {
			sleep(latency)
			return nil, false
		}}
		server := newServerWithStore(t, slow, nil, func(cfg *runtime.Config) { cfg.MaxWaiters = 1 })
		first := request{key: newKey()}
		second := request{key: newKey()}
		runAndCrash(t, slow, first)
		runAndCrash(t, slow, second)
		waiting := server.sendAsync(first)
		sleep(latency)

		start := time.Now()
		server.send(second).wantError(503, runtime.TypeInProgress)
		if got := time.Since(start); got != latency {
			t.Errorf("retry took %s with the queue full, want %s for one store call", got, latency)
		}
		<-waiting
	})
}

package runtime_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// If the store fails before the handler runs, Config.OnStoreError decides whether the request
// runs without a record. If the store is full, it never runs.
func TestReserveFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			err     error
			setting runtime.OnStoreError
			runs    int64
			message string
		}{
			{errConnection, "", 0, "is unavailable"},
			{errConnection, runtime.StoreErrorBypass, 1, ""},
			{store.ErrFull, runtime.StoreErrorFail, 0, "is full"},
			{store.ErrFull, runtime.StoreErrorBypass, 0, "is full"},
			{store.ErrClosed, "", 0, "is unavailable"},
		} {
			faulty := &faultyStore{Store: newMemory(t), reserve: failFirst(1, fmt.Errorf("reserve: %w", test.err), false)}
			server := newServerWithStore(t, faulty, func(w http.ResponseWriter, r *http.Request) error {
				if key := runtime.Key(r.Context()); key != "" {
					t.Errorf("Key = %q for a request without a record, want an empty string", key)
				}
				return respondWith(200, "{}")(w, r)
			}, func(cfg *runtime.Config) { cfg.OnStoreError = test.setting })
			got := server.send(request{key: newKey()})
			server.wantRuns(test.runs)
			if test.runs == 1 {
				got.want(200, "{}")
				continue
			}
			got.wantError(503, "ServiceUnavailableException")
			if body := got.Body.String(); !strings.Contains(body, test.message) || strings.Contains(body, "refused") {
				t.Errorf("Reserve error %v produced %s, want %q without the cause", test.err, body, test.message)
			}
			if retryAfter := got.Header().Get("Retry-After"); retryAfter != "1" {
				t.Errorf("Retry-After = %q, want 1", retryAfter)
			}
		}
	})
}

// If Reserve times out, the key may be reserved. The guard releases it in the background. If
// an earlier attempt was lost, its outcome must stay unknown.
func TestReserveTimesOut(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reserved, lostAttempt bool
		retryStatus           int
		retryType             string
	}{
		{true, false, 404, "X"},
		{false, false, 404, "X"},
		{true, true, 500, runtime.TypeStateUnknown},
		{false, true, 500, runtime.TypeStateUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newMemory(t)
			r := request{key: newKey()}
			if test.lostAttempt {
				newServerWithStore(t, s, failWithStatus(500)).send(r)
			}
			faulty := &faultyStore{
				Store: s, reserve: failFirst(1, context.DeadlineExceeded, test.reserved),
				renew: failFirst(1, errConnection, false), release: failFirst(1, errConnection, false),
			}
			server := newServerWithStore(t, faulty, failWithStatus(404))
			server.send(r).wantError(503, "ServiceUnavailableException")
			server.wantRuns(0)
			sleep(time.Second)
			if got := server.send(r).wantType(test.retryType); got.Code != test.retryStatus {
				t.Errorf("%+v: retry returned %d %s, want %d", test, got.Code, got.Body, test.retryStatus)
			}
			server.wantRuns(1)
		})
	}
}

// If the outcome cannot be stored, the client still gets its response. The guard stores the
// outcome in the background, and until then no retry runs on any server.
func TestFinalizeFails(t *testing.T) {
	t.Parallel()
	for _, stored := range []bool{false, true} { // whether the failed calls took effect
		synctest.Test(t, func(t *testing.T) {
			s := newMemory(t)
			faulty := &faultyStore{Store: s, finalize: failFirst(100, errConnection, stored)}
			server1 := newServerWithStore(t, faulty, respondWith(200, "{}"))
			server2 := newServerWithStore(t, s, respondWith(500, ""))
			r := request{path: tablePath, key: newKey()}
			server1.send(r).want(200, "{}")
			for range 5 {
				sleep(10 * time.Second)
				server1.send(r).wantError(503, runtime.TypeInProgress)
				if !stored {
					server2.send(r).wantError(503, runtime.TypeInProgress)
				}
			}
			sleep(5 * time.Minute)
			server1.send(r).wantReplay(200, "{}")
			server2.send(r).wantReplay(200, "{}")
			server1.wantRuns(1)
			server2.wantRuns(0)
		})
	}
}

// The guard stops storing an outcome when the store returns an error that a retry cannot fix.
func TestFinalizeFailsPermanently(t *testing.T) {
	t.Parallel()
	for _, err := range []error{store.ErrLeaseLost, store.ErrCorrupt, store.ErrClosed} {
		synctest.Test(t, func(t *testing.T) {
			faulty := &faultyStore{Store: newMemory(t), finalize: func(n int64) (error, bool) {
				if n == 1 {
					return errConnection, false
				}
				return err, false
			}}
			server := newServerWithStore(t, faulty, respondWith(200, "{}"))
			server.send(request{key: newKey()}).want(200, "{}")
			sleep(5 * time.Second)
			if n := server.guard.InFlight(); n != 0 || faulty.finalizes.Load() != 2 {
				t.Errorf("%v: InFlight = %d after %d Finalize calls, want 0 after 2", err, n, faulty.finalizes.Load())
			}
			if log := server.log.String(); !strings.Contains(log, "outcome could not be stored") {
				t.Errorf("log = %q, want \"outcome could not be stored\"", log)
			}
		})
	}
}

func TestReleaseFails(t *testing.T) {
	t.Parallel()
	for _, status := range []int{503, 500} {
		synctest.Test(t, func(t *testing.T) {
			faulty := &faultyStore{
				Store: newMemory(t), release: failFirst(3, errConnection, false), renew: failFirst(3, errConnection, false),
			}
			server := newServerWithStore(t, faulty, failWithStatus(status))
			r := request{key: newKey()}
			server.send(r).wantError(status, "X")
			server.setHandler(respondWith(200, "{}"))
			sleep(5 * time.Second)
			server.send(r).want(200, "{}")
		})
	}
}

// The lease is renewed while the handler runs, even if half of the renewals fail.
func TestLeaseIsRenewed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMemory(t)
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		faulty := &faultyStore{Store: s, renew: func(n int64) (error, bool) {
			if n%2 == 1 {
				return errConnection, false
			}
			return nil, false
		}}
		server1 := newServerWithStore(t, faulty, handler, func(cfg *runtime.Config) { cfg.ExecutionTimeout = time.Hour })
		server2 := newServerWithStore(t, s, respondWith(500, ""))
		r := request{key: newKey()}
		first := server1.sendAsync(r)
		<-started
		for range 20 {
			sleep(13 * time.Second)
			server2.send(r).wantError(503, runtime.TypeInProgress)
		}
		release()
		(<-first).want(200, "{}")
		server2.send(r).wantReplay(200, "{}")
		renewals := faulty.renews.Load()
		sleep(time.Minute)
		if more := faulty.renews.Load() - renewals; more != 0 {
			t.Errorf("lease was renewed %d times after the request ended, want 0", more)
		}
	})
}

func TestExecutionTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(_ http.ResponseWriter, r *http.Request) error {
			<-r.Context().Done()
			return fmt.Errorf("query the database: %w", r.Context().Err())
		})
		r := request{path: tablePath, key: newKey()}
		start := time.Now()
		server.send(r).wantError(500, runtime.TypeStateUnknown)
		if elapsed := time.Since(start); elapsed != time.Minute {
			t.Errorf("handler ran for %s, want the default of 1m", elapsed)
		}
		if server.isRecorded(r.key) {
			t.Error("unknown outcome was stored, want no stored outcome")
		}
	})
}

// Close waits for running requests and their records. Waiting and new requests get an error at
// once.
func TestClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		faulty := &faultyStore{Store: newMemory(t), finalize: failFirst(3, errConnection, false)}
		server := newServerWithStore(t, faulty, handler)
		r := request{path: tablePath, key: newKey()}
		first := server.sendAsync(r)
		<-started
		duplicate := server.sendAsync(r)
		synctest.Wait()
		start := time.Now()
		closed := make(chan error, 1)
		go func() { closed <- server.guard.Close(context.Background()) }()
		(<-duplicate).wantError(503, runtime.TypeInProgress)
		server.send(request{key: newKey()}).wantError(503, "ServiceUnavailableException")
		if elapsed := time.Since(start); elapsed != 0 {
			t.Errorf("responses came after %s, want 0s", elapsed)
		}
		sleep(time.Second)
		if len(closed) != 0 {
			t.Error("Close returned while a request was running")
		}
		release()
		if err := <-closed; err != nil {
			t.Errorf("Close = %v, want nil", err)
		}
		(<-first).want(200, "{}")
		server.wantRuns(1)
		if !server.isRecorded(r.key) {
			t.Error("Close returned before the outcome was stored")
		}
	})
}

// The store fails while a retry is waiting for an attempt on another node.
func TestBypassDoesNotOverlapKnownAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.OnStoreError = runtime.StoreErrorBypass
		})
		r := request{key: newKey()}
		runAndCrash(t, server.store, r)
		time.AfterFunc(time.Second, func() { _ = server.store.Close() })
		server.send(r).wantError(503, "ServiceUnavailableException")
		server.wantRuns(0)
	})
}

// A disconnect cancels the lookup of an old key's record, but the store isn't down.
func TestDisconnectDoesNotBypassStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.OnStoreError = runtime.StoreErrorBypass
			cfg.StaleKey = runtime.StaleKeyReject
		})
		ctx, disconnect := context.WithCancel(t.Context())
		r := request{key: newKey(), ctx: ctx}
		server.send(r).want(200, "{}")

		sleep(time.Hour)
		disconnect()
		server.send(r).wantError(503, "ServiceUnavailableException")
		server.wantRuns(1)
	})
}

// resultlessStore is a broken custom store that returns neither a result nor an error.
type resultlessStore struct{ store.Store }

func (resultlessStore) Reserve(context.Context, store.Claim) (store.Reservation, error) {
	return store.Reservation{}, nil
}

func (resultlessStore) Transact(context.Context, store.Claim, store.Mutation) (*store.Record, error) {
	return nil, nil
}

func TestStoreWithoutResultIsUnavailable(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		t.Run(string(mode), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithStore(t, resultlessStore{newMemory(t)}, respondWith(200, "{}"), withMode(mode))
				server.send(request{key: newKey()}).wantError(503, "ServiceUnavailableException")
			})
		})
	}
}

func TestDropGivesUpOnHangingStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &hangingStore{Exclusive: exclusiveStore{newTransactionalStore(t)}, hangs: true}
		server := newServerWithStore(t, s, func(w http.ResponseWriter, r *http.Request) error {
			return respondWith(200, `{"metadata-location":"a","metadata":{"table-uuid":"u"}}`)(w, r)
		}, withMode(runtime.ModeTwoPhase))
		server.http = runtime.Protect(server.http, server.guard)
		start := time.Now()
		got := server.send(request{method: http.MethodDelete, path: tablePath, key: newKey(), user: "ann"})
		if waited := time.Since(start); got.Code != http.StatusServiceUnavailable || waited > 5*time.Second {
			t.Errorf("got %d after %s, want 503 within 5s", got.Code, waited)
		}
	})
}

package runtime_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// withReadOnly selects transactional mode, and makes createTable a read-only operation.
func withReadOnly(cfg *runtime.Config) {
	cfg.Mode, cfg.ReadOnly = runtime.ModeTransactional, []*runtime.Operation{createTable}
}

// The changes and the outcome of a request are stored in the same transaction. The handler of a
// read-only operation runs outside of the transaction.
func TestTransaction(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name              string
		handler           runtime.Handler
		status            int
		changed, recorded bool
	}{
		{"success", respondWith(200, "{}"), 200, true, true},
		{"409", failWithStatus(409), 409, false, true},
		{"403", failWithStatus(403), 403, false, false},
		{"503", failWithStatus(503), 503, false, false},
		{"other error", failWith(errConnection), 500, false, false},
		{"panic", panickingHandler, 500, false, false},
	} {
		for _, path := range []string{tablePath, tablesPath} {
			t.Run(test.name+" "+path, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					isReadOnly := path == tablesPath
					s := newTransactionalStore(t)
					server := newServerWithStore(t, s, func(w http.ResponseWriter, r *http.Request) error {
						if got := inTransaction(r.Context()); got == isReadOnly {
							t.Errorf("handler ran in a transaction = %t, want %t", got, !got)
						}
						writeRow(r.Context(), "t", "1")
						return test.handler(w, r)
					}, withReadOnly)
					r := request{path: path, key: newKey()}
					first := server.send(r)
					if first.Code != test.status {
						t.Errorf("request returned %d %s, want %d", first.Code, first.Body, test.status)
					}
					if test.status == 500 {
						first.wantType(map[string]string{tablePath: runtime.TypeStateUnknown, tablesPath: "InternalServerException"}[path])
					}
					if changed := s.row("t") != ""; changed != (test.changed && !isReadOnly) {
						t.Errorf("row written = %t, want %t", changed, !changed)
					}
					server.setHandler(respondWith(200, `{"attempt":2}`))
					if test.recorded {
						server.send(r).wantReplay(test.status, first.Body.String())
					} else {
						server.send(r).want(200, `{"attempt":2}`)
					}
					if got := server.events.count(runtime.EventTakenOver); got != 0 {
						t.Errorf("got %d taken_over events, want 0", got)
					}
				})
			})
		}
	}
}

// With a store that is no store.Exclusive, two servers can run the same request at the same time.
// The server that commits last rolls back
// its changes and replays the first response.
func TestConcurrentTransactions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		handler runtime.Handler
		second  request
		status  int
	}{
		{"success", respondWith(200, `{"server":2}`), request{path: tablePath}, 200},
		{"conflict", failWithStatus(409), request{path: tablePath}, 200},
		{"read-only operation", respondWith(200, `{"server":2}`), request{path: tablesPath}, 200},
		{"other principal", respondWith(200, `{"server":2}`), request{path: tablePath, user: "eve"}, 422},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newTransactionalStore(t)
				handler, started, release := blockingHandler(func(w http.ResponseWriter, r *http.Request) error {
					writeRow(r.Context(), "t", "2")
					return test.handler(w, r)
				})
				server1 := newServerWithStore(t, s, respondWith(200, `{"server":1}`), withReadOnly)
				server2 := newServerWithStore(t, s, handler, withReadOnly)
				test.second.key = newKey()
				second := server2.sendAsync(test.second)
				<-started
				server1.send(request{path: test.second.path, key: test.second.key}).want(200, `{"server":1}`)
				release()
				if got := <-second; test.status == 200 {
					got.wantReplay(200, `{"server":1}`)
				} else {
					got.wantError(test.status, runtime.TypeKeyReused)
				}
				if got := s.row("t"); got != "" {
					t.Errorf("second server's row = %q, want it rolled back", got)
				}
			})
		})
	}
}

// After a deadlock the handler runs again. The client gets the response of the last run, and the
// changes and errors of earlier runs are discarded.
func TestTransactionIsRetriedAfterDeadlock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		s.deadlocks = 2
		server := newServerWithStore(t, s, nil, withMode(runtime.ModeTransactional))
		server.setHandler(func(w http.ResponseWriter, r *http.Request) error {
			run := server.runs.Load()
			writeRow(r.Context(), fmt.Sprint("run ", run), "x")
			switch run {
			case 1:
				runtime.Summarize(r.Context(), []byte("first run"))
				w.Header().Set("Location", "/first")
			case 2:
				return errors.New("could not serialize access")
			}
			return respondWith(200, fmt.Sprintf(`{"run":%d}`, run))(w, r)
		})
		r := request{key: newKey()}
		if got := server.send(r).want(200, `{"run":3}`); got.Header().Get("Location") != "" {
			t.Errorf("response headers = %v, want none from the first run", got.Header())
		}
		server.send(r).wantReplay(200, `{"run":3}`)
		if len(s.rows) != 1 || s.row("run 3") == "" {
			t.Errorf("rows = %v, want only the third run's", s.rows)
		}
		if log := server.log.String(); strings.Contains(log, "level=ERROR") || !strings.Contains(log, "could not serialize access") {
			t.Errorf("log = %q, want the second run's error at debug level", log)
		}
	})
}

func TestTransactionFails(t *testing.T) {
	t.Parallel()
	const unavailable = "ServiceUnavailableException"
	success := respondWith(200, "{}")
	for name, test := range map[string]struct {
		fail    func(*transactionalStore)
		path    string
		handler runtime.Handler
		runs    int64
		status  int
		typ     string
		applied bool
	}{
		"no transaction": {func(s *transactionalStore) { s.beginErr = errConnection }, tablePath, success, 0, 503, unavailable, false},
		"no transaction for a read-only operation": {
			func(s *transactionalStore) { s.beginErr = errConnection }, tablesPath, success, 0, 503, unavailable, false,
		},
		"rolled back":    {func(s *transactionalStore) { s.commitErr = errConnection }, tablePath, success, 1, 503, unavailable, false},
		"corrupt record": {func(s *transactionalStore) { s.commitErr = store.ErrCorrupt }, tablePath, success, 1, 500, runtime.TypeStateUnknown, false},
		"commit not confirmed": {func(s *transactionalStore) {
			s.confirmErr = fmt.Errorf("commit: %w: %w", store.ErrUnknownOutcome, errConnection)
		}, tablePath, success, 1, 500, runtime.TypeStateUnknown, true},
		// An earlier attempt may have been applied, so the client must not get the 403.
		"403, then no record": {
			func(s *transactionalStore) { s.loadErr, s.goodLoads = errConnection, 1 }, tablePath, failWithStatus(403), 1, 503, unavailable, false,
		},
		// The record may be that of a lost attempt, which Transact would replace.
		"no record before the transaction": {func(s *transactionalStore) { s.loadErr = errConnection }, tablePath, success, 0, 503, unavailable, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newTransactionalStore(t)
				test.fail(s)
				server := newServerWithStore(t, s, test.handler, withReadOnly)
				r := request{path: test.path, key: newKey()}
				server.send(r).wantError(test.status, test.typ)
				server.wantRuns(test.runs)
				s.beginErr, s.commitErr, s.confirmErr, s.loadErr = nil, nil, nil, nil
				server.setHandler(success)
				if test.applied {
					server.send(r).wantReplay(200, "{}")
				} else {
					server.send(r).want(200, "{}")
				}
			})
		})
	}
}

// StoreErrorBypass is only for requests whose handler has not run.
func TestTransactionBypass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		server := newServerWithStore(t, s, func(w http.ResponseWriter, r *http.Request) error {
			if key := runtime.Key(r.Context()); (key == "") == inTransaction(r.Context()) {
				t.Errorf("Key = %q, want a key only in a transaction", key)
			}
			return respondWith(200, "{}")(w, r)
		}, withMode(runtime.ModeTransactional),
			func(cfg *runtime.Config) { cfg.OnStoreError = runtime.StoreErrorBypass })
		s.beginErr = errConnection
		server.send(request{key: newKey()}).want(200, "{}")
		s.beginErr, s.commitErr = nil, errConnection
		server.send(request{key: newKey()}).wantError(503, "ServiceUnavailableException")
		server.wantRuns(2)
	})
}

// A retry does not run the handler, whatever the time in its key is.
func TestTransactionalRetrySkipsHandler(t *testing.T) {
	t.Parallel()
	for _, age := range []time.Duration{0, 2 * time.Second, time.Hour, -time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			server := newServerWithStore(t, newTransactionalStore(t), respondWith(200, "{}"), withMode(runtime.ModeTransactional))
			r := request{key: keyWithTime(time.Now().Add(-age))}
			server.send(r).want(200, "{}")
			server.send(r).wantReplay(200, "{}")
			server.wantRuns(1)
		})
	}
}

// Servers of both modes can share a store, for example while the mode is changed.
func TestBothModesOnOneStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		handler, started, release := blockingHandler(respondWith(200, "{}"))
		twoPhase := newServerWithStore(t, s, handler)
		transactional := newServerWithStore(t, s, nil, withMode(runtime.ModeTransactional))
		r := request{path: tablePath, key: newKey()}
		first := twoPhase.sendAsync(r)
		<-started
		for _, handler := range []runtime.Handler{respondWith(200, "{}"), failWithStatus(409), failWithStatus(403)} {
			transactional.setHandler(handler)
			transactional.send(r).wantError(503, runtime.TypeInProgress)
		}
		release()
		(<-first).want(200, "{}")
		transactional.send(r).wantReplay(200, "{}")
	})
}

// overruledStore runs a mutation, discards its writes, and returns the result of end.
type overruledStore struct {
	store.Store
	end func() (*store.Record, error)
}

func (s overruledStore) Transact(ctx context.Context, _ store.Claim, mutation store.Mutation) (*store.Record, error) {
	_, _, _ = mutation(ctx)
	return s.end()
}

// The client must not get the handler's 403 if this attempt or another may have been applied.
func TestTransactionErrorOverridesRejection(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		err    error
		status int
		typ    string
		event  runtime.Event
	}{
		"another attempt took over the key": {
			err: store.ErrLeaseLost, status: 503, typ: "ServiceUnavailableException", event: runtime.EventLeaseLost,
		},
		"a corrupt record hides the outcome": {
			err:    errors.Join(store.ErrUnknownOutcome, store.ErrCorrupt),
			status: 500, typ: runtime.TypeStateUnknown, event: runtime.EventStoreError,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := overruledStore{Store: newMemory(t), end: func() (*store.Record, error) { return nil, test.err }}
				server := newServerWithStore(t, s, failWithStatus(403), withMode(runtime.ModeTransactional))
				server.send(request{key: newKey()}).wantError(test.status, test.typ)
				if got := server.events.count(test.event); got != 1 {
					t.Errorf("got %d %s events, want 1", got, test.event)
				}
			})
		})
	}
}

// A two-phase node reserves the key during the transaction, so the store rolls back and then reads
// that reservation.
func TestTransactionYieldsToTwoPhaseReservation(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		handler   runtime.Handler
		readDelay time.Duration
	}{
		"a conflict while the lease is active":    {handler: failWithStatus(409)},
		"a success just before the lease expires": {handler: respondWith(200, "{}"), readDelay: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				records := newMemory(t)
				commit := request{path: tablePath, key: newKey()}
				s := overruledStore{Store: records, end: func() (*store.Record, error) {
					runAndCrash(t, records, commit)
					sleep(test.readDelay)
					return records.Load(t.Context(), commit.key)
				}}
				server := newServerWithStore(t, s, test.handler, withMode(runtime.ModeTransactional))
				server.send(commit).wantError(503, runtime.TypeInProgress)
			})
		})
	}
}

// Two retries find the same lost attempt, and one finishes while the other is in RefuseRerun.
func TestOnlyOneTransactionTakesOverLostAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		commit := request{path: tablePath, key: newKey()}
		runAndCrash(t, s, commit)
		sleep(30 * time.Second)
		s.deadlocks = 1
		fast := newServerWithStore(t, s, respondWith(200, "{}"), withMode(runtime.ModeTransactional))
		slow := newServerWithStore(t, s, respondWith(200, "{}"), func(cfg *runtime.Config) {
			cfg.Mode = runtime.ModeTransactional
			cfg.RefuseRerun = func(context.Context, *runtime.Request) bool {
				fast.send(commit).want(200, "{}")
				return false
			}
		})
		slow.send(commit).wantReplay(200, "{}")
		slow.wantRuns(0)

		// Neither the rerun after the deadlock nor a first request is a takeover.
		fast.send(request{key: newKey()}).want(200, "{}")
		if got := strings.Count(fast.log.String(), "key taken over from a lost attempt"); got != 1 {
			t.Errorf("log reports %d takeovers, want 1", got)
		}
	})
}

// A subrequest ahead of the drop would use up the token.
func TestTransactionalDropWithSingleUseToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithStore(t, newTransactionalStore(t), nil, withMode(runtime.ModeTransactional))
		status := http.StatusNoContent
		server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			status = http.StatusUnauthorized
		}), server.guard)
		server.send(request{method: http.MethodDelete, path: tablePath, key: newKey()}).want(204, "")
	})
}

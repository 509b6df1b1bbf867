package runtime_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

var (
	fromOldJava = http.Header{"X-Client-Version": {"Apache Iceberg 1.10.0"}}
	fromDuckDB2 = http.Header{"User-Agent": {"duckdb/v2.0.0"}}
)

// dataCommit returns an append whose snapshot follows padding bytes.
func dataCommit(client http.Header, snapshot, padding int) request {
	return request{path: tablePath, user: "alice", header: client, body: fmt.Sprintf(`{"requirements":[],%s"updates":[{"action":"add-snapshot",`+
		`"snapshot":{"snapshot-id":%d,"sequence-number":1,"timestamp-ms":1,"manifest-list":"1.avro","summary":{"operation":"append"}}}]}`,
		strings.Repeat(" ", padding), snapshot)}
}

// sharedStore is a store that several processes can read.
type sharedStore struct{ store.Exclusive }

// twoNodes returns a node that runs handler, and one that rejects every caller with status.
func twoNodes(t *testing.T, s *transactionalStore, mode runtime.Mode, handler runtime.Handler, status int) (first, rejecting *testServer) {
	shared := sharedStore{exclusiveStore{s}}
	rejecting = newServerWithStore(t, shared, handler, withMode(mode), func(cfg *runtime.Config) {
		cfg.Authorize = func(context.Context, *runtime.Request) error { return runtime.Errorf(status, "", "rejected") }
	})
	return newServerWithStore(t, shared, handler, withMode(mode)), rejecting
}

func wantStatus(t *testing.T, name string, got *response, want int) {
	t.Helper()
	if got.Code != want || strings.Contains(got.Body.String(), "private") {
		t.Errorf("%s: got %d %.200s, want %d without data", name, got.Code, got.Body, want)
	}
}

func TestOtherNodeRecognizesKeylessCommit(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		for status, forJava := range map[int]int{401: 500, 403: 500, 404: 500, 429: 503} {
			synctest.Test(t, func(t *testing.T) {
				first, other := twoNodes(t, newTransactionalStore(t), mode, respondWith(200, `"private"`), status)
				first.send(dataCommit(fromDuckDB2, 1, 0)).want(200, `"private"`)
				wantStatus(t, "DuckDB's resend", other.send(dataCommit(fromDuckDB2, 1, 0)), 204)
				wantStatus(t, "Java's resend", other.send(dataCommit(fromOldJava, 1, 0)), forJava)
				wantStatus(t, "a new commit", other.send(dataCommit(fromDuckDB2, 2, 0)), status)
			})
		}
	}
}

func TestLargeCommitsWithSameBeginningAreNotConfused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const padding = 1 << 20
		first, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		first.send(dataCommit(fromDuckDB2, 1, padding)).want(200, "{}")
		wantStatus(t, "the resend", other.send(dataCommit(fromDuckDB2, 1, padding)), 204)
		wantStatus(t, "another snapshot", other.send(dataCommit(fromDuckDB2, 2, padding)), 500)
	})
}

func TestMarkNeverKeepsHandlerFromRunning(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		synctest.Test(t, func(t *testing.T) {
			s := newTransactionalStore(t)
			first, other := twoNodes(t, s, mode, failWith(runtime.Errorf(409, "", "conflict")), 401)
			commit := dataCommit(fromDuckDB2, 1, 0)
			wantStatus(t, "a conflict", first.send(commit), 409)
			wantStatus(t, "its resend without a token", other.send(commit), 401)

			first.setHandler(respondWith(200, "{}"))
			first.send(commit).want(200, "{}")
			s.beginErr = errConnection
			first.send(dataCommit(fromDuckDB2, 2, 0)).want(200, "{}")
			first.wantRuns(3)
		})
	}
}

func TestKeylessCommitSurvivesStoreOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		s.loadErr = errConnection
		server := newServerWithStore(t, &faultyStore{Store: s, reserve: failAlways(errConnection)}, respondWith(200, "{}"))
		server.send(dataCommit(fromOldJava, 1, 0)).want(200, "{}")
		server.setHandler(failWith(runtime.Errorf(409, "", "conflict")))
		wantStatus(t, "a conflict", server.send(dataCommit(fromOldJava, 2, 0)), 409)
	})
}

// hangingStore is a store whose calls wait for their context while hangs is set.
type hangingStore struct {
	store.Exclusive
	hangs bool
}

func (s *hangingStore) wait(ctx context.Context) error {
	if s.hangs {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (s *hangingStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if err := s.wait(ctx); err != nil {
		return store.Reservation{}, err
	}
	return s.Exclusive.Reserve(ctx, claim)
}

func (s *hangingStore) Load(ctx context.Context, key string) (*store.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.Exclusive.Load(ctx, key)
}

func (s *hangingStore) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.Exclusive.Transact(ctx, claim, mutation)
}

func TestHangingStoreDelaysFewKeylessCommits(t *testing.T) {
	t.Parallel()
	for _, mode := range modes {
		synctest.Test(t, func(t *testing.T) {
			records := newTransactionalStore(t)
			s := &hangingStore{exclusiveStore{records}, true}
			server := newServerWithStore(t, s, respondWith(200, "{}"), withMode(mode))
			_, other := twoNodes(t, records, mode, respondWith(200, "{}"), 401)
			wantWithin := func(limit time.Duration, snapshot, status int) {
				t.Helper()
				start := time.Now()
				wantStatus(t, "the commit", server.send(dataCommit(fromOldJava, snapshot, 0)), status)
				if took := time.Since(start); took > limit {
					t.Errorf("%s: commit %d took %v, want at most %v", mode, snapshot, took, limit)
				}
			}
			wantWithin(4*time.Second, 1, 200)
			wantWithin(0, 2, 200)
			server.setHandler(failWith(runtime.Errorf(409, "", "conflict")))
			wantWithin(time.Second/2, 3, 409)

			server.setHandler(respondWith(200, "{}"))
			s.hangs = false
			sleep(6 * time.Second)
			for snapshot := 4; snapshot <= 5; snapshot++ {
				wantWithin(0, snapshot, 200)
				wantStatus(t, "a resend after the outage", other.send(dataCommit(fromDuckDB2, snapshot, 0)), 204)
			}
		})
	}
}

func TestOwnMarkIsNotAnotherAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		losesResponse := func(int64) (error, bool) { return errConnection, true }
		s := &faultyStore{Store: newTransactionalStore(t), reserve: losesResponse, release: failAlways(errConnection)}
		server := newServerWithStore(t, s, failWith(runtime.Errorf(403, "", "forbidden")))
		wantStatus(t, "the only attempt", server.send(dataCommit(fromOldJava, 1, 0)), 403)
	})
}

// In two-phase mode, the change may be visible long before the handler returns.
func TestRunningKeylessCommitIsKnownToOtherNodes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		handler            runtime.Handler
		forDuckDB, forJava int
	}{
		"it succeeds":            {respondWith(200, "{}"), 204, 500},
		"its outcome is unknown": {failWith(errConnection), 500, 500},
		"it conflicts":           {failWith(runtime.Errorf(409, "", "conflict")), 401, 401},
	} {
		synctest.Test(t, func(t *testing.T) {
			slow := func(w http.ResponseWriter, r *http.Request) error {
				sleep(20 * time.Second) // longer than a mark's lease
				return test.handler(w, r)
			}
			first, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTwoPhase, slow, 401)
			start := time.Now()
			running := first.sendAsync(dataCommit(fromDuckDB2, 1, 0))
			synctest.Wait()
			wantStatus(t, name+", Java's resend while it runs", other.send(dataCommit(fromOldJava, 1, 0)), 500)
			wantStatus(t, name+", DuckDB's resend while it runs", other.send(dataCommit(fromDuckDB2, 1, 0)), test.forDuckDB)
			<-running
			wantStatus(t, name+", Java's resend afterward", other.send(dataCommit(fromOldJava, 1, 0)), test.forJava)
			if took := time.Since(start); took > 21*time.Second {
				t.Errorf("%s: the resends took %v, want them to end with the attempt", name, took)
			}
		})
	}
}

// The first attempt then conflicts with the resend, and must not take the mark with it.
func TestResendThatOvertakesFirstAttemptIsMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		handler, started, release := blockingHandler(failWith(runtime.Errorf(409, "", "conflict")))
		slow, rejecting := twoNodes(t, s, runtime.ModeTwoPhase, handler, 401)
		fast, _ := twoNodes(t, s, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		commit := dataCommit(fromDuckDB2, 1, 0)
		running := slow.sendAsync(commit)
		<-started
		fast.send(commit).want(200, "{}")
		release()
		<-running
		wantStatus(t, "a third attempt", rejecting.send(commit), 204)
	})
}

func TestRejectedResendKeepsUnknownMark(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		first, rejecting := twoNodes(t, s, runtime.ModeTwoPhase, failWith(errConnection), 401)
		renamed, _ := twoNodes(t, s, runtime.ModeTwoPhase, failWith(runtime.Errorf(404, "", "no such table")), 401)
		commit := dataCommit(fromOldJava, 1, 0)
		for i, node := range []*testServer{first, renamed, renamed, rejecting} {
			wantStatus(t, fmt.Sprint("attempt ", i+1), node.send(commit), 500)
		}
	})
}

func TestMarkCoversOnlyItsOwnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTransactional, respondWith(200, "{}"), 401)
		commit := func(tenant, path, body string) request {
			header := http.Header{"User-Agent": fromDuckDB2["User-Agent"], "X-Tenant": {tenant}}
			return request{path: path, header: header, body: body}
		}
		appended := dataCommit(nil, 1, 0).body
		first.send(commit("a", tablePath, appended)).want(200, "{}")
		wantStatus(t, "another address", other.send(commit("a", "http://node2"+tablePath, appended)), 204)
		wantStatus(t, "another tenant", other.send(commit("b", tablePath, appended)), 401)
		wantStatus(t, "another table", other.send(commit("a", tablePath+"2", appended)), 401)

		// The user may select the tenant.
		byUser := commit("a", tablePath, dataCommit(nil, 2, 0).body)
		byUser.user = "ann"
		first.send(byUser).want(200, "{}")
		for range 2 { // the node then remembers the success
			byUser.user = "bob"
			wantStatus(t, "another user", other.send(byUser), 500)
			byUser.user = "ann"
			wantStatus(t, "the same user", other.send(byUser), 204)
		}

		// These bodies have no random ID, so each may be a new request.
		for _, body := range []string{
			`{"requirements":[],"updates":[{"action":"set-properties","updates":{"last-step":"add-snapshot"}}]}`,
			`{"requirements":[{"type":"assert-create"}],"updates":[]}`,
		} {
			first.send(commit("a", tablePath, body)).want(200, "{}")
			wantStatus(t, body, other.send(commit("a", tablePath, body)), 401)
		}
	})
}

// The guard runs ahead of authentication here, so it writes the mark before the caller is rejected.
func TestRejectedCallerLeavesNoMark(t *testing.T) {
	t.Parallel()
	rejectLate := func(status int, readsBody bool) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if readsBody {
				_, _ = io.ReadAll(r.Body)
			}
			sleep(2 * time.Second)
			http.Error(w, "rejected", status)
		}
	}
	lateCommit := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		sleep(2 * time.Second)
		if _, err := io.ReadAll(r.Body); err == nil && r.Method == http.MethodPost {
			t.Error("a commit without a mark can still be applied")
		}
	})
	for name, test := range map[string]struct {
		server      http.Handler
		hasDeadline bool
	}{
		"401 after a disconnect":          {server: rejectLate(401, false)},
		"401 after a deadline":            {server: rejectLate(401, false), hasDeadline: true},
		"401 after reading the body":      {server: rejectLate(401, true)},
		"403 after reading the body":      {server: rejectLate(403, true)},
		"interrupted authentication":      {server: rejectLate(500, false)},
		"authentication behind a timeout": {server: http.TimeoutHandler(lateCommit, time.Minute, "")},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newTransactionalStore(t)
			server, other := twoNodes(t, s, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
			server.http = runtime.Protect(test.server, server.guard)
			commit := dataCommit(fromOldJava, 1, 0)
			ctx, cancel := context.WithCancel(t.Context())
			if test.hasDeadline {
				ctx, cancel = context.WithTimeout(ctx, time.Second)
			}
			time.AfterFunc(3*time.Second/2, cancel)
			commit.ctx = ctx
			server.send(commit)
			sleep(time.Minute)
			wantStatus(t, name, other.send(dataCommit(fromOldJava, 1, 0)), 401)
		})
	}
}

// Such a handler never reads the request's body, but may have applied the commit.
func TestHandlerWithGuardsCopyOfBodyKeepsMark(t *testing.T) {
	t.Parallel()
	for name, getBody := range map[string]func(*http.Request){
		"RawBody":  func(r *http.Request) { runtime.RawBody(r.Context()) },
		"ReadBody": func(r *http.Request) { _, _ = runtime.ReadBody(r) },
	} {
		synctest.Test(t, func(t *testing.T) {
			server, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
			commit := dataCommit(fromOldJava, 1, 0)
			var disconnect context.CancelFunc
			commit.ctx, disconnect = context.WithCancel(t.Context())
			server.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				getBody(r)
				disconnect()
				http.Error(w, "failed", http.StatusInternalServerError)
			}), server.guard)
			server.send(commit)
			wantStatus(t, name, other.send(dataCommit(fromOldJava, 1, 0)), 500)
		})
	}
}

func TestCrashedAttemptDelaysResendBriefly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		crashDuring(t, s.Store, &smallCatalog{status: 500, readStatus: 500}, 0, dataCommit(fromOldJava, 1, 0))
		_, other := twoNodes(t, s, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		start := time.Now()
		wantStatus(t, "the resend", other.send(dataCommit(fromDuckDB2, 1, 0)), 500)
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("the resend took %v, want at most 10s", took)
		}
	})
}

// Middleware before the guard can hold the only connection until the handler has returned.
func TestSuccessIsMarkedWhileReservationsHang(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records := newTransactionalStore(t)
		s := &hangingStore{Exclusive: exclusiveStore{records}}
		server := newServerWithStore(t, s, func(w http.ResponseWriter, r *http.Request) error {
			s.hangs = false
			return respondWith(200, "{}")(w, r)
		})
		_, other := twoNodes(t, records, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		var waited time.Duration
		for snapshot := range 300 {
			s.hangs = true
			start := time.Now()
			server.send(dataCommit(fromDuckDB2, snapshot, 0)).want(200, "{}")
			waited += time.Since(start)
			wantStatus(t, "the resend", other.send(dataCommit(fromDuckDB2, snapshot, 0)), 204)
			sleep(time.Second)
		}
		if waited > 15*time.Second {
			t.Errorf("300 commits waited %v in all, want at most 15s", waited)
		}
	})
}

func TestCommitSurvivesFailedWriteOfItsMark(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		s.commitErr = errConnection // only Transact writes a record
		server, _ := twoNodes(t, s, runtime.ModeTransactional, respondWith(200, "{}"), 401)
		server.send(dataCommit(fromOldJava, 1, 0)).want(200, "{}")
		server.send(dataCommit(fromOldJava, 2, 0)).want(200, "{}")
		server.wantRuns(3)
	})
}

// The server reads the body before it authenticates, so the guard rejects a large one itself.
func TestLargeResendAheadOfAuthentication(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTransactionalStore(t)
		first, _ := twoNodes(t, s, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		second, _ := twoNodes(t, s, runtime.ModeTwoPhase, respondWith(200, "{}"), 401)
		second.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.ReadAll(r.Body)
			http.Error(w, "expired", http.StatusUnauthorized)
		}), second.guard)
		const padding = 2 << 20
		first.send(dataCommit(fromOldJava, 1, padding)).want(200, "{}")
		wantStatus(t, "Java's resend", second.send(dataCommit(fromOldJava, 1, padding)), 500)
		wantStatus(t, "DuckDB's resend", second.send(dataCommit(fromDuckDB2, 1, padding)), 204)
	})
}

// The proxy adds the key, and retries with the token that DuckDB gave it.
func TestOtherNodeConfirmsKeyedCommitToDuckDB(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTransactional, respondWith(200, `"private"`), 401)
		key := newKey()
		confirms := func(r request) bool {
			r.key = key
			return other.guard.ConfirmCommit(httptest.NewRecorder(), r.http(), updateTable, runtime.Errorf(401, "", "expired"))
		}
		commit := dataCommit(fromDuckDB2, 1, 0)
		commit.key = key
		first.send(commit).want(200, `"private"`)
		if !confirms(commit) || confirms(dataCommit(fromDuckDB2, 2, 0)) {
			t.Error("want a confirmation for the retry, and none for another commit with its key")
		}
		wantStatus(t, "a retry that Authorize rejects", other.send(commit), 204)
	})
}

func TestDuckDBDoesNotCreateTableTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		shared := sharedStore{exclusiveStore{newTransactionalStore(t)}}
		node := func(mode runtime.Mode) *testServer {
			return newServerWithStore(t, shared, respondWith(200, "{}"), withMode(mode))
		}
		create := func(updates string) request {
			return request{path: tablePath, header: fromDuckDB2, body: `{"requirements":[{"type":"assert-create"}],"updates":[` + updates + `]}`}
		}
		first, other := node(runtime.ModeTransactional), node(runtime.ModeTransactional)
		withUUID := create(`{"action":"assign-uuid","uuid":"6f1c1f0e-52a4-4c0b-9d0e-3f5c8b7a9e11"}`)
		first.send(withUUID).want(200, "{}")
		other.send(withUUID).want(200, "{}")
		other.wantRuns(0)

		unprotected := node(runtime.ModeTwoPhase) // middleware may have rolled back the success
		unprotected.send(withUUID).want(200, "{}")
		unprotected.wantRuns(1)

		first.send(create("")).want(200, "{}")
		other.send(create(""))
		other.wantRuns(1)
	})
}

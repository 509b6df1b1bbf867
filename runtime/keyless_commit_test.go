package runtime_test

import (
	"context"
	"fmt"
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

func TestHangingStoreDelaysFewKeylessCommits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hangs := func(int64) (error, bool) { sleep(2 * time.Second); return errConnection, false }
		s := &faultyStore{Store: newTransactionalStore(t), reserve: hangs}
		server := newServerWithStore(t, s, respondWith(200, "{}"))
		server.send(dataCommit(fromOldJava, 1, 0)).want(200, "{}")
		server.send(dataCommit(fromOldJava, 2, 0)).want(200, "{}")
		s.reserve = nil
		sleep(5 * time.Second)
		server.send(dataCommit(fromOldJava, 3, 0)).want(200, "{}")
		server.send(dataCommit(fromOldJava, 4, 0)).want(200, "{}")
		if got := s.reserves.Load(); got != 4 {
			t.Errorf("got %d reservations, want two for the first commit, and one for each after the pause", got)
		}
	})
}

func TestOwnMarkIsNoOtherAttempt(t *testing.T) {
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
	synctest.Test(t, func(t *testing.T) {
		result := make(chan error)
		first, other := twoNodes(t, newTransactionalStore(t), runtime.ModeTwoPhase, func(http.ResponseWriter, *http.Request) error { return <-result }, 401)
		commit := dataCommit(fromDuckDB2, 1, 0)
		running := first.sendAsync(commit)
		synctest.Wait()
		wantStatus(t, "while it runs", other.send(commit), 500)
		result <- errConnection
		<-running
		wantStatus(t, "after an unknown outcome", other.send(commit), 500)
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
		other.send(withUUID).want(204, "")
		other.wantRuns(0)

		node(runtime.ModeTwoPhase).send(withUUID).want(200, "{}") // without Protect, the success may have been rolled back
		first.send(create("")).want(200, "{}")
		other.send(create(""))
		other.wantRuns(1)
	})
}

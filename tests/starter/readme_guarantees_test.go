package starter

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// guarantees maps each way of resending an append to its checks.
var guarantees = map[string][]func(*deployment){
	"after a lost response":                    {retryAfterLostResponse},
	"during the first attempt":                 {retryDuringAttempt},
	"with the same key but a different body":   {reuseKey, reuseKeyAfterFailure},
	"by another user":                          {retryAsOtherUser},
	"after a conflict":                         {retryAfterConflict},
	"after a 5xx or a crash":                   {retryAfterFailure, retryAfterCrash},
	"after a failure and a concurrent commit":  {retryAfterOtherCommit, retryAppliedAfterOtherCommit},
	"with an expired token":                    {retryWithExpiredToken, retryRunningWithExpiredToken, retryConflictWithExpiredToken},
	"without a key, as DuckDB does":            {repeatWithoutKey},
	"without a key, and with an expired token": {repeatWithExpiredToken},
}

// checkGuarantees runs each check on a fresh deployment, after which the table must contain the
// first append exactly once.
func checkGuarantees(t *testing.T, deploy func(*deployment)) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(guarantees)) {
		for i, check := range guarantees[name] {
			t.Run(fmt.Sprint(name, " ", i+1), func(t *testing.T) {
				d := &deployment{t: t, key: uuid.Must(uuid.NewV7()).String(), faults: make(chan func() bool, 1)}
				deploy(d)
				check(d)
				if len(d.faults) > 0 || d.failsEarly.Load() {
					t.Error("the injected fault never fired")
				}
				table, want := send(t, http.MethodGet, d.tables[1], "", "").body, 1+d.laterCommits
				if strings.Count(table, `"manifest-list"`) != want || !strings.Contains(table, `"1.avro"`) || strings.Count(table, `"metadata-file"`) != want {
					t.Errorf("want %d commits, one with snapshot 1: %s", want, table)
				}
			})
		}
	}
}

var firstAppend, concurrentAppend = appendSnapshot(1, 1, "null"), appendSnapshot(2, 1, "null")

func retryAfterLostResponse(d *deployment) {
	first := d.commit(0, d.key, firstAppend, http.StatusOK)
	for node := range d.nodes {
		d.wantReplay(first, d.commit(node, d.key, firstAppend, http.StatusOK))
	}
	d.wantOneRun()
}

func retryDuringAttempt(d *deployment) {
	finish := d.pauseAppend()
	var retries sync.WaitGroup
	for _, table := range d.tables {
		retries.Go(func() {
			if got, err := sendAs(d.t.Context(), validToken, http.MethodPost, table, d.key, firstAppend); got.status != http.StatusServiceUnavailable {
				d.t.Errorf("got %+v, %v; want 503", got, err)
			}
		})
	}
	retries.Wait()
	first := finish()
	d.wantReplay(first, d.commit(1, d.key, firstAppend, http.StatusOK))
	d.wantOneRun()
}

func reuseKey(d *deployment) {
	d.commit(0, d.key, firstAppend, http.StatusOK)
	d.commit(1, d.key, appendSnapshot(2, 2, "1"), http.StatusUnprocessableEntity)
	d.wantOneRun()
}

// The generated server rolls back and releases the key, whereas the existing server can't know the
// outcome.
func reuseKeyAfterFailure(d *deployment) {
	d.failWithoutEffect(concurrentAppend)
	key := d.key
	if !d.isGenerated {
		d.commit(1, key, firstAppend, http.StatusUnprocessableEntity)
		key = ""
	}
	d.commit(1, key, firstAppend, http.StatusOK)
}

// Only the generated server sets principals. On the existing server, every user may read the table.
func retryAsOtherUser(d *deployment) {
	first := d.commit(0, d.key, firstAppend, http.StatusOK)
	if d.isGenerated {
		d.commitAs("token-of-second", 1, d.key, firstAppend, http.StatusUnprocessableEntity)
	} else {
		d.wantReplay(first, d.commitAs("token-of-second", 1, d.key, firstAppend, http.StatusOK))
	}
	d.wantOneRun()
}

func retryAfterConflict(d *deployment) {
	d.commit(0, "", firstAppend, http.StatusOK)
	first := d.commit(0, d.key, concurrentAppend, http.StatusConflict)
	d.wantReplay(first, d.commit(1, d.key, concurrentAppend, http.StatusConflict))
}

func retryAfterFailure(d *deployment) {
	d.faults <- func() bool { return false }
	if got := send(d.t, http.MethodPost, d.tables[0], d.key, firstAppend); !got.has(http.StatusOK) && !got.has(http.StatusInternalServerError) {
		d.t.Errorf("failed attempt returned %+v, want 200 or 500", got)
	}
	d.commit(1, d.key, firstAppend, http.StatusOK)
}

func retryAfterCrash(d *deployment) {
	finish := d.pauseAppend()
	if err := d.nodes[0].Kill(); err != nil {
		d.t.Fatal(err)
	}
	finish()
	// A dead node's reservation lasts for a while, but may already have expired.
	if got := send(d.t, http.MethodPost, d.tables[1], d.key, firstAppend); got.status != http.StatusServiceUnavailable && got.status != http.StatusOK {
		d.t.Errorf("early retry returned %+v, want 503 or 200", got)
	}
	// Age the record instead of waiting 30 seconds.
	execSQL(d.t, d.records, "UPDATE iceberg_idempotency_key_meta SET created_at = created_at - 30000, lease_expires_at = lease_expires_at - 30000")
	d.commit(1, d.key, firstAppend, http.StatusOK)
}

func retryAfterOtherCommit(d *deployment) {
	d.commit(0, "", firstAppend, http.StatusOK)
	d.failWithoutEffect(appendSnapshot(3, 2, "1"))
	d.commit(0, "", appendSnapshot(2, 2, "1"), http.StatusOK)
	d.laterCommits++
	d.commit(1, d.key, appendSnapshot(3, 2, "1"), http.StatusConflict)
}

// The generated server rolls back a failed append, so there a keyless attempt has to apply it.
func retryAppliedAfterOtherCommit(d *deployment) {
	d.faults <- func() bool { return false }
	send(d.t, http.MethodPost, d.tables[0], d.key, firstAppend)
	if d.isGenerated {
		d.commit(0, "", firstAppend, http.StatusOK)
	}
	d.commit(0, "", appendSnapshot(2, 2, "1"), http.StatusOK)
	d.laterCommits++
	d.commit(1, d.key, firstAppend, http.StatusOK)
}

func retryWithExpiredToken(d *deployment) {
	first := d.commit(0, d.key, firstAppend, http.StatusOK)
	d.wantUnknownWithExpiredToken(http.StatusInternalServerError)
	d.wantReplay(first, d.commit(1, d.key, firstAppend, http.StatusOK))
	d.wantOneRun()
}

func retryRunningWithExpiredToken(d *deployment) {
	finish := d.pauseAppend()
	d.wantUnknownWithExpiredToken(http.StatusInternalServerError, http.StatusServiceUnavailable)
	d.wantReplay(finish(), d.commit(1, d.key, firstAppend, http.StatusOK))
	d.wantOneRun()
}

func retryConflictWithExpiredToken(d *deployment) {
	d.commit(0, "", firstAppend, http.StatusOK)
	d.commit(0, d.key, concurrentAppend, http.StatusConflict)
	d.commitAs("expired", 1, d.key, concurrentAppend, http.StatusUnauthorized)
}

func repeatWithoutKey(d *deployment) {
	d.commit(0, "", firstAppend, http.StatusOK)
	d.commit(1, "", firstAppend, http.StatusOK)
	d.commit(1, "", concurrentAppend, http.StatusConflict)
}

func repeatWithExpiredToken(d *deployment) {
	d.commit(0, "", firstAppend, http.StatusOK)
	// An unknown client may delete the commit's files after a 401.
	for node := range d.nodes {
		d.commitAs("expired", node, "", firstAppend, http.StatusInternalServerError)
		d.commit(node, "", firstAppend, http.StatusOK)
	}
}

// deployment is two processes of one server that share a database and an initially empty table.
type deployment struct {
	t       *testing.T
	key     string
	records string // the SQLite file with the keys
	nodes   [2]*testproc.Process
	tables  [2]string // the URL of the table on each node
	runs    atomic.Int32
	faults  chan func() (succeeds bool) // runs in the next commit, after its change

	isGenerated  bool        // the server has principals and transactional mode
	failsEarly   atomic.Bool // the next commit fails without effect
	laterCommits int         // the number of commits that follow the first append
}

func (d *deployment) startNodes(basePath string, command func() *exec.Cmd) {
	var url string
	for i := range d.nodes {
		url, d.nodes[i] = testproc.Serve(d.t, command())
		url += basePath + "/v1/namespaces"
		d.tables[i] = url + "/team/tables/orders"
	}
	create(d.t, url, "")
	if got := send(d.t, http.MethodPost, url+"/team/tables", "", `{"name": "orders", `+oneColumn+`}`); got.status != http.StatusOK {
		d.t.Fatalf("createTable returned %+v, want 200", got)
	}
}

// observeRun counts a call of the server's commit handler, applies any pending fault, and reports
// whether the call may succeed.
func (d *deployment) observeRun() bool {
	d.runs.Add(1)
	select {
	case fault := <-d.faults:
		return fault()
	default:
		return !d.failsEarly.Swap(false)
	}
}

// failWithoutEffect sends a keyed append to node 0, and makes it fail without changing anything.
func (d *deployment) failWithoutEffect(body string) {
	d.t.Helper()
	d.failsEarly.Store(true)
	want := backendFailure
	if d.isGenerated {
		want = "CommitStateUnknownException"
	}
	if got := send(d.t, http.MethodPost, d.tables[0], d.key, body); got.status != http.StatusInternalServerError || got.errorType() != want {
		d.t.Fatalf("failed attempt returned %+v, want 500 %s", got, want)
	}
}

// pauseAppend sends the first append to node 0, and pauses it after it has made its change. finish
// resumes it and returns its response.
func (d *deployment) pauseAppend() (finish func() response) {
	paused, result := make(chan struct{}), make(chan response, 1)
	pause, resume := context.WithCancel(d.t.Context())
	d.faults <- func() bool {
		close(paused)
		<-pause.Done()
		return true
	}
	go func() {
		got, _ := sendAs(d.t.Context(), validToken, http.MethodPost, d.tables[0], d.key, firstAppend) // the node may be killed
		result <- got
	}()
	select {
	case <-paused:
	case got := <-result:
		d.t.Fatalf("the append returned %+v, want it to pause", got)
	}
	return func() response {
		resume()
		return <-result
	}
}

func (d *deployment) commit(node int, key, body string, status int) response {
	d.t.Helper()
	return d.commitAs(validToken, node, key, body, status)
}

func (d *deployment) commitAs(token string, node int, key, body string, status int) response {
	d.t.Helper()
	got, err := sendAs(d.t.Context(), token, http.MethodPost, d.tables[node], key, body)
	if err != nil || !got.has(status) {
		d.t.Fatalf("got %+v, %v; want %d", got, err, status)
	}
	return got
}

func (d *deployment) wantUnknownWithExpiredToken(statuses ...int) {
	d.t.Helper()
	got, err := sendAs(d.t.Context(), "expired", http.MethodPost, d.tables[1], d.key, firstAppend)
	if !slices.ContainsFunc(statuses, got.has) || strings.Contains(got.body, ".avro") {
		d.t.Errorf("got %+v, %v; want an unknown state", got, err)
	}
}

func (d *deployment) wantReplay(first, retry response) {
	d.t.Helper()
	if first.replayed != "" || retry != (response{first.status, "true", first.body}) {
		d.t.Errorf("first request returned %+v and the retry %+v, want a replay of the first response", first, retry)
	}
}

func (d *deployment) wantOneRun() {
	d.t.Helper()
	if runs := d.runs.Load(); runs != 1 {
		d.t.Errorf("the function ran %d times, want 1", runs)
	}
}

package matrix

import (
	"net/http"
	"slices"
	"strconv"
	"time"
)

// newClientsPart is the part for the newest clients, and for one that onceberg doesn't recognize.
const newClientsPart = "new-clients"

var newClients = []*engine{duckDB2, pyIcebergWithKeys, unknownClient}

var (
	duckDB2           = newDuckDB2("duckdb2", false)
	duckDB2WithSecret = newDuckDB2("duckdb2-secret", true)
)

// newDuckDB2 models HTTPUtil and IcebergTransaction in DuckDB 2.0, which can renew its token only
// with a client secret. It rebases an append after a 409, but first deletes that attempt's
// manifests, which loses an applied commit just the same.
func newDuckDB2(name string, hasSecret bool) *engine {
	return &engine{
		name: name, library: "duckdb", timeout: 30 * time.Second, ignoresBody: true, renewsToken: hasSecret,
		header:  http.Header{"User-Agent": {"duckdb/v2.0.0(linux_amd64) python/3.14"}},
		retry:   retryAsDuckDB2,
		deletes: isRejection,
	}
}

// retryAsDuckDB2 resends a POST once, if its connection breaks. It resends any other request three
// times, or eight times in about a minute if the server is busy. The real pauses are random.
func retryAsDuckDB2(r *http.Request, got response, n int) (time.Duration, bool) {
	switch {
	case r.Method == "POST":
		return 0, n == 1 && got.status == 0 && !got.isTimeout
	case got.is(429, 503):
		seconds, _ := strconv.Atoi(got.retryAfter)
		pause := min(75*time.Millisecond<<(2*(n-1)), 15*time.Second)
		return max(pause, time.Duration(min(seconds, 20))*time.Second), n <= 8
	}
	pauses := []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond}
	return pauses[min(n, 3)-1], n <= 3 && got.is(0, 408, 418, 500, 502, 504)
}

func (s scenario) isDuckDB2() bool { return s.engine == duckDB2 || s.engine == duckDB2WithSecret }

// pyIcebergWithKeys models PyIceberg after 0.12, with rest.client.max-retries at 5 and a backoff.
// It makes a new key after renewing its token.
var pyIcebergWithKeys = &engine{
	name: "pyiceberg-keys", library: "pyiceberg", timeout: fallbackTimeout,
	sendsKeys: true, renewsToken: true, rebases: true, checksOwnSnapshotFirst: true,
	header:  http.Header{"User-Agent": {"pyiceberg/0.13.0 (cpython 3.14.8)"}, "X-Client-Version": {"PyIceberg 0.13.0"}, "Accept-Encoding": {"gzip"}},
	retry:   retryWithKey,
	deletes: pyIceberg.deletes,
}

// unknownClient follows the spec's rules for keys and retries, but takes any 4xx for a failed commit.
var unknownClient = &engine{
	name: "unknown", timeout: fallbackTimeout, sendsKeys: true,
	header:  http.Header{"User-Agent": {"lakewriter/0.3 iceberg-zig/0.1.0 (zig 1.0)"}},
	retry:   retryWithKey,
	deletes: isRejection,
}

// retryWithKey retries after any temporary failure, unless the request is a POST without a key.
// That is retried only if the response asks for it.
func retryWithKey(r *http.Request, got response, n int) (time.Duration, bool) {
	isSafe := r.Method != "POST" || r.Header.Get("Idempotency-Key") != ""
	isDeclined := got.is(429) || got.is(503) && got.retryAfter != ""
	return javaPause(got, n), n <= 5 && (isDeclined || isSafe && got.is(0, 500, 502, 503, 504))
}

func isRejection(got response) bool { return got.status/100 == 4 }

func newClientScenarios(e *entry) []scenario {
	return e.combineFor(newClients, operations, faults, events)
}

func newClientCommits(e *entry) []scenario {
	return e.combineFor(newClients, where(operations, addsFile), faults, events)
}

// secretScenarios leaves out the events that don't end a token, after which DuckDB 2.0 behaves the
// same with and without a secret.
func secretScenarios(e *entry) []scenario {
	endsToken := func(ev *event) bool { return ev.name == "token-expires" }
	return e.combineFor([]*engine{duckDB2WithSecret}, operations, faults, where(events, endsToken))
}

func secretCommits(e *entry) []scenario {
	return where(secretScenarios(e), func(s scenario) bool { return s.op.addsFile })
}

// newClientLosesMoreFiles reports whether a new client, with a key or behind the proxy, lost files
// that its control kept. No limit excuses that.
func (c cell) newClientLosesMoreFiles() bool {
	isProtected := c.ours.hasKey || c.entry.isProxy
	isNew := slices.Contains(newClients, c.engine) || c.isDuckDB2()
	return isNew && isProtected && c.ours.harm&^c.control.harm&filesLost != 0
}

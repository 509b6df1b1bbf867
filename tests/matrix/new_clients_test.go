package matrix

import (
	"net/http"
	"slices"
	"time"
)

// newClientsPart is the part for the newest clients, and for one that onceberg doesn't recognize.
const newClientsPart = "new-clients"

var newClients = []*engine{duckDB2, pyIcebergWithKeys, unknownClient}

// duckDB2 models HTTPUtil and IcebergTransaction in DuckDB 2.0, with a token that it can't renew.
// It rebases an append after a 409, but first deletes that attempt's manifests, which loses an
// applied commit just the same.
var duckDB2 = &engine{
	name: "duckdb2", library: "duckdb", timeout: 30 * time.Second, ignoresBody: true,
	header: http.Header{"User-Agent": {"duckdb/v2.0.0(linux_amd64) python/3.14"}},
	retry: func(r *http.Request, got response, n int) (time.Duration, bool) {
		if r.Method == "POST" {
			return 0, n == 1 && got.status == 0 && !got.isTimeout
		}
		pauses := []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond}
		return pauses[min(n, 3)-1], n <= 3 && got.is(0, 408, 418, 429, 500, 502, 503, 504)
	},
	deletes: isRejection,
}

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

// newClientLosesMoreFiles reports whether a new client, with a key or behind the proxy, lost files
// that its control kept. No limit excuses that, unless the server has no outer layer.
func (c cell) newClientLosesMoreFiles() bool {
	isProtected := c.ours.hasKey && !c.entry.needsHooks || c.entry.isProxy
	return slices.Contains(newClients, c.engine) && isProtected && c.ours.harm&^c.control.harm&filesLost != 0
}

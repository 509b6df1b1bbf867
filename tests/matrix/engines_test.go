package matrix

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/client"
)

// engine models a client's behavior. The tests in cmd/server/tests/interop run the real clients.
type engine struct {
	name      string
	library   string // the name in operation.notIn, if it differs
	header    http.Header
	timeout   time.Duration
	sendsKeys bool // if the server advertises them
	// retry reports whether to resend the request after n attempts, and how long to wait first.
	retry func(r *http.Request, got response, n int) (time.Duration, bool)
	// renewsToken means that after a 401 the client refreshes its token and tries once more.
	renewsToken bool
	// ignoresBody means that the client judges a commit's success by the status alone.
	ignoresBody bool
	rebases     bool
	// checksOwnSnapshotFirst means that a rebase looks for the client's own snapshot before
	// validating.
	checksOwnSnapshotFirst bool
	// reconciles means that the client looks for its snapshot after a 5xx.
	reconciles bool
	// deletes reports whether the client deletes a commit's files, given the final response.
	deletes func(got response) bool
}

// fallbackTimeout bounds the requests of clients that have no timeout of their own.
const fallbackTimeout = 5 * time.Minute

var engines = []*engine{java("1.12", true), java("1.11", false), duckDB, pyIceberg}

// java models ExponentialHttpRequestRetryStrategy, RESTTableOperations, ErrorHandlers and
// SnapshotProducer. Retries reuse the original token. Trino 483 ships version 1.11.
func java(version string, retriesWithKey bool) *engine {
	return &engine{
		name: "java" + version, timeout: fallbackTimeout, sendsKeys: true, rebases: true, reconciles: true,
		header: http.Header{"User-Agent": {"Apache-HttpClient/5.6"}, "X-Client-Version": {"Apache Iceberg " + version + ".0"}, "Accept-Encoding": {"gzip"}},
		retry: func(r *http.Request, got response, n int) (time.Duration, bool) {
			isSafe := r.Method != "POST" || retriesWithKey && r.Header.Get("Idempotency-Key") != ""
			if got.status == 0 {
				return 0, n <= 5 && isSafe && !got.isTimeout
			}
			return javaPause(got, n), n <= 5 && (got.is(429) || got.is(503) && got.retryAfter != "" || isSafe && got.is(408, 500, 502, 503, 504))
		},
		deletes: func(got response) bool { return got.is(400, 401, 403, 404, 409) },
	}
}

// javaPause returns how long Java waits after its nth attempt gets a retryable status.
func javaPause(got response, n int) time.Duration {
	if seconds, _ := strconv.Atoi(got.retryAfter); seconds > 0 {
		return time.Duration(seconds) * time.Second
	}
	return time.Second << (n - 1)
}

// duckDB models HTTPUtil, OAuth2Authorization and IcebergTransaction in DuckDB 1.5.
var duckDB = &engine{
	name: "duckdb", timeout: 30 * time.Second, renewsToken: true, ignoresBody: true,
	header: http.Header{"User-Agent": {"duckdb/v1.5.5(linux_amd64) python/3.11"}},
	retry: func(_ *http.Request, got response, n int) (time.Duration, bool) {
		pauses := []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond}
		return pauses[min(n, 3)-1], n <= 3 && got.is(0, 408, 418, 429, 500, 503, 504)
	},
	deletes: func(response) bool { return true },
}

// pyIceberg models RestCatalog and Transaction.commit_transaction in PyIceberg 0.12.
var pyIceberg = &engine{
	name: "pyiceberg", timeout: fallbackTimeout, renewsToken: true, rebases: true, checksOwnSnapshotFirst: true, retry: never,
	header:  http.Header{"User-Agent": {"PyIceberg/0.12.0"}, "X-Client-Version": {"PyIceberg 0.12.0"}, "Accept-Encoding": {"gzip"}},
	deletes: func(got response) bool { return got.is(409) },
}

// goProgram models a Go application that follows package client's documentation.
var goProgram = &engine{
	name: "go", timeout: fallbackTimeout, retry: never, header: http.Header{},
	deletes: func(got response) bool {
		return got.status/100 == 4 || got.status == 0 && !client.IsStateUnknown(got.err)
	},
}

func never(*http.Request, response, int) (time.Duration, bool) { return 0, false }

// response is the result of a request as the client sees it.
type response struct {
	status     int // 0 without a response
	retryAfter string
	body       []byte
	err        error
	isTimeout  bool
}

func (r response) is(statuses ...int) bool { return slices.Contains(statuses, r.status) }

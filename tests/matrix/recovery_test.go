package matrix

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// TestRecovery has cells that must end in a success. The matrix also accepts an unknown state, if the
// control is no better.
func TestRecovery(t *testing.T) {
	startCompression(t)
	for _, name := range []string{
		"echo4/router-stock/overwrite/java1.12/deadline-after/nothing",
		"echo5/group-gzip/create-table/java1.12/lost-after/nothing",
		"http/router-bare/append/duckdb/running-after/renamed",
		"http-middleware/router-stock/drop-table/java1.12/slow-before/nothing",
		"register/router-bare/append/duckdb/lost-after/right-revoked",
		"client/tls-http2/append/go/silent-after/read-is-silent",
		"client/tls-http2/append/go/silent-before/nothing",
		"client-defaults/tls-http2/drop-table/go/silent-after/nothing",
		"proxy/tls-http2/append/duckdb/silent-after/read-is-silent",
		"proxy/tls-http1/first-append/pyiceberg/503-retry-before/nothing",
		"proxy/memory/create-as-select/java1.11/503-retry-before/nothing",
		"proxy/memory/append/duckdb/gateway-repeats-after/read-fails",
		"proxy/memory/append/duckdb/lost-after/token-expires",
		"proxy/memory/drop-table/duckdb/lost-before/nothing",
		"proxy-keys/memory/create-as-select/pyiceberg/gateway-repeats-after/token-expires",
		"proxy-keys/memory/rename-table/duckdb/silent-after/nothing",
		"proxy-keys/memory/append/duckdb/slow-after/renamed",
	} {
		synctest.Test(t, func(t *testing.T) {
			parts := strings.Split(name, "/")
			e := find(entries, func(e *entry) bool { return e.name == parts[0] })
			got := e.deploy(t, find(e.backends, func(b backend) bool { return b.name == parts[1] })).run(scenario{
				find(operations, func(op *operation) bool { return op.name == parts[2] }),
				find(append([]*engine{goProgram}, engines...), func(e *engine) bool { return e.name == parts[3] }),
				find(faults, func(f *fault) bool { return f.name == parts[4] }),
				find(events, func(e *event) bool { return e.name == parts[5] }),
			})
			if !got.isCleanSuccess() {
				t.Errorf("%s: success %t, harm %v", name, got.isSuccess, got.harm)
			}
		})
	}
}

func find[T any](items []T, matches func(T) bool) T { return items[slices.IndexFunc(items, matches)] }

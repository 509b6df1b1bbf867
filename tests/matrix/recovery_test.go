package matrix

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// TestRecovery lists cells that must succeed. TestMatrix would also accept "state unknown" if the
// control does no better.
func TestRecovery(t *testing.T) {
	for _, name := range []string{
		"echo4/defaults/router-stock/overwrite/java1.12/deadline-after/nothing",
		"echo5/defaults/group-gzip/create-table/java1.12/lost-after/nothing",
		"http/defaults/router-bare/append/duckdb/running-after/renamed",
		"http-middleware/defaults/router-stock/drop-table/java1.12/slow-before/nothing",
		"register/defaults/router-bare/append/duckdb/lost-after/right-revoked",
		"client/defaults/tls-http2/append/go/silent-after/read-is-silent",
		"client/defaults/tls-http2/append/go/silent-before/nothing",
		"client-defaults/defaults/tls-http2/drop-table/go/silent-after/nothing",
		"proxy/defaults/tls-http2/append/duckdb/silent-after/read-is-silent",
		"proxy/defaults/tls-http1/first-append/pyiceberg/503-retry-before/nothing",
		"proxy/defaults/memory/create-as-select/java1.11/503-retry-before/nothing",
		"proxy/defaults/memory/append/duckdb/gateway-repeats-after/read-fails",
		"proxy/defaults/memory/append/duckdb/lost-after/token-expires",
		"proxy/defaults/memory/drop-table/duckdb/lost-before/nothing",
		"proxy-keys/defaults/memory/create-as-select/pyiceberg/gateway-repeats-after/token-expires",
		"proxy-keys/defaults/memory/rename-table/duckdb/silent-after/nothing",
		"proxy-keys/defaults/memory/append/duckdb/slow-after/renamed",
	} {
		synctest.Test(t, func(t *testing.T) {
			got := runCell(t, name)
			if !got.isCleanSuccess() {
				t.Errorf("%s: success = %t, harm = %v; want success without harm", name, got.isSuccess, got.harm)
			}
		})
	}
}

// runCell runs the named cell without its control.
func runCell(t *testing.T, name string) result {
	c := findCell(t, name)
	return c.entry.deploy(t, c.setup, c.backend).run(c.scenario)
}

func findCell(t *testing.T, name string) cell {
	parts := strings.Split(name, "/")
	if len(parts) == 7 {
		parts = append(parts, string(sameNode))
	}
	if len(parts) != 8 || !slices.Contains(retryNodes, retryNode(parts[7])) {
		t.Fatalf("cell %s: want entry/setup/backend/operation/client/fault/event[/node]", name)
	}
	allFaults := slices.Concat(faults, transactionFaults, slowFailures, []*fault{disconnectInLogin})
	s := find(setups, func(s *setup) bool { return s.name == parts[1] })
	op := find(slices.Concat([]*operation{purge, dropMissing}, operations, registeredOperations), func(op *operation) bool { return op.name == parts[3] })
	client := find(slices.Concat(engines, oldJavaEngines, newClients, []*engine{duckDB2WithSecret, goProgram}), func(e *engine) bool { return e.name == parts[4] })
	injected := find(allFaults, func(f *fault) bool { return f.name == parts[5] })
	ev := find(append([]*event{nameTaken}, events...), func(e *event) bool { return e.name == parts[6] })
	switch {
	case s == nil:
		t.Fatalf("cell %s: unknown setup", name)
	case op == nil:
		t.Fatalf("cell %s: unknown operation", name)
	case client == nil:
		t.Fatalf("cell %s: unknown client", name)
	case injected == nil:
		t.Fatalf("cell %s: unknown fault", name)
	case ev == nil:
		t.Fatalf("cell %s: unknown event", name)
	}

	for _, f := range families {
		for _, r := range f.rows(s) {
			if r.entry.name == parts[0] && r.backend.name == parts[2] {
				return cell{entry: r.entry, setup: s, backend: r.backend, scenario: scenario{op, client, injected, ev, retryNode(parts[7])}}
			}
		}
	}
	t.Fatalf("cell %s: unknown entry or backend for this setup", name)
	return cell{}
}

// find returns the first matching item, or nil.
func find[T any](items []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i]
	}
	return nil
}

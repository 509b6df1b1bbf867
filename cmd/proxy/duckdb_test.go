package main

import (
	"testing"
	"testing/synctest"
)

// On a catalog without keys, the proxy's response must not make DuckDB 2.0 repeat an applied request.
func TestDuckDB2IsNotInvitedToRepeat(t *testing.T) {
	t.Parallel()
	tableWithUUID := func(id string) reply {
		return reply{200, `{"metadata-location":"` + id + `.json","metadata":{"last-updated-ms":1,"table-uuid":"` + id + `"}}`}
	}
	const rename = `{"source":{"namespace":["db"],"name":"t"},"destination":{"namespace":["db"],"name":"u"}}`
	for name, c := range map[string]struct {
		method, path, body string
		fault, loadAfter   reply
		status             int
	}{
		"a drop of an unchanged table": {"DELETE", tablePath, "", lost, tableWithUUID("a"), 500},
		"a drop of a recreated table":  {"DELETE", tablePath, "", lost, tableWithUUID("b"), 424},
		"a drop after a gateway's 502": {"DELETE", tablePath, "", reply{502, "<html>"}, tableWithUUID("b"), 424},
		"a rename and an old token":    {"POST", "/v1/tables/rename", rename, failure(500), failure(401), 502},
	} {
		synctest.Test(t, func(t *testing.T) {
			catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{c.fault}, loads: []reply{tableWithUUID("a"), c.loadAfter}}
			got, _ := send(t, c.method, startProxy(t, catalog.start(t))+c.path, c.body, "User-Agent", "duckdb/v2.0.0")
			if got.status != c.status {
				t.Errorf("%s: got %v, want %d", name, got, c.status)
			}
		})
	}
}

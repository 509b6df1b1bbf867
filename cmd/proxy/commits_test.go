package main

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestCommits(t *testing.T) {
	t.Parallel()
	type replies = []reply
	const create = `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"u"}]}`
	otherTable := reply{200, strings.Replace(overtaken.body, `"u"`, `"other"`, 1)}
	staged := reply{200, strings.Replace(before.body, `"m.json"`, "null", 1)}
	for name, c := range map[string]struct {
		config           reply  // default: without keys
		commit           string // default: the second append
		mutations, loads replies
		status, sent     int
	}{
		"no fault":                     {mutations: replies{applied}, status: 200, sent: 1},
		"lost response":                {mutations: replies{lost}, loads: replies{applied}, status: 200, sent: 1},
		"503 after the commit":         {mutations: replies{failure(503)}, loads: replies{applied}, status: 200, sent: 1},
		"429 after the commit":         {mutations: replies{failure(429)}, loads: replies{applied}, status: 200, sent: 1},
		"page of a gateway":            {mutations: replies{{200, "<html>"}}, loads: replies{applied}, status: 200, sent: 1},
		"gateway has repeated it":      {mutations: replies{failure(409)}, loads: replies{applied}, status: 200, sent: 1},
		"lost request":                 {mutations: replies{lost, applied}, loads: replies{before}, status: 200, sent: 2},
		"applied after the first look": {mutations: replies{lost, failure(409)}, loads: replies{before, before, applied}, status: 200, sent: 2},
		"absent is no proof":           {mutations: replies{lost, failure(409)}, loads: replies{before}, status: 500, sent: 2},
		"conflict":                     {mutations: replies{failure(409)}, loads: replies{overtaken}, status: 409, sent: 1},
		"lost conflict":                {mutations: replies{lost}, loads: replies{overtaken}, status: 409, sent: 1},
		"invalid token":                {mutations: replies{failure(401)}, status: 401, sent: 1},
		"token expires":                {mutations: replies{lost}, loads: replies{failure(401)}, status: 500, sent: 1},
		"catalog restarts":             {mutations: replies{lost}, loads: replies{failure(503), applied}, status: 200, sent: 1},
		"only the newest snapshot":     {mutations: replies{lost}, loads: replies{table(snapshot(30, "null"))}, status: 500, sent: 1},
		"renamed":                      {mutations: replies{lost}, loads: replies{failure(404)}, status: 500, sent: 1},
		"name has another table":       {mutations: replies{lost}, loads: replies{otherTable}, status: 500, sent: 1},
		"refusal, one load fails":      {mutations: replies{failure(409)}, loads: replies{failure(503), applied}, status: 200, sent: 1},
		"conflict, one load fails":     {mutations: replies{failure(409)}, loads: replies{lost, overtaken}, status: 409, sent: 1},
		"refusal, all loads fail":      {mutations: replies{failure(409)}, loads: replies{failure(503)}, status: 500, sent: 1},
		"refusal, 404 of an ingress":   {mutations: replies{failure(409)}, loads: replies{{404, "<html>"}}, status: 500, sent: 1},
		"refusal, load is denied":      {mutations: replies{failure(409)}, loads: replies{failure(403)}, status: 500, sent: 1},
		"table was dropped":            {mutations: replies{failure(404)}, loads: replies{failure(404)}, status: 404, sent: 1},
		"rolled back":                  {mutations: replies{lost}, loads: replies{table(snapshot(20, "10"), snapshot(10, "null"))}, status: 500, sent: 1},

		"first append is late":         {commit: firstAppend, mutations: replies{lost}, loads: replies{table(), before}, status: 200, sent: 1},
		"first append is not repeated": {commit: firstAppend, mutations: replies{lost}, loads: replies{table()}, status: 500, sent: 1},
		"no requirement":               {commit: strings.Replace(secondAppend, "requirements", "x", 1), mutations: replies{lost}, loads: replies{before}, status: 500, sent: 1},
		"create":                       {commit: create, mutations: replies{lost}, loads: replies{failure(404), before}, status: 200, sent: 1},
		"still staged":                 {commit: create, mutations: replies{lost}, loads: replies{staged}, status: 500, sent: 1},
		"invalid body":                 {commit: "{", mutations: replies{failure(400)}, status: 400, sent: 1},

		"config needs a warehouse": {config: failure(400), mutations: replies{lost}, loads: replies{applied}, status: 200, sent: 1},
		"keys":                     {config: withKeys, mutations: replies{failure(502), applied}, status: 200, sent: 2},
		"keys, attempts used up":   {config: withKeys, mutations: replies{failure(502)}, loads: replies{applied}, status: 200, sent: 3},
		"keys, conflict":           {config: withKeys, mutations: replies{failure(502), failure(409)}, loads: replies{overtaken}, status: 409, sent: 2},
		"keys, retry is refused":   {config: withKeys, mutations: replies{failure(502), failure(409)}, loads: replies{before, before, applied}, status: 200, sent: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{config: cmp.Or(c.config, withoutKeys), mutations: c.mutations, loads: c.loads}
				got, _ := send(t, "POST", startProxy(t, catalog.start(t))+tablePath, cmp.Or(c.commit, secondAppend))
				keys, read := catalog.requests()
				if got.status != c.status || len(keys) != c.sent || c.loads == nil && read != nil {
					t.Fatalf("%v after %d commits and %d loads", got, len(keys), len(read))
				}
				if got.status == 200 && got != applied && got != c.loads[len(c.loads)-1] || got.status == 500 && !isStateUnknown(got) {
					t.Errorf("commit returned %v, want a 200 with the table's metadata or a 500 with state unknown", got)
				}
				if len(slices.Compact(keys)) != 1 || (keys[0] != "") != (c.config == withKeys) {
					t.Errorf("keys %q", keys)
				}
			})
		})
	}
}

func isStateUnknown(r reply) bool { return strings.Contains(r.body, `"CommitStateUnknownException"`) }

func TestLateResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, config := range []reply{withoutKeys, withKeys} {
			catalog := &scriptedCatalog{config: config, mutations: []reply{late}, loads: []reply{before, before, applied}}
			got, _ := send(t, "POST", startProxy(t, catalog.start(t), "--check-interval=10ms", "--attempt-timeout=1h")+tablePath, secondAppend)
			if keys, _ := catalog.requests(); got != applied || len(keys) > 1 {
				t.Errorf("%v after %d commits", got, len(keys))
			}
		}
	})
}

// DuckDB repeats a commit after a 500. The catalog's 409 for the repetition would delete the commit's files.
func TestEngineRetriesCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, config := range []reply{withoutKeys, withKeys} {
			catalog := &scriptedCatalog{config: config, mutations: []reply{failure(502), failure(409)}, loads: []reply{failure(404), table(), before}}
			url := startProxy(t, catalog.start(t), "--attempts=1")
			for _, want := range []int{500, 500, 200} {
				got, _ := send(t, "POST", url+tablePath, firstAppend)
				if keys, _ := catalog.requests(); got.status != want || isStateUnknown(got) != (want == 500) || len(keys) != 1 {
					t.Errorf("%v after %d commits, want %d", got, len(keys), want)
				}
			}
		}
	})
}

func TestRejectedCommitCanBeResent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{failure(401), failure(429), before}, loads: []reply{table()}}
		url := startProxy(t, catalog.start(t))
		for _, want := range catalog.mutations {
			if got, _ := send(t, "POST", url+tablePath, firstAppend); got != want {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	})
}

// A second run could drop a new table of the same name, or overwrite a newer value.
func TestOtherMutationsAreNeverRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, request := range [][3]string{
			{"DELETE", tablePath, ""},
			{"POST", "/v1/tables/rename", "{}"},
			{"POST", tablePath, `{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`},
		} {
			for flag, config := range map[string]reply{"--no-keys=false": withoutKeys, "--no-keys": withKeys} {
				for _, fault := range []reply{lost, failure(503)} {
					catalog := &scriptedCatalog{config: config, mutations: []reply{fault}}
					got, header := send(t, request[0], startProxy(t, catalog.start(t), flag)+request[1], request[2], "Idempotency-Key", "own")
					if keys, _ := catalog.requests(); got.status != 502 || !isStateUnknown(got) || header.Get("Retry-After") != "" || len(keys) != 1 {
						t.Errorf("%v with %s: %v after %d requests", request, flag, got, len(keys))
					}
				}
			}
		}
	})
}

func TestFailedDialIsNotApplied(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(&scriptedCatalog{config: withoutKeys})
	server.Config.SetKeepAlivesEnabled(false)
	server.Start()
	url := startProxyOn(t, sockets, server.URL+"/api")
	sendOn(t, engineSockets, "GET", url+"/v1/config", "")
	server.Close()
	if got, header := sendOn(t, engineSockets, "POST", url+tablePath, secondAppend); got.status != 503 || header.Get("Retry-After") == "" {
		t.Errorf("commit returned %v, want 503 with Retry-After", got)
	}
}

func TestTransactionWithPrefixAndSeparator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const prefix = "/v1/projects/p/catalogs/c"
		for second, status := range map[reply]int{applied: 204, overtaken: 500} {
			catalog := &scriptedCatalog{
				config:    reply{200, `{"overrides":{"prefix":"projects/p/catalogs/c","namespace-separator":"%2E"}}`},
				mutations: []reply{lost}, loads: []reply{applied, second},
			}
			url := startProxy(t, catalog.start(t), "--attempts=1")
			got, _ := send(t, "POST", url+prefix+"/transactions/commit", twoTables)
			if _, read := catalog.requests(); got.status != status || isStateUnknown(got) != (status == 500) ||
				read[0] != "/api"+prefix+"/namespaces/a%2Eb%20c/tables/t%2F%2B" {
				t.Errorf("%v after loading %v", got, read)
			}
		}
	})
}

// A 200 would lose the rest of the commit, and a 4xx would delete the files of its applied part.
func TestPartlyAppliedCommitIsStateUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		twoAppends := strings.Replace(secondAppend, `"updates":[`, `"updates":[{"action":"add-snapshot","snapshot":`+snapshot(10, "null")+`},`, 1)
		for _, c := range []struct {
			path, commit string
			loads        []reply
		}{
			{tablePath, twoAppends, []reply{before}},
			{"/v1/transactions/commit", twoTables, []reply{applied, overtaken, applied, overtaken}},
			{"/v1/transactions/commit", twoTables, []reply{applied, failure(404)}},
		} {
			catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{failure(409)}, loads: c.loads}
			if got, _ := send(t, "POST", startProxy(t, catalog.start(t), "--attempts=1")+c.path, c.commit); !isStateUnknown(got) {
				t.Errorf("%s with the tables %v: got %v", c.path, c.loads, got)
			}
		}
	})
}

// The engine's repetition overtakes the first request, which the catalog then rejects.
func TestRetryOvertakesCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, refusal := range []reply{failure(409), failure(401)} {
			catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{applied, refusal}, loads: []reply{before, failure(503), applied}}
			var proxyURL atomic.Pointer[string]
			catalogURL := serveInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					if url := proxyURL.Swap(nil); url != nil {
						send(t, "POST", *url+tablePath, secondAppend)
					}
				}
				catalog.ServeHTTP(w, r)
			}))
			url := startProxy(t, catalogURL)
			proxyURL.Store(&url)
			if got, _ := send(t, "POST", url+tablePath, secondAppend); got != applied {
				t.Errorf("commit returned %v, want %v", got, applied)
			}
		}
	})
}

func TestNoKeysIgnoresInvalidLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{config: reply{200, `{"idempotency-key-lifetime":1800}`}, mutations: []reply{applied}}
		if got, _ := send(t, "POST", startProxy(t, catalog.start(t), "--no-keys")+tablePath, secondAppend); got != applied {
			t.Errorf("commit with --no-keys returned %v, want %v", got, applied)
		}
	})
}

// A staged creation creates no table, so the proxy repeats it without a key, and never reports an unknown outcome.
func TestStagedCreation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		isPlain      bool
		mutations    []reply
		status, sent int
	}{
		"lost response":     {mutations: []reply{lost, before}, status: 200, sent: 2},
		"silence":           {mutations: []reply{late, before}, status: 200, sent: 2},
		"page of a gateway": {mutations: []reply{{502, "<html>"}, {200, "<html>"}, before}, status: 200, sent: 3},
		"name is taken":     {mutations: []reply{lost, failure(409)}, status: 409, sent: 2},
		"token expires":     {mutations: []reply{lost, failure(401)}, status: 401, sent: 2},
		"rate limit":        {mutations: []reply{failure(429)}, status: 429, sent: 1},
		"catalog fails":     {mutations: []reply{failure(500)}, status: 500, sent: 3},
		"all are lost":      {mutations: []reply{lost}, status: 503, sent: 3},
		"not staged":        {isPlain: true, mutations: []reply{lost}, status: 502, sent: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{config: withoutKeys, mutations: c.mutations}
				body := `{"name":"t","stage-create":` + strconv.FormatBool(!c.isPlain) + `}`
				got, _ := send(t, "POST", startProxy(t, catalog.start(t), "--attempt-timeout=PT1M")+"/v1/namespaces/n/tables", body)
				if keys, _ := catalog.requests(); got.status != c.status || len(keys) != c.sent || isStateUnknown(got) != c.isPlain {
					t.Errorf("%v after %d requests", got, len(keys))
				}
			})
		})
	}
}

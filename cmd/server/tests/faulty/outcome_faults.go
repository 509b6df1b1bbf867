package faulty

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
)

// outcomeFaults are bugs in which outcomes a server records, and in what its replays leave out.
var outcomeFaults = []Fault{
	{
		Name: "releases the key after an applied request gets 500", Fails: []string{"replay", "undone", "authorization"},
		Heading:    "is applied but",
		Operations: []string{"createTable/replay", "updateTable/replay", "dropTable/undone", "createTable/authorization"},
		Finding:    "was applied but got 500",
		install:    changeGuard(func(g *guard) { g.failAfterChange(http.StatusInternalServerError) }),
	},
	{
		Name: "releases the key after an applied request gets 504", Fails: []string{"replay"},
		Heading:    "is applied but",
		Operations: []string{"createTable/replay"}, Finding: "was applied but got 504",
		install: changeGuard(func(g *guard) { g.failAfterChange(http.StatusGatewayTimeout) }),
	},
	{
		Name: "releases the key after an applied commit gets 503", Fails: []string{"replay"}, Heading: "is applied but",
		Operations: []string{"commitTransaction/replay"}, Finding: "was executed again",
		install: changeGuard(func(g *guard) {
			var seen sync.Map
			g.execute = func(catalog http.Handler, r *http.Request) *response {
				a := serve(catalog, r)
				if _, isRetry := seen.LoadOrStore(r.Header.Get("Idempotency-Key"), true); isRetry {
					return a
				}
				return retryLater()
			}
		}),
	},
	{
		Name: "does not record responses over 400 kB", Fails: []string{"large-table"},
		Heading:    "large table",
		Operations: []string{"updateTable/large-table", "updateTable/undone"},
		install:    recordUpTo(400_000),
	},
	{
		Name: "does not record responses over 64 KiB", Fails: []string{"forms"},
		Heading:    "A retry is executed again (for a body over 64 KiB)",
		Operations: []string{"updateTable/large-table", "updateTable/forms"},
		install:    recordUpTo(64 << 10),
	},
	{
		Name: "does not record responses over 100 kB", Fails: []string{"large-table"}, Heading: "large table",
		Operations: []string{"updateTable/large-table"}, install: recordUpTo(100_000),
	},
	{
		Name: "stores only 256 KiB of a response", Fails: []string{"large-table"}, Heading: "replay differs",
		Operations: []string{"updateTable/large-table", "updateTable/replay"}, Finding: "bytes of invalid JSON",
		install: changeReplayedBody(func(body []byte) []byte { return body[:min(len(body), 256<<10)] }),
	},
	{
		Name: "applies a keyed transaction only to its first table", Fails: []string{"replay", "concurrent", "disconnect", "refusal"},
		Heading:    "only some of its tables",
		Operations: []string{"commitTransaction/replay", "commitTransaction/concurrent", "commitTransaction/disconnect", "commitTransaction/refusal"},
		install: changeGuard(func(g *guard) {
			execute := g.execute
			g.execute = func(catalog http.Handler, r *http.Request) *response {
				return execute(changeBody(catalog, "/transactions/commit", func(body map[string]any) *response {
					body["table-changes"] = list(body["table-changes"])[:1]
					return nil
				}), r)
			}
		}),
	},
	{
		Name: "ignores the keys of scans", Fails: []string{"refusal", "dropped"}, Heading: "Scan planning ignores",
		Operations: []string{"*lan*/refusal", "*lan*/dropped", "dropTable/refusal"},
		install: changeGuard(func(g *guard) {
			g.acceptsKey = func(r *http.Request) bool { return isMutation(r) && !strings.Contains(r.URL.Path+"/", "/plan/") }
		}),
	},
	{
		Name: "replays each 4xx as a 400", Fails: []string{"refusal"}, Heading: "replay differs",
		Operations: []string{"createTable/refusal", "planTableScan/refusal"},
		install:    changeReplay(func(a *response) { a.status = min(a.status, http.StatusBadRequest) }),
	},
	{
		Name: "replays a 4xx with another type", Fails: []string{"refusal"}, Heading: "replay differs",
		Operations: []string{"dropTable/refusal"},
		install:    changeReplayedBody(func(body []byte) []byte { return bytes.ReplaceAll(body, []byte("NoSuchTable"), []byte("REST")) }),
	},
	{
		Name: "loses the record of every other key", Fails: []string{"undone"}, MayFail: []string{"replay", "key-case", "refusal"},
		Heading:    "Some retries",
		Operations: []string{"*Table/replay", "*Table/undone", "*Table/key-case", "*Table/refusal"},
		install: changeGuard(func(g *guard) {
			var keys atomic.Int64
			g.isFinal = func(_ *http.Request, a *response) bool { return isFinalStatus(a.status) && keys.Add(1)%2 == 0 }
		}),
	},
	{
		// Only the list of missing properties shows the second execution.
		Name: "executes updateProperties again for an uppercase key", Fails: []string{"key-case"}, QualityOnly: true,
		Operations: []string{"updateProperties/replay", "updateProperties/key-case"},
		install: changeGuard(func(g *guard) {
			g.parseKey = func(values []string) (string, bool) { return values[0], true }
		}),
	},
	{
		Name: "rejects the retry of a variant", Fails: []string{"forms"}, Operations: []string{"dropTable/forms", "dropTable/replay"},
		Heading: "gets an error (for a purge)",
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if g.hasRecord(r) && purgedTable(readRequest(r)) != "" {
				keyReused("The key has been used").send(w)
				return
			}
			g.ServeHTTP(w, r)
		}),
	},
	{
		Name: "replays a compressed body without its encoding", Fails: []string{"replay"},
		Heading:    "replay differs",
		Operations: []string{"createTable/replay"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			isRetry := g.hasRecord(r)
			a := serve(g, r)
			if isRetry && r.Header.Get("Accept-Encoding") == "gzip" {
				var compressed bytes.Buffer
				writer := gzip.NewWriter(&compressed)
				_, _ = writer.Write(a.body) // a buffer doesn't fail
				_ = writer.Close()
				a.setBody(compressed.Bytes())
				a.status = http.StatusAccepted // so that a script's statuses show whether it asked for gzip
			}
			a.send(w)
		}),
	},
	{
		Name: "adds the current ETag to a replay", Fails: []string{"later-etag"},
		Heading:    "ETag of newer",
		Operations: []string{"createTable/etag", "updateTable/*etag", "updateTable/later-commit"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			isRetry := g.hasRecord(r)
			a := serve(g, r)
			if isRetry && strings.Contains(r.URL.Path, "/tables/") {
				a.header = g.load(r.URL.EscapedPath()).header
				a.setBody(a.body)
			}
			a.send(w)
		}),
	},
	{
		Name: "replays without the vended credentials", Fails: []string{"vended-credentials"},
		Heading:    "storage credentials",
		Operations: []string{"createTable/replay", "createTable/vended-credentials"},
		install:    vendCredentials(`"config":{"s3.secret-access-key":"first"}`, `"config":{"s3.access-key-id":"id","token":"catalog"}`),
	},
	{
		Name: "replays without the read restrictions", Fails: []string{"replay"},
		Heading:    "replay differs",
		Operations: []string{"createTable/replay", "updateTable/replay"}, Finding: "without the read restrictions",
		install: restrictReads(rowFilter, "{}", rowFilter),
	},
	{
		Name: "replays only some column masks", Fails: []string{"replay"},
		Heading:    "replay differs",
		Operations: []string{"createTable/replay"}, Finding: "without the read restrictions",
		install: restrictReads(twoMasks, oneMask, twoMasks),
	},
}

// failAfterChange makes the first attempt of each keyed request return status after it is applied.
func (g *guard) failAfterChange(status int) {
	g.execute = func(catalog http.Handler, r *http.Request) *response {
		a := serve(catalog, r)
		if a.status >= http.StatusBadRequest {
			return a
		}
		return errorResponse(status, "RuntimeException", "A listener failed")
	}
}

// recordUpTo returns an install function for a server that releases the key if the response has more
// than size bytes.
func recordUpTo(size int) func(*guard) http.Handler {
	return changeGuard(func(g *guard) {
		g.isFinal = func(_ *http.Request, a *response) bool { return isFinalStatus(a.status) && len(a.body) <= size }
	})
}

// vendCredentials returns an install function that adds a JSON field to the first response and to
// the replay of a request that asks for credentials.
func vendCredentials(first, replay string) func(*guard) http.Handler {
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		field := first
		if g.hasRecord(r) {
			field = replay
		}
		a := serve(g, r)
		if r.Header.Get("X-Iceberg-Access-Delegation") == "vended-credentials" {
			a.setBody(append(bytes.TrimSuffix(bytes.TrimSpace(a.body), []byte("}")), ","+field+"}"...))
		}
		a.send(w)
	})
}

// Values of read-restrictions.
const (
	rowFilter = `{"required-row-filter":false}`
	oneMask   = `{"required-column-projections":[{"action":"show-last-4","field-id":1}]}`
	twoMasks  = `{"required-column-projections":[{"action":"show-last-4","field-id":1},{"action":"show-last-4","field-id":2}]}`
)

// restrictReads returns an install function that adds read restrictions to a new table, to its
// replay and to a loaded table.
func restrictReads(first, replay, load string) func(*guard) http.Handler {
	return func(g *guard) http.Handler {
		changeReplay(func(a *response) { a.header.Set("Idempotency-Replayed", "true") })(g)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			a := serve(g, r)
			restrictions := first
			if r.Method == http.MethodGet {
				restrictions = load
			} else if a.header.Get("Idempotency-Replayed") != "" {
				restrictions = replay
			}
			isCommit := r.Method == http.MethodPost && !strings.HasSuffix(r.URL.Path, "/tables")
			if !isCommit && bytes.Contains(a.body, []byte(`"table-uuid"`)) {
				a.setBody(append([]byte(`{"read-restrictions":`+restrictions+","), a.body[1:]...))
			}
			a.send(w)
		})
	}
}

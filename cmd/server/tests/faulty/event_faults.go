package faulty

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"
)

// commitCases selects all updateTable cases, and the server-wide cases that retry a commit.
var commitCases = []string{"updateTable", "server/quick-retry", "server/many-commits"}

// eventFaults appear only with a particular kind of first attempt, or after a particular event
// before the retry.
var eventFaults = []Fault{
	{
		Name: "does not store a commit that changes nothing", Fails: []string{"no-change"}, Operations: commitCases,
		Heading: "changed nothing",
		install: addMiddleware(forgetNoOpCommits),
	},
	{
		Name: "does not store the refusal of a namespace with tables", Fails: []string{"other-refusal"}, Operations: []string{"dropNamespace"},
		Heading: "final 4xx",
		install: changeGuard(func(g *guard) {
			g.isFinal = func(_ *http.Request, a *response) bool {
				return isFinalStatus(a.status) && !strings.Contains(string(a.body), "NamespaceNotEmpty")
			}
		}),
	},
	{
		Name: "stores no refusal, whatever happens before the retry", Fails: []string{"refusal"}, Operations: commitCases,
		Heading: "final 4xx",
		install: changeGuard(func(g *guard) {
			g.isFinal = func(_ *http.Request, a *response) bool { return a.status < http.StatusBadRequest }
		}),
	},
	{
		Name: "keeps only the last key of each view", Fails: []string{"later-commit"}, Operations: []string{"replaceView"},
		Heading: "after another client changes",
		install: keepLastKeys("/views/", 1),
	},
	{
		Name: "keeps the keys of a table in its metadata log", Fails: []string{"many-commits"}, Operations: commitCases,
		Heading: "Keys are forgotten",
		install: keepLastKeys("/tables/", 100),
	},
	{
		Name: "loses the keys of a renamed table", Fails: []string{"renamed"}, Operations: commitCases,
		Heading: "after another client changes",
		install: forgetKeysOf(renamedTable),
	},
	{
		Name: "purges the keys of a table with its files", Fails: []string{"dropped"}, Operations: commitCases,
		Heading: "after another client changes",
		install: forgetKeysOf(purgedTable),
	},
	{
		Name: "responds with 500 if the table of a replay is gone", Fails: []string{"dropped"}, Operations: []string{"updateTable/dropped"},
		Heading: "after another client changes",
		install: replayCurrentTable(func(_, current *response) bool {
			current.status = http.StatusInternalServerError
			return true
		}),
	},
	{
		Name: "stores no large response, and loads the table by its name", Fails: []string{"renamed", "dropped", "recreated"},
		Operations: commitCases, Heading: "large table", Finding: "over 1 MiB",
		install: replayCurrentTable(func(stored, _ *response) bool { return len(stored.body) > 1<<20 }),
	},
	{
		Name: "responds with 500 after the purge of a large table", Fails: []string{"dropped"},
		Operations: []string{"updateTable/dropped"}, Heading: "large table", Finding: "after a purge",
		install: failReplaysAfterPurge(1 << 20),
	},
	{
		Name: "responds with 500 after a purge in the background", Fails: []string{"dropped"}, Operations: []string{"updateTable/dropped"},
		Heading: "after another client changes",
		install: failReplaysAfterPurge(0),
	},
	{
		Name: "starts a new table without the keys of its name", Fails: []string{"recreated"}, Operations: commitCases,
		Heading: "after another client changes",
		install: forgetKeysOf(createdTable),
	},
	{
		// The catalog itself recognizes a repeated append, as long as the table is unchanged.
		Name: "recognizes an append by its snapshot instead of its key", Fails: []string{"quick-retry", "renamed", "dropped", "recreated"},
		Heading:    "after another client changes",
		Operations: []string{"updateTable/re*", "updateTable/dropped", "server/quick-retry"},
		install: changeGuard(func(g *guard) {
			g.acceptsKey = func(r *http.Request) bool {
				return isMutation(r) && !strings.Contains(readRequest(r).body, "add-snapshot")
			}
		}),
	},
	{
		Name: "loads the table by its name for a replay", Fails: []string{"renamed", "dropped", "recreated"}, Operations: commitCases,
		Heading: "after another client changes",
		install: replayCurrentTable(func(_, _ *response) bool { return true }),
	},
	{
		Name: "replays the metadata of a new table with the same name", Fails: []string{"recreated"}, Operations: commitCases, QualityOnly: true,
		Heading: "after another client changes",
		install: replayCurrentTable(func(_, current *response) bool { return current.status == http.StatusOK }),
	},
	{
		// Not a bug: the spec allows this.
		Name: "replays the newer state of the same table", Operations: commitCases, QualityOnly: true,
		install: replayCurrentTable(func(stored, current *response) bool { return stored.table().UUID == current.table().UUID }),
	},
	{
		Name: "has separate keys for each token", Fails: []string{"new-token"}, Operations: commitCases,
		Heading: "only with the token",
		install: changeGuard(func(g *guard) {
			g.fingerprint = func(r request) string { return r.token + "\n" + r.fingerprint() }
			g.recordName = func(key, fingerprint string) string {
				token, _, _ := strings.Cut(fingerprint, "\n")
				return key + token
			}
		}),
	},
	{
		Name: "compares the token instead of the principal", Fails: []string{"new-token"}, Operations: []string{"dropTable"},
		Heading: "only with the token",
		install: changeFingerprint(func(r *request) { r.principal = r.token }),
	},
	{
		Name: "takes the minutes of the lifetime for seconds", Fails: []string{"late-retry"}, Operations: commitCases,
		Heading: "Keys are forgotten",
		install: changeGuard(func(g *guard) { g.lifetime = 30 * time.Second }),
	},
	{
		Name: "keeps only the last 300 keys", Fails: []string{"late-retry"}, NeedsLoad: true,
		Heading:    "Keys are forgotten",
		Operations: []string{"dropTable/late-retry", "server/many-*"},
		install:    changeGuard(func(g *guard) { g.maxRecords = 300 }),
	},
}

// tableMetadata holds the table metadata fields that the faults compare.
type tableMetadata struct {
	UUID       string            `json:"table-uuid"`
	Properties map[string]string `json:"properties"`
}

// table returns the metadata in a response. It is empty for other responses.
func (a *response) table() tableMetadata {
	var body struct{ Metadata tableMetadata }
	_ = json.Unmarshal(a.body, &body)
	return body.Metadata
}

func (g *guard) load(path string) *response {
	return serve(g.catalog, httptest.NewRequest(http.MethodGet, path, nil))
}

func (g *guard) hasRecord(r *http.Request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.records[r.Header.Get("Idempotency-Key")] != nil
}

// forgetCommits deletes the records of successful commits to path, except for the newest keep.
func (g *guard) forgetCommits(path string, keep int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range slices.Backward(g.names) {
		rec := g.records[name]
		if rec == nil || rec.response == nil {
			continue
		}
		if rec.response.status != http.StatusOK || !strings.Contains(rec.fingerprint, "\nPOST\n"+path+"\n") {
			continue
		}
		if keep == 0 {
			delete(g.records, name)
		} else {
			keep--
		}
	}
}

// forgetNoOpCommits discards the table's commit records after a commit that removes a nonexistent
// property.
func forgetNoOpCommits(g *guard, w http.ResponseWriter, r *http.Request) {
	q := readRequest(r)
	if !strings.Contains(q.body, "remove-properties") {
		g.ServeHTTP(w, r)
		return
	}
	before := g.load(q.path)
	a := serve(g, r)
	if maps.Equal(before.table().Properties, a.table().Properties) {
		g.forgetCommits(q.path, 0)
	}
	a.send(w)
}

// keepLastKeys returns an install function for a server that keeps only the latest keys of each
// object whose path contains text.
func keepLastKeys(text string, keep int) func(*guard) http.Handler {
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		a := serve(g, r)
		if r.Method == http.MethodPost && strings.Contains(r.URL.Path, text) {
			g.forgetCommits(r.URL.EscapedPath(), keep)
		}
		a.send(w)
	})
}

// forgetKeysOf returns an install function for a server that, after a successful request, loses the
// keys of the table whose path table returns.
func forgetKeysOf(table func(request) string) func(*guard) http.Handler {
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		path := table(readRequest(r))
		a := serve(g, r)
		if path != "" && a.status < http.StatusBadRequest {
			g.forgetCommits(path, 0)
		}
		a.send(w)
	})
}

func renamedTable(q request) string {
	var body struct {
		Source *struct {
			Namespace []string
			Name      string
		}
	}
	if json.Unmarshal([]byte(q.body), &body) != nil || body.Source == nil {
		return ""
	}
	return "/v1/namespaces/" + strings.Join(body.Source.Namespace, "%1F") + "/tables/" + body.Source.Name
}

func purgedTable(q request) string {
	if q.query != "purgeRequested=true" {
		return ""
	}
	return q.path
}

// failReplaysAfterPurge returns an install function for a server whose replays of at least minSize
// bytes depend on a file that a purge deletes shortly after responding.
func failReplaysAfterPurge(minSize int) func(*guard) http.Handler {
	const purgeTime = 500 * time.Millisecond
	return func(g *guard) http.Handler {
		var purges sync.Map // purge start times by table path
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			q := readRequest(r)
			if path := purgedTable(q); path != "" {
				purges.Store(path, time.Now())
			}
			started, isPurged := purges.Load(q.path)
			lacksFile := isPurged && time.Since(started.(time.Time)) > purgeTime
			a := serve(g, r)
			if lacksFile && a.status == http.StatusOK && len(a.body) >= minSize {
				a.status = http.StatusInternalServerError
			}
			a.send(w)
		})
	}
}

func createdTable(q request) string {
	var body struct{ Name string }
	if !strings.HasSuffix(q.path, "/tables") || json.Unmarshal([]byte(q.body), &body) != nil {
		return ""
	}
	return q.path + "/" + body.Name
}

// replayCurrentTable returns an install function for a server that reloads the table when it
// replays a commit to an existing table. If the table has changed and prefers returns true, the
// client gets the load's response instead.
func replayCurrentTable(prefers func(stored, current *response) bool) func(*guard) http.Handler {
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		q := readRequest(r)
		isCommit := strings.Contains(q.path, "/tables/") && !strings.Contains(q.body, "assert-create")
		isRetry := g.hasRecord(r)
		a := serve(g, r)
		if isCommit && isRetry && a.status == http.StatusOK {
			current := g.load(q.path)
			if !maps.Equal(a.table().Properties, current.table().Properties) && prefers(a, current) {
				a = current
			}
		}
		a.send(w)
	})
}

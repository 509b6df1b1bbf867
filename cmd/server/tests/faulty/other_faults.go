package faulty

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// otherFaults are bugs and quirks unrelated to keys. The suite must not report them as bugs in key
// handling.
var otherFaults = []Fault{
	{
		Name: "has no scan planning", Golden: "no-scan-planning", Inconclusive: true, QualityOnly: true,
		Operations: []string{"planTableScan", "cancelPlanning", "dropTable"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/plan") {
				http.NotFound(w, r)
				return
			}
			g.ServeHTTP(w, r)
		}),
	},
	{
		Name: "has only case-sensitive scans, and ignores their keys", Inconclusive: true, QualityOnly: true,
		Operations: []string{"planTableScan/other-body"},
		install: changeGuard(func(g *guard) {
			g.acceptsKey = func(r *http.Request) bool { return isMutation(r) && !strings.HasSuffix(r.URL.Path, "/plan") }
			g.catalog = changeBody(g.catalog, "/plan", func(body map[string]any) *response {
				if body["case-sensitive"] == false {
					return errorResponse(http.StatusNotImplemented, "UnsupportedOperationException", "Scans are case-sensitive")
				}
				return nil
			})
		}),
	},
	{
		Name: "refuses each updateProperties, but applies a part", Golden: "partial-effect", Inconclusive: true, QualityOnly: true,
		Heading: "rejected request changes",
		Fails:   []string{"partial-effect"}, Operations: []string{"updateProperties", "createNamespace"},
		install: changeGuard(func(g *guard) {
			g.catalog = changeBody(g.catalog, "/properties", func(body map[string]any) *response {
				if body["removals"] == nil {
					return nil
				}
				delete(body, "removals")
				return errorResponse(http.StatusConflict, "CommitFailedException", "Concurrent modification")
			})
		}),
	},
	{
		Name: "honors keys only for two operations", Golden: "two-operations",
		Heading:    "A retry is executed again",
		Fails:      []string{"replay", "undone", "other-operation", "malformed-key"},
		Operations: []string{conformance.ServerWide, "*/replay", "*/undone", "*/other-operation", "*/malformed-key"},
		install: changeGuard(func(g *guard) {
			g.acceptsKey = func(r *http.Request) bool {
				return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables") &&
					!strings.Contains(r.URL.Path, "register") && !strings.Contains(r.URL.Path, "/plan") && !strings.Contains(r.URL.Path, "rename")
			}
		}),
	},
	{
		Name: "needs stage-create", Golden: "stage-create", QualityOnly: true, Operations: []string{"createTable"},
		install: changeGuard(func(g *guard) {
			g.catalog = changeBody(g.catalog, "/tables", func(body map[string]any) *response {
				if body["stage-create"] == nil {
					return errorResponse(http.StatusInternalServerError, "InternalServerError", "stage-create is null")
				}
				return nil
			})
		}),
	},
	{
		Name: "allows tables only below a namespace", Golden: "parent-namespace", Parent: "main.tables", QualityOnly: true,
		Operations: []string{"createNamespace", "createTable", "renameTable", "replaceView"},
		install:    rejectTablesOutsideParent,
	},
	{
		Name: "allows tables only below a namespace, which the run does not know", Golden: "no-parent-namespace",
		Inconclusive: true, QualityOnly: true, Operations: []string{"createNamespace", "updateTable"},
		install: rejectTablesOutsideParent,
	},
	{
		Name: "returns lists in random order", Golden: "random-order", QualityOnly: true,
		Operations: []string{"updateTable", "createTable", "replaceView"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			a := serve(g, r)
			if value := (map[string]any{}); json.Unmarshal(a.body, &value) == nil {
				if metadata, ok := value["metadata"].(map[string]any); ok {
					// A second schema makes the order visible.
					metadata["schemas"] = append([]any{map[string]any{"type": "struct", "schema-id": 99, "fields": []any{}}}, list(metadata["schemas"])...)
					rand.Shuffle(len(list(metadata["schemas"])), func(i, j int) {
						schemas := list(metadata["schemas"])
						schemas[i], schemas[j] = schemas[j], schemas[i]
					})
					a.body, _ = json.Marshal(value) // it was JSON before
					a.header.Set("Content-Length", strconv.Itoa(len(a.body)))
				}
			}
			a.send(w)
		}),
	},
	{
		Name: "refuses old view versions", Golden: "old-view-versions", QualityOnly: true, Operations: []string{"replaceView", "createView"},
		install: changeGuard(func(g *guard) {
			g.catalog = changeBody(g.catalog, "/views", func(body map[string]any) *response {
				version, _ := body["view-version"].(map[string]any)
				if created, _ := version["timestamp-ms"].(float64); int64(created) < time.Now().Add(-time.Hour).UnixMilli() {
					return errorResponse(http.StatusBadRequest, "BadRequestException", "The timestamp is too old")
				}
				return nil
			})
		}),
	},
	{
		Name: "deletes the files of a dropped table by default", Golden: "purge-by-default", QualityOnly: true,
		Operations: []string{"registerTable", "dropTable"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/tables/") && !r.URL.Query().Has("purgeRequested") {
				r.URL.RawQuery = "purgeRequested=true"
			}
			g.ServeHTTP(w, r)
		}),
	},
	{
		Name: "does not list the removed properties", Golden: "removed-properties", QualityOnly: true, Operations: []string{"updateProperties"},
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			a := serve(g, r)
			if strings.HasSuffix(r.URL.Path, "/properties") && a.status == http.StatusOK {
				a.body = []byte(`{"updated":[],"removed":[]}`)
				a.header.Set("Content-Length", strconv.Itoa(len(a.body)))
			}
			a.send(w)
		}),
	},
}

func list(value any) []any {
	values, _ := value.([]any)
	return values
}

// changeBody changes the bodies of POST requests whose path ends with suffix. If change returns a
// response, the client gets it instead of the catalog's.
func changeBody(catalog http.Handler, suffix string, change func(body map[string]any) *response) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, suffix) {
			catalog.ServeHTTP(w, r)
			return
		}
		text, _ := io.ReadAll(r.Body) // if the client has disconnected, the body is incomplete
		var body map[string]any
		_ = json.Unmarshal(text, &body)
		replaced := change(body)
		text, _ = json.Marshal(body) // it was JSON before
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
		a := serve(catalog, r)
		if replaced != nil {
			a = replaced
		}
		a.send(w)
	})
}

// rejectTablesOutsideParent rejects tables and views that are not nested under the namespace
// main.tables.
func rejectTablesOutsideParent(g *guard) http.Handler {
	for _, levels := range []string{`["main"]`, `["main","tables"]`} {
		body := strings.NewReader(`{"namespace":` + levels + `}`)
		r, _ := http.NewRequest(http.MethodPost, "/v1/namespaces", body) // the URL is valid
		r.Header.Set("Content-Type", "application/json")
		serve(g.catalog, r)
	}
	catalog := g.catalog
	g.catalog = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		creates := strings.HasSuffix(r.URL.Path, "/tables") || strings.HasSuffix(r.URL.Path, "/views")
		if r.Method == http.MethodPost && creates && !strings.HasPrefix(r.URL.EscapedPath(), "/v1/namespaces/main%1Ftables%1F") {
			errorResponse(http.StatusBadRequest, "BadRequestException", "Tables are not allowed in this namespace").send(w)
			return
		}
		catalog.ServeHTTP(w, r)
	})
	return g
}

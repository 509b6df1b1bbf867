package faulty

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

// variantFaults affect valid but unusual requests: omitted fields, boundary values, other format
// versions and similar names.
var variantFaults = []catalogFault{
	// The suite names the objects of its variants variant1, variant2 and so on.
	{"fails on each variant", `.*/(omit-.*|values(-.*)?|(v\d-)?all-(types|transforms|defaults))`, failOnVariants},
	{"fails on each unchanged sample", `.*/sample(-.*)?`, failOnSamples},
	{"needs the schema ID of a snapshot", ".*/omit-.*add-snapshot-snapshot.schema-id", containing(`"add-snapshot"`, when(lacksSchemaID, respond(400)))},
	{"needs the deprecated snapshot ID of statistics", ".*/omit-set-statistics-snapshot-id", containing(`"set-statistics","statistics"`, respond(422))},
	{"knows only appends", "updateTable/values-add-snapshot", rewrite(`"operation":"\w+"`, `"operation":"append"`)},
	{"removes snapshots by floating-point IDs", ".*/values-remove-snapshots", rewrite(`("snapshot-ids":\[\d{15})\d`, "${1}0")},
	{"stores no characters of four bytes", "createNamespace/values|.*/values-set-properties", rewrite("🧊", "?")},
	// The refusal is lawful, and its remark must not hide the fault.
	{"changes comments, and refuses unused IDs", "updateTable/values-add-schema", on("updateTable",
		firstOf(containing(`"schema-id":42`, respond(400)), rewrite("🧊", "?")))},
	{"knows only counts", "reportMetrics/values-scan", containing(`"unit":"bytes`, respond(400))},
	{"refuses a commit without updates", "updateTable/values", containing(`"updates":\[\]`, respond(400))},
	{"accepts only one access mechanism", "loadTable/values", when(func(c *call) bool {
		return strings.Contains(c.Header.Get("X-Iceberg-Access-Delegation"), ",")
	}, respond(400))},
	{"refuses decimals without a scale", "(createTable|updateTable)/all-types", containing(`decimal\(38,0\)`, respond(400))},
	{"has no void transform", "createTable/all-transforms", rewrite(`"void"`, `"identity"`)},
	{"loses default values that are zero", "createTable/all-defaults", rewrite(`,"write-default":0`, "")},
	{"refuses purgeRequested=False", ".*/capital-false", when(func(c *call) bool { return strings.HasSuffix(c.URL.RawQuery, "False") }, respond(400))},

	{"ignores upgrades", `.*/upgrade-\d-to-\d.*`, ignore("upgrade-format-version")},
	{"loses the tags in an upgrade", `.*/upgrade-1-to-2`, containing(`"upgrade-format-version"`, rewrite(`\]\}$`, `,{"action":"remove-snapshot-ref","ref-name":"v1"}]}`))},
	{"refuses an upgrade to the current format", `.*/upgrade-to-same`, containing(`"upgrade-format-version"`, respond(400))},
	{"keeps a dropped partition field", ".*/drop-partition-field", ignore("set-default-spec")},
	{"creates staged tables in format 2", `.*/v1-(assert-create-met|staged-snapshot)`, rewrite(`"format-version":1`, `"format-version":2`)},
	{"loses the order of a staged table", `.*/staged-layout`, containing("assert-create", rewrite(`"desc"`, `"asc"`))},

	{"has a last column ID below its columns", "loadTable/invariants", rewriteResponse(`"last-column-id":3`, `"last-column-id":2`)},
	{"has a view without its current version", "loadView/invariants", rewriteResponse(`"current-version-id":1`, `"current-version-id":9`)},
	{"moves a table or view in each commit", "(" + commits + ")/invariants", on(commits, rewriteResponse(`"location":"`, `"location":"moved-`))},
	{"logs the wrong time of a file", "updateTable/invariants-metadata-log", wrongLogTimes},
	{"clears the snapshot log with the main branch", "updateTable/invariants-snapshot-log", editMetadata(func(m members) {
		if object(m["refs"])["main"] == nil {
			m["snapshot-log"] = []any{}
		}
	})},
	{"turns its clock back in a commit", "updateTable/invariants-last-updated-ms", on(commits, rewriteResponse(`"last-updated-ms":\d\d`, `"last-updated-ms":10`))},
	{"begins the names of files with a high version", "updateTable/invariants-metadata-location", on("createTable", rewriteResponse(`/00000-`, `/00099-`))},
	{"forgets the first version in the log", "replaceView/invariants-version-log", on(commits, rewriteResponse(`"version-log":\[\{[^}]*\},`, `"version-log":[`))},

	{"omits empty lists", ".*/client-(namespaces|identifiers|missing)", rewriteResponse(`"(namespaces|identifiers|missing)":\[\]`, `"other":[]`)},
	{"names the missing namespace of a table", ".*/client-error-type", rewriteResponse(`NoSuch(Table|View)`, "NoSuchNamespace")},
	{"takes the beginning of a location for its parent", "createTable/similar-locations", refuseByPrefix()},
	{"purges by the beginning of a location", "dropTable/similar-locations", purgeByPrefix()},
	{"ignores the separator when it creates a namespace", "createNamespace/joined-levels", mergeLevels()},
	{"ignores the separator when it finds a namespace's tables", "createNamespace/joined-levels", on("loadTable", editRequest(func(c *call) {
		c.URL.Path, c.URL.RawPath = strings.Replace(c.URL.Path, "b/tables", "\x1fb/tables", 1), ""
	}))},
	{"lets _ in a namespace match any character", "(list|drop).*/similar-parents", on("list.*|dropNamespace", editRequest(func(c *call) {
		c.URL.Path, c.URL.RawQuery = strings.Replace(c.URL.Path, "a_b", "axb", 1), strings.Replace(c.URL.RawQuery, "a_b", "axb", 1)
	}))},
}

// failOnVariants responds with 500 to the request under test, for each object of a variant.
func failOnVariants(c *call) *response {
	request := c.URL.RequestURI() + c.text
	switch {
	case c.operation == "createTable" || c.operation == "createView":
		// Other cases prepare their variants with the usual request.
		if !strings.Contains(request, "variant") || isUsualCreation(c) {
			return nil
		}
	case c.operation == "updateProperties":
		if c.text == `{"removals":["conform.old"],"updates":{"conform.new":"1"}}` {
			return nil
		}
	case strings.HasPrefix(c.operation, "list"):
		query := c.URL.Query()
		if isTopLevel := c.operation == "listNamespaces" && !query.Has("parent"); isTopLevel || query.Get("pageSize") == "2" && query.Has("pageToken") {
			return nil
		}
	case !strings.Contains(request, "variant"):
		return nil
	}
	return respond(500)(c)
}

// failOnSamples returns 500 for every request on objects named sample1, and for every list and
// property update, since those requests don't contain the name.
func failOnSamples(c *call) *response {
	request := c.URL.RequestURI() + c.text
	isPreparation := (c.operation == "createTable" || c.operation == "createView") && isUsualCreation(c)
	if strings.Contains(request, "sample") && !isPreparation || c.operation == "updateProperties" || c.URL.Query().Has("pageSize") {
		return respond(500)(c)
	}
	return nil
}

var wrongLogTimes = editMetadata(func(m members) {
	for _, entry := range list(m["metadata-log"]) {
		object(entry)["timestamp-ms"] = 1_700_000_000_000
	}
})

// refuseByPrefix rejects a new table whose location starts with that of an earlier table.
func refuseByPrefix() behaviour {
	var locations sync.Map
	return on("createTable", func(c *call) *response {
		chosen, _ := c.body["location"].(string)
		for earlier := range locations.Range {
			if prefix, _ := earlier.(string); prefix != "" && strings.HasPrefix(chosen, prefix) {
				return respond(400)(c)
			}
		}
		a := c.forward()
		locations.Store(object(decode(string(a.body))["metadata"])["location"], true)
		return a
	})
}

// purgeByPrefix rejects the registration of files whose paths start with a purged table's location.
func purgeByPrefix() behaviour {
	var purged atomic.Pointer[string]
	return func(c *call) *response {
		if location, _ := c.load(c.URL.EscapedPath())["location"].(string); c.URL.Query().Get("purgeRequested") == "true" {
			purged.Store(&location)
		}
		if file, _ := c.body["metadata-location"].(string); purged.Load() != nil && strings.HasPrefix(file, *purged.Load()) {
			return respond(400)(c)
		}
		return nil
	}
}

func isUsualCreation(c *call) bool {
	schema := object(c.body["schema"])
	return len(list(schema["fields"])) == 3 && schema["schema-id"] != nil
}

func lacksSchemaID(c *call) bool {
	return object(object(list(c.body["updates"])[0])["snapshot"])["schema-id"] == nil
}

// A server that states that it lacks an optional operation fails no case of that operation.
func TestUnsupportedOperationsAreSkipped(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for status, b := range map[int]behaviour{
		406: func(*call) *response { return errorResponse(406, "UnsupportedOperationException", "Not supported") },
		// This server checks the request first, so only a valid request shows that it lacks the operation.
		501: when(func(c *call) bool { return len(c.body) > 0 }, respond(501)),
	} {
		url := startCatalog(t, catalog, on("createView|commitTransaction|registerTable", b))
		only := []string{"createView/create", "createView/missing-namespace", "loadView/load", "commitTransaction/two-tables", "registerTable/*"}
		for _, r := range runCatalog(t, url, conformance.Options{Only: only, Keep: true}).Results {
			if r.Status != conformance.Skipped && r.Case != "schema" {
				t.Errorf("with %d, %s/%s: %s: %s", status, r.Operation, r.Case, r.Status, r.Finding)
			}
		}
	}
}

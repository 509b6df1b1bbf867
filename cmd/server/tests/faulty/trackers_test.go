package faulty

import (
	"net/http"
	"slices"
	"strings"
)

// trackerFaults simulates bugs that other catalogs have fixed. Each name starts with the GitHub
// repository and pull request of the fix. The simulations reproduce the symptoms described there,
// and use none of those catalogs' code.
func trackerFaults() []catalogFault {
	return slices.Concat(
		fixedIn("lakekeeper/lakekeeper", lakekeeperFaults), fixedIn("projectnessie/nessie", nessieFaults), fixedIn("apache/polaris", polarisFaults),
		fixedIn("seaweedfs/seaweedfs", seaweedFaults), fixedIn("apache/gravitino", gravitinoFaults), fixedIn("unitycatalog/unitycatalog", unityFaults))
}

func fixedIn(repository string, faults []catalogFault) []catalogFault {
	faults = slices.Clone(faults)
	for i := range faults {
		faults[i].name = repository + faults[i].name
	}
	return faults
}

var lakekeeperFaults = []catalogFault{
	{"#482 drops a namespace with children", "dropNamespace/has-namespace", on("dropNamespace", insteadOf(409, respond(204)))},
	{"#512 lists nested namespaces at the top level", ".*/top-level", on("listNamespaces", rewriteResponse(`\[("conform_\w+")\]`, `[$1],[$1,"child"]`))},
	{"#660 refuses upper case in properties", ".*/property-case", containing(`"conform\.[a-z]*[A-Z]`, respond(400))},
	{"#847 does not advertise HEAD of a namespace", ".*/endpoints-complete", on("getConfig", rewriteResponse(`"HEAD /v1/\{prefix\}/namespaces/\{namespace\}",`, ""))},
	{"#923 purges tables with the same prefix", "dropTable/similar-names", when(func(c *call) bool { return c.URL.Query().Get("purgeRequested") == "true" }, dropByPrefix)},
	{"#945 cannot add and remove snapshots in one commit", ".*/append-and-expire", containing("add-snapshot.*remove-snapshots", respond(500))},
	{"#952 gives concurrent snapshots one sequence number", ".*/race-branches", acceptUsedSequenceNumbers()},
	{"#956 keeps removed refs", ".*/remove-snapshot-ref", ignore("remove-snapshot-ref")},
	{"#1019 cannot return to an old view version", "replaceView/old-version", containing(`"view-version-id":\d`, when(hasOldVersion, respond(400)))},
	{"#1062 keeps a namespace for a staged table", ".*/with-staged", afterwards(stagedNamespace, pathOf("dropNamespace"), respond(409))},
	{"#1221 sends 100 entries without pageToken", "listTables/long-list", on("listTables", when(hasNoQuery, setQuery("pageToken=&pageSize=100")))},
	{"#1269 removes the wrong statistics", ".*/(separate|remove-partition)-statistics", rewrite("remove-partition-statistics", "remove-statistics")},
	{"#1684 repeats entries in pages", "listTables/pages", on("listTables", rewriteResponse(`"identifiers":\[(\{[^}]*\})`, `"identifiers":[$1,$1`))},
	{"#1767 keeps the last property", "(" + commits + ")/remove-last-property", on(commits, when(removesAllProperties, ignore("remove-properties")))},
	{"#1946 has one ETag for all and some snapshots", ".*/etag-of-refs", on("loadTable", shareETag)},
	{"#1955 responds with 404 if the target of a rename exists", "rename.*/exists", on("rename.*", insteadOf(409, respond(404)))},
	{"#1955 refuses a rename to a dropped name", ".*/onto-dropped", afterwards(pathOf("dropTable", "dropView"), renamed("destination"), respond(404))},
}

var nessieFaults = []catalogFault{
	{"#9045 adds statistics instead of replacing them", ".*/replace-statistics", keepOldStatistics()},
	{"#9085 omits collections from last-column-id", ".*/sequence-schemas", rewriteResponse(`"last-column-id":[5-7],`, `"last-column-id":4,`)},
	{"#9895 has views, but advertises no endpoints", ".*/endpoints-complete", on("getConfig", rewriteResponse(`"endpoints"`, `"unknown"`))},
	{"#9907 sends credentials as an object", "loadCredentials/schema", on("loadCredentials", rewriteResponse(`\[\]`, `{}`))},
	{"#10024 refuses two set-properties", ".*/staged-properties", containing("assert-create.*set-properties.*set-properties", respond(400))},
	{"#10064 ignores a null snapshot ID", ".*/assert-ref-null-unmet", containing(`"snapshot-id":null`, ignore("assert-ref-snapshot-id"))},
	{"#10237 cannot partition by a nested column", ".*/nested-layout", containing(`"source-id".*"type":\{"fields"`, respond(400))},
	{"#10264 refuses a new schema with the ID -1", ".*/unassigned-schema-id", containing(`"schema-id":-1,"type":"struct"`, respond(400))},
	{"#10508 returns another location from a commit", ".*/same-location-as-load", on(commits, rewriteResponse(`"metadata-location":"file:`, `"metadata-location":"api:`))},
	{"#11352 needs last-column-id", ".*/add-schema-last-column", containing(`"add-schema","schema"`, respond(500))},
	{"#11569 fails on a nested identifier", ".*/nested-identifier", containing(`"type":\{"fields".*identifier-field-ids`, respond(500))},
	{"#11973 refuses the field ID 0", ".*/field-id-zero", containing(`"id":0,`, respond(400))},
}

var polarisFaults = []catalogFault{
	{
		"#238 commits the tables of a transaction separately", "commitTransaction/(requirement|unknown|invalid|missing|no)-.*",
		on("commitTransaction", commitSeparately),
	},
	{"#1092 acknowledges a creation that loses a race", "createTable/race-create", on("createTable", inRace(insteadOf(409, succeed)))},
	{"#1989 responds with 500 to concurrent properties", "updateProperties/race-properties", on("updateProperties", inRace(respond(500)))},
	{"#3360 loses one of two changes of a table", ".*/same-table", on("commitTransaction", editRequest(keepLastChanges))},
	{"#4383 responds with 200 to a rename", "renameTable/schema", on("renameTable", insteadOf(204, succeed))},
	{"#4499 fails a drop that loses a race", ".*/race-drop", on("dropTable", inRace(insteadOf(404, func(*call) *response {
		return errorResponse(503, "ServiceFailureException", "The path cannot be resolved")
	})))},
	{"#4646 responds with 500 to concurrent renames", ".*/race-rename", on("renameTable", inRace(insteadOf(404, respond(500))))},
	{"#4920 deletes metadata before a transaction fails", ".*/refusal-keeps-files", on("commitTransaction", deleteMetadataEarly)},
	{"#5138 responds with 400 to a used sequence number", ".*/late-sequence-number", containing("add-snapshot", onUsedSequenceNumber(respond(400)))},
}

var seaweedFaults = []catalogFault{
	{"#8276 returns properties that it does not store", "createNamespace/properties", on("loadNamespaceMetadata", rewriteResponse(`"conform\.`, `"other.`))},
	{"#8277 loses statistics", ".*/set-statistics", ignore("set-statistics")},
	{"#9703 omits empty members", "createTable/format-2", rewriteResponse(`"last-sequence-number":0,`, "")},
	{"#10051 responds with 500 to a name that it refuses", "createTable/(name-punctuation|letter-case)", containing(`^\{"name":"[a-z]*[A-Z-]`, respond(500))},
	{"#10091 destroys a renamed table if its old name is used", ".*/reuse-name", destroyRenamed()},
	{"#10473 responds with 500 to a schema that it refuses", ".*/invalid-type-for-format", on("createTable", insteadOf(400, respond(500)))},
	{"#10775 loses concurrent commits", "updateTable/race-(appends|properties)", on("updateTable", inRace(pretendCommit))},
}

var gravitinoFaults = []catalogFault{
	{"#9244 advertises transactions without a handler", ".*/endpoints-exist", on("commitTransaction", func(*call) *response { return unknownPath() })},
	{"#9667 ignores stage-create", "createTable/staged|.*/staged-(snapshot|properties)", ignoreMembers("stage-create")},
	{"#9955 does not decode names in paths", "createTable/name-space", on("loadTable", editRequest(func(c *call) { c.URL.Path, c.URL.RawPath = c.URL.EscapedPath(), "" }))},
	{"#10398 lists tables with a wrong namespace", "list(Tables|Views)/list", on("listTables|listViews", rewriteResponse(`"namespace":\[`, `"namespace":["lake",`))},
	{"#10536 has another ETag in a commit than in a load", ".*/etag-from-commit", on("createTable|updateTable", func(c *call) *response {
		a := c.forward()
		a.header = http.Header{"Content-Type": {"application/json"}, "Etag": {`"other"`}}
		return a
	})},
	{"#11168 responds with 400 for a namespace with tables", "dropNamespace/has-table", on("dropNamespace", insteadOf(409, respond(400)))},
}

var unityFaults = []catalogFault{
	{"#1791 ends lists silently at 100 entries", ".*/long-list", on("list.*", endListsAt100)},
	{"#1801 lists the children of a missing namespace", "listNamespaces/missing-namespace", on("listNamespaces", insteadOf(404, func(*call) *response {
		return jsonResponse(`{"namespaces":[]}`)
	}))},
	{"#1801 responds with 200 to HEAD", "tableExists/schema", on("tableExists", insteadOf(204, succeed))},
}

// relatedFaults are of the same kinds as trackerFaults, in other operations.
var relatedFaults = []catalogFault{
	{"drops views with the same prefix", "dropView/similar-names", on("dropView", dropByPrefix)},
	{"replaces an object whose name differs in case", ".*/letter-case", containing(`"name":"One"`, editRequest(func(c *call) { c.send("DELETE", c.URL.Path+"/one", "") }))},
	{"joins the levels of a namespace in lists", "list.*/nested", on("list.*", rewriteResponse(`","child"`, `.child"`))},
	{"derives the location from the name", ".*/own-location", rewriteResponse(`"location":"[^"]*"`, `"location":"file:/one"`)},
	{"drops a table with the namespace of its name", "createNamespace/named-like-table", on("dropNamespace", editRequest(func(c *call) {
		c.send("DELETE", strings.Replace(c.URL.EscapedPath(), "%1F", "/tables/", 1)+"?purgeRequested=false", "")
	}))},
	{"drops the tables of nested namespaces", ".*/nested-table", on("dropNamespace", editRequest(func(c *call) { c.send("DELETE", c.URL.Path+"%1Fchild/tables/one", "") }))},
	{"keeps the properties of a dropped namespace", ".*/forgets-properties", firstOf(on("dropNamespace", respond(204)), insteadOf(409, succeed))},
	{"loses a namespace with its last property", "updateProperties/remove-last-property", on("updateProperties", func(c *call) *response {
		defer c.send("DELETE", strings.TrimSuffix(c.URL.Path, "/properties"), "")
		return c.forward()
	})},
	{"shortens long properties", ".*/property-length", rewrite(`(\d{255})\d+`, "$1")},
	{"applies only the first snapshot of a commit", ".*/two-appends", rewrite(`("type":"branch"\}),\{"action":"add-snapshot".*\]`, "$1]")},
	{"keeps the tag of a removed snapshot", ".*/expire-tagged", firstOf(ignore("remove-snapshots"), rewriteResponse(`"snapshots":`, `"unknown":`))},
	{"has no metadata log", ".*/metadata-log", rewriteResponse(`"metadata-log"`, `"unknown"`)},
	{"paginates by position", ".*/drop-between-pages", on("list.*", paginateByPosition)},
	{"drops a namespace that has just got a table", "dropNamespace/race-.*", on("dropNamespace", respond(204))},
	{"loses a commit during a rename", "rename.*/race-commit", on(commits, succeed)},
	{"brings a table back with a late commit", "dropTable/race-commit", on("dropTable", respond(204))},
	{"acknowledges the loser of a race", ".*/race-(target|table|staged|schemas)", insteadOf(409, succeed)},
	{"loses a single commit during a transaction", ".*/race-single-commits", on("updateTable", inRace(pretendCommit))},
	{"keeps a cache that a commit does not empty", "loadTable/race-commit", cacheLoads(func(*call) string { return "" })},
	{"fails a creation while a sibling is dropped", ".*/race-siblings", on("createTable|dropTable", inRace(respond(500)))},
}

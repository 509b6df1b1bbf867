package faulty

import (
	"cmp"
	"slices"
	"strings"
)

// catalogFault is an injected catalog bug that is unrelated to keys.
type catalogFault struct {
	name string
	// fails is a regular expression for the whole names of cases. Each of them must fail.
	fails     string
	behaviour behaviour
}

const commits = "updateTable|replaceView"

func catalogFaults() []catalogFault {
	return slices.Concat(protocolFaults, namespaceFaults, objectFaults, commitFaults(), readFaults, trackerFaults(), relatedFaults, variantFaults, shapeFaults())
}

var protocolFaults = []catalogFault{
	{"responds with 202 for success and with a wrong code for errors", ".*/schema", func(c *call) *response {
		a := rewriteResponse(`"code":\d+`, `"code":599`)(c)
		if a.status < 300 {
			a.status = 202
		}
		return a
	}},
	{"writes IDs as strings", "loadTable/schema", on("loadTable", rewriteResponse(`"id":(\d+)`, `"id":"$1"`))},
	{"advertises endpoints without the prefix", "getConfig/endpoint-format", on("getConfig", rewriteResponse(`/\{prefix\}`, ""))},
	{"advertises an operation without a handler", "getConfig/endpoints-exist", on("renameView", respond(501))},
	{"responds to an advertised operation as to an unknown path", "getConfig/endpoints-exist", on("renameView", func(*call) *response { return unknownPath() })},
	{
		"fails on an invalid token", "listNamespaces/invalid-token",
		when(func(c *call) bool { return principals[c.Header.Get("Authorization")] == "" }, respond(500)),
	},
	{"fails on an unknown warehouse", "getConfig/missing-warehouse", when(func(c *call) bool { return c.URL.Query().Has("warehouse") }, respond(500))},
	{
		"responds with 500 instead of 404", ".*/missing-(namespace|table|view|function|plan|task)|.*/is-(table|view)",
		firstOf(on("reportMetrics", respond(500)), insteadOf(404, respond(500))),
	},
	{"has one error type for each 404", "(load|drop|rename)(Table|View)/missing-.*", insteadOf(404, respond(404))},
	{"responds with 400 instead of 409", "(create|re).*/exists.*|.*/staged-exists|dropNamespace/has-.*|.*/assert-create-unmet", insteadOf(409, respond(400))},
	{"responds with 500 instead of 400", "createNamespace/(invalid-json|no-name)|.*/no-schema|.*/two-kinds", insteadOf(400, respond(500))},
	{"finds nothing with HEAD", ".*Exists/exists", on(".*Exists", respond(404))},
	{"ends a list with an empty token", ".*/(pages|no-page-token)", on("list.*", func(c *call) *response {
		body := decode(string(c.forward().body))
		body["next-page-token"] = cmp.Or(body["next-page-token"], "")
		return jsonResponse(encode(body))
	})},
	{"returns only the first page", ".*/pages", on("list.*", rewriteResponse(`"next-page-token":"[^"]*"`, `"next-page-token":null`))},
	{"replaces unusual characters of new names", ".*/name-.*", on("create.*", rewrite(`("name":"|"namespace":\["\w*)(a[ +%/.-]|grü)`, "${1}_"))},
	{"lets all conflicting requests succeed", ".*/race-(create|appends)", insteadOf(409, func(*call) *response { return jsonResponse("{}") })},
	{"lets all renames of a table succeed", ".*/race-rename", on("renameTable", insteadOf(404, respond(204)))},
	{"loses one of several concurrent updates", ".*/race-properties", rewrite(`"conform\.3"`, `"conform.0"`)},
	{"applies a concurrent update that it refuses", ".*/race-properties", containing(`"conform\.3"`, insteadOf(200, respond(409)))},
}

var namespaceFaults = []catalogFault{
	{"needs the properties of a namespace", "createNamespace/create", on("createNamespace", needs("properties"))},
	{"returns only the last level of a namespace", "createNamespace/nested|listNamespaces/parent", rewriteResponse(`\["conform_\w+",`, "[")},
	{"returns no name of a namespace", "loadNamespaceMetadata/load", on("loadNamespaceMetadata", rewriteResponse(`"conform_\w+"`, ""))},
	{"refuses %1F in paths", ".*/separator", when(func(c *call) bool { return strings.Contains(c.URL.Path, "\x1f") }, respond(400))},
	{
		"advertises a separator that it does not accept", "createNamespace/nested",
		on("getConfig", func(*call) *response {
			return jsonResponse(`{"defaults":{},"overrides":{"namespace-separator":"%2E"}}`)
		}),
	},
	{"lists no namespaces", "listNamespaces/(list|empty-parent)", on("listNamespaces", func(*call) *response { return jsonResponse(`{"namespaces":[]}`) })},
	{"ignores the parent", "listNamespaces/(parent|no-children)", on("listNamespaces", setQuery(""))},
	{"stores only ASCII", "createNamespace/properties|.*/set-properties|.*/nested-types|createView/dialects", rewrite("ü", "?")},
	{"ignores updates of properties", "updateProperties/set.*", on("updateProperties", ignoreMembers("updates"))},
	{"ignores removals of properties", "updateProperties/(remove|set-and-remove|same-key)", ignoreMembers("removals")},
	{"reports new properties as missing", ".*/missing-list", rewriteResponse(`"missing":\[`, `"missing":["conform.new",`)},
}

var objectFaults = []catalogFault{
	{"drops nothing", "drop.*/(drop|create-again|purge)", on("drop.*", respond(204))},
	{"renames nothing", "rename.*/(rename|move|commit-afterwards)", on("rename.*", respond(204))},
	{"loses the properties of new objects", "create(Table|View)/create", rewrite(`"conform.old"`, `"other"`)},
	{"responds with 200 to the creation of an existing table", "createTable/exists", on("createTable", insteadOf(409, rewrite(`"stage-create":false`, `"name":"other"`)))},
	{"needs stage-create", ".*/no-stage-create", on("createTable", needs("stage-create"))},
	{"needs properties", ".*/no-properties", on("createTable|createView", needs("properties"))},
	{"needs the IDs of schemas and specs", ".*/no-(schema-id|partition-ids)", containing(`\],"type":"struct"|"identity"\}\]\}`, respond(400))},
	{"refuses null", ".*/null-members", containing(":null", respond(400))},
	{"has one timestamp type", ".*/(primitive|format-3)-types", rewrite(`"timestamp\w+"`, `"timestamp"`)},
	{"loses default values", ".*/format-3-defaults", rewrite(`,"write-default":7`, "")},
	{"ignores the layout of a new table", "createTable/(partitioned|sorted|location)", ignoreMembers("partition-spec", "write-order", "location")},
	{"gives columns new IDs, but not partition fields", ".*/field-ids", rewriteResponse(`"source-id":2`, `"source-id":1`)},
	{"omits last-column-id", `createTable/format-\d|.*/add-schema-last-column`, rewriteResponse(`"last-column-id"`, `"last"`)},
	{"needs the right schema ID in a new view", "createView/schema-id", containing(`"schema-id":7`, respond(400))},
	{"creates a table for an invalid request", "createTable/invalid-.*", on("createTable", insteadOf(400, editRequest(func(c *call) {
		c.body = members{"name": c.body["name"], "schema": members{"type": "struct", "fields": []any{}}}
	})))},
	{"cannot register", "registerTable/register|registerView/register", on("register.*", respond(500))},
	{"registers objects as read-only", "register.*/commit-afterwards", on(commits, containing(`"registered"`, respond(400)))},
	{"registers another file than the requested one", ".*/invalid-file", rewrite(`\.missing\.metadata\.json`, "")},
	{"ignores overwrite", "registerTable/overwrite", containing(`"overwrite"`, func(c *call) *response {
		return c.send("GET", strings.TrimSuffix(c.URL.Path, "register")+"tables/one", "")
	})},
	{"deletes files in a drop without purge", "dropTable/keeps-files", loseFilesOfDrops("dropTable")},
	{"deletes files in unregisterTable", "unregisterTable/keeps-files", loseFilesOfDrops("unregisterTable")},
	{"keeps an unregistered table", "unregisterTable/unregister", on("unregisterTable", func(c *call) *response {
		return c.send("GET", strings.TrimSuffix(c.URL.Path, "/unregister"), "")
	})},
}

func commitFaults() []catalogFault {
	faults := []catalogFault{
		{"finds each requirement unmet", ".*-met", containing(`"requirements":\[\{.*"set-properties"`, respond(409))},
		{"checks only the first requirement", ".*/second-requirement-unmet", rewrite(`("requirements":\[\{[^}]*\})[^]]*`, "$1")},
		{"ignores unknown updates and requirements", "(" + commits + ")/unknown-.*", ignore("conform-unknown", "assert-conform-unknown")},
		{"changes the object for an invalid commit", "(" + commits + ")/invalid-.*", on(commits, func(c *call) *response {
			if a := c.forward(); a.status == 200 {
				return a
			}
			return c.send("POST", c.URL.Path, `{"requirements":[],"updates":[{"action":"set-properties","updates":{"conform.invalid":"1"}}]}`)
		})},
		{"applies the valid part of a refused commit", "updateTable/invalid-schema-id", containing(`"schema-id":99`,
			firstOf(ignore("set-current-schema"), insteadOf(200, respond(400))))},
		{"gives each partition field a new ID", ".*/add-spec-reused-field", rewrite(`\{"name":"part","source-id"`, `{"field-id":1005,"name":"part","source-id"`)},
		{"omits metadata-location with snapshots=refs", "loadTable/snapshots-refs", when(func(c *call) bool { return c.URL.RawQuery == "snapshots=refs" },
			rewriteResponse(`"metadata-location"`, `"file"`))},
		{"applies updates in reverse order", ".*/update-order", editRequest(func(c *call) { slices.Reverse(list(c.body["updates"])) })},
		{"needs the identifier", "(" + commits + ")/no-identifier", on(commits, needs("identifier"))},
		{"overwrites its metadata file", ".*/metadata-location", rewriteResponse(`"metadata-location":"[^"]*"`, `"metadata-location":"v1.json"`)},
		{"chooses another UUID for a staged table", ".*/assign-uuid", rewrite(`"uuid":"\w{8}`, `"uuid":"00000000`)},
		{"computes last-column-id from the current schema", ".*/add-schema-drop-column", rewriteResponse(`"last-column-id":3`, `"last-column-id":1`)},
		{
			"cannot select an earlier schema, spec or version", ".*-back|.*/set-current-view-version",
			rewrite(`"updates":\[\{"action":"set-(current|default)[^]]*`, `"updates":[`),
		},
		{"reads snapshot IDs as floating-point numbers", ".*/add-snapshot-large-id", rewrite(`(\d{16})\d{3}`, "${1}000")},
		{"loses the parents of snapshots", ".*/add-snapshot-history", rewrite(`"parent-snapshot-id":\d+,`, "")},
		{"does not move an existing branch", ".*/add-snapshot-second|.*/set-snapshot-ref-.*", containing(`"requirements":\[\]`, ignore("set-snapshot-ref"))},
		{
			"makes each new snapshot current", ".*/add-snapshot-unpublished",
			rewrite(`("snapshot-id":2,.*\}\})\]`, `$1,{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":2}]`),
		},
		{"does not count rows", ".*/add-snapshot-format-3", rewrite(`"added-rows":10`, `"added-rows":0`)},
		{
			"commits only the first table of a transaction", "commitTransaction/two-.*",
			on("commitTransaction", editRequest(func(c *call) { c.body["table-changes"] = list(c.body["table-changes"])[:1] })),
		},
		{"reports a conflict as an unknown state once snapshots have expired", ".*/conflict-after-expiry", doubtConflictsAfterExpiry()},
		{"refuses a repeated commit", ".*/repeat-.*", refuseRepeats()},
		// In format 1, our catalog refuses this append even without its requirement. So the fault must make the requirement true.
		{"takes null for the current snapshot", ".*/v1-assert-ref-null-unmet", containing(`"snapshot-id":2`, rewrite(`"snapshot-id":null`, `"snapshot-id":1`))},
		{"ignores assert-ref-snapshot-id", ".*/assert-ref-.*-unmet", ignore("assert-ref-snapshot-id")},
		{"ignores snapshots", ".*/add-snapshot(-format-1)?", ignore("add-snapshot", "set-snapshot-ref")},
	}
	for name := range strings.FieldsSeq(`assert-table-uuid assert-view-uuid assert-last-assigned-field-id assert-current-schema-id
		assert-last-assigned-partition-id assert-default-spec-id assert-default-sort-order-id
		upgrade-format-version add-schema set-current-schema remove-schemas add-spec set-default-spec remove-partition-specs
		add-sort-order set-default-sort-order remove-snapshots remove-snapshot-ref set-location set-properties remove-properties
		remove-statistics set-partition-statistics remove-partition-statistics add-encryption-key remove-encryption-key
		add-view-version`) {
		faults = append(faults, catalogFault{"ignores " + name, ".*/" + name + `(-unmet|-\d|-main|-rename-column)?`, ignore(name)})
	}
	return faults
}

var readFaults = []catalogFault{
	{"loads another object", "load(Table|View)/load", on("load.*", rewriteResponse(`-uuid":"\w{8}`, `-uuid":"00000000`))},
	{"lists an object of another namespace", "list(Tables|Views|Functions)/(list|empty)", on("list(Tables|Views|Functions)", func(*call) *response {
		return jsonResponse(`{"identifiers":[{"namespace":["other"],"name":"one"}]}`)
	})},
	{"returns only the snapshots of refs", ".*/snapshots-all", on("loadTable", setQuery("snapshots=refs"))},
	{"ignores snapshots=refs", ".*/snapshots-refs", on("loadTable", setQuery(""))},
	{"ignores If-None-Match", ".*/etag-current", editRequest(func(c *call) { c.Header.Del("If-None-Match") })},
	{"finds each ETag current", ".*/etag-(after|of)-.*", when(func(c *call) bool { return c.Header.Get("If-None-Match") != "" }, respond(304))},
	{"cancels each plan", ".*/empty-table|.*/fetch", rewriteResponse(`"completed"`, `"cancelled"`)},
	{"fails to cancel plans and to accept metrics", ".*/cancel|reportMetrics/(scan|commit)", on("cancelPlanning|reportMetrics", respond(500))},
	{
		"accepts metrics for a missing table in an existing namespace", "reportMetrics/missing-table",
		on("reportMetrics", func(c *call) *response {
			namespace, _, _ := strings.Cut(c.URL.Path, "/tables/")
			if c.send("GET", namespace, "").status != 200 {
				return nil
			}
			return respond(204)(c)
		}),
	},
	{"misspells storage-credentials", "loadCredentials/load", on("loadCredentials", func(*call) *response { return jsonResponse(`{"credentials":[]}`) })},
}

package agreement

// request is a POST request. $NS stands for the namespace, and $LOCATION and $UUID for the location
// and UUID of the table or view.
type request struct {
	name, path, body string
	after            []request
}

const (
	timestamp = "1234567890123" // stands for the current time
	tables    = "/namespaces/$NS/tables"
	views     = "/namespaces/$NS/views"

	identifier = `{"namespace":["$NS"],"name":"t"}`
	schema     = `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]}`
	spec       = `{"spec-id":0,"fields":[{"source-id":1,"field-id":1000,"name":"b","transform":"bucket[4]"}]}`
	order      = `{"order-id":1,"fields":[{"source-id":1,"transform":"identity","direction":"asc","null-order":"nulls-first"}]}`
	version    = `{"version-id":1,"timestamp-ms":` + timestamp + `,"schema-id":0,"summary":{"a":"b"},"default-catalog":"c",
		"default-namespace":["d"],"representations":[{"type":"sql","sql":"select 1","dialect":"spark"}]}`
	nestedSchema = `{"type":"struct","identifier-field-ids":[1],"fields":[
		{"id":1,"name":"id","type":"long","required":true,"doc":"d","initial-default":1,"write-default":1},
		{"id":2,"name":"m","required":false,"type":{"type":"map","key-id":3,"key":"string","value-id":4,"value-required":true,
			"value":{"type":"list","element-id":5,"element":"int","element-required":true}}}]}`
	statistics = `"snapshot-id":7,"statistics-path":"$LOCATION/s","file-size-in-bytes":9`
)

var (
	newNamespace = request{path: "/namespaces", body: `{"namespace":["$NS"]}`}
	newTable     = request{path: tables, body: `{"name":"t","schema":` + schema + `,"properties":{"format-version":"3"}}`}
	newView      = request{name: "createView", path: views, body: `{"name":"t","schema":` + schema + `,"view-version":` + version + `,"properties":{"a":"b"}}`}
	firstRows    = commit("snapshot", `{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}`,
		`{"action":"add-snapshot","snapshot":{"snapshot-id":7,"parent-snapshot-id":-1,"sequence-number":1,"schema-id":0,"first-row-id":0,"added-rows":1,
			"timestamp-ms":`+timestamp+`,"manifest-list":"$LOCATION/m.avro","summary":{"operation":"append","added-records":"1"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":7,"max-ref-age-ms":9,"max-snapshot-age-ms":9,"min-snapshots-to-keep":1}`)
)

func commit(name, requirements, updates string, after ...request) request {
	return request{name, tables + "/t", `{"requirements":[` + requirements + `],"updates":[` + updates + `]}`, append([]request{newTable}, after...)}
}

// requests lists the bodies to vary. They cover every update and every requirement that applies to
// an existing object.
var requests = []request{
	{"createNamespace", "/namespaces", `{"namespace":["$NS_2"],"properties":{"a":"b"}}`, nil},
	{"updateProperties", "/namespaces/$NS/properties", `{"updates":{"a":"b"},"removals":["c"]}`, nil},
	{"createTable", tables, `{"name":"t","location":"","stage-create":false,"schema":` + nestedSchema + `,"partition-spec":` + spec +
		`,"write-order":` + order + `,"properties":{"format-version":"3"}}`, nil},
	{"renameTable", "/tables/rename", `{"source":` + identifier + `,"destination":{"namespace":["$NS"],"name":"u"}}`, []request{newTable}},
	{"identifier", tables + "/t", `{"identifier":` + identifier + `,"requirements":[],"updates":[]}`, []request{newTable}},
	{"commitTransaction", "/transactions/commit", `{"table-changes":[{"identifier":` + identifier +
		`,"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],"updates":[]}]}`, []request{newTable}},
	firstRows,
	commit("requirements", `{"type":"assert-table-uuid","uuid":"$UUID"},{"type":"assert-last-assigned-field-id","last-assigned-field-id":1},
		{"type":"assert-current-schema-id","current-schema-id":0},{"type":"assert-last-assigned-partition-id","last-assigned-partition-id":999},
		{"type":"assert-default-spec-id","default-spec-id":0},{"type":"assert-default-sort-order-id","default-sort-order-id":0}`, ``),
	commit("table", ``, `{"action":"assign-uuid","uuid":"$UUID"},{"action":"upgrade-format-version","format-version":3},{"action":"set-location","location":"$LOCATION"}`),
	commit("properties", ``, `{"action":"set-properties","updates":{"a":"b"}},{"action":"remove-properties","removals":["c"]}`),
	commit("oldProperties", ``, `{"action":"set-properties","updated":{"a":"b"}},{"action":"remove-properties","removed":["c"]}`),
	commit("schema", ``, `{"action":"add-schema","last-column-id":1,"schema":`+schema+`},{"action":"set-current-schema","schema-id":0},{"action":"remove-schemas","schema-ids":[5]}`),
	commit("spec", ``, `{"action":"add-spec","spec":`+spec+`},{"action":"set-default-spec","spec-id":-1},{"action":"remove-partition-specs","spec-ids":[5]}`),
	commit("order", ``, `{"action":"add-sort-order","sort-order":`+order+`},{"action":"set-default-sort-order","sort-order-id":-1}`),
	commit("expiry", ``, `{"action":"remove-snapshot-ref","ref-name":"main"},{"action":"remove-snapshots","snapshot-ids":[7]}`, firstRows),
	commit("statistics", ``, `{"action":"set-statistics","snapshot-id":7,"statistics":{`+statistics+`,"file-footer-size-in-bytes":1,
			"blob-metadata":[{"type":"t","snapshot-id":7,"sequence-number":1,"fields":[1],"properties":{"a":"b"}}]}},
		{"action":"set-partition-statistics","partition-statistics":{`+statistics+`}},
		{"action":"remove-statistics","snapshot-id":8},{"action":"remove-partition-statistics","snapshot-id":8}`),
	commit("keys", ``, `{"action":"add-encryption-key","encryption-key":{"key-id":"k","encrypted-key-metadata":"YWJj","encrypted-by-id":"e","properties":{"a":"b"}}},
		{"action":"remove-encryption-key","key-id":"l"}`),
	newView,
	{"replaceView", views + "/t", `{"identifier":` + identifier + `,"requirements":[{"type":"assert-view-uuid","uuid":"$UUID"}],
		"updates":[{"action":"add-view-version","view-version":` + version + `},{"action":"set-current-view-version","view-version-id":1}]}`, []request{newView}},
}

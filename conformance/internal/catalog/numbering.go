package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// numbering describes how an engine assigns column IDs in a new table or view. The specs only
// require the IDs to be unique. A server may reassign them on creation, but must then update every
// reference to them.
type numbering struct {
	id, title string
	// ids contains the ID for each # in numberedColumns.
	ids            []int
	firstPartition int
}

var numberings = []numbering{
	{"from-zero", "from 0, as Spark does", []int{0, 1, 5, 4, 6, 2, 7, 8, 3}, 1000},
	{"by-level", "level by level, as PyIceberg does", []int{1, 2, 5, 7, 6, 3, 8, 9, 4}, 1000},
	{"columns-first", "before their nested fields, with partition field IDs from 1001", []int{1, 2, 5, 6, 7, 3, 8, 9, 4}, 1001},
	{"depth-first", "depth-first", []int{1, 2, 3, 4, 5, 6, 7, 8, 9}, 1000},
	{"with-gaps", "with gaps, as in a copy of an old table", []int{12, 3, 40, 41, 7, 1000, 1001, 1002, 1}, 1004},
}

var numberedColumns = join(
	`{"id":#,"name":"id","required":true,"type":"long"}`,
	`{"id":#,"name":"s","required":false,"type":{"type":"struct","fields":[`+
		`{"id":#,"name":"l","required":false,"type":`+listOf(`"string"`)+`},{"id":#,"name":"id","required":false,"type":"long"}]}}`,
	`{"id":#,"name":"m","required":false,"type":`+mapOf(`"string"`, `"long"`)+`}`,
	`{"id":#,"name":"last","required":true,"type":"long"}`)

func numberingCases() (cases []definition) {
	for _, n := range numberings {
		add := func(prefix, subject string, run func(*caseRun)) {
			cases = append(cases, newCase(prefix+"ids-"+n.id, should, "schema StructField", "the columns of "+subject+" can be numbered "+n.title, run))
		}
		add("createTable/", "a table", n.testTable)
		add("createTable/staged-", "a staged table", n.testStagedTable)
		add("createView/", "a view", n.testView)
		add("replaceView/", "a new view version", n.testViewVersion)
	}
	return cases
}

func (n numbering) columns() string {
	text := numberedColumns
	for _, id := range n.ids {
		text = strings.Replace(text, "#", fmt.Sprint(id), 1)
	}
	return text
}

// tableFields returns the fields of a create request whose identifier fields, partition spec and
// sort order refer to the columns "id" and "last".
func (n numbering) tableFields() string {
	return fmt.Sprintf(`"schema":{"type":"struct","schema-id":0,"identifier-field-ids":[%[1]d,%[2]d],"fields":[%[3]s]},`+
		`"partition-spec":{"spec-id":0,"fields":[{"field-id":%[4]d,"source-id":%[2]d,"name":"last","transform":"identity"},`+
		`{"field-id":%[5]d,"source-id":%[1]d,"name":"id_bucket","transform":"bucket[16]"}]},`+
		`"write-order":{"order-id":1,"fields":[{"source-id":%[1]d,"transform":"identity","direction":"asc","null-order":"nulls-first"},`+
		`{"source-id":%[2]d,"transform":"identity","direction":"desc","null-order":"nulls-last"}]}`,
		n.ids[0], n.ids[len(n.ids)-1], n.columns(), n.firstPartition, n.firstPartition+1)
}

func (n numbering) testTable(r *caseRun) {
	o := r.newName(rest.Tables)
	q := o.createRequest(n.tableFields())
	r.expectCreated(o, q, r.succeed(q))
	r.expectReferences(o)
	r.prependColumn(o)
}

func (n numbering) testStagedTable(r *caseRun) {
	o := r.newName(rest.Tables)
	staging := o.createRequest(n.tableFields() + `,"stage-create":true`)
	r.expectContent("in the response's metadata", o.update(r.succeed(staging)), creationEffect(rest.AsObject(staging.Body)))
	r.expectReferences(o)
	// The engine writes its files with the staged IDs, so the commit must keep them.
	q := o.stagedCommitWithLayout()
	r.expectCommitted(o, q, r.succeed(q))
}

func (n numbering) testView(r *caseRun) {
	o := r.newName(rest.Views)
	q := o.createRequest(schemaField(n.columns()))
	r.expectCreated(o, q, r.succeed(q))
}

func (n numbering) testViewVersion(r *caseRun) {
	o := r.newObject(rest.Views)
	schema := fmt.Sprintf(`{"action":"add-schema","last-column-id":%d,"schema":{"type":"struct","schema-id":1,"fields":[%s]}}`, slices.Max(n.ids), n.columns())
	got := r.succeed(o.commitRequest("", join(schema, addVersion(2, sparkSQL), useLastVersion)))
	r.expectApplied(o, got, columnsPattern(n.columns())) // no files depend on a view's column IDs
}

// expectReferences fails the case unless the identifier fields, partition spec and sort order from
// tableFields still refer to the same columns.
func (r *caseRun) expectReferences(o *object) {
	ids := o.columnIDs()
	first := jsonObject{"source-id": ids["id"]}
	last := jsonObject{"source-id": ids["last"]}
	r.expectContent("in the table metadata", o.metadata, jsonObject{
		"current-schema":     jsonObject{"identifier-field-ids": exactSet{ids["id"], ids["last"]}},
		"default-spec":       jsonObject{"fields": exactList{last, first}},
		"default-sort-order": jsonObject{"fields": exactList{first, last}},
	})
}

// columnIDs maps the names of the current top-level columns to their IDs.
func (o *object) columnIDs() map[string]int64 {
	ids := map[string]int64{}
	for _, field := range rest.AsList(rest.AsObject(o.metadata["current-schema"])["fields"]) {
		ids[fmt.Sprint(rest.AsObject(field)["name"])] = asInt(rest.AsObject(field)["id"])
	}
	return ids
}

// prependColumn adds a column in first position, as ALTER TABLE can. That puts the IDs out of
// order, and the server must keep them as they are.
func (r *caseRun) prependColumn(o *object) {
	id := int(asInt(o.metadata["last-column-id"])) + 1
	schema := jsonObject{}
	maps.Copy(schema, rest.AsObject(o.metadata["current-schema"]))
	schema["schema-id"] = asInt(schema["schema-id"]) + 1
	schema["fields"] = append([]any{rest.Column(id, "added")}, rest.AsList(schema["fields"])...)

	q := o.commitRequest(`{"type":"assert-last-assigned-field-id","last-assigned-field-id":${last-column-id}}`, "")
	rest.AsObject(q.Body)["updates"] = []any{jsonObject{"action": "add-schema", "last-column-id": id, "schema": schema}, parse(useLastSchema)}
	r.expectCommitted(o, q, r.succeed(q))
}

package catalog

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// engineCases send the combinations of fields and updates that engines use for ordinary statements.
var engineCases = []definition{
	newCase("createTable/engine-empty-layout", should, createSource, "an empty partition spec and sort order are accepted, as DuckDB sends them", func(r *caseRun) {
		o := r.newName(rest.Tables)
		// The PartitionSpec schema allows additional fields, such as type.
		q := o.createRequest(`"partition-spec":{"spec-id":0,"type":"struct","fields":[]},"write-order":{"order-id":0,"fields":[]}`)
		r.expectApplied(o, r.succeed(q), hasColumns)
	}),
	newCase("createTable/engine-final-slash", should, createSource, "a location can end with a slash, as ClickHouse sends it", func(r *caseRun) {
		first, _ := r.locationFactory()
		dir, name := path.Split(strings.TrimRight(fmt.Sprint(first.metadata["location"]), "/"))
		o := first.sibling(rest.Tables, "two")
		r.expectApplied(o, r.succeed(o.createRequest(`"location":`+encode(dir+"slash-"+name+"/"))), hasColumns)
		r.commit("", o, setProperty)
	}),
	newCase("updateTable/engine-explicit-ids", should, "schema SetCurrentSchemaUpdate", "a commit selects its new schema, spec and sort order by explicit ID, as DuckDB does",
		func(r *caseRun) {
			// The server assigns the IDs, so use a control table to find out which ones to expect.
			o, control := r.newTablePair()
			r.requireColumnIDs(o)
			updates := join(evolveSchema, evolveSpec, evolveOrder)
			r.prepareFeature("", control, updates)
			if findMismatch("", parse(`{"current-schema-id":1,"default-spec-id":1,"default-sort-order-id":1}`), control.metadata) != nil {
				r.skipf("the server reassigned the IDs that the client proposed")
			}
			r.commit("", o, strings.ReplaceAll(updates, ":-1", ":1"))
		}),
	// The spec doesn't say whether a partition spec may be added before the current schema is set.
	newCase("updateTable/"+lateSchema, quality, "schema AssertCreate", "a staged table's commit can set the current schema last, as DuckDB does", testLateSchema),
	// The specs call for a null snapshot-id in the requirement and no parent-snapshot-id.
	newCase("updateTable/"+firstAppend, quality, snapshotSource, "parent-snapshot-id -1 and a ref requirement without snapshot-id are accepted, as ClickHouse sends them",
		func(r *caseRun) {
			o := r.newTableWithSnapshots(0)
			r.OnResponse = nil // echoing this parent is not the server's mistake
			q := o.commitRequest(`{"type":"assert-ref-snapshot-id","ref":"main"}`, join(addSnapshot(1, -1, 1), setMain(1)))
			r.expectApplied(o, r.commitSnapshot(q), isAtSnapshot(1))
		}),
	newCase("updateTable/engine-replace", should, "", "one commit replaces the schema, partition spec, sort order and data, as REPLACE TABLE does", testReplacement),
	newCase("updateTable/engine-replace-data", should, "", "one commit reselects the current schema, spec and sort order and replaces the data, as Spark does", func(r *caseRun) {
		r.prepareFeature("removing the main branch", r.newTableWithSnapshots(1), removeMain)
		r.commit("", r.newTableWithSnapshots(1), `{"action":"set-current-schema","schema-id":${current-schema-id}}`,
			`{"action":"set-default-spec","spec-id":${default-spec-id}}`, `{"action":"set-default-sort-order","sort-order-id":${default-sort-order-id}}`,
			removeMain, setProperty, addSnapshot(2, 0, 2), setMain(2))
	}),
	newCase("updateTable/engine-statistics", should, "schema SetStatisticsUpdate", "one commit adds a snapshot and its statistics, as Trino does",
		func(r *caseRun) {
			control := r.newTableWithSnapshots(1)
			r.prepareFeature("statistics", control, setStatistics)
			r.commit("", r.create(control.sibling(rest.Tables, "two")), appendSnapshot(1), setStatistics)

			o := r.stage(control.sibling(rest.Tables, "staged"))
			q := o.stagedCommit(join(`{"action":"remove-properties","removals":["conform.old"]}`, appendSnapshot(1), setStatistics))
			r.expectCommitted(o, q, r.succeed(q))
		}),
	newCase("reportMetrics/engine-masked-filter", should, "schema ScanReport", "a filter can contain sanitized values, as the Java client sends them", func(r *caseRun) {
		report := strings.Replace(scanReport, "true", `{"type":"eq","term":"id","value":"(1-digit-int)"}`, 1)
		r.succeed(rest.Post(r.newTableWithSnapshots(1).path()+"/metrics", parse(report)))
	}),
	newCase("commitTransaction/engine-alter", should, "", "a transaction adds a column and a snapshot to a table, as DuckDB does", func(r *caseRun) {
		o := r.newTableWithSnapshots(1)
		r.requireColumnIDs(o)
		requirements := join(`{"type":"assert-current-schema-id","current-schema-id":${current-schema-id}}`, uuidRequirement(rest.Tables).met, assertMain(1))
		change := o.commitBody(requirements, join(appendSnapshot(2), evolveSchema))
		r.succeed(transaction(change))
		r.expectStored(o, commitEffect(o.metadata, change))
	}),
}

const (
	firstAppend = "engine-first-append"
	lateSchema  = "engine-late-schema"
	removeMain  = `{"action":"remove-snapshot-ref","ref-name":"main"}`
)

func testLateSchema(r *caseRun) {
	o := r.stage(r.newName(rest.Tables))
	q := o.stagedCommit("")
	body := rest.AsObject(q.Body)
	var updates, last []any
	for _, update := range rest.AsList(body["updates"]) {
		switch fmt.Sprint(rest.AsObject(update)["action"]) {
		case "set-current-schema":
			last = append(last, parse(o.expand(`{"action":"set-current-schema","schema-id":${current-schema-id}}`)))
		case "set-default-spec", "set-default-sort-order":
			updates = append(updates, parse(strings.Replace(encode(update), "-1", "0", 1)))
		default:
			updates = append(updates, update)
		}
	}
	body["updates"] = slices.Concat(updates, last)
	r.expectApplied(o, r.succeed(q), hasColumns)
}

// testReplacement drops the columns that the old partition spec and sort order use, and restarts
// main from a snapshot with no parent.
func testReplacement(r *caseRun) {
	r.prepareFeature("removing the main branch", r.newTableWithSnapshots(1), removeMain)
	o := commitCase{snapshots: 1, before: join(evolveSpec, evolveOrder)}.prepare(r, rest.Tables)
	updates := join(removeMain, addSchema(newColumn), useLastSchema,
		`{"action":"add-spec","spec":{"spec-id":2,"fields":[{"field-id":1001,"source-id":4,"name":"added_month","transform":"month"}]}}`, useLastSpec,
		strings.Replace(addOrder(4), `"order-id":1`, `"order-id":2`, 1), useLastOrder,
		strings.Replace(addSnapshot(2, 0, 2), `"schema-id":${current-schema-id},`, "", 1), setMain(2))
	r.commit("", o, updates)
}

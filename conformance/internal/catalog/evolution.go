package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// evolutionCases combine features that other cases test separately. Each one reproduces or
// resembles a bug in a released catalog.
func evolutionCases() []definition {
	cases := slices.Concat(defineCommits(rest.Tables, unusualProperties, combinedUpdates), defineCommits(rest.Views, unusualProperties), combinedCases)
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		cases = append(cases,
			newCase(commitOperation(k)+"/remove-last-property", must, "schema RemovePropertiesUpdate", "all properties can be removed", func(r *caseRun) {
				o := r.newObject(k)
				q := o.commitRequest("", "")
				rest.AsObject(q.Body)["updates"] = []any{jsonObject{"action": "remove-properties", "removals": slices.Sorted(maps.Keys(rest.AsObject(o.metadata["properties"])))}}
				r.expectApplied(o, r.tryFeature("removing server-assigned properties", q), `{"properties":{"conform.old":null}}`)
			}),
			newCase(commitOperation(k)+"/same-location-as-load", quality, "response 200", "a commit and the next load return the same metadata-location", func(r *caseRun) {
				o := r.newObject(k)
				committed := r.prepare(o.commitRequest("", setProperty)).Field("metadata-location")
				if r.load(o); o.file != committed {
					r.failf("the commit returned metadata-location %q, but the next load returned %q", committed, o.file)
				}
			}))
	}
	return cases
}

const (
	mixedCase    = `{"conform.Key":"Upper","conform.key":"lower","conform.empty":""}`
	removeFirst  = `{"action":"remove-snapshots","snapshot-ids":[1]}`
	nestedSchema = `"type":"struct","schema-id":0,"fields":[` +
		`{"id":1,"name":"s","required":true,"type":{"type":"struct","fields":[{"id":2,"name":"a","type":"long","required":true}]}},` +
		`{"id":3,"name":"n","type":"long","required":true}]`
)

var longProperty = `{"conform.long":"` + rest.LongText + `"}`

var unusualProperties = []commitCase{
	{
		id: "property-case", title: "properties preserve letter case and empty values", source: "schema SetPropertiesUpdate", level: should,
		updates: `{"action":"set-properties","updates":` + mixedCase + `}`, want: `{"properties":` + mixedCase + `}`,
	},
	{
		id: "property-length", title: "a long property value is either stored in full or rejected", source: "schema SetPropertiesUpdate", feature: "long properties",
		updates: `{"action":"set-properties","updates":` + longProperty + `}`, want: `{"properties":` + longProperty + `}`,
	},
}

var combinedUpdates = []commitCase{
	{
		id: "append-and-expire", title: "one commit adds a snapshot and removes its parent", source: "schema RemoveSnapshotsUpdate", level: should, snapshots: 1,
		updates: join(appendSnapshot(2), removeFirst), want: isAtSnapshot(2),
	},
	{
		id: "two-appends", title: "one commit adds two snapshots", source: snapshotSource, feature: "two snapshots in one commit", snapshots: 1,
		updates: join(appendSnapshot(2), appendSnapshot(3)), want: `{"current-snapshot-id":3,"last-sequence-number":3}`,
	},
	{
		id: "replace-statistics", title: "new statistics for a snapshot replace the old ones", source: "schema SetStatisticsUpdate", level: should,
		feature: "statistics", snapshots: 1, before: setStatistics, updates: strings.Replace(setStatistics, "1.stats", "2.stats", 1),
		want: `{"statistics":[{"statistics-path":"${location}/metadata/2.stats"}]}`, gone: `{"statistics":[` + statistics + `]}`,
	},
	{
		id: "separate-statistics", title: "removing partition statistics keeps the table statistics", source: "schema RemovePartitionStatisticsUpdate",
		feature: "partition statistics", snapshots: 1, before: join(setStatistics, setPartitionStatistics), needs: `{"statistics":[{"snapshot-id":1}]}`,
		updates: `{"action":"remove-partition-statistics","snapshot-id":1}`, want: `{"statistics":[` + statistics + `]}`,
	},
	// Appends to different branches can both meet their requirements and still have the same
	// sequence number.
	{
		id: "late-sequence-number", title: "a stale sequence number returns 409, so that the client retries", source: tableSpec + "Sequence Numbers",
		level: quality, feature: otherRefs, snapshots: 1, before: join(addSnapshot(2, 1, 2), setRef("audit", "branch", 2)), needs: `{"snapshots":[{"snapshot-id":2}]}`,
		requirements: assertMain(1), updates: join(addSnapshot(3, 1, 2), setMain(3)), rejection: &commitFailed,
	},
	{
		id: "unassigned-schema-id", title: "the read-only ID of a new schema is ignored, even if it is -1", source: "schema Schema", level: quality,
		updates: strings.Replace(evolveSchema, `"schema-id":1`, `"schema-id":-1`, 1), want: hasNewColumn,
	},
}

var combinedCases = []definition{
	newCase("createTable/nested-layout", should, partitioningSource, "a partition spec and a sort order can use a nested column", func(r *caseRun) {
		r.testNestedColumn(`"schema":{`+nestedSchema+`},"partition-spec":`+partitionSpec(0, 2, "bucket[16]")+`,"write-order":`+sortOrder(2),
			`{"default-spec":{"fields":[{"source-id":%d}]},"default-sort-order":{"fields":[{"source-id":%[1]d}]}}`)
	}),
	newCase("createTable/nested-identifier", should, tableSpec+"Identifier Field IDs", "a nested column can be an identifier field", func(r *caseRun) {
		r.testNestedColumn(`"schema":{"identifier-field-ids":[2],`+nestedSchema+`}`, `{"current-schema":{"identifier-field-ids":[%d]}}`)
	}),
	newCase("createTable/field-id-zero", quality, typesSource, "a column can have ID 0, as Spark and Paimon send it", func(r *caseRun) {
		o := r.newName(rest.Tables)
		r.expectApplied(o, r.succeed(o.createRequest(schemaField(strings.Replace(columns, `"id":1`, `"id":0`, 1)))), hasColumns)
	}),
	newCase("updateTable/drop-partition-field", should, tableSpec+"Partition Evolution", "the last partition field can be dropped", func(r *caseRun) {
		o := r.newName(rest.Tables)
		o.update(r.prepare(o.createRequest(`"partition-spec":` + partitionSpec(0, 1, "bucket[16]"))))
		r.requireColumnIDs(o)
		spec := `{"spec-id":1,"fields":[]}`
		if asInt(o.metadata["format-version"]) == 1 { // v1 can't remove a partition field
			spec = partitionSpec(1, 1, "void")
		}
		r.commit("", o, `{"action":"add-spec","spec":`+spec+`}`, useLastSpec)
	}),
	newCase("updateTable/expire-tagged", should, metadataSource, "no tag points to a removed snapshot", func(r *caseRun) {
		o := r.newTableWithSnapshots(2)
		r.tryFeature(otherRefs, o.commitRequest("", setRef("v1", "tag", 1)))
		r.send(o.commitRequest("", removeFirst)) // the server may reject this or remove the tag too
		if rest.AsObject(r.load(o)["refs"])["v1"] != nil {
			r.expectContent("the tag was kept without its snapshot", o.metadata, `{"snapshots":[{"snapshot-id":1}]}`)
		}
	}),
	newCase("updateTable/metadata-log", quality, metadataSource, "metadata-log lists the previous metadata files", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		var log []any
		for n := range 2 {
			log = append(log, jsonObject{"metadata-file": o.file})
			o.update(r.prepare(o.commitRequest("", setNumbered(n))))
			r.requireSetup(o, fmt.Sprintf(`{"properties":{"conform.%d":"1"}}`, n))
		}
		r.expectPattern(runner.WrongDetail, "in the metadata", r.load(o), encode(jsonObject{"metadata-log": log}))
	}),
	newCase("replaceView/old-version", should, "schema SetCurrentViewVersionUpdate", "a view version from an hour ago can become current again", func(r *caseRun) {
		o := r.newName(rest.Views)
		version := rest.ViewVersion(1, o.namespace, "select 1")
		version["timestamp-ms"] = time.Now().Add(-time.Hour).UnixMilli()
		o.update(r.tryFeature("view versions with an old timestamp", o.createRequest(`"view-version":`+encode(version))))
		if len(rest.AsList(o.update(r.prepare(o.commitRequest("", replaceVersion(-1, sparkSQL))))["versions"])) < 2 {
			r.skipf("the server kept only one view version")
		}
		r.requireSetup(o, hasNewVersion)
		r.expectApplied(o, r.succeed(o.commitRequest("", `{"action":"set-current-view-version","view-version-id":${first:current-version-id}}`)),
			`{"current-version":{"representations":[{"sql":"select 1"}]}}`)
	}),
	newCase("updateProperties/remove-last-property", must, "", "a namespace still exists after all of its properties are removed", func(r *caseRun) {
		name := r.newNamespaceWithProperties()
		body := jsonObject{"removals": slices.Sorted(maps.Keys(r.loadProperties(name)))}
		r.tryFeature("removing server-assigned properties", propertiesRequest(name, encode(body)))
		r.succeed(rest.Get(rest.NamespacePath(name)))
		r.expectProperties(name, `{"conform.old":null,"conform.kept":null}`)
	}),
}

// testNestedColumn creates a table with nestedSchema. pattern is a format string that takes the ID
// that the server assigned to s.a.
func (r *caseRun) testNestedColumn(changes, pattern string) {
	o := r.newName(rest.Tables)
	r.succeed(o.createRequest(changes))
	var id int64
	for _, field := range rest.AsList(rest.AsObject(r.load(o)["current-schema"])["fields"]) {
		for _, inner := range rest.AsList(rest.AsObject(rest.AsObject(field)["type"])["fields"]) {
			id = asInt(rest.AsObject(inner)["id"])
		}
	}
	r.expectContent("after reloading the table", o.metadata, fmt.Sprintf(pattern, id))
}

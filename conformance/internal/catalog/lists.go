package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// This file tests each list in a request with several valid elements. For an optional feature, a
// single-element request goes first: a server that accepts it must also accept the longer list.

func listCases() []definition {
	cases := slices.Concat(removalLists, requirementLists, otherLists)
	for _, c := range commitLists() {
		cases = append(cases, newCase(commitOperation(c.kind)+"/several-"+c.id, should, c.source, c.title, c.run))
	}
	return cases
}

// listCommit is a commit whose expected effect is derived from its updates.
type listCommit struct {
	id, title, source string
	kind              rest.Kind
	// format, snapshots and feature are as in commitCase.
	format    int
	snapshots int64
	feature   string
	// before holds the updates of each setup commit. These commits also establish that the server
	// supports the feature.
	before  []string
	updates string
	// want is an optional extra pattern for the metadata.
	want string
}

func (c listCommit) run(r *caseRun) {
	o := commitCase{format: c.format, snapshots: c.snapshots, updates: c.updates}.prepare(r, c.kind)
	r.requireElements(o, "snapshots", int(c.snapshots))
	for _, updates := range c.before {
		r.prepareFeature(c.feature, o, updates)
	}
	r.commit("", o, c.updates)
	r.expectContent("in the reloaded metadata", o.metadata, c.want)
}

// prepareFeature sends a setup commit that another case tests. It skips this case if the server
// doesn't support the feature or gets it wrong.
func (r *caseRun) prepareFeature(feature string, o *object, updates string) {
	if r.Err != nil {
		return
	}
	a := r.try(func() { r.commit(feature, o, updates) })
	if a.Status == runner.Fail {
		a.err = runner.Repeatsf("depends on a simpler commit, which failed: %s", a.Finding)
	}
	r.endWith(a, a.err)
}

// requireElements skips the case if a metadata list has fewer than n elements, as it does on
// servers that keep no history.
func (r *caseRun) requireElements(o *object, list string, n int) {
	if len(rest.AsList(o.metadata[list])) < n {
		r.end(runner.Repeatsf("needs %d %s, but the server kept fewer", n, list))
	}
}

// forEach expands the template once per number, replacing every #, and joins the results with
// commas.
func forEach(template string, numbers ...int) string {
	return join(rest.Map(numbers, func(n int) string { return strings.ReplaceAll(template, "#", fmt.Sprint(n)) })...)
}

// Templates for forEach.
const (
	nthTag        = `{"action":"set-snapshot-ref","ref-name":"v#","type":"tag","snapshot-id":#}`
	nthTagRemoval = `{"action":"remove-snapshot-ref","ref-name":"v#"}`
	nthKey        = `{"action":"add-encryption-key","encryption-key":{"key-id":"k#","encrypted-key-metadata":"Y29uZm9ybQ=="}}`
	nthBlob       = `{"type":"apache-datasketches-theta-v1","snapshot-id":1,"sequence-number":1,"fields":[#],"properties":{"ndv":"#"}}`
	nthSchema     = `{"action":"add-schema","last-column-id":4,"schema":{"type":"struct","schema-id":#,"fields":[` + columns +
		`,{"id":4,"name":"added#","type":"date","required":false}]}},` + useLastSchema
	nthOrder = `{"action":"add-sort-order","sort-order":{"order-id":#,"fields":[` +
		`{"source-id":#,"transform":"identity","direction":"asc","null-order":"nulls-first"}]}},` + useLastOrder
)

// nthSpec returns the updates that replace the partition field of a table for the n-th time.
func nthSpec(n int) string {
	const update = `{"action":"add-spec","spec":{"spec-id":%d,"fields":[{"field-id":%d,"source-id":1,"name":"part%[1]d","transform":"bucket[%[1]d]"}]}}`
	return join(fmt.Sprintf(update, n, 999+n), useLastSpec)
}

func commitLists() []listCommit {
	all := slices.Concat(snapshotLists(), layoutLists)
	for i := range all {
		all[i].kind = rest.Tables
	}
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		all = append(all, listCommit{
			id: "properties", title: "one update sets several properties", source: "schema SetPropertiesUpdate", kind: k,
			updates: `{"action":"set-properties","updates":{"conform.old":"2",` + numberedProperties + `}}`,
		}, listCommit{
			id: "removals", title: "one update removes several properties", source: "schema RemovePropertiesUpdate", kind: k,
			before:  []string{`{"action":"set-properties","updates":{` + numberedProperties + `}}`},
			updates: `{"action":"remove-properties","removals":[` + numberedRemovals + `]}`,
		})
	}
	return append(all, listCommit{
		id: "versions", title: "version ID -1 selects the last of several added versions", source: "schema SetCurrentViewVersionUpdate", kind: rest.Views,
		updates: join(addSchema(columns, newColumn), addVersion(2, sparkSQL), addVersion(3, strings.Replace(sparkSQL, "2", "3", 1)), useLastVersion),
	}, listCommit{
		id: "default-levels", title: "a view version keeps a multi-level default namespace", source: "schema ViewVersion", kind: rest.Views,
		updates: withDefaultLevels(replaceVersion(-1, sparkSQL)),
	})
}

var (
	numberedProperties = forEach(`"conform.item#":"#"`, 1, 2, 3, 4)
	numberedRemovals   = forEach(`"conform.item#"`, 4, 1, 2)
)

func withDefaultLevels(version string) string {
	return strings.Replace(version, `["sales"]`, `["sales","europe","north"]`, 1)
}

func snapshotLists() []listCommit {
	template := strings.NewReplacer(`"snapshot-id":1`, `"snapshot-id":#`, `"sequence-number":1`, `"sequence-number":#`, "/1.", "/#.").Replace
	const removeStatistics = `{"action":"remove-statistics","snapshot-id":#}`
	return []listCommit{
		{
			id: "snapshot-ids", title: "one update removes several snapshots", source: "schema RemoveSnapshotsUpdate", snapshots: 5,
			updates: `{"action":"remove-snapshots","snapshot-ids":[4,1,2]}`, want: isAtSnapshot(5),
		},
		{
			id: "expiries", title: "several updates remove one snapshot each", source: "schema RemoveSnapshotsUpdate", snapshots: 4,
			updates: forEach(`{"action":"remove-snapshots","snapshot-ids":[#]}`, 2, 1, 3), want: isAtSnapshot(4),
		},
		{
			id: "refs", title: "one commit sets several tags", source: refSource, snapshots: 3, feature: otherRefs,
			before: []string{setRef("first", "tag", 1)}, updates: forEach(nthTag, 3, 1, 2), want: isAtSnapshot(3),
		},
		{
			id: "ref-removals", title: "one commit removes several tags", source: "schema RemoveSnapshotRefUpdate", snapshots: 4, feature: otherRefs,
			before:  []string{forEach(nthTag, 1, 2, 3, 4), forEach(nthTagRemoval, 4)},
			updates: forEach(nthTagRemoval, 3, 1), want: `{"refs":{"v2":{"snapshot-id":2}}}`,
		},
		{
			id: "blobs", title: "a statistics file keeps one blob per column, as Trino sends it", source: "schema SetStatisticsUpdate", snapshots: 2,
			feature: "statistics", before: []string{forEach(template(setStatistics), 2)},
			updates: strings.Replace(setStatistics, `"fields":[1]}`, `"fields":[1]},`+forEach(nthBlob, 2, 3), 1),
		},
		{
			id: "blob-fields", title: "a statistics blob keeps its fields in order", source: "schema SetStatisticsUpdate", snapshots: 2,
			feature: "statistics", before: []string{forEach(template(setStatistics), 2)},
			updates: strings.Replace(setStatistics, `"fields":[1]`, `"fields":[3,1,2]`, 1),
		},
		{
			id: "statistics", title: "one commit sets the statistics of several snapshots", source: "schema SetStatisticsUpdate", snapshots: 3,
			feature: "statistics", before: []string{setStatistics}, updates: forEach(template(setStatistics), 3, 2), want: `{"statistics":[{"snapshot-id":1}]}`,
		},
		{
			id: "partition-statistics", title: "one commit sets the partition statistics of several snapshots", source: "schema SetPartitionStatisticsUpdate",
			snapshots: 3, feature: "partition statistics", before: []string{setPartitionStatistics},
			updates: forEach(template(setPartitionStatistics), 3, 2), want: `{"partition-statistics":[{"snapshot-id":1}]}`,
		},
		{
			id: "statistics-removals", title: "one commit removes several snapshots and their statistics", source: "schema RemoveStatisticsUpdate",
			snapshots: 4, feature: "statistics", before: []string{forEach(template(setStatistics), 1, 2, 3, 4), forEach(removeStatistics, 3)},
			updates: join(forEach(removeStatistics, 1, 2), `{"action":"remove-snapshots","snapshot-ids":[1,2]}`),
		},
		{
			id: "keys", title: "one commit adds several encryption keys", source: "schema AddEncryptionKeyUpdate", format: 3,
			feature: "encryption keys", before: []string{addKey}, updates: forEach(nthKey, 1, 2, 3), want: hasKey,
		},
	}
}

var layoutLists = []listCommit{
	{
		id: "schemas", title: "schema ID -1 selects the last of several added schemas", source: "schema SetCurrentSchemaUpdate",
		updates: forEach(nthSchema, 1, 2, 3), want: `{"schemas":[` + forEach(`{"fields":[{"name":"added#"}]}`, 1, 2) + `]}`,
	},
	{
		id: "specs", title: "spec ID -1 selects the last of several added partition specs", source: "schema SetDefaultSpecUpdate", format: 2,
		updates: join(nthSpec(1), nthSpec(2), nthSpec(3)), want: `{"partition-specs":[` + forEach(`{"fields":[{"name":"part#"}]}`, 1, 2) + `]}`,
	},
	{
		id: "orders", title: "sort order ID -1 selects the last of several added sort orders", source: "schema SetDefaultSortOrderUpdate",
		updates: forEach(nthOrder, 1, 2, 3), want: `{"sort-orders":[` + forEach(`{"fields":[{"source-id":#}]}`, 1, 2) + `]}`,
	},
	{
		id: "partition-fields", title: "a partition spec keeps several fields, even with the same source column", source: partitioningSource,
		updates: `{"action":"add-spec","spec":{"spec-id":1,"fields":[{"field-id":1000,"source-id":3,"name":"n","transform":"identity"},` +
			`{"field-id":1001,"source-id":2,"name":"text_trunc","transform":"truncate[4]"},` +
			`{"field-id":1002,"source-id":2,"name":"text_bucket","transform":"bucket[8]"}]}},` + useLastSpec,
		want: `{"last-partition-id":1002}`,
	},
	{
		id: "sort-fields", title: "a sort order keeps its fields in order", source: sortingSource,
		updates: `{"action":"add-sort-order","sort-order":{"order-id":1,"fields":[` +
			`{"source-id":3,"transform":"bucket[8]","direction":"asc","null-order":"nulls-first"},` +
			`{"source-id":1,"transform":"identity","direction":"desc","null-order":"nulls-first"},` +
			`{"source-id":3,"transform":"identity","direction":"asc","null-order":"nulls-last"}]}},` + useLastOrder,
	},
}

var removalLists = []definition{
	newCase("updateTable/several-schema-ids", should, "schema RemoveSchemasUpdate", "one update removes several unused schemas", func(r *caseRun) {
		r.testRemovals("remove-schemas", "current-schema-id", func(n int) string { return forEach(nthSchema, n) })
	}),
	newCase("updateTable/several-spec-ids", should, "schema RemovePartitionSpecsUpdate", "one update removes several unused partition specs", func(r *caseRun) {
		r.testRemovals("remove-partition-specs", "default-spec-id", nthSpec)
	}),
	newCase("updateProperties/several-removals", should, "", "one request removes and sets several properties", func(r *caseRun) {
		name := r.newNamespaceWithProperties()
		r.succeed(propertiesRequest(name, `{"removals":[],"updates":{`+numberedProperties+`}}`))
		got := r.succeed(propertiesRequest(name, `{"removals":[`+numberedRemovals+`],"updates":{"conform.old":"2","conform.new":"1"}}`))
		r.expectProperties(name, `{"conform.old":"2","conform.new":"1","conform.item3":"3",`+forEach(`"conform.item#":null`, 1, 2, 4)+`}`)
		r.inspect(got)
		r.expectNames("/removed in the response", asStrings(bodyOf(got)["removed"]), "conform.item1", "conform.item2", "conform.item4")
	}),
}

// testRemovals replaces a table's schema or partition spec five times, removes one of the old ones,
// and then removes three more in a single update. selector is the metadata field that holds the
// current ID.
func (r *caseRun) testRemovals(action, selector string, replace func(n int) string) {
	o := r.newTableInFormat(defaultFormat)
	r.requireColumnIDs(o)
	var old []int64
	for n := range 5 {
		old = append(old, asInt(o.metadata[selector]))
		o.update(r.prepare(o.commitRequest("", replace(n+1))))
	}
	names := removedElements[action]
	r.requireElements(o, names[1], len(old)+1)
	remove := func(ids ...int64) string { return encode(jsonObject{"action": action, names[0]: ids}) }
	r.prepareFeature(action, o, remove(old[2]))
	r.commit("", o, remove(old[4], old[0], old[1]))
}

var requirementLists = []definition{
	newCase("updateTable/several-requirements", must, "response 409", "a commit is applied only if all of its requirements are met", func(r *caseRun) {
		o := commitCase{snapshots: 2, before: join(evolveSchema, evolveSpec, evolveOrder)}.prepare(r, rest.Tables)
		all := []requirement{uuidRequirement(rest.Tables), {assertMain(2), assertMain(1)}}
		for _, id := range idRequirements {
			all = append(all, id.forms())
		}
		r.testRequirements(o, all...)
	}),
	newCase("updateTable/several-ref-requirements", must, "schema AssertRefSnapshotId", "a commit is applied only if the requirement for every ref is met", func(r *caseRun) {
		const assertTag = `{"type":"assert-ref-snapshot-id","ref":"v1","snapshot-id":#}`
		const assertNew = `{"type":"assert-ref-snapshot-id","ref":"new","snapshot-id":%s}`
		o := r.newTableWithSnapshots(2)
		r.prepareFeature(otherRefs, o, forEach(nthTag, 1))
		r.testRequirements(o, requirement{assertMain(2), assertMain(1)},
			requirement{fmt.Sprintf(assertNew, "null"), fmt.Sprintf(assertNew, "1")}, requirement{forEach(assertTag, 1), forEach(assertTag, 2)})
	}),
	newCase("replaceView/several-requirements", should, "schema AssertViewUUID", "a commit is applied only if all of its requirements are met", func(r *caseRun) {
		r.testRequirements(r.newObject(rest.Views), uuidRequirement(rest.Views), uuidRequirement(rest.Views))
	}),
}

// testRequirements sends one commit per requirement in which only that requirement fails, followed
// by a commit that meets them all.
func (r *caseRun) testRequirements(o *object, all ...requirement) {
	met := rest.Map(all, func(q requirement) string { return q.met })
	var untested error // reported last, so that it hides no failure
	for i, q := range all {
		if err := o.checkChanged(q.unmet); err != nil {
			untested = err
			continue
		}
		list := slices.Clone(met)
		list[i] = q.unmet
		// Check only the status; other cases test the error type.
		r.expectRejected(o.commitRequest(join(list...), setProperty), rejection{status: commitFailed.status}, o)
	}
	r.expectApplied(o, r.succeed(o.commitRequest(join(met...), setProperty)), hasProperty)
	r.end(untested)
}

const setFilter = `{"type":"or","left":{"type":"in","term":"id","values":[3,1,2]},"right":{"type":"not-in","term":"text","values":["a","b","c"]}}`

var otherLists = []definition{
	newCase("commitTransaction/several-tables", must, "", "a transaction on four tables changes all of them or none", testLongTransaction),
	newCase("createTable/several-levels", should, "parameter namespace", "a table works in a four-level namespace",
		func(r *caseRun) { r.testDeepNamespace(rest.Tables) }),
	newCase("createView/several-levels", should, "parameter namespace", "a view works in a four-level namespace",
		func(r *caseRun) { r.testDeepNamespace(rest.Views) }),
	newCase("createView/several-default-levels", should, "schema ViewVersion", "a view keeps a multi-level default namespace", func(r *caseRun) {
		o := r.newName(rest.Views)
		q := o.createRequest(o.expand(`"view-version":` + withDefaultLevels(viewVersion(1, 0, sparkSQL))))
		r.expectCreated(o, q, r.succeed(q))
	}),
	newCase("replaceView/several-dialects", should, "schema ViewVersion", "a new version keeps the SQL of each dialect", func(r *caseRun) {
		o := r.newName(rest.Views)
		o.update(r.tryFeature("several dialects", o.createRequest(o.expand(`"view-version":`+viewVersion(1, 0, sparkSQL, trinoSQL)))))
		changed := strings.ReplaceAll(join(trinoSQL, sparkSQL), "select", "select distinct")
		r.expectApplied(o, r.succeed(o.commitRequest("", replaceVersion(-1, changed))), `{"current-version":{"representations":[`+changed+`]}}`)
	}),
	newCase("planTableScan/several-fields", should, "", "a scan can select several columns and filter on several values", func(r *caseRun) {
		path := r.newObject(rest.Tables).path() + "/plan"
		r.tryFeature("scan planning for a table without snapshots", rest.Post(path, parse(fullPlan)))
		plan := strings.NewReplacer(`["id"]`, `["n","id","text"]`, textFilter, setFilter).Replace(fullPlan)
		r.expectEmptyPlan(r.succeed(rest.Post(path, parse(plan))))
	}),
	newCase("reportMetrics/several-fields", should, "schema ScanReport", "a scan report can contain several columns, filter values and metrics", func(r *caseRun) {
		const metrics = `"metrics":{"total-planning-duration":{"time-unit":"nanoseconds","count":1,"total-duration":5},` +
			`"total-file-size-in-bytes":{"unit":"bytes","value":8589934592},`
		report := strings.NewReplacer(`[1]`, `[3,1,2]`, `["id"]`, `["n","id","text"]`, "true", setFilter, `"metrics":{`, metrics).Replace(scanReport)
		r.succeed(rest.Post(r.newTableWithSnapshots(1).path()+"/metrics", parse(report)))
	}),
}

func testLongTransaction(r *caseRun) {
	a, b := r.newTransactionTables()
	tables := []*object{b, a, r.create(a.sibling(rest.Tables, "three")), r.create(a.sibling(rest.Tables, "four"))}
	met := join(uuidRequirement(rest.Tables).met, assertMain(0))
	var changes []any
	for i, o := range tables {
		changes = append(changes, o.commitBody(met, join(setNumbered(10+i), setProperty)))
	}
	rejected := slices.Clone(changes)
	rejected[2] = tables[2].commitBody(join(met, unmetRequirement), setProperty)
	r.expectRejected(transaction(rejected...), rejection{status: commitFailed.status}, tables...)

	r.succeed(transaction(changes...))
	for i, o := range tables {
		r.expectStored(o, commitEffect(o.metadata, rest.AsObject(changes[i])))
	}
}

// testDeepNamespace uses a multi-level namespace in a path, a query and request bodies. Two of its
// levels have the same name.
func (r *caseRun) testDeepNamespace(k rest.Kind) {
	parent := r.newChild(r.newChild(r.newNamespace(), "b"), "a")
	o := &object{kind: k, namespace: r.newChild(parent, "b"), name: "one"}
	o.update(r.tryFeature(string(k)+"s in nested namespaces", o.createRequest("")))
	r.expectNames("the list of namespaces in "+parent, r.listAll(listChildren(parent)), o.namespace)
	r.expectNames("the list", r.listAll(o.listRequest()), o.fullName())
	r.commit("", o, setProperty)
	r.rename("", o, o.sibling(k, "two"))
}

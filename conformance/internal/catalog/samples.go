package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// samples returns the requests that variants are derived from. When samples share an operation, ID
// and update type, only the first is used, so those with the most optional fields come first,
// followed by the other commit cases.
func samples() []sample {
	return slices.Concat(
		namespaceSamples, creationSamples(), objectSamples(rest.Tables), objectSamples(rest.Views), readerSamples,
		commitSamples(rest.Tables, fullTableCommits()), commitSamples(rest.Views, fullViewCommits),
		commitSamples(rest.Tables, slices.Concat(tableUpdates(), refRequirements())), commitSamples(rest.Views, commonUpdates(should)))
}

const (
	fullColumn = `{"id":4,"name":"added","type":"date","required":false,"doc":"a comment"}`
	fullSchema = `{"type":"struct","schema-id":1,"identifier-field-ids":[1],"fields":[` + columns + `,` + fullColumn + `]}`
	addFull    = `{"action":"add-schema","last-column-id":4,"schema":` + fullSchema + `}`
	addBranch  = `{"action":"set-snapshot-ref","ref-name":"audit",` + retention + `}`
	addTag     = `{"action":"set-snapshot-ref","ref-name":"v1","type":"tag","snapshot-id":1,"max-ref-age-ms":86400000}`
)

func fullTableCommits() []commitCase {
	fullStatistics := strings.NewReplacer(`"fields":[1]`, `"fields":[1],"properties":{"ndv":"1"}`, `:100,`, `:8589934592,`).Replace(setStatistics)
	// PyIceberg sends sequence number 0 for v1 tables.
	inFormat1 := join(strings.Replace(addSnapshot(2, 1, 0), `"summary"`, `"sequence-number":0,"summary"`, 1), setMain(2))
	return []commitCase{
		{covers: "add-schema", updates: join(addFull, useLastSchema)},
		{covers: "add-spec", updates: evolveSpec},
		{id: "v1-add-spec", covers: "add-spec", format: 1, updates: evolveSpec},
		{covers: "add-sort-order", updates: evolveOrder},
		{covers: "add-snapshot", snapshots: 1, updates: appendSnapshot(2)},
		{
			id: "v1-add-snapshot", covers: "add-snapshot", format: 1, snapshots: 1, updates: inFormat1,
			// Without this requirement, the variant that omits the parent looks like a stale first
			// append, which a server may reject.
			requirements: `{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":1}`,
		},
		{id: "v3-add-snapshot", covers: "add-snapshot", format: 3, snapshots: 1, updates: appendSnapshot(2)},
		{covers: "set-snapshot-ref", feature: "branches with retention settings", snapshots: 1, updates: addBranch},
		{id: "tag", covers: "set-snapshot-ref", feature: "tags with retention settings", snapshots: 1, updates: addTag},
		{covers: "set-statistics", feature: "statistics", snapshots: 1, updates: fullStatistics},
		{
			covers: "add-encryption-key", feature: "encryption keys", format: 3, before: addKey,
			updates: strings.Replace(addKey, `"key-id":"k"`, `"key-id":"inner","encrypted-by-id":"k","properties":{"conform":"1"}`, 1),
		},
		{
			covers: "assert-ref-snapshot-id", feature: otherRefs, snapshots: 1, before: setRef("v1", "tag", 1),
			requirements: `{"type":"assert-ref-snapshot-id","ref":"v1","snapshot-id":1}`, updates: setProperty,
		},
		{covers: "remove-properties", before: setProperty, updates: `{"action":"remove-properties","removals":["conform.new"]}`},
		{requirements: assertUUID(rest.Tables, "${table-uuid}"), updates: setProperty},
	}
}

var fullViewCommits = []commitCase{
	{covers: "add-view-version", updates: replaceVersion(-1, sparkSQL)},
	{covers: "add-schema", updates: strings.Replace(replaceVersion(-1, sparkSQL), addSchema(columns, newColumn), addFull, 1)},
	{covers: "remove-properties", before: setProperty, updates: `{"action":"remove-properties","removals":["conform.new"]}`},
	{requirements: assertUUID(rest.Views, "${view-uuid}"), updates: setProperty},
}

// commitSamples converts commits to samples. Commits with a title belong to other cases, and are
// included only if they are expected to succeed.
func commitSamples(k rest.Kind, commits []commitCase) (converted []sample) {
	for _, c := range commits {
		s := sample{
			id: c.id, covers: c.covers, kind: k, format: c.format, feature: c.feature, check: (*caseRun).expectCommitted,
			request: func(o *object) rest.Request { return o.commitRequest(c.requirements, c.updates) },
			setUp: func(r *caseRun, o *object) {
				if createTarget(r, o); k == rest.Tables && strings.Contains(c.updates, `"fields"`) {
					r.requireColumnIDs(o)
				}
			},
		}
		if c.title != "" {
			if s.id = ""; c.isInvalid() || c.rejection != nil {
				continue
			}
		}
		for n := range c.snapshots {
			s.before = append(s.before, appendSnapshot(n+1))
		}
		if c.before != "" {
			s.before = append(s.before, c.before)
		}
		converted = append(converted, s)
	}
	return converted
}

func createTarget(r *caseRun, o *object) { r.create(o) }

// ownNamespace returns the name of a namespace that belongs only to o.
func (o *object) ownNamespace() string { return o.namespace + "_" + o.name }

var namespaceSamples = []sample{
	{
		kind: rest.Tables, feature: namespaceProperties,
		setUp: func(r *caseRun, o *object) { r.TrackNamespace(o.ownNamespace()) },
		request: func(o *object) rest.Request {
			return rest.CreateNamespaceRequest(o.ownNamespace(), map[string]string{"conform.old": "1"})
		},
		check: func(r *caseRun, o *object, q rest.Request, got rest.Response) {
			want := suiteProperties(rest.AsObject(q.Body)["properties"])
			if want["conform.old"] != nil && rest.AsObject(bodyOf(got)["properties"])["conform.old"] == nil {
				r.skipf("the server did not store %s", namespaceProperties)
			}
			r.expectProperties(o.ownNamespace(), want)
		},
	},
	{
		kind:  rest.Tables,
		setUp: func(r *caseRun, o *object) { o.namespace = r.newNamespaceWithProperties() },
		request: func(o *object) rest.Request {
			return propertiesRequest(o.namespace, `{"removals":["conform.old"],"updates":{"conform.new":"1"}}`)
		},
		check: func(r *caseRun, o *object, q rest.Request, _ rest.Response) {
			body := rest.AsObject(q.Body)
			r.expectProperties(o.namespace, changedProperties(jsonObject{"conform.old": "1", "conform.kept": "1"}, body["updates"], body["removals"]))
		},
	},
	{
		kind: rest.Tables,
		setUp: func(r *caseRun, o *object) {
			o.namespace = r.newNamespace()
			r.newChild(o.namespace, "a")
			r.newChild(o.namespace, "b")
		},
		request: func(o *object) rest.Request { return addQuery(listChildren(o.namespace), "pageSize=2&pageToken=") },
		check: func(r *caseRun, o *object, q rest.Request, _ rest.Response) {
			r.expectPages(q, o.namespace+".a", o.namespace+".b")
		},
	},
}

// expectPages fails the case unless the list's pages together contain exactly the wanted names.
// list may already have an empty pageToken.
func (r *caseRun) expectPages(list rest.Request, want ...string) {
	parameters := strings.Split(list.Query, "&")
	first := ""
	if i := slices.Index(parameters, "pageToken="); i >= 0 {
		first, parameters = "pageToken=", slices.Delete(parameters, i, i+1)
	}
	r.expectNames("the pages together", slices.Concat(r.listPages(withQuery(list, strings.Join(parameters, "&")), first)...), want...)
}

// fullTable holds the fields of a create request for a partitioned, sorted table.
var fullTable = `"schema":` + strings.Replace(fullSchema, `"schema-id":1`, `"schema-id":0`, 1) +
	`,"partition-spec":` + partitionSpec(0, 1, "bucket[16]") + `,"write-order":` + sortOrder(2)

func creationSamples() []sample {
	all := []sample{
		{kind: rest.Tables, request: func(o *object) rest.Request { return o.createRequest(fullTable) }, check: (*caseRun).expectCreated},
		{
			kind: rest.Views, check: (*caseRun).expectCreated,
			request: func(o *object) rest.Request {
				return o.createRequest(o.expand(schemaField(join(columns, fullColumn)) + `,"view-version":` + viewVersion(1, 0, sparkSQL)))
			},
		},
		{
			id: "staged", kind: rest.Tables, omissionsOnly: true,
			request: func(o *object) rest.Request { return o.createRequest(fullTable + `,"stage-create":true`) },
			check: func(r *caseRun, o *object, q rest.Request, got rest.Response) {
				r.expectContent("in the response's metadata", o.update(got), creationEffect(rest.AsObject(q.Body)))
			},
		},
	}
	for _, action := range []string{"add-schema", "add-spec"} {
		all = append(all, sample{
			id: fmt.Sprint("staged-", action), covers: action, kind: rest.Tables, omissionsOnly: true, check: (*caseRun).expectCommitted,
			setUp: func(r *caseRun, o *object) { r.stage(o) }, request: func(o *object) rest.Request { return o.stagedCommit("") },
		})
	}
	return all
}

// objectSamples returns the samples that are the same for tables and views.
func objectSamples(k rest.Kind) []sample {
	return []sample{
		{
			kind: k, setUp: createTarget, request: func(o *object) rest.Request { return rest.Get(o.path()) },
			check: func(r *caseRun, o *object, _ rest.Request, got rest.Response) {
				want := o.identity()
				r.expectContent("in the metadata", o.update(got), want)
			},
		},
		{
			kind: k, setUp: createTarget, request: (*object).dropRequest,
			check: func(r *caseRun, o *object, _ rest.Request, _ rest.Response) {
				r.expectAbsent(o.path(), "after it was dropped")
			},
		},
		{
			kind: k,
			setUp: func(r *caseRun, o *object) {
				o.namespace = r.newNamespace()
				r.create(r.create(o).sibling(k, "two"))
			},
			request: func(o *object) rest.Request { return withQuery(o.listRequest(), "pageSize=2&pageToken=") },
			check: func(r *caseRun, o *object, q rest.Request, _ rest.Response) {
				r.expectPages(q, o.fullName(), o.namespace+".two")
			},
		},
		{
			kind: k,
			setUp: func(r *caseRun, o *object) {
				source := r.newRegistrable(k)
				o.namespace, o.metadata, o.file = source.namespace, source.metadata, source.file
			},
			request: func(o *object) rest.Request { return o.registerRequest(o.file) },
			check:   func(r *caseRun, o *object, _ rest.Request, got rest.Response) { r.expectApplied(o, got, o.identity()) },
		},
	}
}

const (
	textFilter = `{"type":"and","left":{"type":"eq","term":"text","value":"a"},"right":{"type":"not-null","term":"text"}}`
	fullPlan   = `{"select":["id"],"filter":` + textFilter + `,"case-sensitive":true,"use-snapshot-schema":false,"stats-fields":["id"]}`
)

// readerSamples are the samples of transactions, plans, credentials and metrics.
var readerSamples = []sample{
	{
		kind: rest.Tables, setUp: createTarget,
		request: func(o *object) rest.Request {
			return transaction(o.commitBody(assertUUID(rest.Tables, "${table-uuid}"), setProperty))
		},
		check: func(r *caseRun, o *object, q rest.Request, _ rest.Response) {
			for _, change := range rest.AsList(rest.AsObject(q.Body)["table-changes"]) {
				r.expectStored(o, commitEffect(o.metadata, rest.AsObject(change)))
			}
		},
	},
	{
		kind: rest.Tables, feature: "scan planning for a table without snapshots", setUp: createTarget,
		request: func(o *object) rest.Request { return rest.Post(o.path()+"/plan", parse(fullPlan)) },
		check:   func(r *caseRun, _ *object, _ rest.Request, got rest.Response) { r.expectEmptyPlan(got) },
	},
	{
		kind: rest.Tables, feature: "credential vending for this storage", setUp: createTarget,
		request: func(o *object) rest.Request { return rest.Get(o.path() + "/credentials") },
	},
	metricsSample("scan", strings.Replace(scanReport, `"filter":true`, `"filter":`+textFilter, 1)),
	metricsSample("commit", commitReport),
}

func metricsSample(id, report string) sample {
	report = strings.Replace(report, `"metrics"`, `"metadata":{"engine-name":"conform"},"metrics"`, 1)
	return sample{
		id: id, kind: rest.Tables, setUp: createTarget,
		request: func(o *object) rest.Request { return rest.Post(o.path()+"/metrics", parse(report)) },
	}
}

package matrix

import (
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/spec"
)

// This file runs the matrix on modified versions of the Iceberg spec.

// v2Share is the fraction of the selection that also runs under /v2.
const v2Share = 0.025

// knowsSpec reports whether an application can pass its own operations to the entry point.
func knowsSpec(e *entry) bool { return !e.isProxy }

// TestRenamedAndMovedToV2 runs each selected cell on the Iceberg spec and on a copy whose
// operations are renamed and moved under /v2. The responses, run and read counts, and harm must be
// identical.
func TestRenamedAndMovedToV2(t *testing.T) {
	if *runAll || *onlyCells != "" {
		t.Skip("the flags select cells of TestMatrix")
	}
	v1 := newSpec(t, "/v1", string(spec.Document()), generator.Config{Also: []string{"createView"}})
	v2 := newSpec(t, "/v2", movedToV2(), generator.Config{Also: []string{"createView" + renamedSuffix}})
	rows, _ := selectRows(nil, v2Share*selectedShare())
	if testkit.Short() || testkit.HasRaceDetector() {
		rows = sampleRows(rows)
	}
	var cells atomic.Int64
	t.Cleanup(func() { t.Logf("%d cells have run below /v1 and /v2", cells.Load()) })
	for _, r := range slices.DeleteFunc(rows, func(r row) bool { return !knowsSpec(r.entry) }) {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			want, got := r.results(t, v1), r.results(t, v2)
			for i, s := range r.scenarios {
				cells.Add(1)
				if got[i].isSuccess != want[i].isSuccess || got[i].harm != want[i].harm || !reflect.DeepEqual(got[i].trace, want[i].trace) {
					t.Errorf("%v: want identical results under /v1 and /v2, got:\n/v1 %v %+v\n/v2 %v %+v", s, want[i].harm, want[i].trace, got[i].harm, got[i].trace)
				}
			}
		})
	}
}

// results runs a row's scenarios against a spec.
func (r row) results(t *testing.T, s *ownSpec) (results []result) {
	synctest.Test(t, func(t *testing.T) {
		d := s.with(r.entry).deploy(t, r.setup, r.backend)
		d.forcesKeys = true
		for _, scenario := range r.scenarios {
			got := d.run(scenario)
			// A timed-out attempt can end at the same instant as its resend. The scheduler then decides
			// whether it logs a failure that no client receives.
			got.trace.warnings = append([]string(nil), slices.DeleteFunc(got.trace.warnings, func(m string) bool { return m == "request failed" })...)
			results = append(results, got)
		}
	})
	return results
}

// newOperations mutate a kind of object that isn't in the Iceberg spec.
var newOperations = []*operation{
	{name: "create-index", route: routes["createIndex"], body: createView, creates: true},
	{name: "update-index", route: routes["updateIndex"], body: replaceView},
	{name: "drop-index", route: routes["dropIndex"], body: fixed("")},
}

// newActions are table mutations whose effect can't be inferred from their shape.
var newActions = []*operation{
	{name: "put-table", route: routes["putTable"], body: fixed("{}")},
	{name: "patch-table", route: routes["patchTable"], body: fixed("{}")},
	{name: "compact-table", route: routes["compactTable"], body: fixed("{}")},
}

// objectAccessRevoked revokes only access to the object, which the handlers check.
var objectAccessRevoked = &event{name: "object-right-revoked", happen: func(w *world) { w.isObjectRevoked = true }}

const (
	tablePath   = "  /v1/{prefix}/namespaces/{namespace}/tables/{table}:\n"
	actionPaths = `  /v1/{prefix}/namespaces/{namespace}/tables/{table}/compact:
    parameters: [$ref: '#/components/parameters/prefix', $ref: '#/components/parameters/namespace', $ref: '#/components/parameters/table']
    post: {operationId: compactTable, parameters: &key [$ref: '#/components/parameters/idempotency-key'],
      responses: &table {'200': {$ref: '#/components/responses/LoadTableResponse'}}}
` + tablePath + `    put: {operationId: putTable, parameters: *key, responses: *table}
    patch: {operationId: patchTable, parameters: *key, responses: *table}
`
	indexPaths = `paths:
  /v1/{prefix}/namespaces/{namespace}/indexes:
    parameters: [$ref: '#/components/parameters/prefix', $ref: '#/components/parameters/namespace']
    post: {operationId: createIndex, parameters: &key [$ref: '#/components/parameters/idempotency-key'], responses: &index {'200': {description: ok,
      content: {application/json: {schema: {properties: {metadata-location: {type: string}, metadata: {properties: {index-uuid: {type: string}}}}}}}}},
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/CreateViewRequest'}}}}}
  /v1/{prefix}/namespaces/{namespace}/indexes/{index}:
    parameters: [$ref: '#/components/parameters/prefix', $ref: '#/components/parameters/namespace', {name: index, in: path, required: true, schema: {type: string}}]
    get: {operationId: loadIndex, responses: *index}
    post: {operationId: updateIndex, parameters: *key, responses: *index,
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/CommitViewRequest'}}}}}
    delete: {operationId: dropIndex, parameters: *key, responses: {'204': {description: ok}}}
`
	// newOperationsShare is the fraction of the newOperations or newActions scenarios run per spec.
	newOperationsShare = 0.5
)

// TestNewOperations checks that a keyed request is never applied twice and never leaks data to an
// unauthorized caller. No limit excuses these cells, because the operations may return "state
// unknown" instead.
func TestNewOperations(t *testing.T) {
	if *runAll || *onlyCells != "" {
		t.Skip("the flags select cells of TestMatrix")
	}
	text := strings.Replace(string(spec.Document()), "\npaths:\n", "\n"+indexPaths, 1)
	withoutLoad := generator.Config{Only: strings.Fields("getConfig listNamespaces createIndex updateIndex dropIndex")}
	withLoad := generator.Config{Only: append(slices.Clone(withoutLoad.Only), "loadIndex")}
	derived := newSpec(t, "/v1", text, withLoad)
	specs := map[string]*ownSpec{
		"derived":       derived,
		"consistent":    {version: "/v1", operations: derived.operations, hasConsistentReads: true},
		"unimplemented": {version: "/v1", operations: derived.operations, unimplemented: []*route{routes["loadIndex"]}},
		"without-reads": {version: "/v1", operations: derived.operations, unimplemented: []*route{routes["loadIndex"], listNamespaces}},
		"no-uuid":       newSpec(t, "/v1", strings.Replace(text, "index-uuid", "table-uuid", 1), withLoad),
		"no-rule":       newSpec(t, "/v1", text, withoutLoad),
	}
	for name, s := range specs {
		for _, op := range s.operations {
			if op.Idempotent && (op.Rule.Load == "") != (name == "no-rule" || name == "no-uuid" && op.ID == "dropIndex") {
				t.Fatalf("%s: %s has unexpected rule %+v", name, op.ID, op.Rule)
			}
		}
	}
	runNewOperations(t, specs, newOperations)
}

// TestNewActions is like TestNewOperations for a PUT, a PATCH and a POST that return a table.
func TestNewActions(t *testing.T) {
	if *runAll || *onlyCells != "" {
		t.Skip("the flags select cells of TestMatrix")
	}
	text := strings.Replace(string(spec.Document()), tablePath, actionPaths, 1)
	config := generator.Config{Only: strings.Fields("getConfig listNamespaces loadTable putTable patchTable compactTable")}
	specs := map[string]*ownSpec{"no-rule": newSpec(t, "/v1", text, config)}
	load := plan.StatedRule{Effect: "unknown", Load: "loadTable"}
	config.Rules = map[string]plan.StatedRule{"putTable": load, "patchTable": load, "compactTable": load}
	specs["stated-load"] = newSpec(t, "/v1", text, config)
	runNewOperations(t, specs, newActions)

	// This is why gen suggests the load: a replay needs new storage credentials.
	for name, want := range map[string]int{"no-rule": 500, "stated-load": 200} {
		if got := statusWithRefreshedToken(t, specs[name]); got != want {
			t.Errorf("%s: a retry with a refreshed token got %d, want %d", name, got, want)
		}
	}
}

// statusWithRefreshedToken compacts a table, and retries that request with another valid token.
func statusWithRefreshedToken(t *testing.T, s *ownSpec) (status int) {
	synctest.Test(t, func(t *testing.T) {
		d := s.with(entries[0]).deploy(t, defaults, entries[0].backends[0])
		d.run(scenario{newActions[2], engines[0], noFault, noEvent, sameNode})
		w := d.world.Load()
		retry := must(http.NewRequest("POST", d.url+w.firstRequest.URL.Path, strings.NewReader("{}")))
		retry.Header = w.firstRequest.Header.Clone()
		retry.Header.Set("Authorization", renewedToken)
		status = writer{world: w, deployment: d}.send(retry).status
	})
	return status
}

func runNewOperations(t *testing.T, specs map[string]*ownSpec, operations []*operation) {
	var cells atomic.Int64
	t.Cleanup(func() { t.Logf("%d cells have run", cells.Load()) })
	for i, name := range slices.Sorted(maps.Keys(specs)) {
		for _, r := range rowsOfNewOperations(specs[name], operations, i) {
			t.Run(name+"/"+r.String(), func(t *testing.T) {
				t.Parallel()
				for i, got := range r.results(t, specs[name]) {
					cells.Add(1)
					c := cell{entry: r.entry, setup: r.setup, backend: r.backend, scenario: r.scenarios[i], ours: got}
					if !got.hasKey || got.harm != 0 || c.fault == noFault && c.event == noEvent && !got.isSuccess {
						t.Errorf("%v: key = %t, success = %t, harm = %v; want a key, no harm, and success unless there is a fault or event; responses: %v, defects: %v",
							c, got.hasKey, got.isSuccess, got.harm, got.serverResponses, got.defects)
					}
				}
			})
		}
	}
}

// loadsObjects reports whether the server has a read that reveals whether a caller may access an
// object.
func (s *ownSpec) loadsObjects() bool {
	return s.unimplemented == nil && slices.ContainsFunc(s.operations, func(op *runtime.Operation) bool { return oneOf(op.ID, "loadTable loadIndex") })
}

// rowsOfNewOperations deals the scenarios for Java, which sends keys, across the guarded servers.
// Each round starts at different scenarios.
func rowsOfNewOperations(own *ownSpec, operations []*operation, round int) (rows []row) {
	for _, s := range setups {
		rows = append(rows, family{entries: where(entries, func(e *entry) bool { return !e.isClientSide() })}.rows(s)...)
	}
	var all []scenario
	ownEvents := events
	if own.loadsObjects() {
		ownEvents = append(slices.Clone(events), objectAccessRevoked)
	}
	for _, op := range operations {
		for _, f := range faults {
			for _, ev := range ownEvents {
				s := scenario{op, engines[0], f, ev, retryNodes[len(all)%len(retryNodes)]}
				if (f.only == nil || f.only(op)) && ev.fits(op, f) && !ev.onNetwork && !(own.hasConsistentReads && s.readsLag()) {
					all = append(all, s)
				}
			}
		}
	}
	all = shuffled(all)
	count := int(newOperationsShare * selectedShare() * float64(len(all)))
	for n := round * count; n < (round+1)*count; n++ {
		r := &rows[(n+n/len(all))%len(rows)]
		r.scenarios = append(r.scenarios, all[n%len(all)])
	}
	return slices.DeleteFunc(rows, func(r row) bool { return len(r.scenarios) == 0 })
}

package faulty

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

var harms = []conformance.Harm{conformance.WrongDetail, conformance.WrongStatus, conformance.RefusedRequest, conformance.WrongData, conformance.LostData}

// expectNoHiddenFinding checks that a baseline can't hide any of the reports' findings. For each
// finding, it builds a baseline from the others and expects a strict run to fail. A baseline
// accepts failures that are equal to or milder than a known one, so another finding for the same
// case is included only if it is milder or lacks one of the tested finding's symptoms.
func expectNoHiddenFinding(t *testing.T, reports ...*conformance.Report) {
	t.Helper()
	var findings []conformance.Result
	for _, report := range reports {
		for _, r := range report.Results {
			if r.Strict = true; r.Status == conformance.Fail {
				findings = append(findings, r)
			}
		}
	}
	levels := []conformance.Level{conformance.Quality, conformance.Should, conformance.Must}
	entries := make([]conformance.Baseline, len(findings))
	for i, r := range findings {
		entries[i] = conformance.Baseline{}
		entries[i].Update(&conformance.Report{Results: []conformance.Result{r}})
	}
	for _, r := range findings {
		baseline := conformance.Baseline{}
		for i, other := range findings {
			level, harm := slices.Index(levels, other.Level)-slices.Index(levels, r.Level), slices.Index(harms, other.Harm)-slices.Index(harms, r.Harm)
			isOwn := func(symptom string) bool { return !slices.Contains(other.Symptoms, symptom) }
			if other.Operation != r.Operation || other.Case != r.Case || level < 0 || harm < 0 || level+harm == 0 && slices.ContainsFunc(r.Symptoms, isOwn) {
				maps.Copy(baseline, entries[i])
			}
		}
		report := &conformance.Report{Suite: reports[0].Suite, Results: []conformance.Result{r}}
		if baseline.Apply(report); report.ExitCode() != conformance.ExitFail {
			t.Errorf("the other findings hide %s/%s %q: %s", r.Operation, r.Case, r.Symptoms, r.Finding)
		}
	}
}

func failures(report *conformance.Report) (names []string) {
	for _, r := range report.Results {
		if r.FailsRun() {
			names = append(names, r.Operation+"/"+r.Case)
		}
	}
	return names
}

// A server has a wrong or an empty log, and a baseline. The run still finds each fault that needs a sequence.
func TestBookkeepingErrorsDoNotHideFaults(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		log  behaviour
		want []string
	}{
		"empty": {editMetadata(func(m members) { m["metadata-log"], m["snapshot-log"] = []any{}, []any{} }), nil},
		"wrong": {wrongLogTimes, []string{"updateTable/invariants-metadata-log"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			catalog := withBehaviour(newFullCatalog(t), test.log)
			known := runCatalog(t, startCatalog(t, catalog, firstOf()), conformance.Options{Only: []string{"server", "updateTable/omit-add-*"}, Keep: true})
			if got := failures(known); !slices.Equal(got, test.want) {
				t.Fatalf("the log fails %q, want %q", got, test.want)
			}
			baseline := conformance.Baseline{}
			baseline.Update(known)
			for _, fault := range []catalogFault{
				{"destroys a renamed table", "server/sequence-names", destroyRenamed()},
				{"loses one of two changes", "server/sequence-transactions", on("commitTransaction", editRequest(keepLastChanges))},
				{"keeps old statistics", "server/sequence-snapshots", keepOldStatistics()},
				{"keeps the schema of format 1", "server/sequence-schemas", editMetadata(keepFirstSchema)},
			} {
				options := conformance.Options{Only: []string{fault.fails}, Keep: true, Baseline: baseline}
				if report := runCatalog(t, startCatalog(t, catalog, fault.behaviour), options); report.ExitCode() != conformance.ExitFail {
					t.Errorf("the log hides that the server %s", fault.name)
				}
			}
		})
	}
}

const refAge = `"max-ref-age-ms":\d+,`

// A server with a single fault fails exactly one case. If the spec allows the behaviour, the server fails no case.
func TestOneFaultFailsOneCase(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	// Java refuses to select the last schema unless the commit has added a new one.
	needsNewSchema := on("updateTable", containing(`"name":"n","required":false,"type":"int"\}\],"schema-id":1`, respond(400)))
	for name, test := range map[string]struct {
		behaviour  behaviour
		only, want string
	}{
		"needs spec-id": {
			containing(`spec":\{"fields":\[(\{[^}]*\},?)*\]\}`, respond(400)), "*/*no-partition-ids */omit-*spec-id", "createTable/omit-partition-spec.spec-id",
		},
		"needs field-id": {
			containing(`"fields":\[\{"name":"part"`, respond(400)),
			"*/*add-spec-reused-field */omit-*field-id", "createTable/omit-partition-spec.fields.field-id",
		},
		"needs last-column-id": {
			containing(`"add-schema","schema"`, respond(400)),
			"*/*add-schema-last-column */omit-*last-column-id", "updateTable/omit-staged-add-schema-last-column-id",
		},
		"loses comments": {rewrite(`"doc":"a comment",`, ""), "updateTable/omit-add-schema-* updateTable/*e-add-schema", "updateTable/sample-add-schema"},
		"loses refs": {
			on("updateTable", ignore("set-snapshot-ref")), "updateTable/omit-tag-* updateTable/values-tag updateTable/sample-tag", "updateTable/sample-tag",
		},
		"loses the age of refs": {rewrite(refAge, ""), "updateTable/omit-tag-* updateTable/values-tag updateTable/sample-tag", "updateTable/sample-tag"},
		"loses the schema ID of snapshots": {
			editSnapshots("schema-id", nil), "updateTable/staged-layout updateTable/upgrade-1-to-2 updateTable/values-add-snapshot", "updateTable/invariants",
		},
		"lacks renameTable": {
			on("renameTable", func(*call) *response { return unknownPath() }),
			"getConfig/endpoints-exist server/sequence-transactions", "getConfig/endpoints-exist",
		},
		"loses properties": {
			on("updateTable", ignore("set-properties")), "updateTable/values-set-properties updateTable/sample-set-properties", "updateTable/sample-set-properties",
		},
		"lacks geometry":    {firstOf(containing(`"geometry`, respond(400)), needsNewSchema), "updateTable/*all-types", ""},
		"fails on geometry": {containing(`"geometry`, respond(500)), "updateTable/*all-types", "updateTable/v3-all-types"},
		"knows usual units": {containing(`unit":"([^bcmn]|conform)`, respond(500)), "reportMetrics/values-*", ""},
		"fails in a race":   {on("dropTable", inRace(respond(500))), "dropTable/race-drop", "dropTable/race-drop"},
		"fails to plan":     {on("planTableScan", containing(`^\{\}$`, respond(500))), "planTableScan/empty-table", "planTableScan/empty-table"},
	} {
		report := runCatalog(t, startCatalog(t, catalog, test.behaviour), conformance.Options{Only: strings.Fields(test.only), Keep: true})
		if got := strings.Join(failures(report), " "); got != test.want {
			t.Errorf("%s: %q fail, want %q", name, got, test.want)
		}
	}
}

// A fault of a control, or of another case for the same member, hides no other fault.
func TestTwoFaultsFailTwoCases(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	const noSpecID, noFieldID = `spec":\{"fields":\[(\{[^}]*\},?)*\]\}`, `"fields":\[\{"name":"part"`
	for name, test := range map[string]struct {
		behaviour  behaviour
		only, want string
	}{
		"wrong control and lost data": {
			on("updateTable", firstOf(rewrite("🧊", "?"), rewriteResponse(`"doc":"a comment"`, `"doc":"another"`))),
			"updateTable/values-add-schema", "updateTable/values-add-schema updateTable/sample-add-schema",
		},
		"loses the age of refs, and tags with unusual names": {
			firstOf(rewrite(refAge, ""), containing(`"ref-name":"[^"]*🧊`, ignore("set-snapshot-ref"))),
			"updateTable/values-tag", "updateTable/values-tag updateTable/sample-tag",
		},
		"changes the values of properties, and loses unusual keys": {
			on("updateTable", firstOf(rewrite(`"conform.gr[^"]*":"[^"]*",`, ""), rewriteResponse(`"conform.new":"`, `"conform.new":"changed `))),
			"updateTable/values-set-properties", "updateTable/values-set-properties updateTable/sample-set-properties",
		},
		"needs field-id in a creation, and refuses to reuse an ID": {
			firstOf(on("createTable", containing(noFieldID, respond(400))), containing(noFieldID+`[^}]*\},\{"name":"text"`, respond(400))),
			"*/add-spec-reused-field */omit-*field-id", "createTable/omit-partition-spec.fields.field-id updateTable/add-spec-reused-field",
		},
		"loses specs without field IDs, and reuses no ID": {
			containing(noFieldID, firstOf(ignoreMembers("partition-spec"), ignore("add-spec", "set-default-spec"))),
			"*/add-spec-reused-field */omit-*field-id", "createTable/omit-partition-spec.fields.field-id updateTable/add-spec-reused-field",
		},
		"two statuses for one member": {
			containing(noSpecID, firstOf(on("createTable", respond(400)), respond(500))),
			"*/omit-*spec-id", "createTable/omit-partition-spec.spec-id updateTable/omit-add-spec-spec.spec-id",
		},
	} {
		report := runCatalog(t, startCatalog(t, catalog, test.behaviour), conformance.Options{Only: strings.Fields(test.only), Keep: true})
		for want := range strings.FieldsSeq(test.want) {
			if got := failures(report); !slices.Contains(got, want) {
				t.Errorf("%s: %q fail, want also %s", name, got, want)
			}
		}
	}
}

// selectAdded makes the last schema or version that a commit adds current, although the client
// didn't ask for that.
func selectAdded(action string, selection members) behaviour {
	return containing(`"`+action+`"`, editRequest(func(c *call) {
		if !strings.Contains(c.text, `"set-current-`) {
			c.body["updates"] = append(list(c.body["updates"]), selection)
		}
	}))
}

// selectRepeatedSchema selects a schema that a commit adds again.
func selectRepeatedSchema(c *call) *response {
	if updates := list(c.body["updates"]); len(updates) == 1 && object(updates[0])["action"] == "add-schema" {
		for _, schema := range list(c.load(c.URL.EscapedPath())["schemas"]) {
			if encode(object(schema)["fields"]) == encode(object(object(updates[0])["schema"])["fields"]) {
				c.body["updates"] = []any{members{"action": "set-current-schema", "schema-id": object(schema)["schema-id"]}}
			}
		}
	}
	return nil
}

// A finding names the fault itself, and no worse harm than the fault has.
func TestFindingsNameTheFault(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for only, test := range map[string]struct {
		behaviour behaviour
		harm      conformance.Harm
		want      string
	}{
		"server/sequence-views": {
			selectAdded("add-view-version", members{"action": "set-current-view-version", "view-version-id": -1}),
			conformance.WrongData, "current-version-id was",
		},
		"server/sequence-schemas": {selectRepeatedSchema, conformance.WrongData, "current-schema-id was"},
		"replaceView/values-add-view-version": {
			on("replaceView", containing(`"dialect":"[^s]`, respond(500))),
			conformance.RefusedRequest, `dialect = "trino": the server may reject this, but only with a 4xx`,
		},
		"updateTable/staged-layout": {editSnapshots("manifest-list", nil), conformance.LostData, "/snapshots/0/manifest-list was missing"},
		"updateTable/invariants":    {editSnapshots("schema-id", nil), conformance.WrongDetail, "/schema-id was"},
		"createTable/location":      {on("createTable", ignoreMembers("location")), conformance.WrongDetail, "/location was"},
		"updateTable/metadata-log":  {editMetadata(func(m members) { m["metadata-log"] = []any{} }), conformance.WrongDetail, "/metadata-log"},
	} {
		r := runCatalog(t, startCatalog(t, catalog, test.behaviour), conformance.Options{Only: []string{only}, Keep: true}).Results[0]
		if r.Harm != test.harm || !strings.Contains(r.Finding, test.want) {
			t.Errorf("%s: %s %q, want %s %q", only, r.Harm, r.Finding, test.harm, test.want)
		}
	}
}

// The report has the failure of a control, although the server accepts each later request.
func TestFailedControlIsReported(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for only, want := range map[string]string{
		"createTable/all-types":         "createTable/sample",
		"createView/all-types":          "createView/sample",
		"updateTable/all-types":         "updateTable/sample-add-schema",
		"replaceView/all-types":         "replaceView/sample-add-view-version",
		"updateTable/values-add-schema": "updateTable/sample-add-schema",
	} {
		operation, _, _ := strings.Cut(only, "/")
		var hasFailed atomic.Bool
		failUntilControl := on(operation, when(func(c *call) bool {
			return !hasFailed.Load() && !hasFailed.Swap(strings.Contains(c.URL.Path+c.text, "sample"))
		}, respond(400)))
		report := runCatalog(t, startCatalog(t, catalog, failUntilControl), conformance.Options{Only: []string{only}, Keep: true})
		if got := failures(report); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: %q fail, want %s", only, got, want)
		}
	}
}

// A broken invariant keeps its level, and is only a detail if it concerns the bookkeeping.
func TestInvariantViolationHarm(t *testing.T) {
	t.Parallel()
	b := firstOf(on("createTable", rewriteResponse(`"table-uuid":"[^"]*"`, `"table-uuid":"00000000-0000-4000-8000-000000000000"`)), wrongLogTimes)
	options := conformance.Options{Only: []string{"updateTable/set-properties", "updateTable/invariants", "updateTable/invariants-metadata-log"}, Keep: true}
	got := map[string]string{}
	for _, r := range runCatalog(t, startCatalog(t, newFullCatalog(t), b), options).Results {
		got[r.Case] = string(r.Level) + " " + string(r.Harm)
	}
	if got["invariants"] != "must wrong-data" || got["invariants-metadata-log"] != "should wrong-detail" {
		t.Error(got)
	}
}

// The report names what stays although no request of the clean-up has failed.
func TestSilentLeftovers(t *testing.T) {
	t.Parallel()
	var hasListed atomic.Bool // a run starts only if its first list works
	for want, b := range map[string]behaviour{
		"the server still lists it": on("dropNamespace", respond(404)),
		"could not be verified":     on("listNamespaces", when(func(*call) bool { return hasListed.Swap(true) }, respond(500))),
		"purge returned 404":        on("dropTable", insteadOf(204, respond(404))),
	} {
		report := runCatalog(t, startCatalog(t, newFullCatalog(t), b), conformance.Options{Only: []string{"createTable/create"}})
		if len(report.Leftovers) != 1 || !strings.Contains(report.Leftovers[0], want) {
			t.Errorf("leftovers %q, want %q", report.Leftovers, want)
		}
	}
}

// A namespace that stays after its drop is no reason for the hint about parents, and the text names only some leftovers.
func TestIgnoredNamespaceDrop(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newFullCatalog(t), on("dropNamespace", func(*call) *response { return &response{status: 204} }))
	report := runCatalog(t, server, conformance.Options{Only: []string{"dropNamespace", "createNamespace", "dropTable"}})
	var text strings.Builder
	if err := report.WriteText(&text); err != nil || !strings.Contains(text.String(), "setup failed: createNamespace returned 409") ||
		strings.Contains(text.String(), "--parent-namespace") || len(report.Leftovers) < 10 || strings.Count(text.String(), "\n  namespace conform") > 5 {
		t.Error(err, len(report.Leftovers), &text)
	}
}

func TestServerWithoutEndpoints(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newFullCatalog(t), on("getConfig", rewriteResponse(`"endpoints"`, `"unknown"`)))
	var text strings.Builder
	err := runCatalog(t, server, conformance.Options{Only: []string{"createTable/create"}}).WriteText(&text)
	if err != nil || !strings.Contains(text.String(), "advertises no endpoints") {
		t.Error(err, &text)
	}
}

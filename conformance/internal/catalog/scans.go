package catalog

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const (
	scanReport = `{"report-type":"scan-report","table-name":"one","snapshot-id":1,"filter":true,"schema-id":0,` +
		`"projected-field-ids":[1],"projected-field-names":["id"],"metrics":{"result-data-files":{"unit":"count","value":1}}}`
	commitReport = `{"report-type":"commit-report","table-name":"one","snapshot-id":1,"sequence-number":1,"operation":"append",` +
		`"metrics":{"total-duration":{"time-unit":"nanoseconds","count":1,"total-duration":5}}}`
)

// scanCases test the operations that readers use: scan planning, credentials, metrics and
// functions. The tables have no data files, because the suite has no access to storage.
var scanCases = []definition{
	newCase("planTableScan/empty-table", should, "", "the scan plan for an empty table has no files", func(r *caseRun) {
		r.expectEmptyPlan(r.planEmptyTable(r.newObject(rest.Tables)))
	}),
	newCase("planTableScan/two-kinds", should, "", "a scan with both snapshot-id and a snapshot range returns 400", func(r *caseRun) {
		r.expectRejected(rest.Post(r.newTableWithSnapshots(2).path()+"/plan", jsonObject{"snapshot-id": 2, "start-snapshot-id": 1, "end-snapshot-id": 2}), badRequest)
	}),
	newCase("fetchPlanningResult/fetch", must, "", "the result of a plan can be fetched", func(r *caseRun) {
		r.expectEmptyPlan(r.sendForNewPlan(rest.Get))
	}),
	newCase("fetchPlanningResult/missing-plan", must, "response 404", "an unknown plan returns 404", func(r *caseRun) {
		r.expectUnknownIDRejected(rest.Get(r.newObject(rest.Tables).path()+"/plan/"+otherUUID), "PlanId")
	}),
	newCase("cancelPlanning/cancel", must, "", "a plan can be canceled", func(r *caseRun) { r.sendForNewPlan(rest.DeleteRequest) }),
	// A server that doesn't track its plans has nothing to cancel.
	newCase("cancelPlanning/missing-plan", quality, "response 404", "an unknown plan returns 404", func(r *caseRun) {
		r.expectUnknownIDRejected(rest.DeleteRequest(r.newObject(rest.Tables).path()+"/plan/"+otherUUID), "PlanId")
	}),
	newCase("fetchScanTasks/missing-task", must, "response 404", "an unknown task returns 404", func(r *caseRun) {
		r.expectUnknownIDRejected(rest.Post(r.newObject(rest.Tables).path()+"/tasks", jsonObject{"plan-task": otherUUID}), "PlanTask")
	}),
	newCase("loadCredentials/load", must, "", "the request either returns a list of credentials or is rejected", func(r *caseRun) {
		got := r.tryFeature("credential vending for this storage", rest.Get(r.newObject(rest.Tables).path()+"/credentials"))
		if bodyOf(got)["storage-credentials"] == nil {
			r.failAtf("/storage-credentials", "/storage-credentials was missing")
		}
	}),
	newCase("reportMetrics/scan", must, "schema ScanReport", "a scan report is accepted", func(r *caseRun) {
		r.succeed(rest.Post(r.newTableWithSnapshots(1).path()+"/metrics", parse(scanReport)))
	}),
	newCase("reportMetrics/commit", must, "schema CommitReport", "a commit report is accepted", func(r *caseRun) {
		r.succeed(rest.Post(r.newTableWithSnapshots(1).path()+"/metrics", parse(commitReport)))
	}),
	// A server may process reports later, or discard them.
	newCase("reportMetrics/missing-table", quality, "response 404", "a missing table returns 404", func(r *caseRun) {
		r.expectRejected(rest.Post(r.newName(rest.Tables).path()+"/metrics", parse(commitReport)), notFound("Table"))
		r.expectRejected(rest.Post(r.inMissingNamespace(rest.Tables).path()+"/metrics", parse(commitReport)), notFound("Table", "Namespace"))
	}),
	newCase("listFunctions/empty", must, "", "an empty namespace returns an empty list", func(r *caseRun) {
		r.expectNames("the list", r.listAll(rest.Get(rest.NamespacePath(r.newNamespace())+"/functions")))
	}),
}

// planEmptyTable plans a scan. The spec doesn't define scans of a table without snapshots, so a
// server may reject it.
func (r *caseRun) planEmptyTable(o *object) rest.Response {
	return r.tryFeature("scan planning for a table without snapshots", rest.Post(o.path()+"/plan", jsonObject{}))
}

func (r *caseRun) expectEmptyPlan(got rest.Response) {
	if status := got.Field("status"); !slices.Contains([]string{"completed", "submitted", "failed"}, status) {
		r.failf("the new plan had status %q; expected completed, submitted or failed", status)
	}
	if tasks := rest.AsList(bodyOf(got)["file-scan-tasks"]); len(tasks) > 0 {
		r.failf("the scan plan for an empty table had file-scan-tasks of length %d", len(tasks))
	}
}

// sendForNewPlan plans a scan and then sends a request to the plan's path.
func (r *caseRun) sendForNewPlan(newRequest func(path string) rest.Request) rest.Response {
	o := r.newObject(rest.Tables)
	plan := r.planEmptyTable(o)
	if plan.Field("plan-id") == "" {
		r.skipf("the server returned no plan-id")
	}
	q := newRequest(o.path() + "/plan/" + rest.EscapeName(plan.Field("plan-id")))
	got := r.send(q)
	if plan.Field("status") != "submitted" && got.Refused() {
		r.skipf("the server does not keep completed plans")
	}
	return r.expectSuccess(q, got)
}

// expectUnknownIDRejected sends a request with a made-up ID and expects a 404. IDs are opaque, so a
// 400 for a malformed ID is acceptable too.
func (r *caseRun) expectUnknownIDRejected(q rest.Request, resource string) {
	if r.send(q).Status != http.StatusBadRequest {
		r.expectRejected(q, notFound(resource))
	}
}

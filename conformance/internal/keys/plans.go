package keys

import (
	"net/url"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// IsScan reports whether an operation belongs to scan planning. These operations change no data, so
// their retries are safe without a key.
func IsScan(operationID string) bool {
	return operationID == "planTableScan" || operationID == "cancelPlanning" || operationID == "fetchScanTasks"
}

// scanIgnoresKey reports whether the operation is a scan for which a key makes no difference. The
// probe can miss that, because a second execution may return the same response. Only the first call
// for each operation sends requests.
func (r *caseRun) scanIgnoresKey() bool {
	if !IsScan(r.operation.ID) {
		return false
	}
	shared := r.suite.probes[r.operation.ID]
	shared.checkScan.Do(func() {
		// A server that looks at the key needs three unrelated bugs to meet all of these conditions.
		fails := func(check func(*caseRun) error) bool { return r.runControl(check).Status == runner.Fail }
		retryAfterDrop := cell{change, dropped}.test
		if !fails(retryAfterDrop) || !fails(after((*caseRun).prepareAndSend, testOtherResource)) || r.causeOfPlainRetry() != "" {
			return
		}
		if r.operation.ID == "planTableScan" {
			shared.scanIgnoresKey = fails(cell{rejection, undone}.test)
			return
		}
		// The suite can't provoke a final 4xx for a cancellation.
		retryPlanAfterDrop := func(control *caseRun) error {
			control.operation = generated.FindOperation("planTableScan")
			return retryAfterDrop(control)
		}
		shared.scanIgnoresKey = !fails(retryPlanAfterDrop) || fails(after((*caseRun).prepare, testMalformedKeys))
	})
	return shared.scanIgnoresKey
}

func planScanRequest(table object, body map[string]any) rest.Request {
	return rest.Post(table.path()+"/plan", body)
}

func preparePlanTableScan(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "planned")
	body := map[string]any{"select": []string{"id"}}
	return &preparedRequest{
		request: planScanRequest(table, body), subject: table,
		otherBody: func() mutation {
			return mutation{request: planScanRequest(table, map[string]any{"select": []string{"id"}, "case-sensitive": false})}
		},
		otherResource: func() mutation {
			return mutation{request: planScanRequest(r.createObject(rest.Tables, table.namespace, "other"), body)}
		},
		rejected: func() (mutation, func()) {
			missing := object{kind: rest.Tables, namespace: table.namespace, name: "missing"}
			return mutation{request: planScanRequest(missing, body), subject: missing}, r.newSender(rest.Tables.CreateRequest(table.namespace, "missing"))
		},
	}
}

func prepareCancelPlanning(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "planned")
	cancel := func(table object) mutation {
		id := r.SendOrSetError(planScanRequest(table, map[string]any{})).Field("plan-id")
		if id == "" && r.Err == nil {
			r.Err = runner.Skipf("the server returned no plan-id, so there is no plan to cancel")
		}
		return mutation{request: rest.DeleteRequest(table.path() + "/plan/" + url.PathEscape(id)), subject: table}
	}
	return &preparedRequest{
		mutation:      cancel(table),
		otherResource: func() mutation { return cancel(r.createObject(rest.Tables, table.namespace, "other")) },
	}
}

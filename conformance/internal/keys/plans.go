package keys

import (
	"net/url"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

func planScanRequest(table object, body map[string]any) rest.Request {
	return rest.Post(table.path()+"/plan", body)
}

func preparePlanTableScan(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "planned")
	body := map[string]any{"select": []string{"id"}}
	return &preparedRequest{
		mutation: mutation{request: planScanRequest(table, body), subject: table},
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

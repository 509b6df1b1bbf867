package recovery_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/redact"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

const (
	tableTemplate = "/namespaces/{namespace}/tables/{table}"
	indexTemplate = "/namespaces/{namespace}/indexes/{index}"
)

var oldIndex = loadResult{status: 200, body: `{"metadata":{"uuid":"a"},"metadata-location":"1.json"}`}

// declare returns a custom operation on the object that rule loads.
func declare(t *testing.T, method string, rule iceberg.Declared) iceberg.Operation {
	t.Helper()
	rule.Name = "path"
	op, err := rule.Resolve(method, rule.Load+"/custom", 200)
	if err != nil {
		t.Fatal(err)
	}
	return op
}

func TestRerunWithPartialRule(t *testing.T) {
	dropIndex := declare(t, "DELETE", iceberg.Declared{Effect: "drop", Load: indexTemplate, UUID: "uuid"})
	updateIndex := declare(t, "POST", iceberg.Declared{Effect: "update", Load: indexTemplate, UUID: "uuid"})
	deleteTag := declare(t, "DELETE", iceberg.Declared{Effect: "update", Load: tableTemplate})
	rollback := declare(t, "POST", iceberg.Declared{Effect: "unknown", Load: tableTemplate})
	withoutFile := loadResult{status: 200, body: `{"metadata":{"uuid":"a"}}`}
	for name, test := range map[string]rerunCase{
		"a stale read may show the dropped object": {
			op: dropIndex, attempt: quickFailure,
			loads: loadSequence{before: oldIndex, after: oldIndex, retry: oldIndex},
			want:  verdict.StateUnknown,
		},
		"the object of a drop never loads": {
			op: dropIndex, attempt: quickFailure, pause: time.Minute,
			loads: loadSequence{before: loadFails, after: loadFails, retry: loadFails},
			want:  verdict.StateUnknown,
		},
		"an update leaves the table unchanged": {
			op: deleteTag, attempt: quickFailure, consistentReads: true,
			loads: loadSequence{before: oldTable, after: oldTable, retry: oldTable},
			want:  verdict.Run,
		},
		"the load before an update fails": {
			op: deleteTag, attempt: quickFailure, consistentReads: true,
			loads: loadSequence{before: loadFails, after: oldTable, retry: oldTable},
			want:  verdict.StateUnknown,
		},
		"an update without a metadata file may have been undone": {
			op: updateIndex, attempt: quickFailure, consistentReads: true,
			loads: loadSequence{before: withoutFile, after: withoutFile, retry: withoutFile},
			want:  verdict.StateUnknown,
		},
		"an unknown effect may not show in the table": {
			op: rollback, attempt: quickFailure, consistentReads: true,
			loads: loadSequence{before: oldTable, after: oldTable, retry: oldTable},
			want:  verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, test.run)
	}
	withCatalog(t, "the operation is read-only", func(t *testing.T, c *catalog) {
		facts := c.receiveOperation(rollback, "").LossFacts(&recovery.History{WasLost: true}, true)
		equal(t, "action", verdict.AfterLoss(facts).Action, verdict.Run)
	})
}

func TestPartialRuleReplaysOnlyWhatOtherCallerCanLoad(t *testing.T) {
	all := []string{iceberg.AllMembers}
	for name, test := range map[string]struct {
		uuid, body string
		returns    []string
		want       verdict.Action
	}{
		"the load returns the whole response": {uuid: "uuid", returns: all, body: oldIndex.body, want: verdict.Replay},
		"the response may have other fields":  {uuid: "uuid", body: oldIndex.body, want: verdict.StateUnknown},
		"the metadata is plain text":          {returns: all, body: `{"metadata":"a"}`, want: verdict.StateUnknown},
		"the metadata has an unnamed field":   {returns: all, body: `{"metadata":{"":"a"}}`, want: verdict.StateUnknown},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			rule := iceberg.Declared{Effect: "unknown", Load: indexTemplate, UUID: test.uuid, Returns: test.returns}
			r := c.receiveOperation(declare(t, "POST", rule), "")
			var note outcome.Note
			r.Redact([]byte(test.body), nil, &note)
			c.tables["/namespaces/n/indexes/t"] = test.body
			r.HTTP.Header.Set("Authorization", "Bearer bob")
			equal(t, "action", checkReplay(r, test.body, note).Action, test.want)
		})
	}
}

func TestPartialRuleRenewsSecrets(t *testing.T) {
	rule := iceberg.Declared{Effect: "unknown", Load: tableTemplate, Returns: []string{"metadata"}}
	withCatalog(t, "the secret is outside the metadata", func(t *testing.T, c *catalog) {
		r := c.receiveOperation(declare(t, "POST", rule), "")
		r.Operation.Responses.Secrets = []redact.Secret{{Pointer: "/grant"}}
		c.tables[table] = `{"grant":"new",` + tableAt("a", 1)[1:]
		got := checkReplay(r, tableAt("a", 1), outcome.Note{UUID: "a", HadSecrets: true})
		wantSuccess(t, got.Success, c.tables[table])
	})
}

func TestReconciledResultIsWithheldFromRejectedCaller(t *testing.T) {
	for name, rejectedPath := range map[string]string{
		"the load is forbidden":     "/v1/p/namespaces/n/indexes/t",
		"the load is unimplemented": "/v1/p/namespaces",
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			mux := http.NewServeMux()
			mux.Handle(rejectedPath, loadResult{status: 403})
			r := c.receiveOperation(declare(t, "POST", iceberg.Declared{Effect: "unknown", Load: indexTemplate}), "")
			r.Position.Entry.Server = mux
			_, isAllowed := r.MayGetResult()
			equal(t, "MayGetResult", isAllowed, false)
		})
	}
}

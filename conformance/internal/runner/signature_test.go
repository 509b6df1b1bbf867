package runner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// Two problems share a signature only if one bug probably causes both, however they are worded.
func TestSignatures(t *testing.T) {
	t.Parallel()
	findings := 0
	signature := func(name string, harm Harm, facts Facts, got rest.Response) string {
		findings++
		r := NewResult(Must, harm.Failf("%s", strings.Repeat("word ", findings)).About(got).WithFacts(facts))
		r.addEvidence(nil, "")
		operation, id, _ := strings.Cut(name, "/")
		return r.Signature(operation, id)
	}
	withError := func(name string, harm Harm, wanted, status int, errorType, message string) string {
		body := fmt.Appendf(nil, `{"error":{"type":%q,"message":%q}}`, errorType, message)
		return signature(name, harm, Facts{WantedStatus: wanted}, rest.Response{Status: status, Body: body})
	}
	withFacts := func(name string, facts Facts) string { return signature(name, WrongData, facts, rest.Response{}) }

	for name, test := range map[string]struct {
		first, second string
		isSame        bool
	}{
		"one exception for two files": {
			withError("updateTable/a", RefusedRequest, 0, 500, "IOException", "Cannot write s3://lake/a/1.json"),
			withError("createTable/b", RefusedRequest, 0, 500, "IOException", "Cannot write s3://lake/b/2.json"), true,
		},
		"two exceptions": {
			withError("updateTable/a", RefusedRequest, 0, 500, "IOException", "Cannot write s3://lake/a/1.json"),
			withError("updateTable/b", RefusedRequest, 0, 500, "NullPointerException", "spec is null"), false,
		},
		"one error for tables and views": {
			withError("dropTable/is-view", WrongStatus, 404, 400, "E", "Expecting a table"),
			withError("dropView/is-table", WrongStatus, 404, 400, "E", "Expecting a view"), true,
		},
		"406 instead of 400": {
			withError("updateTable/a", WrongStatus, 400, 406, "E", "No update"),
			withError("updateTable/b", WrongStatus, 400, 406, "E", "No requirement"), true,
		},
		"a lost table and a lost view": {
			withError("renameTable/rename", LostData, 0, 404, "NoSuchTableException", "Table does not exist: a b"),
			withError("renameView/rename", LostData, 0, 404, "NoSuchViewException", "View does not exist: c"), true,
		},
		"one topic": {
			withFacts("createTable/schema", Facts{Topic: "a", Pointer: "/error"}), withFacts("replaceView/schema", Facts{Topic: "a"}), true,
		},
		"one variant": {
			withFacts("planTableScan/values", Facts{Variant: "filter true"}), withFacts("reportMetrics/values-scan", Facts{Variant: "filter true"}), true,
		},
		"two variants": {
			withFacts("planTableScan/values", Facts{Variant: "filter true"}), withFacts("planTableScan/values-b", Facts{Variant: "select empty"}), false,
		},
		"one field": {
			withFacts("updateTable/a", Facts{Pointer: "/refs/v1/type"}), withFacts("loadTable/b", Facts{Pointer: "/metadata/refs/audit"}), true,
		},
		"two fields": {
			withFacts("updateTable/a", Facts{Pointer: "/refs"}), withFacts("updateTable/b", Facts{Pointer: "/snapshots"}), false,
		},
		"a missing check in two operations": {
			withFacts("cancelPlanning/missing-plan", Facts{WantedStatus: 404}), withFacts("reportMetrics/missing-table", Facts{WantedStatus: 404}), false,
		},
	} {
		if isSame := test.first == test.second; isSame != test.isSame {
			t.Errorf("%s: the signatures are equal: %t, want %t", name, isSame, test.isSame)
		}
	}
}

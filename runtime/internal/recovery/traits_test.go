package recovery_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

func TestTraitsOf(t *testing.T) {
	custom := declare(t, "POST", iceberg.Declared{Effect: "unknown", Load: tableTemplate})
	plain := recovery.Traits{HasPlainSuccess: true}
	for name, test := range map[string]struct {
		op     iceberg.Operation
		status int
		want   recovery.Traits
	}{
		"a custom operation may send an empty 200": {op: custom, status: 200},
		"a custom operation returns 204":           {op: custom, status: 204, want: plain},
		"unregistering needs no request body":      {op: iceberg.ByID("unregisterTable"), status: 200, want: plain},
		"a custom operation returns its table": {
			op:     declare(t, "POST", iceberg.Declared{Effect: "unknown", Load: tableTemplate, Returns: []string{"*"}}),
			status: 200, want: recovery.Traits{HasPlainSuccess: true, NeedsBody: true},
		},
		"canceling a plan needs no request body": {
			op: iceberg.ByID("cancelPlanning"), status: 204,
			want: recovery.Traits{HasPlainSuccess: true, AcceptsAnyUUID: true},
		},
		"a commit can't be checked without subrequests or hooks": {
			op: iceberg.ByID("commitTransaction"), status: 204,
			want: recovery.Traits{HasPlainSuccess: true, NeedsRequestBody: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, "traits", recovery.TraitsOf(test.op.Method, &test.op.Rule, test.status, entry.Position{}), test.want)
		})
	}
}

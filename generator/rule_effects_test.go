package generator_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// This test's spec declares no 500 response, which is what marks the commits in Iceberg's own spec.
func TestFieldsDerivedFromRule(t *testing.T) {
	t.Parallel()
	a, err := generator.Settings{Config: catalogConfig(t, "stored-fields: [metadata]")}.Analyze(catalogSpec())
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]struct{ isCommit, hasStoredFields bool }{
		"commit": {true, false}, "makeTable": {false, false}, "updateIndex": {true, true}, "dropIndex": {false, true}, "createJob": {false, true},
	} {
		if op, _ := a.Plan.Find(id); op.StateUnknown != want.isCommit || len(op.StoredFields) > 0 != want.hasStoredFields {
			t.Errorf("%s: StateUnknown = %t, StoredFields = %q; want %+v", id, op.StateUnknown, op.StoredFields, want)
		}
	}
}

// A derived rule would take away the checks of a commit that the guard has for this ID.
func TestIcebergIDWithSegmentsAfterThePrefix(t *testing.T) {
	t.Parallel()
	spec := catalogSpec("/{prefix}/namespaces", "/{prefix}/main/namespaces", "operationId: commit", "operationId: updateTable",
		"components:\n  schemas:", "components:\n  schemas:\n    IcebergErrorResponse: {type: object}")
	code := generateCode(t, spec, catalogConfig(t, "only: [updateTable, getTable]"))
	if !strings.Contains(singleSpaced(code), `ID: "updateTable"`) || strings.Contains(code, "runtime.Rule{") {
		t.Errorf("generated code must contain updateTable without a rule, got:\n%s", code)
	}
}

//go:build corpus

package report_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

func TestCorpusIceberg(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"iceberg-main-2026-08-21.yaml": "35 operations, 18 idempotent (17 declare Idempotency-Key, and gen adds 1)",
		"iceberg-1.11.0.yaml":          "32 operations, 17 idempotent (16 declare Idempotency-Key, and gen adds 1)",
		"iceberg-1.6.1.yaml":           "25 operations, 0 declare Idempotency-Key, 0 idempotent",
	} {
		spec := upstream.Spec(t, file)
		a := analyze(t, string(spec), generator.Config{Spec: file})
		if got := report.Describe(a).String(); !strings.HasSuffix(got, want) {
			t.Errorf("Describe(%s) = %q, want suffix %q", file, got, want)
		}
		imported, err := generator.CopyWithoutDescriptions(file, spec, "a test")
		if err != nil {
			t.Fatal(err)
		}
		if d := report.Compare(a, analyze(t, string(imported), generator.Config{Spec: file})); len(d.Changes) > 0 {
			t.Errorf("Compare(%s, its imported copy) = %+v, want no changes", file, d.Changes)
		}
	}
}

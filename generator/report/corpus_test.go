//go:build corpus

package report_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

func TestCorpusIceberg(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"iceberg-main-2026-12-30.yaml": "35 operations, 18 idempotent (17 declare Idempotency-Key, and gen adds 1)",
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

// TestCorpusDiffOfRealUpdate compares two revisions of Apache's spec, between which it added fields
// and respelled every nullable type.
func TestCorpusDiffOfRealUpdate(t *testing.T) {
	t.Parallel()
	read := func(file string) *generator.Analysis {
		config := generator.DefaultConfig()
		config.Spec = file
		return analyze(t, string(upstream.Spec(t, file)), config)
	}
	d, err := report.CompareWithCode(read("iceberg-main-2026-08-21.yaml"), read("iceberg-main-2026-12-30.yaml"))
	if err != nil {
		t.Fatal(err)
	}

	var breaking []string
	for _, c := range d.Changes {
		if len(c.Breaks) > 0 {
			breaking = append(breaking, c.Place+": "+c.New)
		}
	}
	want := []string{`parameters.data-access.schema.items.enum: "none"`, `schemas.AssertViewUUID.type: "object"`}
	if diff := cmp.Diff(want, breaking); diff != "" {
		t.Errorf("breaking changes (-want +got):\n%s", diff)
	}

	var brief strings.Builder
	if err := d.WriteBrief(&brief); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"DataFile gains content-stats", "LoadTableResult gains labels, read-restrictions", "LoadViewResult gains labels",
		", 0 may break your code", `added    parameters.data-access.schema.items.enum: "none"`,
	} {
		if !strings.Contains(brief.String(), line+"\n") {
			t.Errorf("the brief output lacks %q:\n%s", line, &brief)
		}
	}
}

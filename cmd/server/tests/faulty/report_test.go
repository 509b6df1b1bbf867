package faulty

import (
	"context"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// The test decides in which runs a race fails. Only a race that begins to fail in each run changes the verdict.
func TestBaselineWithRace(t *testing.T) {
	t.Parallel()
	const name = "createNamespace/race-create"
	var pattern atomic.Value // a character for each run, x if it fails
	var runs atomic.Int64
	server := startCatalog(t, newFullCatalog(t), when(func(c *call) bool {
		if !isInRace(c) {
			return false
		}
		// Each run has its own namespaces, and the first one ends with "a".
		if strings.Contains(c.text, `a"]`) && strings.HasSuffix(c.UserAgent(), " 1)") {
			runs.Add(1)
		}
		return !strings.Contains(c.text, `a"]`) && pattern.Load().(string)[runs.Load()-1] == 'x'
	}, insteadOf(409, succeed)))
	run := func(failures string, options conformance.Options) *conformance.Report {
		pattern.Store(failures)
		runs.Store(0)
		options.Only = []string{name}
		return runCatalog(t, server, options)
	}
	failing, passing := conformance.Baseline{}, conformance.Baseline{name: conformance.Pass}
	if failing.Update(run("...x.", conformance.Options{RepeatRaces: true})); failing[name] != conformance.Fail {
		t.Fatalf("the baseline misses a rare failure: %v", failing)
	}
	lucky, before := run(".", conformance.Options{Baseline: failing}), maps.Clone(failing)
	if failing.Update(lucky); lucky.ExitCode() != 0 || lucky.Fixed != nil || !maps.Equal(failing, before) {
		t.Errorf("after a pass: exit code %d, fixed %q, baseline %v", lucky.ExitCode(), lucky.Fixed, failing)
	}
	for failures, want := range map[string]int{"x.": conformance.ExitPass, "xx.": conformance.ExitPass, "xxx": conformance.ExitFail} {
		if report := run(failures, conformance.Options{Baseline: passing}); report.ExitCode() != want || report.Results[0].Status != conformance.Fail {
			t.Errorf("%s: exit code %d, want %d: %s", failures, report.ExitCode(), want, report.Results[0].Finding)
		}
	}
}

// The page shows the member that a finding is about, also if a long member comes before it.
func TestHTMLReportShowsEvidence(t *testing.T) {
	t.Parallel()
	for _, padding := range []int{0, 10000} {
		server := startCatalog(t, newFullCatalog(t), on("loadTable",
			rewriteResponse(`"properties":\{[^}]*\}`, `"long":"`+strings.Repeat("x", padding)+`","properties":{"other":"sent-value","s3.session-token":"hidden-value"}`)))
		var page strings.Builder
		err := runCatalog(t, server, conformance.Options{Only: []string{"commitTransaction/same-table"}}).WriteHTML(&page)
		if err != nil || !strings.Contains(page.String(), "sent-value") || strings.Contains(page.String(), "hidden-value") {
			t.Errorf("padding %d: %v, or the page lacks the properties, or shows a secret", padding, err)
		}
	}
}

// A server that refuses its optional features passes the suites for keys and for clusters.
func TestPermittedRejections(t *testing.T) {
	t.Parallel()
	for _, status := range []int{406, 501} {
		g := newGuard(withBehaviour(newCatalog(t, t.TempDir()), firstOf(
			on("updateProperties|.*View.*|viewExists|tableExists|rename.*|commitTransaction|registerTable|planTableScan", respond(status)),
			on("createNamespace", containing(`"properties"|"child"`, respond(status))))))
		cluster := conformance.Cluster{Nodes: []string{startCatalog(t, g, firstOf()), startCatalog(t, g, firstOf())}, Duration: time.Millisecond}
		runCluster := func(ctx context.Context, target conformance.Target, options conformance.Options) (*conformance.Report, error) {
			return conformance.RunCluster(ctx, target, cluster, options)
		}
		for only, run := range map[string]suite{
			"server/reads server/error-format */replay *Namespace/forms unregisterTable/undone": conformance.Run,
			"server/retry-other-node server/history":                                            runCluster,
		} {
			report, err := run(t.Context(), conformance.Target{URL: cluster.Nodes[0], Token: Token}, conformance.Options{Only: strings.Fields(only), Keep: true})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Results {
				mustPass := report.Suite == conformance.ClusterSuite || r.Operation == "updateTable"
				if r.Status != conformance.Pass && (mustPass || r.Status != conformance.Skipped) {
					t.Errorf("with status %d, %s/%s is %s, want a pass, or a skip for an optional operation: %s", status, r.Operation, r.Case, r.Status, r.Finding)
				}
			}
		}
	}
}

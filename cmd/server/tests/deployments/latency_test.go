package deployments

import (
	"context"
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
)

var latency = flag.Duration("distance", 0, "delay in each direction for TestDistance, such as 150ms")

// TestDistance logs how long both suites take on loopback and with added latency. Every case must
// have the same result in both runs.
func TestDistance(t *testing.T) {
	if *latency == 0 {
		t.Skip("it takes minutes; set -distance")
	}
	for name, suite := range map[string]func(context.Context, conformance.Target, conformance.Options) (*conformance.Report, error){
		"keys": conformance.Run, "catalog": conformance.RunCatalog,
	} {
		t.Run(name, func(t *testing.T) {
			runAt := func(delay time.Duration) []conformance.Result {
				proxy := testkit.StartTCPProxy(t, strings.TrimPrefix(deployment{sqlite, transactional, 1}.start(t), "http://"))
				proxy.SetDelay(2 * delay)
				started := time.Now()
				report, err := suite(t.Context(), conformance.Target{URL: "http://" + proxy.Addr, Token: token}, conformance.Options{})
				if err != nil {
					t.Fatal(err)
				}
				t.Logf("%v in each direction: %v, %+v", delay, time.Since(started).Round(time.Second), report.Summary())
				if len(report.Leftovers) > 0 {
					t.Errorf("leftovers = %q, want none", report.Leftovers)
				}
				return report.Results
			}
			near := runAt(0)
			for i, far := range runAt(*latency) {
				if far.Status != near[i].Status {
					t.Errorf("got %s on loopback, but with latency: %s", near[i].Status, describe(far))
				}
			}
		})
	}
}

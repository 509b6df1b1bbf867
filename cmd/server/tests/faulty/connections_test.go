package faulty

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// A correct server passes behind a gateway that breaks each connection at its third request.
func TestBrokenConnectionsAreNotFindings(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]faultproxy.Fault{
		"request": faultproxy.DropRequest, "response": faultproxy.DropResponse, "half a response": faultproxy.TruncateResponse,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests sync.Map // a counter for each connection
			gateway := testkit.StartHTTPProxy(t, Start(t, nil).URL)
			gateway.SetFaultFor(func(r *http.Request) bool {
				count, _ := requests.LoadOrStore(r.RemoteAddr, new(atomic.Int32))
				return !r.Close && count.(*atomic.Int32).Add(1)%3 == 0
			}, fault)
			target := conformance.Target{URL: gateway.URL, OAuth: &conformance.OAuth{ClientID: "alice", ClientSecret: "secret"}}
			for only, run := range map[string]suite{
				"updateTable/concurrent updateTable/late-retry updateTable/malformed-key dropTable/forms server/quick-retry": conformance.Run,
				"updateTable/race-appends createTable/exists dropTable/purge getConfig/endpoint-format":                      conformance.RunCatalog,
			} {
				report, err := run(t.Context(), target, conformance.Options{Only: strings.Fields(only), Pause: 1, Parallel: 8})
				if err != nil {
					t.Fatal(err)
				}
				for _, r := range report.Results {
					if r.Status != conformance.Pass {
						t.Errorf("%s/%s is %s, want a pass: %s", r.Operation, r.Case, r.Status, r.Finding)
					}
				}
				if len(report.Leftovers) > 0 {
					t.Errorf("leftovers: %q", report.Leftovers)
				}
			}
		})
	}
}

// A server that closes the connection for one request, each time, does not pass. But it has lost no data.
func TestPersistentDisconnectsAreReported(t *testing.T) {
	t.Parallel()
	hasKey := func(r *http.Request) bool { return r.Header.Get("Idempotency-Key") != "" }
	var keys sync.Map
	isRetry := func(r *http.Request) bool {
		_, isKnown := keys.LoadOrStore(r.Header.Get("Idempotency-Key"), true)
		return isKnown && hasKey(r)
	}
	isFirstAttempt := func(r *http.Request) bool { return !isRetry(r) && hasKey(r) }
	isDuplicate := func(r *http.Request) bool { return strings.HasSuffix(r.UserAgent(), " 2)") }
	isDrop := func(r *http.Request) bool { return r.Method == http.MethodDelete }
	for name, test := range map[string]struct {
		breaks func(*http.Request) bool
		run    suite
		only   string
		want   conformance.Status
	}{
		"key":           {hasKey, conformance.Run, "updateTable/replay", conformance.Fail},
		"retry":         {isRetry, conformance.Run, "updateTable/replay", conformance.Fail},
		"duplicate":     {isDuplicate, conformance.Run, "updateTable/concurrent", conformance.Fail},
		"first attempt": {isFirstAttempt, conformance.Run, "updateTable/replay", conformance.Inconclusive},
		"probe":         {isDrop, conformance.Run, "dropTable/replay", conformance.Inconclusive},
		"no key":        {isDrop, conformance.RunCatalog, "dropTable/purge", conformance.Inconclusive},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gateway := testkit.StartHTTPProxy(t, Start(t, nil).URL)
			gateway.SetFaultFor(test.breaks, faultproxy.DropRequest)
			target := conformance.Target{URL: gateway.URL, Token: Token}
			report, err := test.run(t.Context(), target, conformance.Options{Only: []string{test.only}, Keep: true})
			if err != nil {
				t.Fatal(err)
			}
			r := report.Results[0]
			if r.Status != test.want || r.Harm == conformance.LostData || !strings.Contains(r.Finding, "no complete response") {
				t.Errorf("the case is %s (%s), want a report of the lost response without data loss: %s", r.Status, r.Harm, r.Finding)
			}
			baseline := conformance.Baseline{}
			baseline.Update(report)
			if baseline[test.only] != test.want {
				t.Errorf("the baseline does not record the problem: %v", baseline)
			}
		})
	}
}

package faulty

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

func TestCluster(t *testing.T) {
	t.Parallel()
	same := func(g *guard) http.Handler { return g }
	noKeys := on("getConfig", rewriteResponse(lifetimeField, "unknown"))
	bare404 := func(*call) *response { return &response{status: http.StatusNotFound, header: http.Header{}} }
	var untilReady atomic.Int64 // requests
	starting := when(func(*call) bool { return untilReady.Add(-1) >= 0 }, bare404)
	var hasRestarted atomic.Bool
	forgetful := on("loadTable", when(func(*call) bool { return hasRestarted.Load() }, bare404))
	startOnce := sync.OnceFunc(func() { untilReady.Store(3) })
	for name, test := range map[string]struct {
		// faulty returns the handler of one node from the guard of the correct node, and behaviour changes it.
		faulty    func(*guard) http.Handler
		behaviour behaviour
		restart   func(*guard)
		only      string
		want      conformance.Status
	}{
		"correct":             {same, firstOf(), func(*guard) {}, "*", conformance.Pass},
		"lost responses":      {same, on("create.*|rename.*|commitTransaction", every(3, loseKeyedResponse)), nil, "history", conformance.Pass},
		"no keys":             {same, firstOf(noKeys, on("updateTable", every(5, insteadOf(200, respond(504))))), nil, "history", conformance.Pass},
		"separate records":    {func(g *guard) http.Handler { return newGuard(g.catalog) }, firstOf(), nil, "retry-other-node", conformance.Fail},
		"ignored keys":        {func(g *guard) http.Handler { return g.catalog }, on("updateTable", loseKeyedResponse), nil, "history", conformance.Fail},
		"records in memory":   {same, firstOf(), forgetRecords, "retry-after-restart", conformance.Fail},
		"stale cache":         {same, cacheLoads(func(*call) string { return "" }), nil, "read-other-node history", conformance.Fail},
		"404 during a start":  {same, starting, func(*guard) { startOnce() }, "retry-after-restart", conformance.Pass},
		"404 without a body":  {same, forgetful, func(*guard) { hasRestarted.Store(true) }, "history", conformance.Fail},
		"lost commits":        {same, on("updateTable", pretendCommit), nil, "history", conformance.Fail},
		"refused but applied": {same, on("updateTable", insteadOf(200, respond(409))), nil, "history", conformance.Fail},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuard(newCatalog(t, t.TempDir()))
			cluster := conformance.Cluster{
				Nodes: []string{startCatalog(t, test.faulty(g), test.behaviour), startCatalog(t, g, firstOf())}, Duration: time.Millisecond,
			}
			if test.restart != nil {
				cluster.Restart = func(context.Context, int) error {
					test.restart(g)
					return nil
				}
			}
			var options conformance.Options
			for id := range strings.FieldsSeq(test.only) {
				options.Only = append(options.Only, "server/"+id)
			}
			report, err := conformance.RunCluster(t.Context(), conformance.Target{Token: Token}, cluster, options)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Results {
				if t.Logf("%s: %s", r.Case, r.Finding); r.Status != test.want || r.Status == conformance.Fail && r.Commands == nil {
					t.Errorf("%s: %s with %d commands, want %s", r.Case, r.Status, len(r.Commands), test.want)
				}
			}
			if grade := report.Grades()[0]; strings.Contains(grade.Coverage, "restarts not tested") != (test.restart == nil) {
				t.Error(grade)
			}
		})
	}
}

func loseKeyedResponse(c *call) *response {
	if a := c.forward(); c.Header.Get("Idempotency-Key") == "" {
		return a
	}
	return respond(502)(c)
}

func forgetRecords(g *guard) {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.records)
}

package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
)

// BenchmarkLargeRecord measures the server's CPU time for a table with 1 MB of metadata, nearly the
// most that a record holds by default. It compares a keyed commit with one on a server with keys
// disabled, and a replay with a load. The starter server can't disable keys, because its handlers
// need transactional mode. docs/testing.md has the results.
func BenchmarkLargeRecord(b *testing.B) {
	s := newStorage(b.TempDir(), "")
	b.Run("server", func(b *testing.B) { measureLargeRecord(b, startOnceberg(b, s), new(startOnceberg(b, s, disableKeys))) })
	b.Run("starter", func(b *testing.B) { measureLargeRecord(b, startStarter(b, s), nil) })
}

func measureLargeRecord(b *testing.B, node server, disabled *server) {
	const snapshots, requestsPerTurn = 1250, 8
	t := node.register(b, snapshots)
	var commits int
	var body, key string
	commit := func(t *table, newKey string) {
		commits++
		key = newKey
		body = fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"n":"%d"}}]}`, commits)
		t.server.sendWithKey(b, "POST", t.url, body, plain, key)
	}
	type step struct {
		name string
		node server
		send func()
	}
	steps := []step{
		{"keyed", node, func() { commit(t, uuid.Must(uuid.NewV7()).String()) }},
		{"replay", node, func() { node.sendWithKey(b, "POST", t.url, body, plain, key) }},
		{"load", node, func() { node.send(b, "GET", t.url, "", plain) }},
	}
	if disabled != nil {
		baseline := disabled.register(b, snapshots)
		steps = append(steps, step{"disabled", *disabled, func() { commit(baseline, "") }})
	}

	spent := map[string]time.Duration{}
	for b.Loop() {
		for _, step := range steps {
			before := step.node.cpuTime(b)
			for range requestsPerTurn {
				step.send()
			}
			spent[step.name] += step.node.cpuTime(b) - before
		}
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(float64(len(t.metadata)), "metadata-bytes")
	for name, total := range spent {
		b.ReportMetric(total.Seconds()*1000/float64(b.N*requestsPerTurn), name+"-ms")
	}
	if disabled != nil {
		b.ReportMetric(spent["keyed"].Seconds()/spent["disabled"].Seconds(), "keyed/disabled")
	}
	b.ReportMetric(spent["replay"].Seconds()/spent["load"].Seconds(), "replay/load")
}

package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
)

// BenchmarkLargeRecord measures the server's CPU time for a table with 1 MB of metadata, nearly the
// most that a record holds by default. It compares a keyed commit with a keyless one, and a replay
// with a load. docs/testing.md has the results.
func BenchmarkLargeRecord(b *testing.B) {
	s := newStorage(b.TempDir(), "")
	b.Run("server", func(b *testing.B) { measureLargeRecord(b, startOnceberg(b, s)) })
	b.Run("starter", func(b *testing.B) { measureLargeRecord(b, startStarter(b, s)) })
}

func measureLargeRecord(b *testing.B, node server) {
	const snapshots, requestsPerTurn = 1250, 8
	t := node.register(b, snapshots)
	var commits int
	var body, key string
	commit := func(newKey string) {
		commits++
		key = newKey
		body = fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"n":"%d"}}]}`, commits)
		node.sendWithKey(b, "POST", t.url, body, plain, key)
	}
	steps := []struct {
		name string
		send func()
	}{
		{"keyless", func() { commit("") }},
		{"keyed", func() { commit(uuid.Must(uuid.NewV7()).String()) }},
		{"replay", func() { node.sendWithKey(b, "POST", t.url, body, plain, key) }},
		{"load", func() { node.send(b, "GET", t.url, "", plain) }},
	}

	spent := map[string]time.Duration{}
	for b.Loop() {
		for _, step := range steps {
			before := node.cpuTime(b)
			for range requestsPerTurn {
				step.send()
			}
			spent[step.name] += node.cpuTime(b) - before
		}
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(float64(len(t.metadata)), "metadata-bytes")
	for name, total := range spent {
		b.ReportMetric(total.Seconds()*1000/float64(b.N*requestsPerTurn), name+"-ms")
	}
	b.ReportMetric(spent["keyed"].Seconds()/spent["keyless"].Seconds(), "keyed/keyless")
	b.ReportMetric(spent["replay"].Seconds()/spent["load"].Seconds(), "replay/load")
}

package bench

import (
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// BenchmarkStarter compares the CPU time of the starter server and cmd/server at 5,000 snapshots.
// On two cores of a virtual AMD EPYC and without gzip, the starter takes 35 ms for a keyed append and
// 1.9 ms for a load.
//
//	go test -run '^$' -bench Starter -benchtime 5x ./cmd/server/tests/bench
func BenchmarkStarter(b *testing.B) {
	s := newStorage(b.TempDir(), "")
	servers := map[string]server{"starter": startStarter(b, s), "server": startOnceberg(b, s)}
	all := map[string]samples{}
	for b.Loop() {
		for _, name := range slices.Sorted(maps.Keys(servers)) {
			node := servers[name]
			t := node.register(b, 5000)
			for request, send := range map[string]func(){
				"append": func() { t.appendSnapshot(b, plain) },
				"load":   func() { node.send(b, "GET", t.url, "", plain) },
			} {
				const requests = 8
				send() // fills the cache
				before := node.cpuTime(b)
				for range requests {
					send()
				}
				unit := name + "-ms/" + request
				all[unit] = append(all[unit], (node.cpuTime(b)-before).Seconds()*1000/requests)
			}
		}
	}
	for unit, times := range all {
		b.ReportMetric(times.quartile(2), unit)
	}
}

func startStarter(b *testing.B, s storage) server {
	binary := testproc.Build(b, "../../../..", "./examples/catalog")
	url, process := testproc.Serve(b, exec.Command(binary, "-listen=127.0.0.1:0", "-folder", s.location))
	return server{url: url, process: process, storage: s, keys: true}
}

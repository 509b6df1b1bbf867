package bench

import (
	"flag"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var otherCheckout = flag.String("checkout", "", "absolute path of another checkout, whose keyed commits BenchmarkTableSize also measures")

// BenchmarkTableSize compares appends to tables of several sizes with those on the same server with
// keys disabled, which writes neither a record nor a mark. Each of four clients has its own table.
// SQLite's CPU time is part of the server's. docs/testing.md has the results.
//
//	go test ./cmd/server/tests/bench -run '^$' -bench TableSize -benchtime 3x -timeout 1h
func BenchmarkTableSize(b *testing.B) {
	b.Run("server", func(b *testing.B) {
		variants := serverVariants(buildServer(b), false)
		if *otherCheckout != "" {
			keyed := serverVariants(testproc.Build(b, *otherCheckout, "./cmd/server"), false)[2]
			variants = append(variants, variant{"other", true, keyed.start})
		}
		compareSizes(b, variants)
	})
	b.Run("starter", func(b *testing.B) {
		unchanged := buildStarter(b, root)
		variants := []variant{
			{"disabled", false, buildStarter(b, root, withoutGuard...)},
			{"keyless", false, unchanged},
			{"keyed", true, unchanged},
			{"no-hook", true, buildStarter(b, root, withoutHook)},
		}
		if *otherCheckout != "" {
			variants = append(variants, variant{"other", true, buildStarter(b, *otherCheckout)})
		}
		compareSizes(b, variants)
	})
}

func compareSizes(b *testing.B, variants []variant) {
	for _, database := range []string{"postgres", "sqlite"} {
		for _, size := range []struct {
			name      string
			snapshots int
		}{{"5kB", 2}, {"100kB", 120}, {"1MB", 1200}, {"4MB", 5000}} {
			b.Run(database+"/"+size.name, func(b *testing.B) {
				workload{database, 4, size.snapshots, (*table).appendAndExpire, 2}.compare(b, variants...)
			})
		}
	}
}

// BenchmarkReplay compares the server's CPU time for the replay of a commit and for a load, with
// 1 MB of metadata. docs/testing.md has the results.
func BenchmarkReplay(b *testing.B) {
	b.Run("server", func(b *testing.B) { measureReplay(b, startOnceberg(b, newStorage(b.TempDir(), ""))) })
	b.Run("starter", func(b *testing.B) { measureReplay(b, buildStarter(b, root)(b, "")) })
}

func measureReplay(b *testing.B, node server) {
	const requestsPerTurn = 8
	t, key, body := node.register(b, 1200), uuid.Must(uuid.NewV7()).String(), "{"+newProperty()+"}"
	steps := map[string]func(){
		"replay": func() { node.sendWithKey(b, "POST", t.url, body, plain, key) },
		"load":   func() { node.send(b, "GET", t.url, "", plain) },
	}
	steps["replay"]() // the first attempt

	spent := map[string]time.Duration{}
	for b.Loop() {
		for name, send := range steps {
			before := node.cpuTime(b)
			for range requestsPerTurn {
				send()
			}
			spent[name] += node.cpuTime(b) - before
		}
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	for name, total := range spent {
		b.ReportMetric(total.Seconds()*1000/float64(b.N*requestsPerTurn), name+"-ms")
	}
	b.ReportMetric(spent["replay"].Seconds()/spent["load"].Seconds(), "replay/load")
}

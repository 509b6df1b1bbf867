package bench

import (
	"fmt"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
)

var snapshotCounts = []int{50, 500, 5000}

// series identifies the measurements of one kind of request.
type series struct {
	storage, request, server string
	snapshots                int
}

// samples holds one value per round.
type samples []float64

// quartile returns the first quartile, the median or the third quartile.
func (s samples) quartile(n int) float64 { return slices.Sorted(slices.Values(s))[len(s)*n/4] }

func (s samples) String() string {
	if len(s) == 0 {
		return ""
	}
	if s.quartile(2) == 0 {
		return "0"
	}
	return fmt.Sprintf("%.3g ±%.0f%%", s.quartile(2), 50*(s.quartile(3)-s.quartile(1))/s.quartile(2))
}

// results holds the server's CPU time per request, in milliseconds.
type results map[series]samples

// BenchmarkStreaming measures appends and loads on our server, on Apache's test server, and on a server that only stores
// and sends the same bytes. Each round measures all three. It prints a table, and writes the plot bin/performance.svg.
func BenchmarkStreaming(b *testing.B) {
	all := results{}
	for _, kind := range []string{"local", "MinIO"} {
		b.Run(kind, func(b *testing.B) {
			s, flags := newStorage(b.TempDir(), ""), []string{}
			if kind == "MinIO" {
				minio := testminio.Start(b)
				s, flags = newStorage(minio.Bucket(b), string(minio.Endpoint)), []string{minio.Flag()}
			}
			servers := comparison{kind, startOnceberg(b, s, flags...), startApache(b, s), startFloor(b, s)}
			for _, snapshots := range append(slices.Repeat([]int{50}, 40), 500, 500, 5000) { // lets Java compile its code
				servers.measure(b, results{}, snapshots)
			}
			for b.Loop() {
				for _, snapshots := range snapshotCounts {
					servers.measure(b, all, snapshots)
				}
			}
		})
	}
	fmt.Print(all.table())
	check(b, all.writePlot("../../../../bin/performance.svg"))
}

// comparison is a set of servers that use the same kind of storage.
type comparison struct {
	storage             string
	ours, apache, floor server
}

// measure adds one round to the results. It uses fresh tables to keep their size nearly constant.
func (c comparison) measure(b *testing.B, all results, snapshots int) {
	record := func(s server, name, request string, send func()) {
		const requests = 8
		send() // fills the cache
		before := s.cpuTime(b)
		for range requests {
			send()
		}
		key := series{c.storage, request, name, snapshots}
		all[key] = append(all[key], (s.cpuTime(b)-before).Seconds()*1000/requests)
		if b.Failed() {
			b.FailNow()
		}
	}
	catalog := func(s server, name, coding string) *table {
		t := s.register(b, snapshots)
		record(s, name, "append", func() { t.appendSnapshot(b, coding) })
		record(s, name, "load", func() { s.send(b, "GET", t.url, "", coding) })
		record(s, name, "load refs", func() { s.send(b, "GET", t.url+"?snapshots=refs", "", coding) })
		s.send(b, "DELETE", t.url, "", plain)
		return t
	}
	t := catalog(c.ours, "onceberg", plain)
	catalog(c.ours, "gzip", "gzip")
	catalog(c.apache, "Apache", plain)
	c.floor.send(b, "PUT", c.floor.url, string(t.metadata), plain)
	record(c.floor, "floor", "append", func() { c.floor.send(b, "POST", c.floor.url, "", plain) })
	record(c.floor, "floor", "load", func() { c.floor.send(b, "GET", c.floor.url, "", plain) })
}

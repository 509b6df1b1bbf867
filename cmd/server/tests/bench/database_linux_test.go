package bench

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func (t *table) setProperty(b *testing.B, keyed bool) {
	s := t.server
	s.keys = keyed
	s.send(b, "POST", t.url, fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"p":"%d",
		"write.metadata.previous-versions-max":"10"}}]}`, rand.Int()), plain) // a short log keeps the size constant
}

// contender is a build of the server whose clients commit with or without keys.
type contender struct {
	name   string
	tables []*table // one for each client
	keyed  bool
	proxy  *testkit.TCPProxy // nil for a direct connection

	rates, trips samples
}

// measure runs one round. It lasts three seconds, because shorter rounds vary too much.
func (c *contender) measure(b *testing.B) {
	var before int64
	if c.proxy != nil {
		c.commitFor(b, 50*time.Millisecond) // idle connections are pinged before reuse
		before = c.proxy.RoundTrips()
	}
	start := time.Now()
	commits := c.commitFor(b, 3*time.Second)
	c.rates = append(c.rates, commits/time.Since(start).Seconds())
	if c.proxy != nil {
		c.trips = append(c.trips, float64(c.proxy.RoundTrips()-before)/commits)
	}
}

func (c *contender) commitFor(b *testing.B, d time.Duration) float64 {
	var commits atomic.Int64
	var clients sync.WaitGroup
	start := time.Now()
	for _, t := range c.tables {
		clients.Go(func() {
			for ; time.Since(start) < d; commits.Add(1) {
				t.setProperty(b, c.keyed)
			}
		})
	}
	clients.Wait()
	return float64(commits.Load())
}

// startContenders starts a server binary on a new database, and returns one contender without keys
// and one with them.
func startContenders(b *testing.B, name, binary, database string, clients int) []*contender {
	var proxy *testkit.TCPProxy
	dsn := "sqlite:" + filepath.Join(b.TempDir(), "catalog.db")
	if database != "sqlite" {
		dsn = testdb.Postgres(b).Database(b)
	}
	if database == "postgres-2ms" {
		proxy, dsn = testdb.Postgres(b).Proxy(b, dsn)
		proxy.SetDelay(2 * time.Millisecond)
	}
	s := startBinary(b, binary, newStorage(b.TempDir(), ""), "--catalog.dsn", dsn, "--catalog.max-pool-size=16")
	tables := make([]*table, clients)
	for i := range tables {
		tables[i] = s.register(b, 10)
	}
	keyed := &contender{name: name + "-keyed", tables: tables, keyed: true, proxy: proxy}
	keyed.commitFor(b, time.Second) // opens the connections
	return []*contender{{name: name, tables: tables, proxy: proxy}, keyed}
}

// BenchmarkCommits compares the rates of small commits with and without keys. The results in
// docs/testing.md are from an idle machine.
func BenchmarkCommits(b *testing.B) {
	current := buildServer(b)
	for _, database := range []string{"postgres", "postgres-2ms", "sqlite"} {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/%d-clients", database, clients), func(b *testing.B) {
				all := startContenders(b, "commits", current, database, clients)
				keyless, keyed := all[0], all[1]
				var keyCost samples
				for b.Loop() {
					for _, i := range rand.Perm(len(all)) {
						all[i].measure(b)
					}
					round := len(keyCost)
					keyCost = append(keyCost, keyed.rates[round]/keyless.rates[round])
				}
				b.ReportMetric(0, "ns/op") // hides the duration of a round
				for _, c := range all {
					b.ReportMetric(c.rates.quartile(2), c.name+"/s")
					if c.proxy != nil {
						b.ReportMetric(c.trips.quartile(2), c.name+"-trips")
					}
				}
				b.Logf("commits per second: %v without keys, %v with keys; ratio %v", keyless.rates, keyed.rates, keyCost)
			})
		}
	}
}

// BenchmarkHotTable measures the loads of a table, alone and while 64 clients commit to another one. The database is
// PostgreSQL, and an upload takes 200 ms.
func BenchmarkHotTable(b *testing.B) {
	minio := testminio.Start(b)
	proxy := minio.Proxy(b)
	s := startOnceberg(b, newStorage(minio.Bucket(b), string(minio.Endpoint)), proxy.Flag(), "--catalog.dsn", testdb.Postgres(b).Database(b))
	hot, other := s.register(b, 10), s.register(b, 10)
	load := func() (milliseconds samples) {
		for end := time.Now().Add(2 * time.Second); time.Now().Before(end); <-time.After(2 * time.Millisecond) {
			start := time.Now()
			s.send(b, "GET", other.url, "", plain)
			milliseconds = append(milliseconds, time.Since(start).Seconds()*1000)
		}
		return milliseconds
	}
	var alone, beside samples
	for b.Loop() {
		alone = append(alone, load()...)
		proxy.SetFault(func(w http.ResponseWriter, r *http.Request, minio faultproxy.Upstream) {
			<-time.After(200 * time.Millisecond)
			minio.ServeHTTP(w, r)
		})
		var stop atomic.Bool
		var writers sync.WaitGroup
		for range 64 {
			writers.Go(func() {
				for !stop.Load() {
					hot.setProperty(b, true)
				}
			})
		}
		beside = append(beside, load()...)
		stop.Store(true)
		proxy.Restore()
		writers.Wait()
	}
	p99 := func(s samples) float64 { return slices.Sorted(slices.Values(s))[len(s)*99/100] }
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(p99(alone), "ms-alone")
	b.ReportMetric(p99(beside), "ms-beside")
	b.ReportMetric(p99(beside)/p99(alone), "beside/alone")
}

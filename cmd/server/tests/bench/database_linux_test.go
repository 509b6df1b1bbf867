package bench

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func (t *table) setProperty(b *testing.B) {
	t.server.send(b, "POST", t.url, fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"p":"%d",
		"write.metadata.previous-versions-max":"10"}}]}`, rand.Int()), plain) // a short log keeps the size constant
}

// appendAndExpire adds a snapshot and removes the oldest one, which keeps the table's size constant.
func (t *table) appendAndExpire(b *testing.B) {
	t.expired++
	oldest := metadatatest.SnapshotID(t.expired)
	t.appendSnapshot(b, plain, fmt.Sprintf(`,{"action":"remove-snapshots","snapshot-ids":[%d]}`, oldest))
}

// workload is what the variants of a comparison have in common.
type workload struct {
	database           string
	clients, snapshots int
	commit             func(*table, *testing.B)
	// turns is the number of turns in a round.
	turns int
}

// variant is one way to run a server. start gets the catalog's DSN.
type variant struct {
	name      string
	sendsKeys bool
	start     func(b *testing.B, dsn string) server
}

// contender is a running variant with its own database, and the clients that commit to it.
type contender struct {
	server  server
	tables  []*table // one for each client
	commit  func(*table, *testing.B)
	db      *bun.DB            // nil for SQLite
	proxy   *testkit.TCPProxy  // nil for a direct connection
	results map[string]samples // by unit
}

func (w workload) start(b *testing.B, v variant) *contender {
	c := &contender{commit: w.commit, results: map[string]samples{}}
	dsn := "sqlite:" + filepath.Join(b.TempDir(), "catalog.db")
	if w.database != "sqlite" {
		dsn = testdb.Postgres(b).Database(b)
		var err error
		c.db, err = sqlstore.OpenDB(b.Context(), dsn, sqlstore.Options{})
		check(b, err)
		b.Cleanup(func() { c.db.Close() })
	}
	if strings.HasSuffix(w.database, "-2ms") {
		c.proxy, dsn = testdb.Postgres(b).Proxy(b, dsn)
		c.proxy.SetDelay(2 * time.Millisecond)
	}
	c.server = v.start(b, dsn)
	c.server.keys = v.sendsKeys
	for range w.clients {
		t := c.server.register(b, w.snapshots)
		t.setProperty(b)
		c.tables = append(c.tables, t)
	}
	c.commitFor(b, time.Duration(w.turns)*100*time.Millisecond) // opens the connections and grows the heap
	return c
}

// compare prints each variant's costs per commit, and their ratios to those of the first variant.
func (w workload) compare(b *testing.B, variants ...variant) {
	var all []*contender
	for _, v := range variants {
		all = append(all, w.start(b, v))
	}
	for b.Loop() {
		w.measureRound(b, all)
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(all[0].tables[0].size(b), "metadata-bytes")
	for _, unit := range slices.Sorted(maps.Keys(all[0].results)) {
		baseline := all[0].results[unit]
		line := fmt.Sprintf("%s: %s %v", unit, variants[0].name, baseline)
		for i := 1; i < len(all); i++ {
			line += fmt.Sprintf(", %s %s", variants[i].name, all[i].results[unit].relativeTo(baseline))
		}
		b.Log(line)
	}
}

// size returns the size of the table's metadata, as a load returns it.
func (t *table) size(b *testing.B) float64 {
	response, err := client.Get(t.url)
	check(b, err)
	defer response.Body.Close()
	size, err := io.Copy(io.Discard, response.Body)
	check(b, err)
	return float64(size)
}

// counters returns the resources used so far, by unit. The database's CPU time is that of the
// PostgreSQL processes that serve the server's connections.
func (c *contender) counters(b *testing.B) map[string]float64 {
	used := map[string]float64{"server-ms": c.server.cpuTime(b).Seconds() * 1000}
	if c.proxy != nil {
		used["trips"] = float64(c.proxy.RoundTrips())
	}
	if c.db == nil {
		return used
	}
	var backends []int
	check(b, c.db.NewRaw(`SELECT pid FROM pg_stat_activity
		WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()`).Scan(b.Context(), &backends))
	for _, pid := range backends {
		used["database-ms"] += processCPUTime(b, pid).Seconds() * 1000
	}
	var records, log int64
	check(b, c.db.NewRaw(`SELECT coalesce(pg_total_relation_size(to_regclass('iceberg_idempotency_key_meta')), 0),
		(pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(b.Context(), &records, &log))
	used["record-bytes"], used["log-bytes"] = float64(records), float64(log)
	return used
}

// takeTurn commits for a moment, and adds the commits and their costs to totals.
func (c *contender) takeTurn(b *testing.B, totals map[string]float64) {
	c.commitFor(b, 50*time.Millisecond) // idle connections are pinged before reuse
	before := c.counters(b)
	start := time.Now()
	totals["commits"] += c.commitFor(b, 300*time.Millisecond)
	totals["seconds"] += time.Since(start).Seconds()
	for unit, after := range c.counters(b) {
		totals[unit] += after - before[unit]
	}
}

// measureRound has the contenders take short turns, so that other load on the machine affects them
// alike.
func (w workload) measureRound(b *testing.B, all []*contender) {
	totals := map[*contender]map[string]float64{}
	for _, c := range all {
		totals[c] = map[string]float64{}
	}
	for range w.turns {
		for _, i := range rand.Perm(len(all)) {
			all[i].takeTurn(b, totals[all[i]])
		}
	}
	for c, total := range totals {
		commits := total["commits"]
		c.results["commits/s"] = append(c.results["commits/s"], commits/total["seconds"])
		delete(total, "commits")
		delete(total, "seconds")
		for unit, used := range total {
			c.results[unit] = append(c.results[unit], used/commits)
		}
	}
}

func (c *contender) commitFor(b *testing.B, d time.Duration) float64 {
	var commits atomic.Int64
	var clients sync.WaitGroup
	start := time.Now()
	for _, t := range c.tables {
		clients.Go(func() {
			for ; time.Since(start) < d; commits.Add(1) {
				c.commit(t, b)
			}
		})
	}
	clients.Wait()
	return float64(commits.Load())
}

// BenchmarkCommits compares small commits, with and without a key, to the same commits on a server
// with keys disabled. A keyless append gets a mark, and a keyless property change doesn't.
// docs/testing.md has the results.
func BenchmarkCommits(b *testing.B) {
	for _, c := range []struct {
		name, database string
		commit         func(*table, *testing.B)
	}{
		{"append", "postgres", (*table).appendAndExpire},
		{"append", "postgres-2ms", (*table).appendAndExpire},
		{"append", "two-phase-2ms", (*table).appendAndExpire},
		{"append", "sqlite", (*table).appendAndExpire},
		{"property", "postgres-2ms", (*table).setProperty},
	} {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/%s/%d-clients", c.name, c.database, clients), func(b *testing.B) {
				workload{c.database, clients, 10, c.commit, 10}.compare(b, serverVariants(buildServer(b), c.database == "two-phase-2ms")...)
			})
		}
	}
}

// serverVariants returns the catalog server with keys disabled, and with keyless and keyed requests.
func serverVariants(binary string, isTwoPhase bool) []variant {
	start := func(b *testing.B, dsn string, flags ...string) server {
		return startBinary(b, binary, newStorage(b.TempDir(), ""), append(flags, "--catalog.dsn", dsn, "--catalog.max-pool-size=16")...)
	}
	enabled := func(b *testing.B, dsn string) server {
		if isTwoPhase {
			return start(b, dsn, "--idempotency.sql.dsn", dsn, "--idempotency.sql.max-pool-size=16")
		}
		return start(b, dsn)
	}
	return []variant{
		{"disabled", false, func(b *testing.B, dsn string) server { return start(b, dsn, disableKeys) }},
		{"keyless", false, enabled},
		{"keyed", true, enabled},
	}
}

// relativeTo formats s along with its per-round ratio to baseline, if that ratio is defined.
func (s samples) relativeTo(baseline samples) string {
	if slices.Contains(baseline, 0) {
		return s.String()
	}
	var ratios samples
	for round := range s {
		ratios = append(ratios, s[round]/baseline[round])
	}
	return fmt.Sprintf("%v (ratio %v)", s, ratios)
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
					hot.setProperty(b)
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

//go:build compat

package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/store/sqlstore"
)

// BenchmarkStoredMetadata measures what the metadata in a record costs for each commit, compared
// with a limit that stores none.
//
//	go test -tags compat ./cmd/server/tests/compat -run '^$' -bench StoredMetadata -benchtime 301x
//
// These results are from two cores of a virtual AMD EPYC with a local PostgreSQL 15; a remote one
// also has to receive the larger record. The times in the first two rows are mostly noise.
//
//	metadata  time per commit  server CPU per commit  added to the record
//	2 kB      1.0×             1.1× (0.1 ms more)     1 kB
//	27 kB     1.1×             1.2× (0.3 ms more)     5.5 kB
//	200 kB    1.5×             1.5× (1.6 ms more)     35 kB
//	1 MB      1.9×             1.7× (4.6 ms more)     175 kB
func BenchmarkStoredMetadata(b *testing.B) {
	for _, kind := range []string{"sqlite", "postgres"} {
		for _, snapshots := range []int{1, 60, 465, 2330} { // about 2 kB, 30 kB, 200 kB and 1 MB
			b.Run(fmt.Sprintf("%s/%d-snapshots", kind, snapshots), func(b *testing.B) {
				without := newMeasuredTable(b, kind, snapshots, "--idempotency.max-stored-metadata=1")
				compareCommits(b, without, newMeasuredTable(b, kind, snapshots))
			})
		}
	}
}

// compareCommits sends one commit to each table in every round, and reports how much more the
// commits to after cost.
func compareCommits(b *testing.B, before, after measuredTable) {
	tables := []measuredTable{before, after}
	startBefore, startAfter := before.cpuSeconds(b), after.cpuSeconds(b)
	var ratios []float64
	var last [2]exchange
	for b.Loop() {
		var seconds [2]float64
		for _, i := range rand.Perm(len(tables)) {
			start := time.Now()
			last[i] = tables[i].commit(b, fmt.Sprintf(`{"action":"set-properties","updates":{"n":"%d"}}`, len(ratios)))
			seconds[i] = time.Since(start).Seconds()
		}
		ratios = append(ratios, seconds[1]/seconds[0])
	}
	cpuBefore, cpuAfter := before.cpuSeconds(b)-startBefore, after.cpuSeconds(b)-startAfter

	slices.Sort(ratios)
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(ratios[len(ratios)/2], "time/before")
	b.ReportMetric(cpuAfter/cpuBefore, "cpu/before")
	b.ReportMetric((cpuAfter-cpuBefore)*1000/float64(len(ratios)), "added-cpu-ms")
	b.ReportMetric(float64(len(last[1].Response)), "response-bytes")
	b.ReportMetric(float64(after.summarySize(b, last[1].Key)-before.summarySize(b, last[0].Key)), "added-bytes")
}

// measuredTable is a table on a server of its own.
type measuredTable struct{ url, dsn string }

// newMeasuredTable creates a table whose snapshots have random IDs and file names, so that they
// compress as poorly as a real engine's.
func newMeasuredTable(b *testing.B, kind string, snapshots int, flags ...string) measuredTable {
	m := measuredTable{dsn: newDatabase(b, kind)}
	m.url = serve(b, current.binary(b, "server"), slices.Concat(serverFlags(b, m.dsn, b.TempDir()), flags, []string{"--log.level=error"})...)
	send(b, m.url, exchange{Request: "POST /v1/namespaces", Body: `{"namespace":["n"]}`})
	send(b, m.url, exchange{
		Request: "POST /v1/namespaces/n/tables", // a short log keeps the metadata size constant
		Body:    `{"name":"t","properties":{"write.metadata.previous-versions-max":"1"},` + schema + `}`,
	})
	var appends []string
	for i := range snapshots {
		appends = append(appends, fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%[1]d,"sequence-number":%d,"timestamp-ms":%d,`+
			`"manifest-list":"s3://lake/warehouse/n/t/metadata/snap-%[1]d-1-%[4]s.avro","summary":{"operation":"append",`+
			`"added-data-files":"1","added-records":"%d","added-files-size":"%d","total-data-files":"%[2]d",`+
			`"total-delete-files":"0","total-position-deletes":"0","total-equality-deletes":"0"}}},`+
			`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[1]d}`,
			rand.Int64(), i+1, time.Now().UnixMilli(), uuid.New(), rand.N(1<<20), rand.N(1<<30)))
	}
	for batch := range slices.Chunk(appends, 100) {
		m.commit(b, strings.Join(batch, ","))
	}
	return m
}

// cpuSeconds returns the CPU time that the server has used.
func (m measuredTable) cpuSeconds(b *testing.B) (seconds float64) {
	metrics := send(b, m.url, exchange{Request: "GET /metrics"})
	_, value, _ := strings.Cut(string(metrics.Response), "\nprocess_cpu_seconds_total ")
	_, err := fmt.Sscan(value, &seconds)
	check(b, err)
	return seconds
}

func (m measuredTable) commit(b *testing.B, updates string) exchange {
	e := send(b, m.url, exchange{
		Request: "POST /v1/namespaces/n/tables/t", Body: `{"requirements":[],"updates":[` + updates + `]}`, Key: uuid.Must(uuid.NewV7()).String(),
	})
	if e.Status != 200 {
		b.Fatalf("commit returned %d %s, want 200", e.Status, e.Response)
	}
	return e
}

func (m measuredTable) summarySize(b *testing.B, key string) (size int) {
	db, err := sqlstore.OpenDB(b.Context(), m.dsn, sqlstore.Options{})
	check(b, err)
	defer db.Close()
	check(b, db.NewRaw("SELECT length(response_summary) FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?", key).Scan(b.Context(), &size))
	return size
}

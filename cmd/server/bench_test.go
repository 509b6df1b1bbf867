package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// benchmarkClients is the number of concurrent clients.
const benchmarkClients = 16

// tableSizes are the sizes of the tables in BenchmarkKeys.
var tableSizes = []struct{ columns, snapshots int }{{10, 10}, {1000, 10}, {10, 5000}}

// BenchmarkKeys measures commits, new tables and loadTable, for tables of different sizes. It compares keyed requests
// with a server that has keys disabled. Each round measures both, so that other load on the machine affects both.
func BenchmarkKeys(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // as in a server with its own process
	for _, name := range []string{"sqlite", "postgres", "postgres-separate-records"} {
		b.Run(name, func(b *testing.B) {
			newDatabase := func() string {
				if name == "sqlite" {
					return "sqlite:" + filepath.Join(b.TempDir(), "catalog.db")
				}
				return testdb.Postgres(b).Database(b)
			}
			args := []string{"--catalog.dsn", newDatabase()}
			if name == "postgres-separate-records" {
				args = append(args, "--idempotency.sql.dsn", newDatabase(), "--idempotency.sql.max-pool-size", "16")
			}
			s := newBenchmarkServer(b, args...)
			disabled := newBenchmarkServer(b, "--catalog.dsn", newDatabase(), "--idempotency.enabled=false")
			for _, size := range tableSizes {
				b.Run(fmt.Sprintf("%d-columns/%d-snapshots", size.columns, size.snapshots), func(b *testing.B) {
					s.registerTables(b, size.columns, size.snapshots)
					disabled.registerTables(b, size.columns, size.snapshots)
					b.Run("updateTable", func(b *testing.B) { compareKeys(b, disabled.commit, s.commit) })
					if name == "postgres-separate-records" {
						return
					}
					b.Run("loadTable", s.measureLoads)
					if size.snapshots == tableSizes[0].snapshots {
						b.Run("createTable", func(b *testing.B) {
							compareKeys(b, disabled.createTable(size.columns), s.createTable(size.columns))
						})
					}
				})
			}
		})
	}
}

// BenchmarkSmallChanges measures the latency of small changes on SQLite, alone and while another client commits to a
// table with 1,000 columns and 40 schemas.
func BenchmarkSmallChanges(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // as in a server with its own process
	s := newBenchmarkServer(b, "--catalog.dsn", "sqlite:"+filepath.Join(b.TempDir(), "catalog.db"))
	s.registerTables(b, 1000, 1)
	for i := range 39 {
		s.send(b, http.MethodPost, "/v1/namespaces/n0/tables/t", fmt.Sprintf(`{"requirements":[],"updates":[{"action":"add-schema",`+
			`"schema":%s}]}`, benchmarkSchema(1000, fmt.Sprint("v", i))), "")
	}
	measure := func() (latencies []time.Duration) {
		for i := range 100 {
			began := time.Now()
			s.send(b, http.MethodPost, "/v1/namespaces/n1/properties", fmt.Sprintf(`{"updates":{"p":"%d"}}`, i), newKey(b))
			latencies = append(latencies, time.Since(began))
		}
		return latencies
	}
	var alone, beside []time.Duration
	for b.Loop() {
		alone = append(alone, measure()...)
		stop := make(chan struct{})
		var commits sync.WaitGroup
		commits.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					s.commit(b, 0, newKey(b))
				}
			}
		})
		beside = append(beside, measure()...)
		close(stop)
		commits.Wait()
	}
	p99 := func(latencies []time.Duration) float64 {
		return slices.Sorted(slices.Values(latencies))[len(latencies)*99/100].Seconds() * 1000
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(p99(alone), "ms-alone")
	b.ReportMetric(p99(beside), "ms-beside")
}

// benchmarkServer is a server with a namespace and a table for each client.
type benchmarkServer struct {
	url    string
	client *http.Client
	number atomic.Int64 // for new names and values
}

func newBenchmarkServer(b *testing.B, args ...string) *benchmarkServer {
	b.Helper()
	args = append(args, "--log.level", "error", "--catalog.max-pool-size", "16", "--catalog.locations", "*")
	if code, _, stderr := run(b, append([]string{"migrate"}, args...)...); code != exitOK {
		b.Fatalf("migrate: exit status %d\n%s", code, stderr)
	}
	transport := &http.Transport{MaxIdleConnsPerHost: benchmarkClients, DisableCompression: true}
	b.Cleanup(transport.CloseIdleConnections)
	s := &benchmarkServer{url: start(b, args...).url, client: &http.Client{Transport: transport, Timeout: testTimeout}}
	for client := range benchmarkClients {
		s.send(b, http.MethodPost, "/v1/namespaces", fmt.Sprintf(`{"namespace":["n%d"]}`, client), "")
	}
	return s
}

// registerTables replaces each client's table. The files are deleted when the benchmark ends.
func (s *benchmarkServer) registerTables(b *testing.B, columns, snapshots int) {
	b.Helper()
	for client := range benchmarkClients {
		location := b.TempDir()
		file := location + "/00000-a.metadata.json"
		if err := os.WriteFile(file, metadatatest.WithSnapshots("file://"+location, columns, snapshots), 0o600); err != nil {
			b.Fatal(err)
		}
		s.send(b, http.MethodPost, fmt.Sprintf("/v1/namespaces/n%d/register", client),
			fmt.Sprintf(`{"name":"t","metadata-location":"file://%s","overwrite":true}`, file), "")
	}
}

func benchmarkSchema(columns int, prefix string) string {
	fields := make([]string, columns)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"id":%d,"name":"%s%d","type":"long","required":false}`, i+1, prefix, i)
	}
	return `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`
}

// send sends a request. An empty key omits the header.
func (s *benchmarkServer) send(b *testing.B, method, path, body, key string) {
	request, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	if err != nil {
		b.Error(err)
		return
	}
	request.Header.Set("Content-Type", "application/json")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := s.client.Do(request)
	if err != nil {
		b.Error(err)
		return
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		b.Errorf("%s %s returned %s %s, want 200", method, path, response.Status, text)
		return
	}
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		b.Errorf("read the response to %s %s: %v", method, path, err)
	}
}

// commit changes a property of a client's table.
func (s *benchmarkServer) commit(b *testing.B, client int, key string) {
	s.send(b, http.MethodPost, fmt.Sprintf("/v1/namespaces/n%d/tables/t", client),
		fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"p":"%d"}}]}`, s.number.Add(1)), key)
}

// createTable returns a function that creates a table.
func (s *benchmarkServer) createTable(columns int) func(b *testing.B, client int, key string) {
	schema := benchmarkSchema(columns, "c")
	return func(b *testing.B, client int, key string) {
		s.send(b, http.MethodPost, fmt.Sprintf("/v1/namespaces/n%d/tables", client),
			fmt.Sprintf(`{"name":"t%d","schema":%s}`, s.number.Add(1), schema), key)
	}
}

func (s *benchmarkServer) measureLoads(b *testing.B) {
	var rates []float64
	for b.Loop() {
		rates = append(rates, measureRate(func(client int) {
			s.send(b, http.MethodGet, fmt.Sprintf("/v1/namespaces/n%d/tables/t", client), "", "")
		}))
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(median(rates), "requests/s")
}

// compareKeys measures an operation with keys disabled and with a key, and reports the median of the
// per-round ratios.
func compareKeys(b *testing.B, disabled, keyed func(b *testing.B, client int, key string)) {
	kinds := []func(client int){
		func(client int) { disabled(b, client, "") },
		func(client int) { keyed(b, client, newKey(b)) },
	}
	var without, with, ratios []float64
	for b.Loop() {
		var rate [2]float64
		for _, i := range rand.Perm(len(kinds)) {
			rate[i] = measureRate(kinds[i])
		}
		without, with, ratios = append(without, rate[0]), append(with, rate[1]), append(ratios, rate[1]/rate[0])
	}
	b.ReportMetric(0, "ns/op") // hides the duration of a round
	b.ReportMetric(median(without), "disabled-requests/s")
	b.ReportMetric(median(with), "keyed-requests/s")
	slices.Sort(ratios)
	b.ReportMetric(median(ratios), "keyed/disabled")
	b.ReportMetric(ratios[len(ratios)/4], "keyed/disabled-q1")
	b.ReportMetric(ratios[len(ratios)*3/4], "keyed/disabled-q3")
}

// measureRate has all clients call send for half a second, and returns the calls per second.
func measureRate(send func(client int)) float64 {
	var sent atomic.Int64
	var all sync.WaitGroup
	started := time.Now()
	for client := range benchmarkClients {
		all.Go(func() {
			for time.Since(started) < 500*time.Millisecond {
				send(client)
				sent.Add(1)
			}
		})
	}
	all.Wait()
	return float64(sent.Load()) / time.Since(started).Seconds()
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

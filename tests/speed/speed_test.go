package speed

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// BenchmarkHandlers reports the CPU time and allocations per request, from the router to the
// written response. The setups take turns, so that background load affects them equally.
func BenchmarkHandlers(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, op := range operations() {
		b.Run(op.name, func(b *testing.B) {
			ours := slices.DeleteFunc(slices.Clone(ourSetups), func(s setup) bool { return s.sendsKeys && op.method == http.MethodGet })
			setups := slices.Concat(ours, peers)
			spent, allocated := map[string]float64{}, map[string]float64{}
			for b.Loop() {
				// In a fixed order, a setup's time depends on its position by as much as 8%.
				random.Shuffle(len(setups), func(i, j int) { setups[i], setups[j] = setups[j], setups[i] })
				for _, s := range setups {
					microseconds, allocations := op.measure(b, s)
					spent[s.name] += microseconds
					allocated[s.name] += allocations
				}
			}
			b.ReportMetric(0, "ns/op")
			for _, s := range setups {
				b.ReportMetric(allocated[s.name]/float64(b.N), "allocs/"+s.name)
				b.ReportMetric(spent[s.name]/float64(b.N), "µs/"+s.name)
			}
			for _, s := range ours {
				for _, peer := range peers {
					b.ReportMetric(spent[s.name]/spent[peer.name], s.name+"/"+peer.name)
				}
			}
		})
	}
}

type operation struct {
	name, method, target string
	mediaType, request   string
	response             string // empty for a 204
	requestsPerTurn      int
}

// operations returns four small requests, two with 2 kB of JSON in each direction, and one with
// 20 kB.
func operations() []operation {
	const (
		json, form = "application/json", "application/x-www-form-urlencoded"
		tables     = "/v1/namespaces/sales/tables"
		identifier = `{"namespace":"sales","name":"orders","version":100}`
		owner      = `{"name":"Data Platform","team":"analytics","level":3}`
	)
	table, commit := bodies(18)
	wideTable, wideCommit := bodies(200)
	return []operation{
		{"smallGET", http.MethodGet, tables + "?pageToken=orders&pageSize=100", "", "", identifier, 5000},
		{"smallPOST", http.MethodPost, "/v1/rename", json, identifier, identifier, 3000},
		{"smallForm", http.MethodPost, "/v1/owner", form, "name=Data+Platform&team=analytics&level=3", owner, 3000},
		{"smallDELETE", http.MethodDelete, tables + "/orders", "", "", "", 3000},
		{"createTable", http.MethodPost, tables + "?stage=false", json, table, table, 1000},
		{"updateTable", http.MethodPost, tables + "/orders", json, commit, table, 1000},
		{"updateWideTable", http.MethodPost, tables + "/orders", json, wideCommit, wideTable, 100},
	}
}

// bodies returns a table, and the commit that results in that table.
func bodies(columnCount int) (table, commit string) {
	columns := repeat(columnCount, `{"id":%[1]d,"name":"column_%[1]d","type":"string","required":true,"doc":"The meaning of column %[1]d"}`)
	properties := repeat(8, `"write.parquet.setting-%[1]d":"value number %[1]d"`)
	table = fmt.Sprintf(`{"name":"orders","columns":[%s],"properties":{%s}}`, columns, properties)
	commit = fmt.Sprintf(`{"updates":[{"action":"add-schema","columns":[%s]},{"action":"set-properties","updates":{%s}}]}`, columns, properties)
	return table, commit
}

func repeat(count int, format string) string {
	var parts []string
	for i := range count {
		parts = append(parts, fmt.Sprintf(format, i+1))
	}
	return strings.Join(parts, ",")
}

// prepare returns a function that sends the request with an optional key, and the writer that
// receives the response.
func (op operation) prepare(handler http.Handler) (send func(key string), w *responseWriter) {
	r := httptest.NewRequest(op.method, op.target, strings.NewReader(op.request))
	if op.mediaType != "" {
		r.Header.Set("Content-Type", op.mediaType)
	}
	w = &responseWriter{header: http.Header{}}
	return func(key string) {
		w.Reset()
		clear(w.header)
		if key != "" {
			r.Header.Set("Idempotency-Key", key)
		}
		r.Form, r.PostForm = nil, nil // or a server would parse the form only once
		r.Body = http.NoBody
		if op.request != "" {
			r.Body = io.NopCloser(strings.NewReader(op.request))
		}
		handler.ServeHTTP(w, r)
	}, w
}

// measure runs one turn on a new server, checks the results, and returns the cost per request.
func (op operation) measure(b *testing.B, s setup) (microseconds, allocations float64) {
	server := s.start(b)
	defer server.stop(b)
	keys := make([]string, 1+op.requestsPerTurn)
	if s.sendsKeys {
		for i := range keys {
			keys[i] = fmt.Sprintf("00000000-0000-7000-8000-%012d", i)
		}
	}
	send, w := op.prepare(server.handler)

	// The collector's pace depends on the live heap that it last saw, which must not include the
	// previous turn's records or pooled buffers. Emptying a sync.Pool takes two collections.
	runtime.GC()
	runtime.GC()
	send(keys[0]) // warms up the new server

	allocationsBefore := allocationCount()
	start := cpuMicroseconds(b)
	for _, key := range keys[1:] {
		send(key)
	}
	microseconds = cpuMicroseconds(b) - start
	allocations = allocationCount() - allocationsBefore

	op.checkResponse(b, s, w)
	if s.sendsKeys {
		if got := server.records.Len(); got != len(keys) {
			b.Fatalf("%s stored %d records, want %d", s.name, got, len(keys))
		}
		send(keys[1])
		op.checkResponse(b, s, w)
		if w.header.Get("Idempotency-Replayed") != "true" {
			b.Fatalf("%s ran a retry instead of replaying the stored response", s.name)
		}
	}
	requests := float64(op.requestsPerTurn)
	return microseconds / requests, allocations / requests
}

func (op operation) checkResponse(b *testing.B, s setup, w *responseWriter) {
	got, _ := jsonread.AppendCanonical(nil, w.Bytes())
	want, _ := jsonread.AppendCanonical(nil, []byte(op.response))
	status := http.StatusOK
	if op.response == "" {
		status = http.StatusNoContent
	}
	if w.status != status || !bytes.Equal(got, want) {
		b.Fatalf("%s returned %d %s, want %d %s", s.name, w.status, w.Bytes(), status, op.response)
	}
}

func allocationCount() float64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.Mallocs)
}

func cpuMicroseconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

// responseWriter is cheaper than httptest's recorder, whose overhead would hide the differences.
type responseWriter struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *responseWriter) Header() http.Header    { return w.header }
func (w *responseWriter) WriteHeader(status int) { w.status = status }

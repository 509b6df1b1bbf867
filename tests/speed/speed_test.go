package speed

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
	"github.com/onceberg/onceberg/tests/speed/internal/ogen"
)

// BenchmarkHandlers reports the CPU time and allocations per request, from the router to the
// written response. The servers take turns, so that background load affects them equally.
func BenchmarkHandlers(b *testing.B) {
	servers := newServers(b)
	for _, op := range operations() {
		b.Run(op.name, func(b *testing.B) {
			spent := make([]float64, len(servers))
			for b.Loop() {
				for i, server := range servers {
					spent[i] += op.measure(b, server.handler)
				}
			}
			b.ReportMetric(0, "ns/op")
			for i, server := range servers {
				send, _ := op.prepare(server.handler)
				b.ReportMetric(testing.AllocsPerRun(100, send), "allocs/"+server.name)
				b.ReportMetric(spent[i]/float64(b.N), "µs/"+server.name)
				if i > 0 {
					b.ReportMetric(spent[0]/spent[i], "onceberg/"+server.name)
				}
			}
		})
	}
}

type server struct {
	name    string
	handler http.Handler
}

// newServers returns the servers to compare, with onceberg's first.
func newServers(b *testing.B) []server {
	ogenServer, err := ogen.NewServer(ogenBackend{})
	if err != nil {
		b.Fatal(err)
	}
	return []server{{"onceberg", newOurServer()}, {"oapi-codegen", newOapiServer()}, {"ogen", ogenServer}}
}

type operation struct {
	name, target, request, response string
	requestsPerTurn                 int
}

// operations returns two requests with 2 kB of JSON in each direction, and one with 20 kB.
func operations() []operation {
	table, commit := bodies(18)
	wideTable, wideCommit := bodies(200)
	return []operation{
		{"createTable", "/v1/namespaces/sales/tables?stage=false", table, table, 1000},
		{"updateTable", "/v1/namespaces/sales/tables/orders", commit, table, 1000},
		{"updateWideTable", "/v1/namespaces/sales/tables/orders", wideCommit, wideTable, 100},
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

// prepare returns a function that sends the request, and the writer that receives the response.
func (op operation) prepare(server http.Handler) (send func(), w *responseWriter) {
	r := httptest.NewRequest(http.MethodPost, op.target, strings.NewReader(op.request))
	r.Header.Set("Content-Type", "application/json")
	w = &responseWriter{header: http.Header{}}
	return func() {
		w.Reset()
		clear(w.header)
		r.Body = io.NopCloser(strings.NewReader(op.request))
		server.ServeHTTP(w, r)
	}, w
}

// measure sends many requests, checks the last response, and returns the microseconds per request.
func (op operation) measure(b *testing.B, server http.Handler) float64 {
	send, w := op.prepare(server)
	start := cpuMicroseconds(b)
	for range op.requestsPerTurn {
		send()
	}
	spent := cpuMicroseconds(b) - start
	got, _ := jsoncodec.AppendCanonical(nil, w.Bytes())
	if want, _ := jsoncodec.AppendCanonical(nil, []byte(op.response)); w.status != http.StatusOK || !bytes.Equal(got, want) {
		b.Fatalf("%T returned %d %s, want 200 %s", server, w.status, w.Bytes(), op.response)
	}
	return spent / float64(op.requestsPerTurn)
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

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

// BenchmarkHandlers reports the CPU time of a request with 2 kB of JSON in each direction, from the
// router to the written response. The servers take turns, so that other load affects them equally.
func BenchmarkHandlers(b *testing.B) {
	ogenServer, err := ogen.NewServer(ogenBackend{})
	if err != nil {
		b.Fatal(err)
	}
	names, servers := []string{"onceberg", "oapi-codegen", "ogen"}, []http.Handler{newOurServer(), newOapiServer(), ogenServer}
	columns := repeat(18, `{"id":%[1]d,"name":"column_%[1]d","type":"string","required":true,"doc":"The meaning of column %[1]d"}`)
	properties := repeat(8, `"write.parquet.setting-%[1]d":"value number %[1]d"`)
	table := fmt.Sprintf(`{"name":"orders","columns":[%s],"properties":{%s}}`, columns, properties)
	commit := fmt.Sprintf(`{"updates":[{"action":"add-schema","columns":[%s]},{"action":"set-properties","updates":{%s}}]}`, columns, properties)
	for _, op := range []operation{
		{"createTable", "/v1/namespaces/sales/tables?stage=false", table, table},
		{"updateTable", "/v1/namespaces/sales/tables/orders", commit, table},
	} {
		b.Run(op.name, func(b *testing.B) {
			spent := make([]float64, len(servers))
			for b.Loop() {
				for i, server := range servers {
					spent[i] += op.measure(b, server)
				}
			}
			b.ReportMetric(0, "ns/op")
			for i, name := range names {
				if b.ReportMetric(spent[i]/float64(b.N), "µs/"+name); i > 0 {
					b.ReportMetric(spent[0]/spent[i], "onceberg/"+name)
				}
			}
		})
	}
}

func repeat(count int, format string) string {
	var parts []string
	for i := range count {
		parts = append(parts, fmt.Sprintf(format, i+1))
	}
	return strings.Join(parts, ",")
}

type operation struct{ name, target, request, response string }

// measure sends many requests, checks the last response, and returns the microseconds for a request.
func (op operation) measure(b *testing.B, server http.Handler) float64 {
	const requests = 1000
	r := httptest.NewRequest(http.MethodPost, op.target, strings.NewReader(op.request))
	r.Header.Set("Content-Type", "application/json")
	w := &responseWriter{header: http.Header{}}
	start := cpuMicroseconds(b)
	for range requests {
		w.Reset()
		clear(w.header)
		r.Body = io.NopCloser(strings.NewReader(op.request))
		server.ServeHTTP(w, r)
	}
	spent := cpuMicroseconds(b) - start
	got, _ := jsoncodec.AppendCanonical(nil, w.Bytes())
	if want, _ := jsoncodec.AppendCanonical(nil, []byte(op.response)); w.status != http.StatusOK || !bytes.Equal(got, want) {
		b.Fatalf("%T: %d %s", server, w.status, w.Bytes())
	}
	return spent / requests
}

func cpuMicroseconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

// responseWriter costs less than httptest's recorder, whose time would hide differences.
type responseWriter struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *responseWriter) Header() http.Header    { return w.header }
func (w *responseWriter) WriteHeader(status int) { w.status = status }

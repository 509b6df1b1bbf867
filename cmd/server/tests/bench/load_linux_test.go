package bench

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkMemory reports a fresh server's peak memory under concurrent large requests. Clients
// retry 503s until every request succeeds.
//
//	go test ./cmd/server/tests/bench -run '^$' -bench Memory -benchtime 1x -count 3
//
// With the default limits, on two cores of a virtual AMD EPYC:
//
//	requests                                     peak            503s
//	100 commits of 12 MB                         720 to 728 MB   120 to 151
//	200 loads of one table with 5,000 snapshots  111 to 120 MB   0
//	200 loads of 100 such tables                 558 to 633 MB   30 to 54
//	100 appends to 100 such tables               713 to 718 MB   25 to 51
func BenchmarkMemory(b *testing.B) {
	var properties []string
	for i := range 12_000 {
		properties = append(properties, fmt.Sprintf(`"p%d":"%s"`, i, strings.Repeat("x", 990)))
	}
	largeCommit := `{"requirements":[],"updates":[{"action":"set-properties","updates":{` + strings.Join(properties, ",") + `}}]}`
	load := func(b *testing.B, t *table) int { return t.server.send(b, "GET", t.url, "", "gzip") }
	for _, test := range []struct {
		name                       string
		clients, tables, snapshots int
		send                       func(*testing.B, *table) (rejections int)
	}{
		{"100-commits-of-12-MB", 100, 100, 1, func(b *testing.B, t *table) int { return t.server.send(b, "POST", t.url, largeCommit, "gzip") }},
		{"200-loads-of-one-table", 200, 1, 5000, load},
		{"200-loads-of-100-tables", 200, 100, 5000, load},
		{"100-appends-to-100-tables", 100, 100, 5000, func(b *testing.B, t *table) int { return t.appendSnapshot(b, "gzip") }},
	} {
		b.Run(test.name, func(b *testing.B) {
			s := startOnceberg(b, newStorage(b.TempDir(), ""))
			tables := make([]*table, test.tables)
			for i := range tables {
				tables[i] = s.register(b, test.snapshots)
			}
			var rejections atomic.Int64
			for b.Loop() {
				var clients sync.WaitGroup
				for i := range test.clients {
					clients.Go(func() { rejections.Add(int64(test.send(b, tables[i%len(tables)]))) })
				}
				clients.Wait()
			}
			s.reportPeakMemory(b)
			b.ReportMetric(float64(rejections.Load())/float64(b.N), "503s/op")
		})
	}
}

func (s server) reportPeakMemory(b *testing.B) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.process.PID()))
	check(b, err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes float64
	_, err = fmt.Sscan(peak, &kibibytes)
	check(b, err)
	b.ReportMetric(kibibytes*1024/1e6, "peak-MB")
}

// BenchmarkSlowLink measures how long a client needs to load and decompress a table with 5,000 snapshots.
func BenchmarkSlowLink(b *testing.B) {
	t := startOnceberg(b, newStorage(b.TempDir(), "")).register(b, 5000)
	load := func(megabits int, compressed bool) float64 {
		link := http.Client{Transport: &http.Transport{
			DisableCompression: !compressed, DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return &slowConn{Conn: conn, perByte: 8 * time.Microsecond / time.Duration(megabits)}, err
			},
		}}
		start := time.Now()
		response, err := link.Get(t.url)
		check(b, err)
		defer response.Body.Close()
		if n, err := io.Copy(io.Discard, response.Body); err != nil || n < int64(len(t.metadata)) {
			b.Fatalf("read %d bytes, %v, want at least %d", n, err, len(t.metadata))
		}
		return time.Since(start).Seconds() * 1000
	}
	for _, megabits := range []int{100, 1000} {
		b.Run(fmt.Sprint(megabits, "-Mbit"), func(b *testing.B) {
			var without, with samples
			for b.Loop() {
				without, with = append(without, load(megabits, false)), append(with, load(megabits, true))
			}
			b.Logf("%d bytes; plain: %v ms; gzip: %v ms", len(t.metadata), without, with)
			b.ReportMetric(without.quartile(2)/with.quartile(2), "plain/gzip")
		})
	}
}

// slowConn limits the rate at which a connection receives bytes.
type slowConn struct {
	net.Conn
	perByte time.Duration
	arrival time.Time // of the last byte that was read
}

func (c *slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.arrival.IsZero() {
		c.arrival = time.Now()
	}
	c.arrival = c.arrival.Add(time.Duration(n) * c.perByte)
	<-time.After(time.Until(c.arrival))
	return n, err
}

package main

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
)

func TestMetrics(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled", memoryStore)
	key := newKey(t)
	p.createNamespace("a", key)
	p.createNamespace("a", key)
	p.createNamespace("b", key)
	p.createNamespace("c", "nonsense")
	p.createNamespace("d", newKey(t))
	p.do(http.MethodGet, "/v1/namespaces/none", "")
	text := p.do(http.MethodGet, "/metrics", "").text
	for _, series := range []string{
		`onceberg_idempotency_events_total{operation="createNamespace",outcome="executed"} 2`,
		`onceberg_idempotency_events_total{operation="createNamespace",outcome="replayed"} 1`,
		`onceberg_idempotency_events_total{operation="createNamespace",outcome="mismatch"} 1`,
		`onceberg_idempotency_events_total{operation="createNamespace",outcome="invalid_key"} 1`,
		`onceberg_idempotency_duration_seconds_count{outcome="executed"} 2`,
		`onceberg_store_call_duration_seconds_count{call="finalize",outcome="ok"} 2`,
		`onceberg_store_records 2`,
		`onceberg_http_requests_in_flight{operation="createNamespace"} 0`,
		`onceberg_http_request_duration_seconds_count{operation="createNamespace",outcome="success"} 3`,
		`onceberg_http_request_duration_seconds_count{operation="createNamespace",outcome="client_error"} 2`,
		`onceberg_http_request_duration_seconds_count{operation="loadNamespaceMetadata",outcome="client_error"} 1`,
	} {
		if !strings.Contains(text, "\n"+series+"\n") {
			t.Errorf("no series %s in\n%s", series, ownMetrics(text))
		}
	}
	if strings.Contains(text, key) || strings.Contains(text, "nonsense") {
		t.Error("a metric contains a key")
	}
	if !strings.Contains(text, "\ngo_goroutines ") {
		t.Error("the Go runtime metrics are missing")
	}
}

var ownMetric = regexp.MustCompile(`(?m)^onceberg_.*$`)

// ownMetrics returns the lines of metrics whose names begin with onceberg_.
func ownMetrics(metrics string) string {
	return strings.Join(ownMetric.FindAllString(metrics, -1), "\n")
}

func TestPurging(t *testing.T) {
	t.Parallel()
	// The store has a clock of its own. The server's clock stands still, so the key is still new when it arrives.
	key, frozen := uuid.Must(uuid.NewV7()), generousTiming()
	frozen.Now = func() time.Time { return time.Unix(key.Time().UnixTime()) }
	p := startWith(t, frozen, io.Discard, "--idempotency.enabled", memoryStore, "--idempotency.key-lifetime=PT1S", "--idempotency.grace=PT1S",
		"--idempotency.lease=PT1S", "--idempotency.cleanup-interval=PT1S")
	p.createNamespace("a", key.String())
	p.waitForMetrics(func(metrics string) bool {
		return strings.Contains(metrics, "\nonceberg_store_purged_total 1\n") && strings.Contains(metrics, "\nonceberg_store_records 0\n")
	})
}

// waitForMetrics polls the metrics until done returns true.
func (p *process) waitForMetrics(done func(metrics string) bool) {
	p.t.Helper()
	testkit.Wait(p.t, "the metrics", func() bool { return done(p.do(http.MethodGet, "/metrics", "").text) })
}

func TestInFlightMetrics(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled")
	conn, finish := p.beginCreate(t, "a")
	defer conn.Close()
	text := p.do(http.MethodGet, "/metrics", "").text
	for _, series := range []string{`onceberg_http_requests_in_flight{operation="createNamespace"} 1`, "onceberg_idempotency_in_flight 1", "onceberg_idempotency_waiting 0"} {
		if !strings.Contains(text, "\n"+series+"\n") {
			t.Errorf("series %s is missing during a request:\n%s", series, ownMetrics(text))
		}
	}
	finish()
}

// collector is an OTLP endpoint that stores the spans.
type collector struct {
	mu   sync.Mutex
	sent bytes.Buffer
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body io.Reader = r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(r.Body)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.URL.Path == "/v1/traces" {
		_, _ = io.Copy(&c.sent, body)
	}
}

// TestTraces checks that the server sends its spans before it stops, as part of the client's
// trace.
func TestTraces(t *testing.T) {
	t.Parallel()
	c := &collector{}
	backend := httptest.NewServer(c)
	defer backend.Close()
	p := start(t, "--idempotency.enabled", "--tracing.otlp-endpoint", backend.URL+"/")
	key := newKey(t)
	for range 2 {
		p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["a"]}`, "Idempotency-Key", key,
			"Traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	}
	if code := p.stop(); code != exitOK {
		t.Fatalf("exit code %d, want 0\n%s", code, p.stderr)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := c.sent.String()
	trace := "\x0a\xf7\x65\x19\x16\xcd\x43\xdd\x84\x48\xeb\x21\x1c\x80\x31\x9c"
	for _, part := range []string{"onceberg", "createNamespace", "idempotency executed", "idempotency replayed", "idempotency store transact", trace} {
		if !strings.Contains(sent, part) {
			t.Errorf("%q was not sent", part)
		}
	}
	if strings.Contains(sent, key) {
		t.Error("a key is in the traces")
	}
}

// TestUnreachableCollector checks that the server works without the OTLP endpoint.
func TestUnreachableCollector(t *testing.T) {
	t.Parallel()
	// The stop times out during the export of the spans, or before it. TestMain checks that the export ends.
	for _, timeout := range []string{"PT0.2S", "PT0.001S"} {
		silent := testkit.Listen(t)
		p := start(t, "--idempotency.enabled", "--tracing.otlp-endpoint", "http://"+silent.Addr().String(), "--shutdown-timeout", timeout)
		if a := p.createNamespace("a", newKey(t)); a.status != 200 {
			t.Errorf("create namespace returned %d %s, want 200", a.status, a.text)
		}
		p.stop()
	}
}

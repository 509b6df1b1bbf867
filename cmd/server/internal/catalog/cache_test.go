package catalog_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// The cache doesn't hide changes to a local file, and no response contains corrupt JSON.
func TestChangedLocalFile(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	file := diskPath(s.must(200, s.post(tablesPath, newTable("t", `"properties":{"a":"before"}`))).metadataLocation())
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		text []byte
		want outcome
	}{
		{text[:len(text)/2], serverError("InternalServerException: Internal server error")},
		{[]byte{0x1f, 0x8b}, serverError("InternalServerException: Cannot ")},
		{bytes.Replace(text, []byte("before"), []byte("repaired"), 1), outcome{status: 200}},
	} {
		if err := os.WriteFile(file, c.text, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, r := range concurrently(8, func(int) response { return s.get(tablePath("t")) }) {
			if s.mustBe(c.want, r); c.want.status == 200 && r.properties()["a"] != "repaired" {
				t.Errorf("load returned %s, want the repaired property", r.text)
			}
		}
	}
}

// Concurrent loads share one read. If it stalls, they share a second one.
func TestLoadsShareRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bucket, warehouse := newBucket(t)
		config := newConfig(t, catalog.Config{Warehouse: warehouse}, "sqlite")
		newNode(t, config, "").createTables("t")
		n := newNode(t, config, "") // with an empty cache
		var reads atomic.Int64
		resume := make(chan struct{})
		bucket.onCall.Store(new(func(string) {
			if reads.Add(1) == 1 {
				<-resume
			}
			<-time.After(time.Second) // all loads find this read in progress
		}))
		load := func(int) response { return send(n, "", "GET", tablePath("t"), "") }
		first := make(chan response)
		go func() { first <- load(0) }()
		synctest.Wait()
		others := concurrently(20, load)
		close(resume)
		for _, r := range append(others, <-first) {
			if r.status != 200 {
				t.Errorf("load returned %s, want 200", r.text)
			}
		}
		if reads.Load() != 2 {
			t.Errorf("%d reads, want 2", reads.Load())
		}
	})
}

// countingWriter counts the bytes of response bodies.
type countingWriter struct {
	http.ResponseWriter
	bytes int
}

func (w *countingWriter) Write(p []byte) (int, error) { w.bytes += len(p); return len(p), nil }

// A load does not copy the metadata. The test is not parallel, because it measures the allocations of the process.
func TestLoadDoesNotCopy(t *testing.T) {
	const size, loads = 1 << 20, 20
	handler, _ := newHandler(t, newConfig(t, catalog.Config{}, "sqlite"), "", nil, nil)
	send(handler, "", "POST", "/v1/namespaces", `{"namespace":["ns"]}`)
	send(handler, "", "POST", tablesPath, newTable("t", `"properties":{"a":"`+strings.Repeat("x", size)+`"}`))
	w := &countingWriter{ResponseWriter: httptest.NewRecorder()}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range loads {
		handler.ServeHTTP(w, httptest.NewRequest("GET", tablePath("t"), nil))
	}
	runtime.ReadMemStats(&after)
	allocated := (after.TotalAlloc - before.TotalAlloc) / loads
	t.Logf("a load allocates %d bytes and sends %d", allocated, w.bytes/loads)
	if w.bytes < loads*size || allocated > size/4 {
		t.Fail()
	}
}

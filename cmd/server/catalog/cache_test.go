package catalog_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/catalog"
)

// The cache does not hide a change of a local file, and no response contains damaged JSON.
func TestChangedLocalFile(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	file := diskPath(s.must(200, s.post(tablesPath, newTable("t", `"properties":{"a":"before"}`))).metadataLocation())
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		text   []byte
		status int
	}{{text[:len(text)/2], 500}, {[]byte{0x1f, 0x8b}, 500}, {bytes.Replace(text, []byte("before"), []byte("repaired"), 1), 200}} {
		if err := os.WriteFile(file, c.text, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, r := range concurrently(8, func(int) response { return s.get(tablePath("t")) }) {
			if s.must(c.status, r); c.status == 200 && r.properties()["a"] != "repaired" {
				t.Error(r.text)
			}
		}
	}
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

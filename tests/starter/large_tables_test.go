package starter

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// The key cases create tiny tables, so a proxy pads each new table and view to an ordinary size.
func TestKeysWithOrdinaryTables(t *testing.T) {
	testkit.SkipIfShort(t, "runs the idempotency suite with 200 kB tables")
	t.Parallel()
	starter, err := url.Parse(serveUntilInterrupt(t, testproc.Build(t, root, "./examples/catalog"), t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	creation := regexp.MustCompile(`/namespaces/[^/]+/(tables|views)$`)
	properties := regexp.MustCompile(`"properties"\s*:\s*\{\s*"`)
	padding := []byte(`"properties":{"padding":"` + strings.Repeat("x", 200_000) + `","`)
	var padded atomic.Int64
	quiet := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // some cases disconnect on purpose
	proxy := httptest.NewServer(&httputil.ReverseProxy{ErrorLog: quiet, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(starter)
		if r.In.Method != http.MethodPost || !creation.MatchString(r.In.URL.Path) {
			return
		}
		body, _ := io.ReadAll(r.In.Body) // the starter rejects a partial body
		if properties.Match(body) {
			padded.Add(1)
		}
		body = properties.ReplaceAllLiteral(body, padding)
		r.Out.Body, r.Out.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}})
	defer proxy.Close()

	conformance.Test(t, conformance.Target{URL: proxy.URL}, conformance.Options{Strict: true, Pause: time.Millisecond})
	if padded.Load() == 0 {
		t.Error("the proxy padded no table")
	}
}

//go:build interop

package interop_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// startServer starts our server on SQLite, without the proxy that checks the spec.
func startServer(t *testing.T, settings ...string) (address string, server *testproc.Process) {
	t.Helper()
	dir := t.TempDir()
	return testproc.Serve(t, interop.ServerCommand(t, buildServer(t), append([]string{
		"serve", "--listen=127.0.0.1:0", "--idempotency.enabled", "--catalog.dsn=sqlite:" + dir + "/catalog.db", "--catalog.warehouse=file://" + dir + "/tables",
	}, settings...)...))
}

func createNamespaceWithKey(t *testing.T, server, name, key string) {
	t.Helper()
	testkit.Call(t, http.MethodPost, server+"/v1/namespaces", fmt.Sprintf(`{"namespace":[%q]}`, name), "Idempotency-Key", key)
}

// mayBeEmpty matches queries whose series appear only after the first failure, or only with the
// in-memory store.
var mayBeEmpty = regexp.MustCompile(`outcome=~?"(failed|server_error)|onceberg_store_records`)

// TestPrometheus lets Prometheus scrape the server, and evaluate our alerts and the queries of our dashboard.
func TestPrometheus(t *testing.T) {
	interop.SkipIfShort(t)
	server, _ := startServer(t)
	dir, listen := t.TempDir(), "127.0.0.1:"+testkit.FreePort(t)
	config := write(t, dir, "prometheus.yaml", fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: catalog, static_configs: [{targets: [%q]}]}]
`, filepath.Join(interop.Root, "deploy", "prometheus-rules.yaml"), strings.TrimPrefix(server, "http://")))
	testproc.ServeAt(t, interop.ServerCommand(t, "prometheus", "--config.file="+config, "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+listen),
		"http://"+listen+"/-/ready")
	hasResult := func(query string) bool {
		status, text := testkit.Call(t, http.MethodGet, "http://"+listen+"/api/v1/query?query="+url.QueryEscape(query), "")
		if status != http.StatusOK {
			t.Fatalf("query %s returned %d %s, want 200", query, status, text)
		}
		return !strings.Contains(text, `"result":[]`)
	}
	testkit.Wait(t, "the first scrape", func() bool { return hasResult(`up{job="catalog"} == 1`) })
	key := uuid.Must(uuid.NewV7()).String()
	for _, name := range []string{"sales", "sales", "other"} {
		createNamespaceWithKey(t, server, name, key)
	}
	testkit.Wait(t, "the replay", func() bool { return hasResult(`onceberg_idempotency_events_total{outcome="replayed"} == 1`) })
	testkit.Wait(t, "the alert", func() bool { return hasResult(`ALERTS{alertname="OncebergKeysReused",alertstate="firing"}`) })
	if hasResult(`ALERTS{alertname!="OncebergKeysReused",alertstate="firing"}`) {
		t.Error("an alert other than OncebergKeysReused is firing")
	}
	for title, query := range dashboardQueries(t) {
		if hasResult(query) || mayBeEmpty.MatchString(query) {
			continue
		}
		testkit.Wait(t, "data for "+title+": "+query, func() bool {
			createNamespaceWithKey(t, server, "sales", key) // a rate needs a change between two scrapes
			return hasResult(query)
		})
	}
	// Prometheus 3 offers to accept names with dots. Our alerts need the names with underscores.
	const accept = "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4"
	if _, text := testkit.Call(t, http.MethodGet, server+"/metrics", "", "Accept", accept); !strings.Contains(text, "\nonceberg_idempotency_events_total{") {
		t.Errorf("the events counter is missing with Prometheus 3's Accept header:\n%.1000s", text)
	}
}

// dashboardQueries returns the dashboard's queries by panel, with Grafana's variables filled in.
func dashboardQueries(t *testing.T) map[string]string {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	text, err := os.ReadFile(filepath.Join(interop.Root, "deploy", "grafana-dashboard.json"))
	if err == nil {
		err = json.Unmarshal(text, &dashboard)
	}
	if err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("the dashboard has no panels: %v", err)
	}
	queries := map[string]string{}
	for _, panel := range dashboard.Panels {
		for i, target := range panel.Targets {
			queries[fmt.Sprint(panel.Title, " ", i)] = strings.NewReplacer("$__rate_interval", "1m", "$__range", "1m", "$job", "catalog").Replace(target.Expr)
		}
	}
	return queries
}

// TestCollector exports spans to the OpenTelemetry Collector, with each form of its address that people use.
func TestCollector(t *testing.T) {
	interop.SkipIfShort(t)
	t.Setenv("GOWORK", "off")
	binary := testproc.Build(t, filepath.Join(interop.Root, "tools", "collector"), ".")
	t.Setenv("GOWORK", "")
	overHTTP, overGRPC := "127.0.0.1:"+testkit.FreePort(t), "127.0.0.1:"+testkit.FreePort(t)
	config := write(t, t.TempDir(), "collector.yaml", fmt.Sprintf(`
receivers: {otlp: {protocols: {http: {endpoint: %q}, grpc: {endpoint: %q}}}}
exporters: {debug: {verbosity: detailed, use_internal_logger: false}}
service: {pipelines: {traces: {receivers: [otlp], exporters: [debug]}}}
`, overHTTP, overGRPC))
	collector := testproc.Run(t, interop.ServerCommand(t, binary, "--config=file:"+config))
	err := collector.WaitUntil(t.Context(), func() bool {
		response, err := http.Get("http://" + overHTTP)
		return err == nil && response.Body.Close() == nil
	})
	if err != nil {
		t.Fatalf("wait for the collector: %v\n%s", err, collector.Log.Tail())
	}
	export := func(endpoint string) (log string) {
		address, server := startServer(t, "--tracing.otlp-endpoint="+endpoint)
		createNamespaceWithKey(t, address, "sales", uuid.Must(uuid.NewV7()).String())
		if err := server.Stop(syscall.SIGTERM); err != nil { // the server sends its spans before it stops
			t.Error(err)
		}
		return server.Log.String()
	}
	for i, path := range []string{"", "/", "/v1/traces"} {
		if log := export("http://" + overHTTP + path); strings.Contains(log, "failed to export") {
			t.Fatalf("export with path %q failed: %s", path, log)
		}
		testkit.Wait(t, "the span with the path "+path, func() bool { return strings.Count(collector.Log.String(), ": idempotency executed") > i })
	}
	if log := export("http://" + overGRPC); !strings.Contains(log, "tracing.otlp-endpoint is an OTLP/HTTP endpoint") {
		t.Errorf("the log does not explain why the gRPC port fails: %s", log)
	}
}

package main

import (
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/runtime"
)

// readRepositoryFile returns the content of a file in this repository.
func readRepositoryFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var (
	metricName      = regexp.MustCompile(`\bonceberg_[a-z_]+`)
	exposedName     = regexp.MustCompile(`(?m)^# TYPE (onceberg_[a-z_]+) `)
	histogramSuffix = regexp.MustCompile(`_(bucket|count|sum)$`)
)

// findMetrics returns the names of the metrics in a text.
func findMetrics(text string) []string {
	names := map[string]bool{}
	for _, name := range metricName.FindAllString(text, -1) {
		names[histogramSuffix.ReplaceAllString(name, "")] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// TestMetricNames checks that the server has the metrics that the dashboard and the alerts use.
func TestMetricNames(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled", memoryStore)
	p.createNamespace("a", newKey(t))
	var exposed []string
	for _, match := range exposedName.FindAllStringSubmatch(p.do(http.MethodGet, "/metrics", "").text, -1) {
		exposed = append(exposed, match[1])
	}
	for _, file := range []string{"deploy/grafana-dashboard.json", "deploy/prometheus-rules.yaml"} {
		for _, name := range findMetrics(readRepositoryFile(t, file)) {
			if !slices.Contains(exposed, name) {
				t.Errorf("%s: unknown metric %s", file, name)
			}
		}
	}
}

var outcomeMatch = regexp.MustCompile(`outcome(?:=|!=|=~|!~)\\?"([a-z_|]+)\\?"`)

// Prometheus sees the first failure only if its counter had the value 0 before.
func TestAlertCountersStartAtZero(t *testing.T) {
	t.Parallel()
	metrics := start(t, "--idempotency.enabled").do(http.MethodGet, "/metrics", "").text
	counters := regexp.MustCompile(`events_total\{`+outcomeMatch.String()).FindAllStringSubmatch(readRepositoryFile(t, "deploy/prometheus-rules.yaml"), -1)
	if len(counters) == 0 {
		t.Fatal("the alerts use no event counters")
	}
	for _, match := range counters {
		for outcome := range strings.SplitSeq(match[1], "|") {
			if !strings.Contains(metrics, `onceberg_idempotency_events_total{operation="updateTable",outcome="`+outcome+`"} 0`) {
				t.Errorf("the counter for %s does not start at 0", outcome)
			}
		}
	}
}

// TestDocumentedOutcomes checks that the documentation has all outcome labels, and that the
// dashboard and the alerts use no others.
func TestDocumentedOutcomes(t *testing.T) {
	t.Parallel()
	documentation := readRepositoryFile(t, "docs/server/README.md")
	known := []string{"success", "client_error", "server_error", "cut", "failed"}
	for _, event := range []runtime.Event{
		runtime.EventExecuted, runtime.EventReplayed, runtime.EventReleased, runtime.EventUnknown, runtime.EventInProgress,
		runtime.EventMismatch, runtime.EventInvalidKey, runtime.EventStaleKey, runtime.EventNotReplayable, runtime.EventBypassed,
		runtime.EventRefused, runtime.EventWaited, runtime.EventTakenOver, runtime.EventStoreError, runtime.EventLeaseLost,
		runtime.EventOmitted, runtime.EventCorrected,
	} {
		known = append(known, string(event))
		if !strings.Contains(documentation, "`"+string(event)+"`") {
			t.Errorf("the outcome %s is not documented", event)
		}
	}
	for _, file := range []string{"deploy/grafana-dashboard.json", "deploy/prometheus-rules.yaml"} {
		for _, match := range outcomeMatch.FindAllStringSubmatch(readRepositoryFile(t, file), -1) {
			for outcome := range strings.SplitSeq(match[1], "|") {
				if !slices.Contains(known, outcome) {
					t.Errorf("%s: unknown outcome %s", file, outcome)
				}
			}
		}
	}
}

// TestDocumentedAlerts checks that every alert says what happened and what to do.
func TestDocumentedAlerts(t *testing.T) {
	t.Parallel()
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations struct{ Summary, Description string }
			}
		}
	}
	if err := yaml.Unmarshal([]byte(readRepositoryFile(t, "deploy/prometheus-rules.yaml")), &rules); err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			count++
			if rule.Expr == "" || rule.Annotations.Summary == "" || rule.Annotations.Description == "" {
				t.Errorf("%s is incomplete or not documented", rule.Alert)
			}
		}
	}
	if count == 0 {
		t.Error("no alerts are defined")
	}
}

// TestExampleRules checks that the server starts with the example rules file.
func TestExampleRules(t *testing.T) {
	t.Parallel()
	start(t, "--auth.rules-file", "../../deploy/rules.yaml")
}

// TestDashboard checks that Grafana can import the dashboard and that its panels do not
// overlap.
func TestDashboard(t *testing.T) {
	t.Parallel()
	type position struct{ X, Y, W, H int }
	var dashboard struct {
		UID, Title string
		Templating struct{ List []struct{ Name, Type string } }
		Panels     []struct {
			Title   string
			GridPos position
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(readRepositoryFile(t, "deploy/grafana-dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	if dashboard.UID == "" || dashboard.Title == "" || len(dashboard.Templating.List) == 0 || len(dashboard.Panels) == 0 {
		t.Errorf("dashboard = %+v, want a UID, title, variables and panels", dashboard)
	}
	for i, a := range dashboard.Panels {
		if len(a.Targets) == 0 || a.GridPos.X+a.GridPos.W > 24 {
			t.Errorf("panel %s = %+v, want targets and a position within 24 columns", a.Title, a)
		}
		for _, b := range dashboard.Panels[:i] {
			p, q := a.GridPos, b.GridPos
			if p.X < q.X+q.W && q.X < p.X+p.W && p.Y < q.Y+q.H && q.Y < p.Y+p.H {
				t.Errorf("%s overlaps %s", a.Title, b.Title)
			}
		}
	}
}

package conformance_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/html"

	"github.com/onceberg/onceberg/conformance"
)

var update = flag.Bool("update", false, "update the golden files")

// exampleReport returns a report with each status.
func exampleReport() *conformance.Report {
	result := func(op, id string, level conformance.Level, s conformance.Status, finding string, exchanges ...conformance.Exchange) conformance.Result {
		return conformance.Result{
			Operation: op, Case: id, Level: level, Status: s, Finding: finding, Exchanges: exchanges, Duration: 1500 * time.Millisecond,
		}
	}
	const path, key = "/v1/namespaces/conform_x_1a/tables", "019ad9a4-0000-7000-8000-000000000001"
	return &conformance.Report{
		Server: "http://catalog.example", Started: time.Date(2026, 12, 1, 2, 3, 4, 0, time.UTC), Duration: 4321 * time.Millisecond,
		Lifetime: "PT30M", Cases: conformance.Cases(),
		Operations: []conformance.Operation{
			{ID: "createTable", Method: "POST", Path: "/v1/{prefix}/namespaces/{namespace}/tables", Advertised: true},
			{ID: "dropView", Method: "DELETE", Path: "/v1/{prefix}/namespaces/{namespace}/views/{view}"},
		},
		Results: []conformance.Result{
			result("server", "lifetime", conformance.Must, conformance.Pass, ""),
			result("server", "lifetime-java", conformance.Quality, conformance.Fail, `the lifetime is "P1W"`),
			result("createTable", "replay", conformance.Must, conformance.Pass, "a remark"),
			result("createTable", "concurrent", conformance.Must, conformance.Fail, "8 concurrent requests get <b>different</b> responses",
				conformance.Exchange{Method: "POST", Path: path, Key: key, Note: "request 1", Status: 200, Body: `{"name":"<script>"}`},
				conformance.Exchange{Method: "POST", Path: path, Key: key, Note: "request 2", Status: 409, RetryAfter: "1"},
				conformance.Exchange{Method: "POST", Path: path, Key: key, Note: "request 3", Error: "no response within 30s"}),
			result("createTable", "refusal", conformance.Must, conformance.Inconclusive, "GET /v1/namespaces failed: 500"),
			result("createTable", "etag", conformance.Quality, conformance.Skipped, "the response has no ETag"),
			result("dropView", "replay", conformance.Must, conformance.Skipped, "the server does not advertise the operation"),
		},
		Leftovers: []string{"namespace conform_x_1a: 500 Internal Server Error"},
	}
}

func written(t *testing.T, write func(io.Writer) error) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := write(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestWriteJSON(t *testing.T) {
	t.Parallel()
	want := exampleReport()
	var got struct {
		conformance.Report
		Summary conformance.Summary `json:"summary"`
	}
	if err := json.Unmarshal(written(t, want.WriteJSON), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, &got.Report); diff != "" {
		t.Error(diff)
	}
	if want := (conformance.Summary{Pass: 2, Fail: 1, Quality: 1, Inconclusive: 1, Skipped: 2}); got.Summary != want {
		t.Errorf("the summary is %+v", got.Summary)
	}
}

func compareGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	golden := "testdata/" + name
	if *update {
		if err := os.WriteFile(golden, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("output differs from %s (-want +got):\n%s", name, diff)
	}
}

func TestWriteJUnit(t *testing.T) {
	t.Parallel()
	compareGolden(t, "junit.xml", written(t, exampleReport().WriteJUnit))
}

// The text has a finding that is longer than a line, and operations that ignore keys.
func TestWriteText(t *testing.T) {
	t.Parallel()
	r := exampleReport()
	r.Results[6].Finding += "; --all tests it anyway"
	r.Results[4].Finding += strings.Repeat(", and a long explanation", 10)
	for _, id := range []string{"dropTable", "renameTable"} {
		r.Operations = append(r.Operations, conformance.Operation{ID: id, Advertised: true, IgnoresKey: true})
		for _, c := range []string{"replay", "concurrent"} {
			r.Results = append(r.Results, conformance.Result{
				Operation: id, Case: c, Level: conformance.Must, Status: conformance.Fail,
				Finding: "the retry changed the catalog", Harm: conformance.LostData, Signature: "second-effect",
			})
		}
	}
	got := written(t, r.WriteText)
	compareGolden(t, "report.txt", got)
	short := written(t, r.WriteShortText)
	compareGolden(t, "short_report.txt", short)
	for line := range strings.Lines(string(got) + string(short)) {
		if len([]rune(line)) > 101 {
			t.Errorf("the line is too long: %s", line)
		}
	}
}

// The page has a table cell for each operation and case. All links work, and text of the
// server is escaped.
func TestWriteHTML(t *testing.T) {
	t.Parallel()
	r := exampleReport()
	document, err := html.Parse(bytes.NewReader(written(t, r.WriteHTML)))
	if err != nil {
		t.Fatal(err)
	}
	ids, links, cells := map[string]bool{}, []string{}, 0
	for node := range document.Descendants() {
		if node.Type != html.ElementNode {
			continue
		}
		if node.Data == "script" || node.Data == "b" && node.FirstChild != nil && node.FirstChild.Data == "different" {
			t.Errorf("text of the server became the element <%s>", node.Data)
		}
		if node.Data == "td" && attribute(node.Parent.Parent.Parent, "class") == "matrix" {
			cells++
		}
		if id := attribute(node, "id"); id != "" {
			ids[id] = true
		}
		if link := attribute(node, "href"); strings.HasPrefix(link, "#") {
			links = append(links, strings.TrimPrefix(link, "#"))
		}
	}
	columns := 0
	for _, c := range r.Cases {
		if !c.Server {
			columns++
		}
	}
	if cells != columns*len(r.Operations) {
		t.Errorf("%d cells for %d operations and %d cases", cells, len(r.Operations), columns)
	}
	for _, link := range links {
		if !ids[link] {
			t.Errorf("the link to #%s is broken", link)
		}
	}
	for _, id := range []string{"server-lifetime-java", "createTable-concurrent", "createTable-refusal"} {
		if !ids[id] {
			t.Errorf("the page has no details about %s", id)
		}
	}
}

func attribute(node *html.Node, name string) string {
	for _, a := range node.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func TestExitCode(t *testing.T) {
	t.Parallel()
	fail := conformance.Result{Status: conformance.Fail, Level: conformance.Should}
	quality := conformance.Result{Status: conformance.Fail, Level: conformance.Quality}
	pass := conformance.Result{Status: conformance.Pass, Level: conformance.Must}
	passShould := conformance.Result{Status: conformance.Pass, Level: conformance.Should}
	inconclusive := conformance.Result{Status: conformance.Inconclusive, Level: conformance.Must}
	skipped := conformance.Result{Status: conformance.Skipped, Level: conformance.Must}
	passServer := conformance.Result{Status: conformance.Pass, Operation: conformance.ServerWide}
	for name, test := range map[string]struct {
		report conformance.Report
		want   int
	}{
		"pass":                                {conformance.Report{Results: []conformance.Result{pass, skipped}}, conformance.ExitPass},
		"quality case fails":                  {conformance.Report{Results: []conformance.Result{pass, quality}}, conformance.ExitPass},
		"fail":                                {conformance.Report{Results: []conformance.Result{pass, fail, inconclusive}}, conformance.ExitFail},
		"inconclusive":                        {conformance.Report{Results: []conformance.Result{pass, inconclusive}}, conformance.ExitInconclusive},
		"no keys":                             {conformance.Report{Results: []conformance.Result{passServer, skipped}}, conformance.ExitInconclusive},
		"all skipped":                         {conformance.Report{Results: []conformance.Result{skipped}}, conformance.ExitInconclusive},
		"all operations skipped":              {conformance.Report{Lifetime: "PT3S", Results: []conformance.Result{passServer, skipped}}, conformance.ExitInconclusive},
		"only server cases selected":          {conformance.Report{Lifetime: "PT3S", Results: []conformance.Result{passServer}}, conformance.ExitPass},
		"all must cases skipped":              {conformance.Report{Results: []conformance.Result{passShould, skipped}}, conformance.ExitInconclusive},
		"only should cases selected":          {conformance.Report{Results: []conformance.Result{passShould}}, conformance.ExitPass},
		"server unreachable":                  {conformance.Report{Results: []conformance.Result{pass}, Unreachable: "refused"}, conformance.ExitInconclusive},
		"interrupted":                         {conformance.Report{Results: []conformance.Result{pass}, Interrupted: true}, conformance.ExitInconclusive},
		"interrupted after a case has failed": {conformance.Report{Results: []conformance.Result{fail}, Interrupted: true}, conformance.ExitFail},
	} {
		if got := test.report.ExitCode(); got != test.want {
			t.Errorf("%s: exit code %d, want %d", name, got, test.want)
		}
	}
}

func TestConclusion(t *testing.T) {
	t.Parallel()
	pass := []conformance.Result{{Operation: "dropView", Case: "replay", Level: conformance.Must, Status: conformance.Pass}}
	for want, r := range map[string]*conformance.Report{
		"\nThe server implements Idempotency-Key correctly in all tested cases.\n": {Results: pass},
		"\nThe server passes the selected cases.\n":                                {Results: pass, Only: []string{"dropView/replay"}},
		"\nThe server became unreachable: connection refused\n\nSafe retries: inconclusive (0 of 0 operations were tested; nodes and restarts not tested)\n" +
			"Full: inconclusive (0 of 0 operations were tested; nodes and restarts not tested)\n" +
			"The run is inconclusive: the server became unreachable.\n": {Results: pass, Unreachable: "connection refused"},
	} {
		var out strings.Builder
		if err := r.WriteText(&out); err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(out.String(), want) {
			t.Errorf("the report does not end with %q: %s", want, out.String())
		}
	}
}

// Problems of the baseline do not fail the run. Other failures do, and cases that pass again are named.
func TestBaseline(t *testing.T) {
	t.Parallel()
	problem := func(id string, s conformance.Status) conformance.Result {
		return conformance.Result{Operation: "createTable", Case: id, Level: conformance.Must, Status: s}
	}
	baseline := conformance.Baseline{}
	baseline.Update(&conformance.Report{Results: []conformance.Result{
		problem("replay", conformance.Fail), problem("refusal", conformance.Inconclusive),
		problem("undone", conformance.Pass), problem("etag", conformance.Skipped),
	}})
	written := written(t, baseline.Write)
	for name, test := range map[string]struct {
		results  []conformance.Result
		exitCode int
		fixed    []string
	}{
		"same":             {[]conformance.Result{problem("replay", conformance.Fail), problem("refusal", conformance.Inconclusive)}, conformance.ExitPass, nil},
		"fixed":            {[]conformance.Result{problem("replay", conformance.Pass)}, conformance.ExitPass, []string{"createTable/replay"}},
		"new failure":      {[]conformance.Result{problem("replay", conformance.Fail), problem("undone", conformance.Fail)}, conformance.ExitFail, nil},
		"was inconclusive": {[]conformance.Result{problem("refusal", conformance.Fail)}, conformance.ExitFail, nil},
		"new inconclusive": {[]conformance.Result{problem("undone", conformance.Inconclusive)}, conformance.ExitInconclusive, nil},
	} {
		baseline, err := conformance.ReadBaseline(bytes.NewReader(written))
		if err != nil {
			t.Fatal(err)
		}
		r := &conformance.Report{Results: test.results}
		baseline.Apply(r)
		if got := r.ExitCode(); got != test.exitCode || !slices.Equal(r.Fixed, test.fixed) {
			t.Errorf("%s: exit code %d, want %d; fixed %q", name, got, test.exitCode, r.Fixed)
		}
	}
	for _, text := range []string{"createTable/replay", "skipped createTable/replay", "fail createTable/replay must harmless", "fail createTable/unknown"} {
		if _, err := conformance.ReadBaseline(strings.NewReader("# comment\n" + text)); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("ReadBaseline(%q) = %v, want an error for line 2", text, err)
		}
	}
}

func allCases() []conformance.Case {
	return slices.Concat(conformance.Cases(), conformance.CatalogCases(), conformance.ClusterCases())
}

func TestLinks(t *testing.T) {
	t.Parallel()
	for _, c := range allCases() {
		if !strings.HasPrefix(c.Link, "https://") || !strings.Contains(c.Link, "#") {
			t.Errorf("%s has the link %q; run TestCorpusLinks with -update", c.Source, c.Link)
		}
	}
}

// A case that can no longer run may have any failure, so a line with one certain failure does not cover it.
func TestBaselineAndInconclusiveCase(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"fail createTable/exists":                       conformance.ExitPass,
		"fail createTable/exists must wrong-status 400": conformance.ExitInconclusive,
	} {
		baseline, err := conformance.ReadBaseline(strings.NewReader(line))
		if err != nil {
			t.Fatal(err)
		}
		report := &conformance.Report{Results: []conformance.Result{
			{Operation: "createTable", Case: "exists", Level: conformance.Must, Status: conformance.Inconclusive},
		}}
		if baseline.Apply(report); report.ExitCode() != want {
			t.Errorf("%s: exit code %d, want %d", line, report.ExitCode(), want)
		}
	}
}

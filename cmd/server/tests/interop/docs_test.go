//go:build interop

package interop_test

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

var quoted = regexp.MustCompile("`([^`]+)`")

// TestDocumentedSettings checks that the tests use all client settings in docs/engines.md.
func TestDocumentedSettings(t *testing.T) {
	t.Parallel()
	section := clientsSection(t, "Settings of the client libraries")
	sources := []string{sourceOf(t, interop.ClientPath("java/src")), sourceOf(t, interop.ClientPath("python")), sourceOf(t, "gocatalog")}
	count := 0
	for row := range strings.SplitSeq(section, "\n") {
		cells := strings.Split(row, "|")
		if len(cells) != len(sources)+3 {
			continue
		}
		for i, source := range sources {
			for _, name := range quoted.FindAllStringSubmatch(cells[i+2], -1) {
				count++
				if !strings.Contains(name[1], ".enabled") && !strings.Contains(source, name[1]) {
					t.Errorf("%s: no test uses %s", cells[1], name[1])
				}
			}
		}
	}
	if count == 0 {
		t.Error("the documentation has no settings")
	}
}

// TestDocumentedSnippets checks that the tests use the settings shown in docs/engines.md.
func TestDocumentedSnippets(t *testing.T) {
	t.Parallel()
	source := sourceOf(t, interop.ClientPath("engines")) + sourceOf(t, interop.ClientPath("s3")) + sourceOf(t, interop.ClientPath("python"))
	for client, setting := range map[string]string{
		"Use the proxy": `\.(\w+\()`,
		"DuckDB":        `(?:,|GLOBAL) (\w+ )[=']`,
		"Spark":         `"((?:spark|org)\.[^"]+)"`,
		"Trino":         `(?m)^((?:iceberg|s3|local)\.[\w.-]+)=`,
	} {
		matches := regexp.MustCompile(setting).FindAllStringSubmatch(clientsSection(t, client), -1)
		if len(matches) == 0 {
			t.Errorf("%s: the documentation has no settings", client)
		}
		for _, match := range matches {
			if !strings.Contains(source, match[1]) {
				t.Errorf("%s: no test uses %s", client, match[1])
			}
		}
	}
}

// TestDocumentedAddresses checks that no example connects an engine to the catalog's own port,
// which would bypass the proxy.
func TestDocumentedAddresses(t *testing.T) {
	t.Parallel()
	for _, block := range manual.CodeBlock.FindAllStringSubmatch(repositoryFile(t, clientsPage), -1) {
		// Untagged blocks start the server and the proxy.
		if block[1] != "" && strings.Contains(block[2], "127.0.0.1:8181") {
			t.Errorf("this example bypasses the proxy:\n%s", block[2])
		}
	}
}

// TestDocumentedVersions checks that the manual installs the release of Spark that the tests use, and that
// the tables of outcomes name the tested releases.
func TestDocumentedVersions(t *testing.T) {
	t.Parallel()
	pyspark := regexp.MustCompile(`pyspark==\S+`).FindString(repositoryFile(t, "tests/clients/"+interop.Spark.Requirements))
	if line := "\npip install " + pyspark + "\n"; !strings.Contains(clientsSection(t, "Spark"), line) {
		t.Errorf("the Spark section lacks %q", line)
	}
	for _, e := range engineRows {
		file, pattern := "tests/clients/"+e.Requirements, e.Script()+`\S*==(\d+\.\d+)`
		switch e.Name {
		case interop.Spark.Name:
			file, pattern = "tests/clients/engines/spark_rows.py", `iceberg-spark-runtime\S+:(\d+\.\d+)`
		case interop.Trino.Name:
			file, pattern = "cmd/server/tests/interop/trino/pom.xml", `<trino.version>(\d+)`
		}
		if version := regexp.MustCompile(pattern).FindStringSubmatch(repositoryFile(t, file)); version == nil || !strings.Contains(e.title, " "+version[1]) {
			t.Errorf("%q does not have the version of %s: %q", e.title, file, version)
		}
	}
}

// TestDocumentedFlink checks the release, and the table of faults, in the manual's section on Flink.
func TestDocumentedFlink(t *testing.T) {
	t.Parallel()
	pom := repositoryFile(t, "cmd/server/tests/interop/flink/pom.xml")
	library := regexp.MustCompile(`(iceberg-flink-runtime-([\d.]+))</artifactId>\s*<version>((\d+\.\d+)[^<]*)`).FindStringSubmatch(pom)
	if library == nil {
		t.Fatal("flink/pom.xml lacks Iceberg's library")
	}
	if want := "Flink " + library[2] + " with Iceberg " + library[4]; flinkTitle != want {
		t.Errorf("the title is %q, want %q", flinkTitle, want)
	}
	if jar := library[1] + "-" + library[3] + ".jar"; !strings.Contains(clientsSection(t, "Flink"), jar) {
		t.Errorf("the Flink section lacks %s", jar)
	}

	var rows []string
	for _, f := range flinkFaults {
		rows = append(rows, tableRow(slices.Concat([]string{f.title}, f.summaries())...))
	}
	checkTableRows(t, clientsPage, "Flink", rows)
}

// TestDocumentedEngines compares the manual's engine table with the outcomes that TestLostResponses and TestFlink expect.
func TestDocumentedEngines(t *testing.T) {
	t.Parallel()
	row := func(title string, disconnected, restarted []string) string {
		if disconnected[withProxy] != restarted[withProxy] {
			t.Errorf("%s: the faults have different outcomes with the proxy, so they cannot share a column", title)
		}
		return tableRow(title, disconnected[withoutKeys], disconnected[withKeys], restarted[withKeys], restarted[withProxy])
	}
	var rows []string
	for _, e := range engineRows {
		rows = append(rows, row(e.title, e.summaries(e.want[disconnect]), e.summaries(e.afterRestart)))
	}
	rows = append(rows, row(flinkTitle, flinkDisconnect.summaries(), flinkRestart.summaries()))
	checkTableRows(t, clientsPage, "What each engine needs", rows)
}

// faultTables holds the detailed results that the manual links to. If one changes, also update the
// summaries under "After a lost response" in docs/engines.md and in cmd/proxy's documentation.
const faultTables = `
A gateway answers an applied statement with 503 and Retry-After. Each cell is the worst result across
INSERT, UPDATE, DELETE and seven kinds of DDL. The catalog without keys is Apache's test server.

| engine | on a catalog without keys | on onceberg with keys | with keys and the proxy |
|---|---|---|---|
| Spark with Iceberg 1.12 | **can leave the table unreadable** | succeeds | succeeds |
| Trino 483 with Iceberg 1.11 | **can leave the table unreadable** | succeeds | succeeds |
| DuckDB 2.0 | reports a false failure | reports a false failure | succeeds |
| DuckDB 1.5 | **can leave the table unreadable** | row changes succeed, but DDL can report a false failure | succeeds |
| PyIceberg 0.12 | reports a false failure | reports a false failure | succeeds |

Our server, with keys enabled, applies an insert of three rows, but the engine gets the response in
the first column. With the proxy, these inserts succeed even on a catalog without keys.

| response to the commit | Spark | Trino | DuckDB 2.0 | DuckDB 1.5 | PyIceberg | all five, with the proxy |
|---|---|---|---|---|---|---|
| the connection breaks | succeeds | false failure | succeeds | succeeds | false failure | succeeds |
| half of the response | false failure | false failure | succeeds | succeeds | false failure | succeeds |
| 500 | succeeds | false failure | false failure | succeeds | false failure | succeeds |
| 502 | succeeds | false failure | false failure | **unreadable** | false failure | succeeds |
| 503 | succeeds | false failure | false failure | succeeds | false failure | succeeds |
| 503 with Retry-After | succeeds | succeeds | false failure | succeeds | false failure | succeeds |
| a long delay | false failure | succeeds | false failure | succeeds | succeeds | succeeds |

The commit doesn't reach the catalog. "Not written" means that the engine reports a failure and the
table is unchanged.

| fault | Spark | Trino | DuckDB 2.0 | DuckDB 1.5 | PyIceberg | all five, with the proxy |
|---|---|---|---|---|---|---|
| the connection breaks first | succeeds | not written | succeeds | succeeds | not written | succeeds |
| a gateway returns 502 | succeeds | not written | not written | not written | not written | succeeds |
| a gateway returns 503 | succeeds | not written | not written | succeeds | not written | succeeds |
| a gateway returns 503 and Retry-After | succeeds | succeeds | not written | succeeds | not written | succeeds |
`

// TestDocumentedOutcomes compares faultTables with the outcomes that the tests
// with real engines expect: TestLostResponses, TestEngines, TestTrino and TestProxy.
func TestDocumentedOutcomes(t *testing.T) {
	t.Parallel()
	var manual []string
	for _, e := range engineRows {
		manual = append(manual, tableRow(slices.Concat([]string{e.title}, e.summaries(e.want[retryAfter]))...))
	}
	words := map[conformance.Outcome]string{
		succeeds: "succeeds", falseFailure: "false failure", unreadable: "**unreadable**", conformance.FailedNotWritten: "not written",
	}
	for _, fault := range [][2]string{
		{"disconnect", "the connection breaks"},
		{"half", "half of the response"},
		{"500", "500"},
		{"502", "502"},
		{"503", "503"},
		{"503-retry-after", "503 with Retry-After"},
		{"delay", "a long delay"},
		{"unapplied-disconnect", "the connection breaks first"},
		{"unapplied-502", "a gateway returns 502"},
		{"unapplied-503", "a gateway returns 503"},
		{"unapplied-503-retry-after", "a gateway returns 503 and Retry-After"},
	} {
		cells := []string{fault[1]}
		for _, e := range engineRows {
			cells = append(cells, words[cmp.Or(e.Outcomes[fault[0]], succeeds)])
		}
		manual = append(manual, tableRow(append(cells, words[succeeds])...)) // RunThroughProxy accepts no other outcome
	}
	checkRows(t, "faultTables", faultTables, manual)
}

// summaries returns a cell for each setup.
func (e engineRow) summaries(outcomes outcomesBySetup) (cells []string) {
	for _, want := range outcomes {
		cells = append(cells, summarize(want, e.statements()))
	}
	return cells
}

// summarize describes the worst outcome among the statements.
func summarize(want expectation, all []statement) string {
	var failures, failuresOfRows int
	for _, s := range all {
		switch want.of(s.kind) {
		case succeeds:
		case unreadable:
			return "**can leave the table unreadable**"
		case falseFailure:
			if failures++; !s.isDDL {
				failuresOfRows++
			}
		default:
			return string(want.of(s.kind))
		}
	}
	switch {
	case failures == 0:
		return "succeeds"
	case failuresOfRows == 0:
		return "row changes succeed, but DDL can report a false failure"
	case failures < len(all):
		return "reports a false failure for most statements"
	}
	return "reports a false failure"
}

// summaries returns a cell for each setup.
func (f flinkFault) summaries() (cells []string) {
	for _, want := range f.want {
		cells = append(cells, summarizeSinks(want))
	}
	return cells
}

// summarizeSinks describes the worst outcome among Flink's sinks.
func summarizeSinks(want expectation) string {
	summary := "succeeds"
	for _, sink := range flinkSinks {
		switch want.of(sink) {
		case succeeds:
		case restartsJob:
			summary = "recovers from its checkpoint"
		case duplicates:
			return "**can write rows twice**"
		default:
			return string(want.of(sink))
		}
	}
	return summary
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |" }

// checkTableRows compares the rows of all tables in a section, excluding header rows.
func checkTableRows(t *testing.T, page, heading string, want []string) {
	t.Helper()
	checkRows(t, page+", "+heading, sectionOf(t, page, heading), want)
}

// checkRows compares the rows of all tables in text, excluding header rows.
func checkRows(t *testing.T, name, text string, want []string) {
	t.Helper()
	var got []string
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, "|-") {
			got = got[:len(got)-1]
		} else if strings.HasPrefix(line, "|") {
			got = append(got, line)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the rows\n%s\nbut the tests expect\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const clientsPage = "docs/engines.md"

func clientsSection(t *testing.T, heading string) string {
	t.Helper()
	return sectionOf(t, clientsPage, heading)
}

// sectionOf returns the text below a heading of a page.
func sectionOf(t *testing.T, page, heading string) string {
	t.Helper()
	return manual.Section(t, repositoryFile(t, page), heading)
}

func repositoryFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(interop.Root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// sourceOf returns the concatenated text of all files under dir.
func sourceOf(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		all.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

//go:build interop

package interop_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

const (
	flinkTitle = "Flink 2.1 with Iceberg 1.12"
	flinkRows  = 30 // written by flink/Batches.java

	// restartsJob means that the job failed, restarted from its checkpoint, and wrote each row
	// once.
	restartsJob conformance.Outcome = "written once after a restart of the job"
	duplicates                      = conformance.WrittenTwice

	// Values of rest.client.socket-timeout-ms.
	documentedTimeout = 2 * time.Minute
	shortTimeout      = 5 * time.Second

	dynamicSink = "DynamicIcebergSink"
)

var flinkSinks = []string{"FlinkSink", "IcebergSink", dynamicSink}

// flinkFault disrupts the second of a job's three commits. docs_test.go checks the manual against
// its outcomes.
type flinkFault struct {
	name    string
	title   string // in the manual
	timeout time.Duration
	set     func(flinkRun) (hasHappened func() bool)
	want    outcomesBySetup // by sink
}

var (
	allRestart = expectation{others: restartsJob}
	// Only DynamicIcebergSink looks for its checkpoint in the table again after a conflict.
	mostDuplicate = expectation{others: duplicates, dynamicSink: restartsJob}

	flinkDisconnect = flinkFault{
		name: "disconnect", title: "the connection breaks", timeout: documentedTimeout, set: flinkRun.loseResponse,
		want: outcomesBySetup{withoutKeys: allRestart},
	}
	flinkRestart = flinkFault{
		name: "restart", title: "the catalog dies and restarts", timeout: documentedTimeout, set: flinkRun.crashCatalog,
		want: outcomesBySetup{withoutKeys: allRestart, withKeys: allRestart},
	}
	flinkFaults = []flinkFault{
		flinkDisconnect,
		flinkRestart,
		{name: "slow", title: "a slow commit ends within the timeout", timeout: documentedTimeout, set: flinkRun.delayCommit},
		{
			name: "timeout", title: "a commit outlasts the timeout", timeout: shortTimeout, set: flinkRun.holdCommit,
			want: outcomesBySetup{withoutKeys: mostDuplicate, withKeys: mostDuplicate, withProxy: mostDuplicate},
		},
	}
)

// TestFlink runs a streaming job with each of Iceberg's sinks and each fault, and then the manual's statements.
func TestFlink(t *testing.T) {
	interop.SkipIfShort(t)
	flink := startFlink(t)
	for setup, name := range [len(setups)]string{withoutKeys: "keyless-sqlite", withKeys: "sqlite", withProxy: "proxy-sqlite"} {
		for _, fault := range flinkFaults {
			t.Run(name+"-"+fault.name, func(t *testing.T) {
				var catalog restartableCatalog
				subject := catalog.subject(name, fmt.Sprint("--idempotency.enabled=", setup != withoutKeys))
				interop.RunSuite(t, subject, fault.suite(flink, &catalog, setup))
			})
		}
	}
	t.Run("manual", func(t *testing.T) { testFlinkSnippet(t, flink) })
}

// suite returns a suite with a job for each sink.
func (f flinkFault) suite(flink *session, catalog *restartableCatalog, setup int) interop.Suite {
	run := func(_ context.Context, t *testing.T, r interop.Run) (tests []report.Test, err error) {
		hasProxy := setups[setup].hasProxy
		path := newLossyPath(t, r.Server.URL, hasProxy)
		for _, sink := range flinkSinks {
			hasHappened := f.set(flinkRun{path: path, catalog: catalog, hasProxy: hasProxy})
			request := map[string]string{
				"sink": sink, "namespace": sink, "url": path.url, "directUrl": path.catalog, "timeoutMs": milliseconds(f.timeout),
			}
			var result flinkResult
			if err := flink.exchange(request, &result); err != nil {
				return tests, err
			}

			got := conformance.NotTested
			if hasHappened() {
				got = result.outcome()
			}
			detail := fmt.Sprintf("%d rows, %d restarts %s", len(result.IDs), result.Restarts, result.Error)
			tests = append(tests, compareOutcome(t, sink, got, f.want[setup].of(sink), detail))
		}
		return tests, nil
	}
	return interop.Suite{Name: "flink-" + f.name, AtLeast: len(flinkSinks), Run: run}
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// flinkResult mirrors the Result record in flink/Jobs.java.
type flinkResult struct {
	IDs      []int
	Restarts int
	Error    string
}

func (r flinkResult) outcome() conformance.Outcome {
	distinct := slices.Compact(slices.Sorted(slices.Values(r.IDs)))
	switch {
	case r.Error != "":
		return "an error"
	case len(distinct) < flinkRows:
		return conformance.Lost
	case len(r.IDs) > flinkRows:
		return duplicates
	case r.Restarts > 0:
		return restartsJob
	}
	return succeeds
}

// testFlinkSnippet runs the manual's statements through the proxy, replacing only the address.
func testFlinkSnippet(t *testing.T, flink *session) {
	_, snippet, _ := strings.Cut(clientsSection(t, "Flink"), "```sql\n")
	snippet, _, _ = strings.Cut(snippet, "```")
	setting := fmt.Sprintf("'rest.client.socket-timeout-ms' = '%s'", milliseconds(documentedTimeout))
	if !strings.Contains(snippet, setting) {
		t.Errorf("the snippet lacks %s, with which the faults are tested", setting)
	}
	const address = "http://127.0.0.1:8182"
	if !strings.Contains(snippet, address) {
		t.Fatalf("the snippet lacks the address %s", address)
	}

	server := startOnSQLite(t, interop.Run{Dir: t.TempDir()})
	proxy := interop.StartProxy(t, server.URL)
	var result flinkResult
	if err := flink.exchange(map[string]string{"sql": strings.ReplaceAll(snippet, address, proxy)}, &result); err != nil {
		t.Fatal(err)
	}
	slices.Sort(result.IDs)
	if !slices.Equal(result.IDs, []int{1, 2, 3}) {
		t.Errorf("the snippet returned %+v, want IDs 1, 2 and 3", result)
	}
}

// startFlink compiles the flink directory and starts a single-process cluster that runs until the
// test ends.
func startFlink(t *testing.T) *session {
	dir := t.TempDir()
	classPath := dir + string(filepath.ListSeparator) + mavenClassPath(t, "flink")
	compile := interop.Command(t.Context(), "flink", "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", classPath, "-d", dir, "Jobs.java", "Batches.java")
	if err := interop.RunToFile(compile, filepath.Join(dir, "javac.log")); err != nil {
		t.Fatal(err)
	}
	args := slices.Clone(interop.JavaFlags)
	// Flink's serializer reads private fields of these packages. Its start scripts open them too.
	for _, name := range []string{"java.lang", "java.nio", "java.util"} {
		args = append(args, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	args = append(args, "-XX:ReservedCodeCacheSize=128m", "-Djava.io.tmpdir="+dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classPath, "Jobs")
	return startSessionWith(t, "flink", interop.Command(t.Context(), dir, "java", args...))
}

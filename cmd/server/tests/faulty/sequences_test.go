package faulty

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

var seeds = flag.Uint64("seeds", 1, "number of seeds for the sequences on lawful catalogs")

// sequenceFaults need several steps. shortest is the length of the shortest sequence that shows the fault.
var sequenceFaults = []struct {
	catalogFault
	shortest int
}{
	{catalogFault{"destroys a renamed table", "server/sequence-names", destroyRenamed()}, 3},
	{catalogFault{"loses one of two changes", "server/sequence-transactions", on("commitTransaction", editRequest(keepLastChanges))}, 2},
	{catalogFault{"keeps old statistics", "server/sequence-snapshots", keepOldStatistics()}, 4},
	{catalogFault{"has a stale cache on another connection", "server/sequence-views", cachePerConnection()}, 2},
	{catalogFault{"hides moved objects", "server/sequence-namespaces", afterwards(renamed("destination"), pathOf("loadTable", "loadView"), respond(404))}, 3},
}

// The default seed finds each fault. The report has the shortest sequence, and its commands get the same statuses again.
func TestSequences(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for _, fault := range sequenceFaults {
		t.Run(fault.name, func(t *testing.T) {
			r := runCatalog(t, startCatalog(t, catalog, fault.behaviour), conformance.Options{Only: []string{fault.fails}}).Results[0]
			_, steps, _ := strings.Cut(r.Finding, "Steps (seed 1): ")
			if n := len(strings.Split(steps, "; ")); !r.FailsRun() || n != fault.shortest {
				t.Fatalf("%s with %d steps, want %d: %s", r.Status, n, fault.shortest, r.Finding)
			}
			t.Log(r.Finding)
			replayCommands(t, r)
		})
	}
}

var commandStatus = regexp.MustCompile(`(?m) # (\d+)$`)

// replayCommands runs the commands of a result in other namespaces, and compares the statuses with their comments.
func replayCommands(t *testing.T, r conformance.Result) {
	t.Helper()
	script := strings.ReplaceAll(strings.Join(r.Commands, "\n"), "conform_", "conform_again_")
	var want []string
	for _, match := range commandStatus.FindAllStringSubmatch(script, -1) {
		want = append(want, match[1])
	}
	var statuses strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Env, cmd.Stderr = t.TempDir(), []string{"PATH=" + os.Getenv("PATH"), "TOKEN=" + Token}, &statuses
	if err := cmd.Run(); err != nil || want == nil || !slices.Equal(strings.Fields(statuses.String()), want) || strings.Contains(script, Token) {
		t.Errorf("%s: %v, statuses %q:\n%s", r.Case, err, &statuses, script)
	}
}

// Commands work with keys, and with UUIDs, files and ETags that differ in each run. Text of the server stays text.
func TestCommands(t *testing.T) {
	t.Parallel()
	for _, r := range runSuite(t, &Faults[slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == "executes every retry" })], "updateTable/replay", "registerTable/undone", "updateTable/forms").Results {
		replayCommands(t, r)
	}
	catalog := newFullCatalog(t)
	for name, b := range map[string]behaviour{
		"loadTable/etag-of-refs":       on("loadTable", shareETag),
		"createTable/name-punctuation": on("loadTable", rewriteResponse(`-uuid":"\w{8}`, `-uuid":"00000000`)),
		"updateTable/add-snapshot":     firstOf(on("updateTable", respond(500)), rewriteResponse(`"location":"`, `"location":"'$$(echo 1 >&2)'`)),
	} {
		replayCommands(t, runCatalog(t, startCatalog(t, catalog, b), conformance.Options{Only: []string{name}}).Results[0])
	}
}

// every applies a behaviour to each n-th request.
func every(n int64, b behaviour) behaviour {
	var count atomic.Int64
	return when(func(*call) bool { return count.Add(1)%n == 0 }, b)
}

// cautiousCatalog refuses, throttles and expires whatever the spec allows, and returns lists in another order.
var cautiousCatalog = firstOf(
	every(300, respond(429)),
	afterwards(renamed("source"), func(c *call) string { return fmt.Sprint(c.URL.Path, "/", c.body["name"]) }, respond(403)),
	on("registerTable", respond(403)),
	on(commits, every(7, func(*call) *response { return errorResponse(409, "CommitFailedException", "Try again") })),
	on("listTables|listViews", func(c *call) *response {
		return editList(c, func(_ members, entries []any) []any {
			slices.Reverse(entries)
			return entries
		})
	}),
	on("loadTable|updateTable", func(c *call) *response {
		a := c.forward()
		body := decode(string(a.body))
		if m := object(body["metadata"]); m != nil {
			m["snapshots"] = slices.DeleteFunc(list(m["snapshots"]), func(s any) bool {
				return !strings.Contains(encode(m["refs"]), fmt.Sprintf(`"snapshot-id":%v,`, object(s)["snapshot-id"]))
			})
			slices.Reverse(list(m["schemas"]))
			delete(m, "snapshot-log")
			a.body = []byte(encode(body))
		}
		return a
	}),
)

func defaultFormat(version string) behaviour {
	return on("createTable", editRequest(func(c *call) { object(c.body["properties"])["format-version"] = version }))
}

// No sequence fails on a catalog that follows the spec. TestCorrectCatalogs has the default seed.
func TestLawfulSequences(t *testing.T) {
	t.Parallel()
	for name, b := range map[string]behaviour{
		"complete": firstOf(), "minimal, format 1": firstOf(defaultFormat("1"), minimalCatalog), "cautious, format 3": firstOf(defaultFormat("3"), cautiousCatalog),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startCatalog(t, newFullCatalog(t), b)
			for seed := range *seeds {
				options := conformance.Options{Only: []string{"server"}, Seed: seed + 2, Parallel: 1, Keep: true, Strict: name == "complete"}
				for _, r := range runCatalog(t, server, options).Results {
					if r.FailsRun() || r.Status == conformance.Inconclusive || r.Status == conformance.Skipped {
						t.Errorf("seed %d, %s: %s: %s", options.Seed, r.Case, r.Status, r.Finding)
					}
				}
			}
		})
	}
}

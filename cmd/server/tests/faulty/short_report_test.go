package faulty

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance"
)

const (
	maxPassingLines = 22 // a screen of 25, minus the command's progress messages
	maxProblemLines = 62
	maxLineLength   = 4100
)

var (
	failLine    = regexp.MustCompile(`(?m)^  FAIL \(`)
	fileRead    = regexp.MustCompile(`jq -r \S+ response\d+\.json|--etag-compare \S+`)
	fileWritten = strings.NewReplacer("--etag-save ", "tee ")
)

// catalogProblems lists the catalog faults that the report can't tell from several separate bugs,
// because they break different checks or fields. All others must appear as one problem.
var catalogProblems = map[string]int{
	"responds with 202 for success and with a wrong code for errors":  2,
	"replaces unusual characters of new names":                        2,
	"lets all conflicting requests succeed":                           2,
	"returns only the last level of a namespace":                      2,
	"stores only ASCII":                                               4,
	"ignores removals of properties":                                  2,
	"drops nothing":                                                   2,
	"renames nothing":                                                 3,
	"ignores the layout of a new table":                               2,
	"creates a table for an invalid request":                          8,
	"changes the object for an invalid commit":                        17,
	"cannot select an earlier schema, spec or version":                3,
	"does not move an existing branch":                                2,
	"commits only the first table of a transaction":                   2,
	"ignores assert-ref-snapshot-id":                                  3,
	"ignores add-schema":                                              2,
	"lists an object of another namespace":                            2,
	"lakekeeper/lakekeeper#1269 removes the wrong statistics":         2,
	"projectnessie/nessie#9085 omits collections from last-column-id": 2,
	"apache/gravitino#9667 ignores stage-create":                      2,
	"acknowledges the loser of a race":                                3,
	"fails on each variant":                                           64,
	"stores no characters of four bytes":                              2,
	"ignores upgrades":                                                2,
	"turns its clock back in a commit":                                2,
	"begins the names of files with a high version":                   2,
	"lets _ in a namespace match any character":                       2,
	"needs sorted removals":                                           2,
}

// expectShortReport checks that the default report shows at most the given number of failures in
// full, that it fits the screen, and that its commands read only files that they wrote.
func expectShortReport(t *testing.T, report *conformance.Report, problems int) string {
	t.Helper()
	whole := *report
	whole.Only = nil      // a selection would also show quality findings in full
	whole.Leftovers = nil // most tests keep their namespaces to save time
	var out strings.Builder
	if err := whole.WriteShortText(&out); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	lines := strings.Split(strings.TrimSpace(text), "\n")
	shown := len(failLine.FindAllString(text, -1))
	maxLines := max(shown, 1) * maxProblemLines
	if report.ExitCode() == conformance.ExitPass {
		maxLines = maxPassingLines
	}
	if shown > problems || len(lines) > maxLines {
		t.Errorf("%d problems in %d lines, want at most %d in %d:\n%s", shown, len(lines), problems, maxLines, text)
	}
	if slices.ContainsFunc(lines, func(line string) bool { return len(line) > maxLineLength }) {
		t.Errorf("a line is too long:\n%s", text)
	}
	for _, at := range fileRead.FindAllStringIndex(text, -1) {
		words := strings.Fields(text[at[0]:at[1]])
		if file := words[len(words)-1]; !strings.Contains(fileWritten.Replace(text[:at[0]]), "tee "+file) {
			t.Errorf("a command reads %s, which none wrote:\n%s", file, text)
		}
	}
	if strings.Contains(text, "too long to show") {
		t.Errorf("a problem has no reproduction:\n%s", text)
	}
	return text
}

func ignoreKey(c *call) *response {
	c.Header.Del("Idempotency-Key")
	return nil
}

// Scans change nothing, so only quality cases notice that they ignore keys. That is still one bug.
func TestIgnoredKeysAreOneProblem(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newGuard(newCatalog(t, t.TempDir())), on("dropTable|planTableScan", ignoreKey))
	report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: Token}, conformance.Options{
		Only: []string{"dropTable/replay", "dropTable/malformed-key", "planTableScan/malformed-key", "planTableScan/other-*"}, Keep: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	text := expectShortReport(t, report, 1)
	if report.Result("planTableScan", "malformed-key").Status != conformance.Fail || strings.Contains(text, "Failed (quality)") {
		t.Error(text)
	}
}

// The harm of many-keys is the same whichever operation it uses, as in the baselines of 0.9. Its
// script sends the keys in a loop.
func TestEvictionWhenOnlyCommitsHonorKeys(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var keys []string
	isEvicted := func(c *call) bool {
		mu.Lock()
		defer mu.Unlock()
		key := c.Header.Get("Idempotency-Key")
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		return key != "" && len(keys)-slices.Index(keys, key) > 100
	}
	server := startCatalog(t, newGuard(newCatalog(t, t.TempDir())), firstOf(
		on("createNamespace|createTable", ignoreKey), on("updateTable", when(isEvicted, respond(http.StatusConflict)))))
	report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: Token}, conformance.Options{Only: []string{"server/many-keys"}})
	if err != nil {
		t.Fatal(err)
	}
	if r := report.Results[0]; r.Harm != conformance.WrongStatus {
		t.Errorf("%s, %s: %s", r.Status, r.Harm, r.Finding)
	}
	if text := expectShortReport(t, report, 1); !strings.Contains(text, "for i in $(seq 1000 1199); do curl") {
		t.Error(text)
	}
}

// Scripts reproduce bugs that depend on a large body or on the timestamp in a key.
func TestScriptsKeepSizeAndClock(t *testing.T) {
	t.Parallel()
	for name, isAffected := range map[string]func(*call) bool{
		"createTable/forms":   func(c *call) bool { return len(c.text) > 64<<10 },
		"server/clock-behind": func(c *call) bool { return keyAge(c) > time.Hour },
		"server/clock-ahead":  func(c *call) bool { return keyAge(c) < -time.Second },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startCatalog(t, newGuard(newCatalog(t, t.TempDir())), when(isAffected, ignoreKey))
			report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: Token}, conformance.Options{Only: []string{name}})
			if err != nil {
				t.Fatal(err)
			}
			if text := expectShortReport(t, report, 1); !strings.Contains(text, "To reproduce") {
				t.Fatal(text)
			}
			replayCommands(t, report.Results[0])
		})
	}
}

// keyAge returns the age of the timestamp in a call's key, or 0 without a valid key.
func keyAge(c *call) time.Duration {
	key, err := uuid.Parse(c.Header.Get("Idempotency-Key"))
	if err != nil {
		return 0
	}
	return time.Since(time.Unix(key.Time().UnixTime()))
}

// The loop in a script makes as many commits as the case did.
func TestScriptRepeatsCommits(t *testing.T) {
	t.Parallel()
	i := slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == "keeps the keys of a table in its metadata log" })
	r := runSuite(t, &Faults[i], "server/many-commits").Results[0]
	replayLoop(t, r, 101)
}

// The script for a long list creates its entries in a loop.
func TestScriptFillsList(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newFullCatalog(t), on("listTables", rewriteResponse(`"n100"`, `"other"`)))
	r := runCatalog(t, server, conformance.Options{Only: []string{"listTables/long-list"}, Keep: true}).Results[0]
	replayLoop(t, r, 105)
}

// replayLoop is replayCommands for a script with one loop, which must send the given number of
// requests and get the same status for each.
func replayLoop(t *testing.T, r conformance.Result, requests int) {
	t.Helper()
	for i, command := range r.Commands {
		r.Commands[i] = strings.Replace(command, "; done", " 2>>statuses; done; sort -u statuses >&2", 1)
	}
	r.Commands = append(r.Commands, fmt.Sprintf(`test "$(wc -l <statuses)" -eq %d`, requests))
	replayCommands(t, r)
}

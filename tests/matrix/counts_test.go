package matrix

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// This file pins the counts of the default selection, so harm can't grow unnoticed within a limit.

const countsFile = "testdata/counts.json"

// goldenCounts is the content of countsFile.
type goldenCounts struct {
	Total int          `json:"total"` // including the cells that aren't selected
	Parts countsByPart `json:"parts"`
}

type countsByPart map[string]*partCounts

type partCounts struct {
	Cells int `json:"cells"`
	// Harmed counts the cells with any harm.
	Harmed map[severity]int `json:"harmed"`
	// Worse counts the cells that are worse than their control, by the harms that the control lacks.
	Worse map[severity]int `json:"worse"`
	// Excused counts the harmed cells by their limit's reason, then by their harm and the control's.
	Excused map[string]map[string]int `json:"excused"`
}

// severity is the worst of a set of harms, as docs/testing.md groups them.
type severity string

const (
	severityDelay        severity = "delay"
	severityNoResult     severity = "no-result"
	severityAppliedTwice severity = "applied-twice"
	severityFilesLost    severity = "files-lost"
)

func (h harm) severity() severity {
	switch {
	case h&filesLost != 0:
		return severityFilesLost
	case h&appliedTwice != 0:
		return severityAppliedTwice
	case h == briefSelfWait:
		return severityDelay
	case h&^(blocked|falseRefusal|briefSelfWait) == 0:
		return severityNoResult
	default:
		return severity(h.String())
	}
}

func (parts countsByPart) add(c cell) {
	if parts[c.part] == nil {
		parts[c.part] = &partCounts{Harmed: map[severity]int{}, Worse: map[severity]int{}, Excused: map[string]map[string]int{}}
	}
	part := parts[c.part]
	part.Cells++
	if c.ours.harm == 0 {
		return
	}
	part.Harmed[c.ours.harm.severity()]++
	if c.isWorse() {
		added := c.ours.harm &^ c.control.harm
		part.Worse[added.severity()]++
	}
	if l := c.findLimit(); l != nil {
		if part.Excused[l.reason] == nil {
			part.Excused[l.reason] = map[string]int{}
		}
		part.Excused[l.reason][fmt.Sprintf("%v, control %v", c.ours.harm, c.control.harm)]++
	}
}

// ranDefaultSelection reports whether the selected parts ran exactly their default cells.
func (n *tally) ranDefaultSelection(rows []row) bool {
	if *runAll || *onlyCells != "" || *onlyNode != "" || selectedShare() != 1 {
		return false
	}
	return n.run == countCells(rows) // -run and -skip can leave out rows
}

func countCells(rows []row) (count int) {
	for _, r := range rows {
		count += len(r.scenarios)
	}
	return count
}

// checkGolden compares the selected parts with countsFile, or rewrites the file with -update.
func (n *tally) checkGolden(t *testing.T, rows []row) {
	got := goldenCounts{Total: n.total, Parts: n.byPart}
	isDefault := n.ranDefaultSelection(rows)
	switch {
	case *updateGolden && (!isDefault || *onlyParts != ""):
		t.Error("-update needs the whole default selection")
	case *updateGolden:
		text := must(json.MarshalIndent(got, "", "  "))
		if err := os.WriteFile(countsFile, append(text, '\n'), 0o644); err != nil {
			t.Error(err)
		}
	case !isDefault:
		t.Logf("not checking %s, which describes the default selection", countsFile)
	default:
		want := readCounts()
		maps.DeleteFunc(want.Parts, func(part string, _ *partCounts) bool { return !family{part: part}.isSelected() })
		if diff := cmp.Diff(want, got); diff != "" {
			const update = "go test ./tests/matrix -run TestMatrix -update"
			t.Errorf("counts differ from %s (-want +got):\n%s\nIf intended, run: %s", countsFile, diff, update)
		}
	}
}

func readCounts() goldenCounts { return fromJSON[goldenCounts](must(os.ReadFile(countsFile))) }

// TestDocumentedCounts checks the figures in docs/testing.md against countsFile.
func TestDocumentedCounts(t *testing.T) {
	if *updateGolden {
		t.Skip("TestMatrix is about to rewrite the counts")
	}
	golden := readCounts()
	var cells, allHarmed, allWorse int
	harmed, worse := map[severity]int{}, map[severity]int{}
	for _, part := range golden.Parts {
		cells += part.Cells
		for s, n := range part.Harmed {
			allHarmed += n
			harmed[s] += n
		}
		for s, n := range part.Worse {
			allWorse += n
			worse[s] += n
		}
	}

	phrases := []string{
		fmt.Sprintf("This runs %s of the %s cells", withCommas(cells), withCommas(golden.Total)),
		fmt.Sprintf("**%s cells harmed, %s of them worse than their control**", withCommas(allHarmed), withCommas(allWorse)),
	}
	for s, text := range map[severity]string{
		severityDelay:        "a delay of a few seconds",
		severityNoResult:     `a false rejection, "state unknown" or an error instead of a result`,
		severityAppliedTwice: "a change is applied twice",
		severityFilesLost:    "the client deletes live files",
	} {
		phrases = append(phrases, fmt.Sprintf("| %s | %s | %s |", text, withCommas(harmed[s]), withCommas(worse[s])))
		delete(harmed, s)
		delete(worse, s)
	}
	if len(harmed) > 0 || len(worse) > 0 {
		t.Errorf("docs/testing.md doesn't describe these harms: %v (worse than the control: %v)", harmed, worse)
	}

	checkDocumented(t, phrases...)
}

// TestReadmeSetupIsUnharmed backs the claim in docs/testing.md that no limit affects current Java
// clients in the README's setup.
func TestReadmeSetupIsUnharmed(t *testing.T) {
	if selectedShare() != 1 || *runAll || *onlyCells != "" || *onlyParts != "" || *onlyNode != "" {
		t.Skip("runs with the default selection, as in the library job")
	}
	slog.SetDefault(noLog)
	const pattern = `^register/transactional/router-bare/.*/java1\.1[12]`
	rows, _ := selectRows(regexp.MustCompile(pattern), 1)
	claim := fmt.Sprintf("**None of these %s cells for Java 1.11 and 1.12 is harmed**", withCommas(countCells(rows)))
	checkDocumented(t, "-cells '"+pattern+"'", claim)
	runRows(t, rows, func(t *testing.T, c cell) {
		if c.ours.harm != 0 {
			t.Errorf("%v has harm %v", c, c.ours.harm)
		}
	})
}

// checkDocumented checks that docs/testing.md contains each phrase, ignoring line breaks.
func checkDocumented(t *testing.T, phrases ...string) {
	t.Helper()
	const file = "docs/testing.md"
	page := string(must(os.ReadFile("../../" + file)))
	page = strings.Join(strings.Fields(page), " ")
	for _, phrase := range phrases {
		if !strings.Contains(page, phrase) {
			t.Errorf("%s must say %q to match the matrix", file, phrase)
		}
	}
}

func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

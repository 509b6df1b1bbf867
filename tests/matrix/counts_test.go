package matrix

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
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
	// Worse counts the cells that are worse than their control.
	Worse map[severity]int `json:"worse"`
	// Excused counts the harmed cells by their limit's reason, then by their harm and the control's.
	Excused map[string]map[string]int `json:"excused"`
}

// severity is the worst harm that a cell has and its control doesn't, as docs/testing.md groups it.
type severity string

const (
	severityDelay        severity = "delay"
	severityNoResult     severity = "no-result"
	severityAppliedTwice severity = "applied-twice"
	severityFilesLost    severity = "files-lost"
)

func (c cell) severity() severity {
	switch added := c.ours.harm &^ c.control.harm; {
	case added&filesLost != 0:
		return severityFilesLost
	case added&appliedTwice != 0:
		return severityAppliedTwice
	case added == briefSelfWait:
		return severityDelay
	case added&^(blocked|falseRefusal|briefSelfWait) == 0:
		return severityNoResult
	default:
		return severity(added.String())
	}
}

func (parts countsByPart) add(c cell) {
	if parts[c.part] == nil {
		parts[c.part] = &partCounts{Worse: map[severity]int{}, Excused: map[string]map[string]int{}}
	}
	part := parts[c.part]
	part.Cells++
	if c.ours.harm == 0 {
		return
	}
	if c.isWorse() {
		part.Worse[c.severity()]++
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
	if *runAll || *onlyCells != "" || selectedShare() != 1 {
		return false
	}
	selected := 0
	for _, r := range rows {
		selected += len(r.scenarios)
	}
	return n.run == selected // -run and -skip can leave out rows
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
	var cells, worse int
	bySeverity := map[severity]int{}
	for _, part := range golden.Parts {
		cells += part.Cells
		for s, n := range part.Worse {
			worse += n
			bySeverity[s] += n
		}
	}

	phrases := []string{
		fmt.Sprintf("This runs %s of the %s cells", withCommas(cells), withCommas(golden.Total)),
		fmt.Sprintf("**%s cells worse than their control**", withCommas(worse)),
	}
	for s, text := range map[severity]string{
		severityDelay:        "the only harm is a delay",
		severityNoResult:     `the client gets "state unknown" or an error`,
		severityAppliedTwice: "a failed create, drop or rename can be [applied twice]",
		severityFilesLost:    "the server doesn't use `Protect`",
	} {
		phrases = append(phrases, fmt.Sprintf("In %s, %s", withCommas(bySeverity[s]), text))
		delete(bySeverity, s)
	}
	if len(bySeverity) > 0 {
		t.Errorf("docs/testing.md doesn't describe these harms: %v", bySeverity)
	}

	const file = "docs/testing.md"
	page := string(must(os.ReadFile("../../" + file)))
	page = strings.Join(strings.Fields(page), " ")
	for _, phrase := range phrases {
		if !strings.Contains(page, phrase) {
			t.Errorf("%s must say %q to match %s", file, phrase, countsFile)
		}
	}
}

func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

package render

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// maxDetailed is the number of findings for which a summary shows requests. The HTML and JSON
// reports show them all.
const maxDetailed = 10

// Blocks reports whether the result keeps the run from passing.
func (r Result) Blocks() bool { return r.FailsRun || r.PreventsPass }

// rank returns the sort position of the problem's category in a report.
func (r Result) rank() int {
	return slices.Index([]bool{r.FailsRun && !r.IsNewCase, r.FailsRun, r.PreventsPass, r.IsUnsteady, r.Known, true}, true)
}

// Problems returns the results that have a problem: first those that keep the run from passing,
// then known problems, then quality findings. Each group is sorted by harm and then by level, worst
// first.
func (r *Report) Problems() []Result {
	problems := filter(r.Results, Result.IsProblem)
	slices.SortStableFunc(problems, func(a, b Result) int {
		return cmp.Or(a.rank()-b.rank(), b.Harm.Rank()-a.Harm.Rank(), b.Level.Rank()-a.Level.Rank())
	})
	return problems
}

func filter(results []Result, keep func(Result) bool) []Result {
	return slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return !keep(r) })
}

// Names returns OPERATION/CASE for each result.
func Names(results []Result) (all []string) {
	for _, r := range results {
		all = append(all, r.Name())
	}
	return all
}

// GroupBy groups values by key, with the groups in order of first appearance.
func GroupBy[T any](values []T, key func(T) string) (groups [][]T) {
	positions := map[string]int{}
	for _, value := range values {
		k := key(value)
		if _, found := positions[k]; !found {
			positions[k], groups = len(groups), append(groups, nil)
		}
		groups[positions[k]] = append(groups[positions[k]], value)
	}
	return groups
}

// groupName returns a label such as "createTable/etag and 3 more".
func groupName(group []Result) string { return Note{Cases: Names(group)}.CaseNames() }

// Detailed returns the names of the results whose requests should be logged. One bug can fail
// hundreds of cases, so only the first few distinct findings that keep the run from passing
// qualify. With Options.Only, every finding does.
func (r *Report) Detailed() map[string]bool {
	detailed := map[string]bool{}
	groups := r.Findings()
	isDetailed := selectDetailed(groups)
	for i, group := range groups {
		detailed[group[0].Name()] = r.IsSelection || blocks(group) && isDetailed[i]
	}
	return detailed
}

// RootCauses returns Causes, or nil if they explain only problems listed in the baseline.
func (r *Report) RootCauses() []string {
	explains := func(result Result) bool { return result.Blocks() && result.HasRootCause }
	if r.HasBaseline && r.ExitCode != exitInconclusive && !slices.ContainsFunc(r.Results, explains) {
		return nil
	}
	return r.Causes
}

// exitInconclusive is conformance.ExitInconclusive.
const exitInconclusive = 2

// section is a titled list.
type section struct {
	title string
	items []string
}

// limited returns a section with at most limit items. If any are dropped, the last item says how
// many.
func limited(title string, items []string, limit int) section {
	if len(items) > limit {
		rest := fmt.Sprintf("… and %d more; --html FILE shows all", len(items)-limit+1)
		items = append(slices.Clone(items[:limit-1]), rest)
	}
	return section{title, items}
}

// minorSections returns the problems that don't affect the exit code, with one item for each.
func (r *Report) minorSections(limit int) (sections []section) {
	minor := slices.DeleteFunc(r.Findings(), blocks)
	for _, kind := range []struct{ class, title string }{
		{"known", "Known from the baseline"}, {"quality", "Failed (quality)"}, {"inconclusive", "Inconclusive (quality)"},
	} {
		var items []string
		cases := 0
		for _, group := range minor {
			if results := filter(group, func(result Result) bool { return result.Class() == kind.class }); len(results) > 0 {
				items = append(items, groupName(results)+": "+results[0].Finding)
				cases += len(results)
			}
		}
		sections = append(sections, limited(fmt.Sprintf("%s: %d", kind.title, cases), items, limit))
	}
	return sections
}

// Totals returns a line with the number of results of each kind.
func (r *Report) Totals() string {
	s, known := r.Summary, ""
	if s.Known > 0 {
		known = fmt.Sprintf(" %d known,", s.Known)
	}
	return fmt.Sprintf("%d passed, %d failed%s, %d failed (quality), %d inconclusive,%s %d skipped, in %v",
		s.Pass, s.Fail, r.failureNote(), s.Quality, s.Inconclusive, known, s.Skipped, r.RoundedDuration())
}

// failureNote explains why the totals show more failures than a grade does, or returns "".
func (r *Report) failureNote() string {
	others := 0
	for _, result := range r.Results {
		isViolation := result.Status == runner.Fail && result.Level != runner.Quality
		if result.FailsRun && !isViolation {
			others++
		}
	}
	if others == 0 {
		return ""
	}
	return fmt.Sprintf(" (must and should: %d, quality or lost features: %d)", r.Summary.Fail-others, others)
}

// Findings groups the results by their probable cause. Both the groups and their results are in
// the order of Problems, so the most serious come first.
func (r *Report) Findings() [][]Result {
	if r.findings == nil {
		r.findings = r.groupProblems()
	}
	return slices.Clone(r.findings)
}

// blockingProblems returns the groups of Findings that keep the run from passing.
func (r *Report) blockingProblems() [][]Result {
	return slices.DeleteFunc(r.Findings(), func(group []Result) bool { return !blocks(group) })
}

func blocks(group []Result) bool { return group[0].Blocks() }

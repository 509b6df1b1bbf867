package render

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	// maxShortLines limits the short report of a passing run. It leaves room for the command's
	// progress messages on a screen of 25 lines.
	maxShortLines   = 21
	maxShortItems   = 8 // in a list of known or quality problems
	maxShortNames   = 3
	maxShortFinding = 600 // characters
)

// WriteShortText writes each distinct problem once, most serious first, followed by the counts,
// the flags that would test more, and the verdict.
func (r *Report) WriteShortText(w io.Writer) error {
	var start, end strings.Builder
	r.writeHeader(&start)
	for _, group := range r.detailedProblems() {
		// Next to a failure, an undecided case is usually its consequence.
		isConsequence := group[0].PreventsPass && r.Summary.Fail > 0
		writeShortProblem(&start, group, !isConsequence)
	}
	r.writeHint(&start)

	r.writeTotals(&end)
	r.writeNotTested(&end)
	end.WriteString("\n")
	r.writeVerdict(&end, maxShortNames)

	// Scripts read these lists, so they aren't shortened to fit the screen.
	lists := formatSections(r.followUpSections(maxItems), 1)
	var minor string
	if !r.IsSelection {
		minor = r.formatMinor(maxShortLines - strings.Count(start.String()+lists+end.String(), "\n"))
	}
	_, err := io.WriteString(w, start.String()+minor+lists+end.String())
	return err
}

// formatMinor lists the problems that don't affect the exit code. In a passing run, it shortens
// them to fit the given number of lines.
func (r *Report) formatMinor(lines int) string {
	text := formatSections(r.minorSections(maxShortItems), 2)
	for limit := maxShortItems; limit > 1 && r.ExitCode == 0 && strings.Count(text, "\n") > lines; limit-- {
		text = formatSections(r.minorSections(limit), 1)
	}
	return text
}

func writeShortProblem(out *strings.Builder, group []Result, isDetailed bool) {
	shown := group[0]
	reproduced := example(group)
	// The finding of a race describes whichever response came first, which obscures a simpler bug.
	if reproduced.Label() == shown.Label() || runner.DependsOnTiming(shown.Case) && !runner.DependsOnTiming(reproduced.Case) {
		shown = reproduced
	}
	heading := shown.heading()
	if variants := onlyVariants(group); len(variants) == 1 {
		heading += " (for " + variants[0] + ")"
	}
	if shown.Status == runner.Inconclusive && len(group) > 1 {
		heading = fmt.Sprintf("%d cases could not be decided", len(group))
	}
	finding := shorten(shown.Finding, maxShortFinding)
	if heading != shown.Name()+": "+shown.Definition.Title {
		finding = shown.Name() + ": " + finding
	}
	writeWrapped(out, "", heading)
	writeWrapped(out, "  ", shown.verdict()+": "+finding)
	if shown.Status == runner.Fail {
		writeExplanation(out, shown)
	}
	if len(group) > 1 {
		writeWrapped(out, "  ", "Affected: "+describeAffected(group))
	}
	if isDetailed {
		writeReproduction(out, reproduced)
	}
	out.WriteString("\n")
}

// flagName matches a command-line flag in the reason for a skip.
var flagName = regexp.MustCompile(`\B--[a-z][a-z-]*`)

// writeNotTested writes one item for each flag that would enable skipped cases.
func (r *Report) writeNotTested(out *strings.Builder) {
	skipped := filter(r.Results, func(result Result) bool { return result.Class() == "skipped" })
	var items []string
	var others int
	for _, group := range GroupBy(skipped, func(result Result) string { return flagName.FindString(result.Finding) }) {
		if !flagName.MatchString(group[0].Finding) {
			others = len(group)
			continue
		}
		reasons := GroupBy(group, func(result Result) string { return result.Finding })
		commonest := slices.MaxFunc(reasons, func(a, b []Result) int { return len(a) - len(b) })
		items = append(items, describeSkipped(commonest)+": "+commonest[0].Finding)
	}
	if len(r.Untested) > 0 {
		items = append(items, joinLimited(r.Untested, 1)+": advertised, but the suite has no cases")
	}
	if others > 0 {
		items = append(items, Plural(others, "case")+" skipped for other reasons, which --verbose lists")
	}
	if len(items) > 0 {
		out.WriteString("Not tested:\n")
	}
	for _, item := range items {
		writeHanging(out, "  ", "    ", item)
	}
}

// describeSkipped names skipped results by case or by operation, whichever takes fewer names.
func describeSkipped(group []Result) string {
	cases := distinct(group, func(r Result) string { return r.Case })
	operations := distinct(group, func(r Result) string { return r.Operation })
	operations = slices.DeleteFunc(operations, func(id string) bool { return id == runner.ServerWide })
	if len(operations) == 0 || len(cases) < len(operations) {
		return joinLimited(cases, maxShortNames)
	}
	return joinLimited(operations, maxShortNames)
}

// Plural returns a number with its noun, such as "1 case" or "2 cases".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

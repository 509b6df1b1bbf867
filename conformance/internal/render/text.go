package render

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	lineWidth       = 100
	wrappedWidth    = 88  // the text that a line typically holds after indenting and wrapping
	maxTextRequests = 12  // per finding
	maxItems        = 100 // in a list
	maxLeftovers    = 5
	maxNotes        = 20
	maxNames        = 30 // of cases in a sentence
	// maxPassedLines limits the report of a run that passes with a baseline, so that the output
	// fits in 40 lines together with the command's progress and file messages.
	maxPassedLines = 34
)

// WriteText writes the full listing: every distinct finding, the reasons for skips, and a symbol
// for each result. With a baseline, it omits the cases that passed or were skipped.
func (r *Report) WriteText(w io.Writer) error {
	var start, end strings.Builder
	r.writeHeader(&start)
	writeList(&start, "Root causes:", r.RootCauses())
	writeList(&start, sameErrorsTitle+":", r.SameErrorLines())
	for _, group := range r.detailedProblems() {
		r.writeFindings(&start, group)
	}
	if r.OwnCases { // the key suite's root causes include the hint
		r.writeHint(&start)
	}
	if !r.HasBaseline {
		r.writeOverview(&end)
	}
	r.writeTotals(&end)
	end.WriteString("\n")
	r.writeVerdict(&end, maxNames)
	// A list longer than maxPassedLines can't fit, so the second attempt starts at that limit.
	for limit := maxItems; ; limit = min(limit-1, maxPassedLines) {
		text := start.String() + r.formatLists(limit) + end.String()
		if !r.HasBaseline || r.ExitCode != 0 || r.IsSelection || limit == 1 || strings.Count(text, "\n") <= maxPassedLines {
			_, err := io.WriteString(w, text)
			return err
		}
	}
}

func (r *Report) writeHeader(out *strings.Builder) {
	writeWrapped(out, "", r.Server)
	writeWrapped(out, "", r.Advertised)
	out.WriteString("\n")
}

func (r *Report) writeHint(out *strings.Builder) {
	if r.Hint != "" {
		writeWrapped(out, "", r.Hint)
		out.WriteString("\n")
	}
}

// detailedProblems returns the problems that a text report shows in full.
func (r *Report) detailedProblems() [][]Result {
	if r.IsSelection {
		return r.Findings()
	}
	return r.blockingProblems()
}

// formatLists returns the lists that don't affect the exit code, each with at most limit items.
func (r *Report) formatLists(limit int) string {
	var sections []section
	if !r.IsSelection {
		sections = r.minorSections(limit)
	}
	sections = append(sections, limited("Advertised, but not tested, because the suite has no cases:", r.Untested, limit))
	return formatSections(append(sections, r.followUpSections(limit)...), 1)
}

// followUpSections returns the lists of things to update or clean up. Scripts rely on their titles.
func (r *Report) followUpSections(limit int) []section {
	return []section{
		limited("In the baseline, but not checked by this run:", r.Unchecked, limit),
		limited("Known problems that are fixed. Remove them from the baseline:", r.Fixed, limit),
		limited("Not removed:", r.Leftovers, min(limit, maxLeftovers)),
	}
}

// formatSections formats lists, shortening each item to about the given number of lines.
func formatSections(sections []section, linesPerItem int) string {
	var out strings.Builder
	for _, s := range sections {
		if len(s.items) > 0 {
			out.WriteString(s.title + "\n")
		}
		for _, item := range s.items {
			// Never truncate the name before the colon, which the reader needs to find the case or
			// object.
			name, _, _ := strings.Cut(Plain(item), ": ")
			if linesPerItem == 1 {
				out.WriteString("  " + shorten(item, max(lineWidth-2, len(name)+lineWidth/4)) + "\n")
			} else {
				writeHanging(&out, "  ", "    ", shorten(item, linesPerItem*wrappedWidth))
			}
		}
	}
	if out.Len() > 0 {
		out.WriteString("\n")
	}
	return out.String()
}

// writeOverview writes the notes, and a symbol for each result.
func (r *Report) writeOverview(out *strings.Builder) {
	var notes []string
	for _, n := range r.Notes {
		notes = append(notes, fmt.Sprintf("%s: %s (%s)", n.Status, n.Finding, n.CaseNames()))
	}
	for _, note := range limited("", notes, maxNotes).items {
		writeWrapped(out, "", note)
	}
	if len(notes) > 0 {
		out.WriteString("\n")
	}
	if r.OwnCases {
		r.writeRows(out)
	} else {
		r.writeTable(out)
	}
	out.WriteString("\n✓ pass   ✗ fail   ! fail (quality)   ? inconclusive   - skipped\n\n")
}

// writeTotals writes the counts and, if the run ended early, the reason.
func (r *Report) writeTotals(out *strings.Builder) {
	out.WriteString(r.Totals() + "\n")
	if r.IsSelection && r.Summary.Known > 0 {
		fmt.Fprintf(out, "Known from the baseline: %d\n", r.Summary.Known)
	}
	if r.Interrupted {
		out.WriteString("The run was interrupted.\n")
	}
	if r.Unreachable != "" {
		writeWrapped(out, "", "The server became unreachable: "+r.Unreachable)
	}
}

// writeVerdict writes the grades, the cases that keep the run from passing, and the conclusion.
func (r *Report) writeVerdict(out *strings.Builder, namesPerLine int) {
	for _, g := range r.Grades {
		writeWrapped(out, "", g.Line)
	}
	for _, line := range r.blockingCases(namesPerLine) {
		writeWrapped(out, "", line)
	}
	out.WriteString(r.Conclusion + "\n")
}

// BlockingCases returns lines that name the cases that keep the run from passing. The most
// important line is last.
func (r *Report) BlockingCases() []string { return r.blockingCases(maxNames) }

func (r *Report) blockingCases(limit int) (lines []string) {
	problems := r.Problems()
	add := func(label string, keep func(Result) bool) {
		if results := filter(problems, keep); len(results) > 0 {
			lines = append(lines, label+joinLimited(Names(results), limit))
		}
	}
	add("Inconclusive: ", func(p Result) bool { return p.PreventsPass })
	add("Failed, and not in the baseline (--write-baseline adds them): ", func(p Result) bool { return p.FailsRun && p.IsNewCase })
	add("Failed: ", func(p Result) bool { return p.FailsRun && !p.IsNewCase })
	return lines
}

func joinNames(results []Result) string { return joinLimited(Names(results), maxNames) }

func joinLimited(names []string, limit int) string {
	if omitted := len(names) - limit; omitted > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), omitted)
	}
	return strings.Join(names, ", ")
}

func writeList(out *strings.Builder, title string, texts []string) {
	if len(texts) == 0 {
		return
	}
	out.WriteString(title + "\n")
	for _, text := range texts {
		writeWrapped(out, "  ", text)
	}
	out.WriteString("\n")
}

// writeFindings writes a problem with each of its distinct findings and one reproduction. Failures
// that the root causes explain are only counted.
func (r *Report) writeFindings(out *strings.Builder, group []Result) {
	found := filter(group, func(result Result) bool { return !result.HasRootCause })
	ignoring := filter(group, func(result Result) bool { return result.HasRootCause && result.Status == runner.Fail })
	if len(found)+len(ignoring) == 0 {
		return
	}
	writeWrapped(out, "", group[0].heading())
	writeExplanation(out, group[0])
	for _, same := range GroupBy(found, r.wordingKey) {
		result := same[0]
		if !r.OwnCases {
			result.Finding = result.Name() + ": " + result.Finding
		}
		writeWrapped(out, "  ", result.verdict()+": "+result.Finding)
		if len(same) > 1 {
			writeWrapped(out, "  ", "Same symptom: "+joinNames(same[1:]))
		}
	}
	if len(ignoring) > 0 {
		fmt.Fprintf(out, "  FAIL: %s of the operations that ignore the key\n", Plural(len(ignoring), "case"))
	}
	writeReproduction(out, example(group))
	out.WriteString("\n")
}

// verdict returns the status with the level and the harm, such as "FAIL (must, lost data)".
func (r Result) verdict() string {
	return fmt.Sprintf("%s (%s)", strings.ToUpper(string(r.Status)), r.Label())
}

// writeExplanation writes why a problem matters, how to fix it, and the rule that it breaks.
func writeExplanation(out *strings.Builder, r Result) {
	if why := r.why(); why != "" {
		writeWrapped(out, "  ", "Why it matters: "+why)
	}
	if advice := r.Cause().Advice; advice != "" {
		writeWrapped(out, "  ", "Fix: "+advice)
	}
	if rule := r.Rule(); rule.Source != "" {
		text := rule.Source
		if rule.Sentence != "" {
			text = citation(rule)
		}
		writeWrapped(out, "  ", "Spec: "+text)
		writeWrapped(out, "  ", rule.Link())
	}
}

// writeReproduction writes the curl script of a result. Part of a script wouldn't run, so a long
// one is replaced by a summary of its last requests.
func writeReproduction(out *strings.Builder, r Result) {
	switch {
	case r.hasShortScript():
		writeWrapped(out, "  ", "To reproduce "+r.Name()+":")
		out.WriteString(r.Script("    "))
		return
	case len(r.Commands) > 0:
		writeWrapped(out, "  ", "The curl script for "+r.Name()+" is too long to show; --html FILE includes it.")
	}
	writeExchanges(out, r.Exchanges)
}

func writeExchanges(out *strings.Builder, exchanges []rest.Exchange) {
	if omitted := len(exchanges) - maxTextRequests; omitted > 0 {
		fmt.Fprintf(out, "    (%d earlier requests are in the JSON report)\n", omitted)
		exchanges = exchanges[omitted:]
	}
	var keys []string
	for _, e := range exchanges {
		if e.Key != "" {
			if !slices.Contains(keys, e.Key) {
				keys = append(keys, e.Key)
			}
			e.Key = fmt.Sprint(slices.Index(keys, e.Key) + 1) // shorter
		}
		fmt.Fprintf(out, "    %s\n", shorten(e.String(), lineWidth-4))
	}
}

// shorten converts text to plain text and truncates it to n characters.
func shorten(text string, n int) string {
	text = Plain(text)
	if line := []rune(text); len(line) > n {
		return string(line[:n-1]) + "…"
	}
	return text
}

// writeRows writes each operation with a symbol for each of its cases.
func (r *Report) writeRows(out *strings.Builder) {
	const symbolsPerLine = 70
	for _, group := range r.Groups() {
		label := group.ID
		for results := range slices.Chunk(group.Results, symbolsPerLine) {
			fmt.Fprintf(out, "%-23s", label)
			for _, result := range results {
				out.WriteString(result.Symbol())
			}
			out.WriteString("\n")
			label = ""
		}
	}
}

// writeTable writes a table with a row for each operation and a numbered column for each case. The
// list below the table names the case of each column.
func (r *Report) writeTable(out *strings.Builder) {
	var columns []runner.Description
	start := out.Len()
	for _, c := range r.Cases {
		if !c.Server {
			columns = append(columns, c)
		} else if result := r.Result(runner.ServerWide, c.ID); result != nil {
			fmt.Fprintf(out, "%s %s\n", result.Symbol(), c.Title)
		}
	}
	rows := slices.DeleteFunc(r.Groups(), func(group Group) bool { return group.ID == runner.ServerWide })
	if len(rows) == 0 {
		return
	}
	if out.Len() > start {
		out.WriteString("\n")
	}
	fmt.Fprintf(out, "%-18s", "")
	for i := range columns {
		fmt.Fprintf(out, "%3d", i+1)
	}
	for _, op := range rows {
		var line strings.Builder
		fmt.Fprintf(&line, "\n%-18s", op.ID)
		for _, c := range columns {
			symbol := " "
			if result := r.Result(op.ID, c.ID); result != nil {
				symbol = result.Symbol()
			}
			line.WriteString("  " + symbol)
		}
		out.WriteString(strings.TrimRight(line.String(), " "))
	}
	out.WriteString("\n\n")
	for i, c := range columns {
		label := fmt.Sprintf("%2d  %-18s %-8s ", i+1, c.ID, c.Level)
		writeHanging(out, label, strings.Repeat(" ", len(label)), c.Title)
	}
}

// WriteCases lists cases as text. untested maps each operation that has no cases to the reason.
func WriteCases(w io.Writer, cases []runner.Description, untested map[string]string) error {
	var out strings.Builder
	for i, c := range cases {
		if i > 0 {
			out.WriteString("\n")
		}
		scope := ", for each operation"
		if c.Server {
			scope = ", once"
		} else if c.Operation != "" {
			scope = ""
		}
		fmt.Fprintf(&out, "%s (%s%s)\n", path.Join(c.Operation, c.ID), c.Level, scope)
		writeWrapped(&out, "  ", c.Title)
		writeWrapped(&out, "  ", citation(c))
	}
	for _, name := range slices.Sorted(maps.Keys(untested)) {
		out.WriteString("\n")
		writeWrapped(&out, "", name+" has no case: "+untested[name])
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// writeWrapped writes plain text in lines of at most lineWidth characters.
func writeWrapped(out *strings.Builder, indent, text string) { writeHanging(out, indent, indent, text) }

// writeHanging is like writeWrapped, with a different indent after the first line.
func writeHanging(out *strings.Builder, indent, laterIndent, text string) {
	line := indent
	for word := range strings.FieldsSeq(Plain(text)) {
		if len([]rune(line))+1+len([]rune(word)) > lineWidth && line != indent {
			out.WriteString(line + "\n")
			line, indent = laterIndent, laterIndent
		}
		if line != indent {
			line += " "
		}
		line += word
	}
	out.WriteString(line + "\n")
}
